import type { LogIndex, NodeId, TaskId } from '../../core/ids.ts';
import { emptyPart, type HealPart, maxListed, type Truncated } from '../../partition/heal/heal-report.ts';
import type { HeldLease } from '../../partition/heal/summary.ts';
import type { Entry } from '../../raft/messages.ts';
import { Flaw } from '../../state/field.ts';
import type { StateEvent } from '../../tasks/events.ts';
import { decodeEntry } from '../../wire/commands.ts';

/** Counters of a node, compared before and after a split. */
export interface Tallies {
  readonly commitIndex: LogIndex;
  readonly snapshots: number;
  /** Results that arrived too late, under a fence that was no longer the task's. */
  readonly lateResults: number;
  readonly votes: { readonly open: number; readonly decided: number; readonly noConsensus: number };
}

/** A node's notes about one split, for the report of what was merged and what was discarded. */
export class SplitNotes {
  readonly #before: Tallies;
  /**
   * Leases of this node's agents at the begin of the split. When it meets the others again, its log may already have
   * changed.
   */
  readonly heldBefore: readonly HeldLease[];
  /** Leases of the agents of returned nodes. */
  readonly returned = new ReturnedLeases();
  #truncated: readonly Truncated[] = [];
  #unlisted = 0;
  #requeued = 0;
  /** The commit index that all members are taken to have had when the split began. */
  readonly #sharedIndex: LogIndex;
  /** For each member that has been on another side: how much of the log it had, and the most that it has lacked. */
  readonly #lags = new Map<NodeId, { readonly index: LogIndex; readonly entries: number }>();

  constructor(before: Tallies, heldBefore: readonly HeldLease[], sharedIndex: LogIndex = 0) {
    this.#sharedIndex = sharedIndex;
    this.#before = before;
    this.heldBefore = heldBefore;
  }

  /** Adds uncommitted entries that a leader's entries have replaced. */
  addTruncated(entries: readonly Entry[]): void {
    if (entries.length === 0) return;
    const all = [...this.#truncated, ...entries.flatMap(truncatedOf)];
    this.#truncated = all.slice(0, maxListed);
    this.#unlisted += all.length - this.#truncated.length;
  }

  /** A member on another side is known to have the log up to `knownIndex`. */
  noteLag(member: NodeId, knownIndex: LogIndex, commitIndex: LogIndex): void {
    const before = this.#lags.get(member) ?? { index: this.#sharedIndex, entries: 0 };
    const index = Math.max(before.index, knownIndex);
    this.#lags.set(member, { index, entries: Math.max(before.entries, commitIndex - index) });
  }

  onRequeue(): void {
    this.#requeued++;
  }

  /**
   * This node's part of the report. Only the leader reports what the log shows alike on all nodes. `hold` returns a
   * task's current assignment.
   */
  part(now: Tallies, isLeader: boolean, hold: (task: TaskId) => Hold | undefined): Omit<HealPart, 'gossip'> {
    const { commitIndex, snapshots, lateResults, votes } = this.#before;
    const caughtUpEntries = isLeader ? this.#lags.values().reduce((sum, { entries }) => sum + entries, 0) : 0;
    const raft = { caughtUpEntries, truncated: this.#truncated, snapshots: now.snapshots - snapshots };
    const discarded = this.#unlisted === 0 ? [] : [`${this.#unlisted} more commands that were not committed`];
    if (!isLeader) return { ...emptyPart, raft, discarded };
    return {
      raft,
      tasks: { ...this.returned.compared(hold, commitIndex), requeued: this.#requeued, orphanResults: now.lateResults - lateResults },
      bft: { resumed: votes.open, decided: now.votes.decided - votes.decided, expired: now.votes.noConsensus - votes.noConsensus },
      discarded,
    };
  }
}

/** True if a task was requeued because its agent or its lease was lost. */
export const isRequeue = ({ state, reason }: Extract<StateEvent, { kind: 'task' }>): boolean =>
  state === 'pending' && (reason === 'agent_down' || reason === 'lease_expired');

/** Lists each command of the entry by itself, because its client retries it by session and number. */
function truncatedOf({ index, term, kind, count, data }: Entry): readonly Truncated[] {
  const commands = kind === 'command' ? decodeEntry(data)?.commands : undefined;
  if (commands === undefined) return [{ index, term, session: undefined, seq: undefined, kind }];
  return commands.map((command, i) => {
    const at = { index: index - count + 1 + i, term };
    if (command instanceof Flaw) return { ...at, session: undefined, seq: undefined, kind: undefined };
    return { ...at, session: String(command.session), seq: command.seq, kind: command.command.op };
  });
}

/** Limit of compared leases. The agents of further ones learn that their fence is old when they next use it. */
const maxCompared = 16_384;

/** The current assignment of a task, by the log. */
export interface Hold {
  /** The fence of its latest assignment. */
  readonly fence: number;
  /** Undefined if no agent holds it. */
  readonly agent: string | undefined;
  readonly hasEnded: boolean;
  /** The index of its last change of state. */
  readonly changedIndex: LogIndex;
}

/**
 * Leases that the agents of returning nodes held during the split, compared with the log. The comparison waits until
 * everything is applied that was committed when the nodes returned. Before that, the log may not show yet that another
 * agent has the task. It only reports what the log has decided.
 */
export class ReturnedLeases {
  /** By task; if a node returns twice, its last report counts. `from` is the index that must be applied first. */
  readonly #reported = new Map<TaskId, { readonly fence: number; readonly from: LogIndex }>();

  add(leases: readonly HeldLease[], from: LogIndex): void {
    for (const { task, fence } of leases) {
      if (this.#reported.size >= maxCompared && !this.#reported.has(task)) return;
      this.#reported.set(task, { fence, from });
    }
  }

  clear(): void {
    this.#reported.clear();
  }

  /** Number of leases that can't be compared yet. */
  pending(appliedIndex: LogIndex): number {
    let count = 0;
    for (const { from } of this.#reported.values()) if (from > appliedIndex) count++;
    return count;
  }

  /**
   * Tasks that ended under the reported fence count neither as kept nor as fenced. Nor do leases that had ended when
   * the split began, at `beganIndex`. A restarted node reports such leases while it applies its old entries again.
   */
  compared(hold: (task: TaskId) => Hold | undefined, beganIndex: LogIndex): Pick<HealPart['tasks'], 'kept' | 'fenced'> {
    let kept = 0;
    const fenced: HealPart['tasks']['fenced'][number][] = [];
    for (const [task, { fence: oldFence }] of this.#reported) {
      const now = hold(task);
      if (now === undefined || (now.fence === oldFence && now.hasEnded)) continue;
      if (now.fence === oldFence && now.agent !== undefined) kept++;
      else if (now.changedIndex > beganIndex && fenced.length < maxListed)
        fenced.push({ task, agent: now.agent ?? '', oldFence, newFence: now.fence === oldFence ? 0 : now.fence });
    }
    return { kept, fenced };
  }
}
