import type { NodeId } from '../../../src/core/ids.ts';
import type { SplitClass } from '../../../src/partition/classify.ts';
import type { PartitionState } from '../../../src/partition/partition-state.ts';

/** The links between the members as they are, and what docs/internals/network.md concludes from them. */
export class TrueNetwork {
  readonly members: readonly NodeId[];
  readonly voters: readonly NodeId[];
  readonly #heard: ReadonlyMap<NodeId, readonly NodeId[]>;

  constructor(members: readonly NodeId[], voters: readonly NodeId[], arrives: (from: NodeId, to: NodeId) => boolean) {
    this.members = members;
    this.voters = voters;
    this.#heard = new Map(members.map((to) => [to, members.filter((from) => from === to || arrives(from, to))]));
  }

  heardBy(node: NodeId): readonly NodeId[] {
    return this.#heard.get(node) ?? [];
  }

  /** The node, and those with which its frames pass both ways. */
  around(node: NodeId): readonly NodeId[] {
    return this.heardBy(node).filter((peer) => this.heardBy(peer).includes(node));
  }

  sideOf(node: NodeId): readonly NodeId[] {
    const side = new Set([node]);
    for (const reached of side) for (const peer of this.around(reached)) side.add(peer);
    return [...side];
  }

  votersIn(nodes: readonly NodeId[]): number {
    return nodes.filter((node) => this.voters.includes(node)).length;
  }

  isMajority(nodes: readonly NodeId[]): boolean {
    return 2 * this.votersIn(nodes) > this.voters.length;
  }

  /** True if one of these nodes is connected with a majority. */
  hasCentre(nodes: readonly NodeId[]): boolean {
    return nodes.some((node) => this.isMajority(this.around(node)));
  }

  isClique(nodes: readonly NodeId[]): boolean {
    return nodes.every((node) => nodes.every((peer) => this.heardBy(node).includes(peer)));
  }

  /** True if no frame from outside reaches these nodes. */
  isSealed(side: readonly NodeId[]): boolean {
    return side.every((node) => this.heardBy(node).every((peer) => side.includes(peer)));
  }

  statesOf(node: NodeId): readonly PartitionState[] {
    if (this.isClique(this.members)) return ['healthy', 'healing'];
    if (this.hasCentre(this.around(node))) return ['majority'];
    const side = this.sideOf(node);
    return [this.isMajority(this.members.filter((peer) => !side.includes(peer))) ? 'minority' : 'no_quorum'];
  }

  /** A sealed side can't know whether the others hear each other. It assumes so if they have vanished at once. */
  classesOf(side: readonly NodeId[], isSudden: boolean): readonly SplitClass[] {
    if (this.isClique(this.members)) return ['none'];
    if (side.some((node) => this.around(node).length < this.heardBy(node).length)) return ['simplex'];
    const own = this.isClique(side) ? 'node-loss' : 'partial';
    if (side.length < 2 || this.members.length - side.length < 2) return [own];
    return isSudden ? ['complete'] : ['complete', own];
  }
}
