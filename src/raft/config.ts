import type { LogIndex, NodeId, Term } from '../core/ids.ts';
import type { Random } from '../core/random.ts';
import type { Configuration, Entry, HardState } from './messages.ts';

/** Options of a Raft node, fixed for its life. Times are in ticks of its driver, sizes in bytes of entry data. */
export interface RaftOptions {
  readonly id: NodeId;
  /**
   * Ticks without a leader before a campaign, drawn at random each time from [electionTicks, 2 * electionTicks). A
   * higher value tolerates longer stalls, but a leader that dies silently is replaced later.
   */
  readonly electionTicks: number;
  /** Ticks between heartbeats, below `electionTicks`. */
  readonly heartbeatTicks: number;
  /** Ask for pre-votes before raising the term (thesis §9.6). On in the product; tests may switch it off. */
  readonly preVote: boolean;
  /**
   * A leader that hears no majority for `electionTicks` steps down, and voters stay with a live leader (thesis §6.2,
   * §4.2.3). On in the product.
   */
  readonly checkQuorum: boolean;
  /**
   * AppendEntries in flight to one replicating follower. A higher value hides latency and costs memory in the network.
   */
  readonly maxInflight: number;
  /** Bytes of entries in flight to one follower; at least `maxSizePerMessage`. */
  readonly maxInflightBytes: number;
  /** Bytes of entries in one AppendEntries. A single larger entry is sent alone. */
  readonly maxSizePerMessage: number;
  /**
   * Limit of uncommitted bytes, which a leader without followers would pile up. Further proposals are rejected as
   * `busy`.
   */
  readonly maxUncommittedBytes: number;
  /**
   * Bytes of applied entries that stay in memory; by default all. The driver reads older ones for members that are far
   * behind (`Ready.entryReads`). It must have saved each `Ready` before it takes the next.
   */
  readonly tailBytes?: number;
  /**
   * 0: a majority confirms each read (thesis §6.4). Otherwise the length of a read lease in whole milliseconds
   * (§6.4.1). After hearing a leader, this node votes for no other for that long. A leader answers reads alone while a
   * majority's promises last. Must be shorter than `electionTicks` ticks by any clock of the cluster. Some nodes may
   * have it and others not: a node that promises nothing is not counted.
   */
  readonly leaseMs: number;
  readonly random: Random;
  /**
   * Extra ticks before a campaign, from 0 to `electionTicks`, read at each tick. The delay lets better-connected nodes
   * campaign first. If none of them campaigns, the election is that much later. By default 0.
   */
  readonly campaignDelay?: () => number;
  /**
   * The number of voters that campaign before this node in the first election after a leader is lost. Voters campaign a
   * sixth of `electionTicks` apart, which should exceed a round trip. If it is undefined, which is the default, the
   * order is random, as in all later elections.
   */
  readonly campaignPlace?: () => number | undefined;
  /**
   * Whether clients may be waiting at this member for a commit. If so, the member hears of each commit at once. Other
   * members get at most one message per tick with only a commit index. By default true.
   */
  readonly hasClients?: (member: NodeId) => boolean;
  /**
   * Whether a node that can't tell a first start from a lost disk may take part in a first election. While this is
   * false, the node doesn't campaign, and ignores candidates that know of no commit. By default true.
   */
  readonly mayFound?: () => boolean;
}

/** The saved state with which a node starts. */
export interface RaftInitialState {
  readonly hardState: HardState;
  /** As of `appliedIndex`. */
  readonly configuration: Configuration;
  /** The newest durable snapshot; 0, 0 if there is none. */
  readonly snapshot: { readonly index: LogIndex; readonly term: Term };
  /** The entry just before the first of `entries`; never after `snapshot`. */
  readonly compacted: { readonly index: LogIndex; readonly term: Term };
  readonly entries: readonly Entry[];
  /** The last index that the state machine has applied; always the end of an entry. */
  readonly appliedIndex: LogIndex;
}

/** Returns the first fault of the options, or undefined. */
export function validateRaftOptions(options: RaftOptions): string | undefined {
  const { electionTicks, heartbeatTicks, maxInflight, maxInflightBytes, maxSizePerMessage, maxUncommittedBytes } = options;
  const positive = { electionTicks, heartbeatTicks, maxInflight, maxInflightBytes, maxSizePerMessage, maxUncommittedBytes };
  for (const [name, value] of Object.entries(positive)) {
    if (!Number.isSafeInteger(value) || value < 1) return `${name} must be a whole number of at least 1`;
  }
  // The random generator draws below 2^32, even for twice this value.
  if (electionTicks > 2 ** 30) return 'electionTicks must be at most 2^30';
  if (electionTicks <= heartbeatTicks) return 'electionTicks must be greater than heartbeatTicks';
  if (maxInflightBytes < maxSizePerMessage) return 'maxInflightBytes must be at least maxSizePerMessage';
  if (!Number.isSafeInteger(options.leaseMs) || options.leaseMs < 0) return 'leaseMs must be a whole number of at least 0';
  if (options.leaseMs > 0 && !options.checkQuorum) return 'lease reads need checkQuorum';
  return undefined;
}
