import type { LogIndex, NodeId } from '../../core/ids.ts';
import { members } from '../../raft/configuration.ts';
import type { Context } from '../context.ts';

/** At most one of the two is above 0. */
interface Health {
  readonly missedMs: number;
  readonly healthyMs: number;
}

interface Watched {
  missedMs: number;
  healthyMs: number;
  /** How far it has come in the log and in a snapshot, and for how long it has stood there although it lacks more. */
  index: LogIndex;
  chunk: number;
  stalledMs: number;
}

/** Members tell each other once a second how far they have come. */
const stallMs = 3000;
const unknown: Health = { missedMs: 0, healthyMs: 0 };

/**
 * For how long this node itself has missed each member, or found it healthy. A member is missed while it is silent, or
 * takes nothing of what it lacks, as with a disk that hangs. Only time in which this node listens and hears a majority
 * counts, so a node that was paused or cut off blames no other.
 */
export class MemberHealth {
  readonly #context: Context;
  readonly #toldBy: (node: NodeId) => LogIndex;
  readonly #watched = new Map<NodeId, Watched>();

  /** @param toldBy the index up to which a node has said that it applied the log. */
  constructor(context: Context, toldBy: (node: NodeId) => LogIndex) {
    this.#context = context;
    this.#toldBy = toldBy;
  }

  of(node: NodeId): Health {
    return this.#watched.get(node) ?? unknown;
  }

  get missesNone(): boolean {
    for (const { missedMs } of this.#watched.values()) if (missedMs > 0) return false;
    return true;
  }

  /** Called once per heartbeat interval, with the time that this node has listened since. */
  look(passedMs: number, nowMs: number): void {
    const { id, raft, links, electionTimeoutMs } = this.#context;
    const nodes = members(raft.configuration);
    if (links.isMinority(raft.configuration.voters, nowMs)) return this.#watched.clear();
    if (this.#watched.size > nodes.length) for (const node of this.#watched.keys()) if (!nodes.includes(node)) this.#watched.delete(node);
    const progress = raft.role === 'leader' ? raft.status().progress : undefined;
    for (const node of nodes) {
      const watched = this.#watched.getOrInsertComputed(node, () => ({ ...unknown, index: 0, chunk: 0, stalledMs: 0 }));
      const known = progress?.get(node);
      const index = known?.match ?? this.#toldBy(node);
      const chunk = known?.wantedChunk ?? 0;
      const isStalled = node !== id && index < raft.commitIndex && index === watched.index && chunk === watched.chunk;
      watched.index = index;
      watched.chunk = chunk;
      watched.stalledMs = isStalled ? watched.stalledMs + passedMs : 0;
      const isMissed = !links.isReachable(node, nowMs) || watched.stalledMs >= stallMs + electionTimeoutMs;
      watched.missedMs = isMissed ? watched.missedMs + passedMs : 0;
      watched.healthyMs = isMissed ? 0 : watched.healthyMs + passedMs;
    }
    return undefined;
  }
}
