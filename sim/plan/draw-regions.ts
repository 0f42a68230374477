import { SeededRandom } from '../../src/core/random.ts';
import { type ByRegion, layoutFor } from '../../src/placement/layout.ts';
import { newestVersion } from '../../src/state/versions.ts';
import { drawPlan } from './draw-plan.ts';
import { type Action, calmPlan, type LinkDelay, type Plan, type Regions, type Step } from './plan.ts';
import { inRegions, linksBetween, nodesIn } from './regions.ts';

type Below = (bound: number) => number;

/** The cost of a run grows with the square of its nodes, so only a quarter has all eight. */
const shapes: readonly ByRegion[] = [
  { a: 3, b: 3, c: 2 },
  { a: 3, b: 3, c: 2 },
  { a: 2, b: 3, c: 2 },
  { a: 2, b: 2, c: 1 },
  { a: 2, b: 1, c: 1, d: 1 },
  { a: 2, b: 1, c: 1 },
  { a: 1, b: 2, c: 2 },
  { a: 4, b: 1 },
];

/**
 * Draws a world with regions and spares, in which one region is lost and comes back. Half have some faults of `random`
 * besides, some need certificates, and a quarter are upgraded meanwhile. Autopilot acts in three quarters. It
 * has few clients, so that it is cheap.
 */
export function drawRegionsPlan(seed: number, faultyMs: number): Plan {
  const random = new SeededRandom(seed + 2 ** 52);
  const below: Below = (bound) => random.below(bound);
  const nodes = shapes[below(shapes.length)] ?? {};
  const isGuarded = below(4) === 0;
  const placed = inRegions(nodes, layoutFor(nodes, isGuarded), below(2) === 0 ? 80 : 10 + below(91));
  const regions = { ...placed.regions, last: below(4) === 0 ? [below(placed.founders)] : [] };
  // Three voters need no certificate.
  const hasVotes = isGuarded && placed.founders > 3;
  const isUpgraded = below(4) === 0;
  const steps = [
    ...drawLoss(regions, faultyMs, below),
    ...(below(4) === 0 ? [drawPreference(regions, faultyMs, below)] : []),
    ...(below(2) === 0 ? otherFaults(seed, placed.nodes, faultyMs, below) : []),
    ...(isUpgraded ? drawUpgrade(placed.nodes, faultyMs, below) : []),
  ];
  const hasAutopilot = below(4) > 0;
  if (hasAutopilot && placed.nodes > placed.founders) steps.push(...drawExchange(placed.founders, faultyMs, below));
  return {
    ...calmPlan,
    ...placed,
    title: `regions drawn from seed ${seed}`,
    regions,
    faultyMs,
    disk: { minWriteUs: 100, maxWriteUs: 500 + below(10_000) },
    clients: { writers: 1 + below(2), readers: below(2), agents: below(2), deciders: hasVotes ? 1 : 0, people: 0, sessions: below(3) },
    snapshotBytes: 2000 * 2 ** below(4),
    reads: below(4) === 0 ? 'lease' : 'safe',
    isExact: true,
    ...(below(3) === 0 && { links: drawShortcut(regions, below) }),
    ...(isUpgraded && { release: newestVersion - 1, stateVersion: newestVersion - 1 }),
    ...(hasAutopilot && { autopilot: { replaceAfterMs: 1000 + 500 * below(2), stableForMs: 1000 + 500 * below(2) } }),
    steps: steps.toSorted((a, b) => a.atMs - b.atMs),
  };
}

/** The region that should lead in half of the draws. One in eight loses a second region, which stops the cluster. */
function drawLoss(regions: Regions, faultyMs: number, below: Below): readonly Step[] {
  const names = Object.keys(regions.nodes);
  const lose = (region: number, atMs: number, forMs: number): Step => {
    const who = nodesIn(regions, names[region % names.length] ?? '');
    const kind = (['crash', 'kill', 'pause', 'split'] as const)[below(4)] ?? 'crash';
    return { atMs, forMs, action: kind === 'split' ? { kind, groups: [who, ['others']] } : { kind, who } };
  };
  const region = below(2) === 0 ? 0 : below(names.length);
  const atMs = Math.round(faultyMs / 5) + below(Math.ceil(faultyMs / 8));
  const first = lose(region, atMs, 3100 + below(Math.ceil(faultyMs / 4)));
  return below(8) === 0 ? [first, lose(region + 1, atMs + below(4000), 200 + below(2000))] : [first];
}

/** In half of the draws one more voter is lost. In half a node fails in the middle of an exchange. */
function drawExchange(voters: number, faultyMs: number, below: Below): readonly Step[] {
  const kind = (['crash', 'kill', 'pause'] as const)[below(3)] ?? 'crash';
  const lost: Step = {
    atMs: below(Math.ceil(faultyMs / 2)),
    forMs: 2000 + below(Math.ceil(faultyMs / 2)),
    action: { kind, who: [below(voters)] },
  };
  const on = { trigger: 'members', afterUs: below(100_000), repeats: false } as const;
  const sudden: Step = { atMs: 0, forMs: 100 + below(3000), action: { kind, who: [below(2) === 0 ? 'leader' : below(voters)] }, on };
  return [lost, sudden].filter(() => below(2) === 0);
}

function drawPreference({ layout: { leaders } }: Regions, faultyMs: number, below: Below): Step {
  const first = below(leaders.length);
  return { atMs: below(faultyMs), forMs: 0, action: { kind: 'prefer', regions: [...leaders.slice(first), ...leaders.slice(0, first)] } };
}

/** Two regions are neighbours. Then one of the others may be alone in having the leader's newest entries. */
function drawShortcut(regions: Regions, below: Below): readonly LinkDelay[] {
  const names = Object.keys(regions.nodes);
  const near = [names[0], names[1 + below(names.length - 1)]].flatMap((region) => nodesIn(regions, region ?? ''));
  const delayUs = 1000 + below(4000);
  return linksBetween(regions).flatMap(({ between }) => (between.every((node) => near.includes(node)) ? { between, delayUs } : []));
}

/** An operator's changes of the members would drop the labels, and the others have a place of their own here. */
const leftOut: ReadonlySet<Action['kind']> = new Set(['members', 'usurp', 'restore', 'install', 'upgrade']);

/** About four faults of the seed's `random` plan. */
function otherFaults(seed: number, nodes: number, faultyMs: number, below: Below): readonly Step[] {
  const steps = drawPlan(seed, nodes, faultyMs).steps.filter(({ action, on }) => {
    const targets = 'who' in action ? action.who : 'groups' in action ? action.groups.flat() : [];
    return !leftOut.has(action.kind) && on?.repeats !== true && targets.every((target) => typeof target !== 'number' || target < nodes);
  });
  return steps.filter(() => below(steps.length) < 4);
}

/** One node after the other, whatever else happens. */
function drawUpgrade(nodes: number, faultyMs: number, below: Below): readonly Step[] {
  const eachMs = Math.floor(faultyMs / (2 * nodes));
  const fromMs = below(Math.ceil(faultyMs / 3));
  const first = below(nodes);
  const installs = Array.from({ length: nodes }, (_, i): Step => {
    return {
      atMs: fromMs + i * eachMs,
      forMs: 10 + below(eachMs + 1),
      action: { kind: 'install', who: [(first + i) % nodes], release: newestVersion },
    };
  });
  return [...installs, { atMs: fromMs + below(nodes * eachMs + 1), forMs: 0, action: { kind: 'upgrade', who: [below(nodes)] } }];
}
