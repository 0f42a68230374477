import { faultTolerance } from '../../src/byzantine/quorum.ts';
import { SeededRandom } from '../../src/core/random.ts';
import { drawTriggeredSteps } from './draw-triggers.ts';
import { drawMachines, withFeatures, withSlowSnapshots } from './draw-machines.ts';
import { type Action, maxNodes, type Plan, type Step, type Target } from './plan.ts';

/** A kind of fault, the mean time between two of them, and how long one lasts. */
interface FaultKind {
  readonly everyMs: number;
  readonly minMs: number;
  readonly maxMs: number;
  readonly draw: () => Action;
}

/** Draws faults, clients and machines. */
export const drawPlan = (seed: number, founders: number, faultyMs: number): Plan =>
  drawMachines(seed, drawFaults(seed, founders, faultyMs));

/**
 * Draws once which faults a seed has and how often (swarm testing, Groce et al. 2012), so that runs differ in their
 * mixture.
 */
function drawFaults(seed: number, founders: number, faultyMs: number): Plan {
  const random = new SeededRandom(seed);
  const below = (bound: number): number => random.below(bound);
  const nodes = Math.min(maxNodes, founders + (below(2) === 0 ? 0 : below(3)));
  const sometimes = <T>(value: T, otherwise: T): T => (below(2) === 0 ? value : otherwise);
  /**
   * A mean between a few hundred milliseconds and ten seconds, on a logarithmic scale: some seeds have no calm periods.
   */
  const often = (minMs: number): number => Math.round(minMs * 2 ** (below(50) / 10));
  // The production store takes longer to simulate than the one in memory.
  const storage = below(4) === 0 ? 'level' : 'memory';
  const kinds = faultKinds(random, nodes, often).filter(() => below(3) === 0);
  const steps: Step[] = [];
  for (const { everyMs, minMs, maxMs, draw } of kinds) {
    for (let atMs = below(everyMs * 2); atMs < faultyMs; atMs += Math.round(everyMs / 2) + below(everyMs)) {
      steps.push({ atMs, forMs: minMs + below(maxMs - minMs), action: draw() });
    }
  }
  steps.push(...drawTriggeredSteps(seed, nodes, faultyMs));
  const electorates = steps.flatMap(({ action }) => (action.kind === 'members' ? [action.who] : []));
  steps.push(...drawUsurpers(seed, nodes, faultyMs, [founders === 1 ? [0] : [], ...electorates]));
  return {
    title: `drawn from seed ${seed}`,
    nodes,
    founders,
    faultyMs,
    network: {
      minDelayUs: 100 + below(1000),
      maxDelayUs: 2000 + below(sometimes(3000, 40_000)),
      lossChance: sometimes(0, below(1000)),
      duplicateChance: sometimes(0, below(500)),
      tailChance: sometimes(0, below(100)),
    },
    disk: { minWriteUs: 50, maxWriteUs: 200 + below(sometimes(1000, 50_000)) },
    storage,
    clients: {
      writers: 1 + below(5),
      readers: 1 + below(2),
      agents: 2 + below(3),
      deciders: 0,
      people: drawPeople(seed),
      ...drawTenants(seed),
      ...drawSessions(seed),
    },
    snapshotBytes: 1000 * 2 ** below(5),
    appendBytes: sometimes(1_000_000, 1 + below(400)),
    mixed: below(4) === 0,
    reads: below(4) === 0 ? 'lease' : 'safe',
    steps: steps.toSorted((a, b) => a.atMs - b.atMs),
  };
}

/**
 * The drawn faults for Raft and its store alone: only clients of keys, and no watch or gossip. These parts cost most of
 * a run, and the watch hides some bugs of Raft by refusing requests first.
 */
export function drawBarePlan(seed: number, founders: number, faultyMs: number, storage: Plan['storage']): Plan {
  const plan = withFeatures(drawFaults(seed, founders, faultyMs), seed + 3600 * 2 ** 32, [withSlowSnapshots]);
  return { ...plan, storage, watch: 'off', clients: { writers: 1 + (seed % 3), readers: 1, agents: 0, deciders: 0, people: 0 } };
}

/**
 * Adds up to F attackers to a drawn plan, with few clients. They go on while the cluster recovers. The voters change
 * only by votes.
 */
export function drawAttackedPlan(seed: number, founders: number, faultyMs: number): Plan {
  const plan = drawFaults(seed, founders, faultyMs);
  const random = new SeededRandom(seed + 2 ** 50);
  const who = Array.from({ length: 1 + random.below(faultTolerance(founders)) }, () => random.below(founders));
  const isLying = random.below(4) === 0;
  const always = (kind: 'attack' | 'lie' | 'forge'): Step => ({ atMs: 0, forMs: 2 * faultyMs, action: { kind, who } });
  return {
    ...plan,
    storage: 'memory',
    clients: { writers: 1, readers: 1, agents: 1, deciders: 1, people: 0 },
    steps: [
      always('attack'),
      ...(isLying ? [always('lie')] : []),
      ...(random.below(6) === 0 ? [always('forge')] : []),
      ...plan.steps.filter(({ action }) => action.kind !== 'members' && action.kind !== 'usurp'),
    ],
  };
}

/** Like `drawAttackedPlan`, but the attackers lie in all fields of their frames, and often lead. */
export function drawBetrayedPlan(seed: number, founders: number, faultyMs: number): Plan {
  const plan = drawAttackedPlan(seed, founders, faultyMs);
  const who = plan.steps.flatMap(({ action }) => (action.kind === 'attack' ? action.who : []));
  const transfers = Array.from({ length: seed % 3 === 0 ? 0 : Math.floor(faultyMs / 2000) }, (_, i) => 1500 + 2000 * i);
  const steps: readonly Step[] = [
    { atMs: 0, forMs: faultyMs, action: { kind: 'betray', who } },
    ...transfers.map((atMs): Step => ({ atMs, forMs: 0, action: { kind: 'transfer', who } })),
    ...plan.steps.filter(({ action }) => action.kind !== 'attack' && action.kind !== 'forge'),
  ];
  return { ...plan, clients: { ...plan.clients, writers: 2, agents: 2 }, steps: steps.toSorted((a, b) => a.atMs - b.atMs) };
}

/** People take part in one plan of four. A separate random stream keeps the rest of the plan the same with them. */
function drawPeople(seed: number): number {
  const random = new SeededRandom(seed + 2 ** 48);
  return random.below(4) === 0 ? 1 + random.below(4) : 0;
}

/** Tenants take part in one plan of eight, also with a random stream of their own. */
function drawTenants(seed: number): { readonly tenants?: number } {
  const random = new SeededRandom(seed + 2 ** 51);
  return random.below(8) === 0 ? { tenants: 1 + random.below(4) } : {};
}

/** The same for clients with sessions, in one plan of three. */
function drawSessions(seed: number): { readonly sessions?: number } {
  const random = new SeededRandom(seed + 2 ** 45);
  return random.below(3) === 0 ? { sessions: 1 + random.below(6) } : {};
}

/**
 * In one plan of four, a node claims again and again to lead. With a random stream of its own, like people. It is never
 * the only voter, because its own vote would elect it.
 */
function drawUsurpers(seed: number, nodes: number, faultyMs: number, electorates: readonly (readonly Target[])[]): readonly Step[] {
  const random = new SeededRandom(seed + 2 ** 49);
  if (random.below(4) > 0) return [];
  const who = [random.below(nodes)];
  if (electorates.some((voters) => voters.length > 0 && voters.every((voter) => voter === who[0]))) return [];
  const steps: Step[] = [];
  for (let atMs = 500 + random.below(2000); atMs < faultyMs; atMs += 500 + random.below(2000))
    steps.push({ atMs, forMs: 0, action: { kind: 'usurp', who } });
  return steps;
}

function faultKinds(random: SeededRandom, nodes: number, often: (minMs: number) => number): FaultKind[] {
  const below = (bound: number): number => random.below(bound);
  const anyNode = (): Target => below(nodes);
  /** Picks the leader half of the time, because most bugs show around a change of leaders. */
  const one = (): Target => (below(2) === 0 ? 'leader' : anyNode());
  const sides = (): Target[][] => {
    const first = Array.from({ length: nodes }, (_, node) => node).filter(() => below(2) === 0);
    return [first.length === 0 ? ['leader'] : first, ['others']];
  };
  const pair = (): Target[][] => {
    const from = one();
    const to = anyNode();
    return [[from], [from === to ? 'others' : to]];
  };
  /** One, three or five voters in most draws, two or four in the others. */
  const voters = (): Target[] => {
    const size = Math.min(nodes, [1, 3, 3, 3, 5, 5, 2, 4][below(8)] ?? 3);
    const all = Array.from({ length: nodes }, (_, node) => node);
    while (all.length > size) all.splice(below(all.length), 1);
    return all;
  };
  // A separate random stream: otherwise the same seed would draw another plan.
  const endings = new SeededRandom(nodes);
  const kind = (everyMs: number, minMs: number, maxMs: number, draw: () => Action): FaultKind => ({ everyMs, minMs, maxMs, draw });
  return [
    kind(often(600), 10, 3000, () => ({ kind: endings.below(3) === 0 ? 'kill' : 'crash', who: [below(12) === 0 ? 'all' : anyNode()] })),
    // Short-lived leaders: entries that reached some followers without being committed pile up (Raft figure 8).
    kind(often(400), 10, 2000, () => ({ kind: 'crash', who: ['leader'] })),
    kind(often(600), 200, 4000, () => ({ kind: 'split', groups: sides() })),
    kind(often(500), 200, 3000, () => ({
      kind: 'split',
      groups: [['leader', ...(below(2) === 0 && nodes > 3 ? ['follower' as const] : [])], ['others']],
    })),
    kind(often(600), 200, 4000, () => ({ kind: 'cut', groups: pair() })),
    kind(often(800), 200, 4000, () => ({ kind: 'clog', groups: pair() })),
    kind(often(2000), 500, 4000, () => ({ kind: 'bridge', groups: [[0], [1], ['others']] })),
    kind(often(2000), 200, 3000, () => ({ kind: 'shatter' })),
    kind(often(4000), 2000, 10_000, () => ({ kind: 'ambush', frames: below(8 * nodes) })),
    kind(often(1500), 0, 1, () => ({ kind: 'members', who: voters() })),
    kind(often(1000), 0, 1, () => ({ kind: 'transfer', who: [anyNode(), anyNode()] })),
    kind(often(4000), 500, 4000, () => ({ kind: 'skew', who: [anyNode()] })),
    kind(often(1000), 100, 5000, () => ({ kind: 'pause', who: [one()] })),
    kind(often(1500), 10, 3000, () => ({ kind: 'fail', who: [one()] })),
    kind(often(2000), 10, 3000, () => ({ kind: 'lose', who: [one()] })),
    kind(often(2000), 10, 3000, () => ({ kind: 'flip', who: [one()] })),
    kind(often(1000), 500, 4000, () => ({ kind: 'slow', who: [one()], ms: 5 + below(400) })),
    kind(often(2000), 0, 1, () => ({ kind: 'clock', who: [anyNode()], ms: below(20_000) - 10_000 })),
    kind(often(2000), 1000, 8000, () => ({ kind: 'drift', who: [anyNode()], percent: below(40) - 20 })),
  ];
}
