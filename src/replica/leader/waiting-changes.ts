import type { LogIndex, NodeId } from '../../core/ids.ts';
import type { ConfigurationChange } from '../../raft/configuration-change.ts';
import type { Respond } from '../work/ports.ts';

/**
 * An entry that is written after a change was asked for. A voter counts only if it has saved it: one that was heard a
 * moment ago may be frozen or have lost its disk since, and one whose disk hangs is still heard.
 */
export interface Probe {
  readonly index: LogIndex;
  /** How many more maintenance runs the voters have for it. */
  readonly maintenanceRuns: number;
}

export interface ChangeRequest {
  /** Undefined if the leader wants the change itself. */
  readonly asker?: NodeId;
  readonly change: ConfigurationChange;
  readonly respond: Respond;
  readonly probe?: Probe | undefined;
  /** Called when the change has passed all checks, just before it enters the log. */
  readonly onProposing?: () => void;
}

export interface PendingChange {
  /** The change as JSON, to recognise a repeat. */
  readonly change: string;
  readonly index: LogIndex;
  readonly waiting: Respond[];
}

export interface PendingTransfer {
  readonly to: NodeId;
  readonly deadlineMs: number;
  readonly respond: Respond;
}
