import type { LogIndex, NodeId, TaskId } from '../../core/ids.ts';
import type { ClusterState } from '../../state/state.ts';

/** A held task, as the leader remembers it. */
export interface LeaderLease {
  readonly fence: number;
  /**
   * The node that delivers the task. Undefined once the agent has shown that it has it, or the leader has proposed to
   * requeue it: if the agent has it after all, the lease goes on.
   */
  via: NodeId | undefined;
  readonly sinceMs: number;
  /** It ends only once something could use the task. */
  readonly isSoft: boolean;
  readonly leaseMs: number;
  expiresMs: number;
  /** The cost if the task ends with it (`movesOfEnd`). */
  readonly moves: number;
  /** Its expiry is proposed, so it can't be renewed any more. */
  isEnding: boolean;
  /** The usage that was last logged from a renewal, as JSON, and when. */
  logged?: { readonly usage: string; readonly atMs: number };
  /** Renewals that wait until the log says that the task has begun. */
  waiting: ((state: ClusterState, nowMs: number) => void)[];
}

/** Moves of tasks after which a command of the leader ends. All nodes stand still while they apply it. */
export const maxMoves = 1024;
/** Limit of such commands in one patrol. The next one continues. */
const maxCommands = 8;

/** Proposes commands for the leases that are over. Those that Raft takes are changed by `then`. */
export function endLeases(
  leases: Iterable<readonly [TaskId, LeaderLease]>,
  isOver: (lease: LeaderLease) => boolean,
  propose: (leases: readonly { readonly task: TaskId; readonly fence: number }[]) => LogIndex | undefined,
  then: Partial<LeaderLease>,
): void {
  const commands: (readonly [TaskId, LeaderLease])[][] = [];
  let moves = maxMoves;
  // Without a copy of all leases, which would take ten times as long: there may be a million.
  for (const [task, lease] of leases) {
    if (lease.isEnding || !isOver(lease)) continue;
    if (moves >= maxMoves) {
      if (commands.length === maxCommands) break;
      commands.push([]);
      moves = 0;
    }
    commands.at(-1)?.push([task, lease]);
    moves += lease.moves;
  }
  for (const some of commands) {
    if (propose(some.map(([task, { fence }]) => ({ task, fence }))) === undefined) return;
    for (const [, lease] of some) Object.assign(lease, then);
  }
}
