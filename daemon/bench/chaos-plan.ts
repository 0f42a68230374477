export const faultKinds = ['complete', 'partial', 'one-way', 'bridge', 'kill', 'pause'] as const;
export type FaultKind = (typeof faultKinds)[number];

/** Returns a random whole number, at least 0 and below the limit. */
type Below = (bound: number) => number;

interface Span {
  /** Time since the start of the round. */
  readonly atMs: number;
  readonly forMs: number;
}

/** Links to cut, in the notation of `dev partition`. Only one such fault is active at a time. */
export interface LinkFault extends Span {
  readonly kind: 'complete' | 'partial' | 'one-way' | 'bridge';
  readonly links: string;
}

/** Nodes to kill and restart, or to pause, by their numbers starting at 1. */
export interface NodeFault extends Span {
  readonly kind: 'kill' | 'pause';
  readonly nodes: readonly number[];
}

/** Faults of links don't overlap, and neither do faults of nodes. A fault of each kind may overlap. */
export interface Round {
  readonly links: readonly LinkFault[];
  readonly nodes: readonly NodeFault[];
}

/**
 * Duration after which all nodes have noticed a split: rows arrive four times a second, and a class must hold for 300
 * ms.
 */
const leastSplitMs = 2000;

/**
 * Draws the faults of one round. Most bugs appear around a change of the leader, so half of the faults hit `leader`.
 * Apart from that, the same seed gives the same faults.
 */
export function drawRound(below: Below, count: number, leader: number): Round {
  const draw = (from: number, to: number): number => from + below(to - from + 1);
  const links: LinkFault[] = [];
  const shapes = draw(0, 3);
  // Three changes in ten seconds count as flapping. Some rounds have it, others don't.
  const calmMs = draw(0, 1) === 0 ? 0 : draw(4000, 8000);
  for (let atMs = calmMs + draw(0, 500); links.length < (shapes === 3 ? 2 : Math.min(shapes, 1));) {
    const forMs = draw(leastSplitMs, 8000);
    links.push({ ...drawLinks(below, order(below, count, leader)), atMs, forMs });
    // Sometimes early enough to hit the heal.
    atMs += forMs + draw(50, 3000);
  }
  const nodes: NodeFault[] = [];
  if (links.length === 0 || draw(0, 1) === 1) {
    const kind = draw(0, 1) === 0 ? 'kill' : 'pause';
    const who = order(below, count, leader).slice(0, [1, 1, 1, 1, 2, 2, 2, Math.ceil(count / 2), count][draw(0, 8)]);
    nodes.push({ kind, nodes: who.toSorted((a, b) => a - b), atMs: calmMs + draw(0, 6000), forMs: draw(500, 6000) });
  }
  return { links, nodes };
}

/** Returns the nodes in random order, half of the time with the leader first. */
function order(below: Below, count: number, leader: number): number[] {
  const left = Array.from({ length: count }, (_, i) => i + 1);
  const drawn: number[] = [];
  while (left.length > 0) drawn.push(...left.splice(below(left.length), 1));
  return below(2) === 0 ? drawn : [leader, ...drawn.filter((node) => node !== leader)];
}

function drawLinks(below: Below, nodes: readonly number[]): Pick<LinkFault, 'kind' | 'links'> {
  const few = 1 + below(Math.floor(nodes.length / 2));
  const [first = 1] = nodes;
  const group = (members: readonly number[]): string => members.toSorted((a, b) => a - b).join(',');
  const near = nodes.slice(0, few);
  const far = nodes.slice(few);
  switch (below(7)) {
    case 0:
      return { kind: 'complete', links: nodes.map(String).join('/') };
    case 1:
    case 2:
      return { kind: 'complete', links: `${group(near)}/${group(far)}` };
    case 3:
      // Cuts the link between two nodes.
      return { kind: 'partial', links: `${group(nodes.slice(1))}/${group([first, ...nodes.slice(2)])}` };
    case 4:
      return { kind: 'one-way', links: `${group(near)}>${group(far)}` };
    case 5:
      return { kind: 'one-way', links: `${group(far)}>${group(near)}` };
    default:
      return { kind: 'bridge', links: `${group([first, ...nodes.slice(1, few + 1)])}/${group([first, ...nodes.slice(few + 1)])}` };
  }
}
