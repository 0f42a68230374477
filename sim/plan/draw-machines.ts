import { faultTolerance } from '../../src/byzantine/quorum.ts';
import { SeededRandom } from '../../src/core/random.ts';
import { floorVersion, newestVersion } from '../../src/state/versions.ts';
import { type Action, limitsOfPeople, type Plan, type Step } from './plan.ts';

export type Below = (bound: number) => number;

/** Each has a random stream of its own, so that the rest of a plan is the same with and without it. */
const features: readonly ((plan: Plan, below: Below) => Plan)[] = [
  withVotes,
  withLimits,
  withWork,
  withCopies,
  withReleases,
  withoutWatch,
  withSlowSnapshots,
];

/** Draws what the machines of a plan have besides their faults: votes, small limits, slow work, copies and releases. */
export const drawMachines = (seed: number, drawn: Plan): Plan => withFeatures(drawn, seed + 3000 * 2 ** 32, features);

export function withFeatures(drawn: Plan, firstStream: number, offered: typeof features): Plan {
  let plan = drawn;
  for (const [at, feature] of offered.entries()) {
    const random = new SeededRandom(firstStream + at * 2 ** 32);
    plan = feature(plan, (bound) => random.below(bound));
  }
  return { ...plan, steps: plan.steps.toSorted((a, b) => a.atMs - b.atMs) };
}

/**
 * False for faults that a guarded cluster isn't given. Its voters change only by votes. A node that loses the
 * production store may vote twice, and loses the counters of its keys (docs/internals/threats.md).
 */
export const suitsVotes = ({ kind }: Action, { storage }: Plan): boolean =>
  kind !== 'members' && kind !== 'usurp' && (kind !== 'lose' || storage === 'memory');

/** Guards one of three clusters that are large enough. */
function withVotes(plan: Plan, below: Below): Plan {
  if (faultTolerance(plan.founders) === 0 || below(3) > 0) return plan;
  const steps = plan.steps.filter(({ action }) => suitsVotes(action, plan));
  return { ...plan, clients: { ...plan.clients, deciders: 1 }, steps };
}

/** Each limit is small in half of these plans. People and tenants count on room for their tasks. */
function withLimits(plan: Plan, below: Below): Plan {
  if (plan.clients.tenants !== undefined || below(3) > 0) return plan;
  const drawn = {
    maxTasks: 1 + below(8),
    maxTerminal: 1 + below(8),
    retentionMs: 500 + below(5000),
    maxKeys: 3 + below(5),
    maxSessions: 2 + below(4),
    sessionTtlMs: 500 + below(8000),
    maxSessionResults: 4 + below(8),
    maxMovesPerTick: 1 + below(3),
    maxPending: 4 + below(12),
    maxUnapplied: 1 + below(4),
    maxClaims: 1 + below(3),
  };
  const small = Object.entries(drawn).filter(([name]) => below(2) === 0 && (plan.clients.people === 0 || limitsOfPeople.includes(name)));
  return small.length === 0 ? plan : { ...plan, limits: Object.fromEntries(small) };
}

function withWork(plan: Plan, below: Below): Plan {
  if (below(4) > 0) return plan;
  return { ...plan, work: { jobUs: 5 + below(200), byteUs: below(100) / 100, commandUs: below(3000) } };
}

export function withSlowSnapshots(plan: Plan, below: Below): Plan {
  return below(4) > 0 ? plan : { ...plan, disk: { ...plan.disk, snapshotMs: 100 * (1 + below(40)) } };
}

function withCopies(plan: Plan, below: Below): Plan {
  if (below(6) > 0) return plan;
  const steps: Step[] = [];
  for (let atMs = 3000 + below(6000); atMs < plan.faultyMs; atMs += 2000 + below(8000)) {
    const who = [below(3) === 0 ? ('leader' as const) : below(plan.nodes)];
    steps.push({ atMs, forMs: 10 + below(2000), action: { kind: 'restore', who, agoMs: 500 + below(atMs - 2000) } });
  }
  return { ...plan, steps: [...plan.steps, ...steps] };
}

/** All nodes begin as the previous release, and most get this one. An operator asks to finish, mostly too soon. */
function withReleases(plan: Plan, below: Below): Plan {
  if (below(8) > 0) return plan;
  const { nodes, faultyMs } = plan;
  const soon = (): number => below(Math.ceil(0.7 * faultyMs));
  const installs = Array.from({ length: nodes }, (_, node): Step => {
    return { atMs: soon(), forMs: 10 + below(1000), action: { kind: 'install', who: [node], release: newestVersion } };
  }).filter(() => below(10) > 0);
  const upgrade: Step = { atMs: soon(), forMs: 0, action: { kind: 'upgrade', who: [below(nodes)] } };
  return {
    ...plan,
    release: floorVersion,
    stateVersion: floorVersion,
    steps: [...plan.steps, ...installs, ...wayBack(installs[0], upgrade, floorVersion, below), upgrade],
  };
}

/** A node that got the release long before the operator asks to finish goes back in between, and then up again. */
function wayBack(first: Step | undefined, upgrade: Step, release: number, below: Below): readonly Step[] {
  if (first?.action.kind !== 'install' || upgrade.atMs < first.atMs + 4000) return [];
  return [
    { atMs: first.atMs + 1500, forMs: 10 + below(1000), action: { ...first.action, release } },
    { ...first, atMs: first.atMs + 3000 },
  ];
}

/** Half of the plans run without the watch and the gossip. Only the watch tells a node that it is a copy. */
function withoutWatch(plan: Plan, below: Below): Plan {
  return below(2) > 0 || plan.steps.some(({ action }) => action.kind === 'restore') ? plan : { ...plan, watch: 'off' };
}
