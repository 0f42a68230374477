import type { NodeId } from '../core/ids.ts';
import { jointVote } from '../raft/quorum.ts';
import type { Raft } from '../raft/raft.ts';
import type { HeardPeers } from './heard-peers.ts';
import type { ReplicaPorts } from './replica-options.ts';

/**
 * The levels of a shortage of disk space or memory. A higher level includes the lower ones. Frames carry the numbers.
 */
export const shortageLevels = {
  none: 0,
  /** There is no room for new keys and tasks. */
  noNewData: 1,
  /** There is no room for the results of tasks either. */
  noResults: 2,
} as const;

interface DiskRoomParts extends Pick<ReplicaPorts, 'clock' | 'diskShortage' | 'memoryShortage'> {
  readonly raft: Pick<Raft, 'id' | 'role' | 'leader' | 'configuration'>;
  readonly links: Pick<HeardPeers, 'isReachable'>;
}

/**
 * Tells whether a majority of the voters has disk space and memory for new data. Every node stores all writes. Without
 * this check, the clients of a node with a large disk could fill the other nodes until they stop.
 */
export class DiskRoom {
  readonly #parts: DiskRoomParts;
  /** Nodes whose last frame said that they lack space. */
  readonly #short = new Map<NodeId, number>();

  constructor(parts: DiskRoomParts) {
    this.#parts = parts;
  }

  hear(node: NodeId, shortage: number = shortageLevels.none): void {
    if (shortage > shortageLevels.none) this.#short.set(node, shortage);
    else this.#short.delete(node);
  }

  /** Told to other nodes. A leader speaks of the majority, all others of themselves. */
  get told(): number {
    return this.#parts.raft.role === 'leader' ? this.ofCluster : this.#own;
  }

  /** The least shortage of a majority that can be reached, as far as this node or its leader knows. */
  get ofCluster(): number {
    const { raft, links, clock } = this.#parts;
    const { none, noNewData, noResults } = shortageLevels;
    const of = (node: NodeId): number => (node === raft.id ? this.#own : (this.#short.get(node) ?? none));
    if (raft.role !== 'leader') return raft.leader === undefined ? none : of(raft.leader);
    if (this.#short.size === 0 && this.#own === none) return none;
    const most = Math.max(this.#own, ...this.#short.values());
    const nowMs = clock.monotonicMs();
    const isEnough = (shortage: number): boolean =>
      most <= shortage || jointVote(raft.configuration, (node) => of(node) <= shortage && links.isReachable(node, nowMs)) === 'won';
    return [none, noNewData].find(isEnough) ?? noResults;
  }

  get #own(): number {
    return Math.max(this.#parts.diskShortage?.() ?? shortageLevels.none, this.#parts.memoryShortage?.() ?? shortageLevels.none);
  }
}
