import type { Logger } from '../core/logger.ts';
import type { FoundingTerms } from './members/founding-gate.ts';
import type { Genesis, Roster } from './members/genesis.ts';
import type { GossipSettings } from './gossip/driver.ts';
import type { OwnLabels } from './placement/node-placement.ts';
import type { TelemetrySettings } from './telemetry/telemetry.ts';

export interface NodeConfig {
  /** Contains the store. Used by this node alone. */
  readonly dataDir: string;
  readonly genesis: Genesis;
  /** The latest `onRoster`, or what a joining node received. Undefined for a founder if the members never changed. */
  readonly roster?: Roster | undefined;
  /** Must save the roster durably: without it, a node that was away or lost its store may not find the others. */
  readonly onRoster?: (roster: Roster) => void;
  /** Set unless this is known to be the node's first start: its volume may be empty because it was lost. */
  readonly mayHaveRun?: boolean;
  /** The terms on which a founder without a log may found the cluster. By default it may at once. */
  readonly foundingTerms?: FoundingTerms;
  /** Called once the data directory is locked, and before any link. If it rejects, the node doesn't start. */
  readonly beforeLinks?: () => Promise<void>;
  readonly name: string;
  /** The node's libp2p key, protobuf-encoded Ed25519. Its peer id must be the member's. */
  readonly privateKey: Uint8Array;
  /** A voter stores them in the cluster, if that has others. */
  readonly labels?: OwnLabels;
  readonly peerHost: string;
  readonly peerPort: number;
  /** At least 10. A lower value detects dead nodes sooner and costs more traffic. */
  readonly heartbeatMs: number;
  /** At least 5 heartbeats. A lower value elects sooner, but takes more pauses for deaths. */
  readonly electionTimeoutMs: number;
  /** Bytes of log that trigger a snapshot. */
  readonly snapshotBytes: number;
  /** Quota of the history. By default 2 GiB. */
  readonly historyBytes?: number;
  /** Interval of the checks for damage on the disk. By default a week. */
  readonly storeCheckMs?: number;
  /**
   * `lease`: a leader may answer linearizable reads alone, which relies on the nodes' clocks (docs/internals/raft.md).
   * By default `safe`.
   */
  readonly readMode?: 'safe' | 'lease';
  readonly requestTimeoutMs?: number;
  /** While this is set, no upgrade is finished, and all nodes can return to the previous release. */
  readonly holdUpgrade?: boolean;
  /** As leader, this node lets a pause of the whole cluster count towards the timeouts of attempts. */
  readonly countPauses?: boolean;
  /** For clusters on one machine: the round trip that this node pretends to have to members of other regions. */
  readonly rttMs?: number | undefined;
  readonly gossip?: GossipSettings;
  /** Kinds of Byzantine votes that this node approves automatically; `*` is all. By default none: an operator votes. */
  readonly autoApprove?: readonly string[];
  /** Where traces and notifications go. By default nowhere. */
  readonly telemetry?: TelemetrySettings;
  readonly logger: Logger;
  /**
   * The node can't continue, because its disk failed or an invariant broke. After a StorageError `damaged` the next
   * start repairs the store.
   */
  readonly onFatal: (error: Error) => void;
}
