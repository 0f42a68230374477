import type { NodeId } from '../core/ids.ts';
import { majority } from '../core/quorum.ts';
import type { Matrix, OneWay } from './matrix.ts';
import type { ReachGraph } from './reach-graph.ts';

/**
 * Kinds of splits. The class depends on the sides, and not on the side that looks.
 * - `node-loss`: single nodes that no other hears; they may have crashed or be cut off
 * - `complete`: two or more groups that don't hear each other
 * - `partial`: one group in which not every pair hears each other
 * - `simplex`: a link that works in one direction
 * - `flapping`: a link that is lost repeatedly
 */
export const splitClasses = ['none', 'node-loss', 'complete', 'partial', 'simplex', 'flapping'] as const;
export type SplitClass = (typeof splitClasses)[number];

/** One node's view of which nodes are connected. */
export interface View {
  readonly self: NodeId;
  readonly class: SplitClass;
  readonly graph: ReachGraph;
  readonly oneWay: readonly OneWay[];
  /** First this node's component, then the groups of unreachable nodes that were connected when they vanished. */
  readonly sides: readonly (readonly NodeId[])[];
  /** A node of this component hears a majority of the voters, so Raft can have a leader. */
  readonly raftOk: boolean;
  /** This node can be such a leader or hear one directly. */
  readonly canFollow: boolean;
  /** The unreachable voters could be a majority. */
  readonly othersMayDecide: boolean;
  /** This component has enough members for a Byzantine quorum. */
  readonly bftOk: boolean;
  /**
   * Enough members for a Byzantine quorum all hear each other. Computed on request, because it takes a while in a large
   * cluster.
   */
  readonly bftDirect: () => boolean;
}

interface Electorate {
  readonly members: readonly NodeId[];
  readonly voters: readonly NodeId[];
  /** The quorum of the Byzantine votes (`byzantine/quorum.ts`). */
  readonly byzantineQuorum: number;
}

export function classify(
  self: NodeId,
  { members, voters, byzantineQuorum }: Electorate,
  matrix: Matrix,
  nowMs: number,
  patience = 1,
): View {
  const graph = matrix.graph(members, nowMs, patience);
  const oneWay = matrix.oneWay(members, nowMs, patience);
  const component = graph.componentOf(self);
  const missing = component.length === members.length ? [] : members.filter((node) => !component.includes(node));
  const others = missing.length === 0 ? [] : matrix.formerGraph(missing).components();
  const quorum = majority(voters.length);
  const centres = component.filter((node) => graph.star(node, voters) >= quorum);
  return {
    self,
    class: classOf(graph, component, others, oneWay.length > 0, matrix.hasFlapping(nowMs)),
    graph,
    oneWay,
    sides: [component, ...others],
    raftOk: centres.length > 0,
    canFollow: centres.some((centre) => graph.isUp(self, centre)),
    othersMayDecide: missing.filter((node) => voters.includes(node)).length >= quorum,
    bftOk: component.length >= byzantineQuorum,
    bftDirect: () => graph.cliques().some((clique) => clique.length >= byzantineQuorum),
  };
}

type Sides = View['sides'];

const hasTwoGroups = (sides: Sides): boolean => sides.filter((side) => side.length > 1).length > 1;

/**
 * Corrects a split after its heal. A node knows only its own side, and guesses the others from the times at which
 * their nodes vanished. `told` are the sides that those nodes have really been on.
 */
export function withToldSides(kind: SplitClass, guessed: Sides, told: Sides): { readonly class: SplitClass; readonly sides: Sides } {
  const others = new Set(guessed.slice(1).flat());
  let sides = guessed;
  // If two nodes disagree, one has missed the other for a while, so the larger side counts.
  for (const side of told.map((nodes) => [...new Set(nodes)]).toSorted((a, b) => a.length - b.length)) {
    if (!side.every((node) => others.has(node))) continue;
    const at = sides.findIndex((whole) => whole.some((node) => side.includes(node)));
    const rest = sides.map((whole) => whole.filter((node) => !side.includes(node)));
    sides = rest.toSpliced(at, 0, side).filter((part) => part.length > 0);
  }
  const isClean = kind === 'node-loss' || kind === 'complete';
  return { class: !isClean ? kind : hasTwoGroups(sides) ? 'complete' : 'node-loss', sides };
}

function classOf(
  graph: ReachGraph,
  component: readonly NodeId[],
  others: readonly (readonly NodeId[])[],
  hasOneWay: boolean,
  isFlapping: boolean,
): SplitClass {
  if (isFlapping) return 'flapping';
  if (graph.isComplete) return 'none';
  if (hasOneWay) return 'simplex';
  if (hasTwoGroups([component, ...others])) return 'complete';
  if (component.some((a) => component.some((b) => !graph.isUp(a, b)))) return 'partial';
  return 'node-loss';
}
