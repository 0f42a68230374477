import type { AgentId, LogIndex, NodeId, TaskId } from '../core/ids.ts';
import { maxHistory } from './limits.ts';
import { emptyLogbook, type Logbook } from './logbook.ts';
import { optionNames, optionsLength, type TaskOptions } from './task-options.ts';
import { textHash } from './text-hash.ts';

/** JSON text of a payload or a result. The state machine parses only the results that it compares (`agreement.ts`). */
export type JsonText = string;

/** Unfinished states first; the last four are final. */
export const taskStates = [
  'blocked',
  'pending',
  'assigned',
  'running',
  'retry_wait',
  'cancelling',
  'succeeded',
  'dead',
  'cancelled',
  'expired',
] as const;
export type TaskState = (typeof taskStates)[number];

export const isTerminal = (state: TaskState): boolean =>
  state === 'succeeded' || state === 'dead' || state === 'cancelled' || state === 'expired';

export const failedStates = ['dead', 'cancelled', 'expired'] as const;
export type FailedState = (typeof failedStates)[number];

/** True for a task that has ended without success, so that a person may retry it. */
export const isFailure = (state: TaskState): boolean => isTerminal(state) && state !== 'succeeded';

/** The message for the caller of a task that has failed. Another end than `dead` may have the error of an attempt. */
export const failureText = ({
  id,
  state,
  error,
}: {
  readonly id: string;
  readonly state: string;
  readonly error?: string | undefined;
}): string => (state === 'dead' ? error : undefined) ?? `task ${id} is ${state}`;

/** True for an unfinished task that no agent holds. */
export const isWaiting = (state: TaskState): boolean => state === 'pending' || state === 'blocked' || state === 'retry_wait';

/** The queue of tasks that name none and meet no rule. It always exists. */
export const defaultQueue = 'default';

/** Whole millionths, by unit. */
export type Amounts = ReadonlyMap<string, number>;

export const millionthsOf = (amount: number): number => Math.round(amount * 1e6);

/** The tie of a child to the task that has spawned it. */
export interface ParentLink {
  readonly id: TaskId;
  /** The number of ancestors that may cancel it. It is 0 for a detached child. */
  readonly level: number;
  /** The ancestor whose budget it spends. */
  readonly payer: TaskId | undefined;
  /** The batch of which an ancestor is a row. A detached child has none. */
  readonly batch: string | undefined;
  /** The name of the call that has made it. */
  readonly call?: string | undefined;
}

/** Why a parent no longer needs a child. */
export const dismissals = ['parent_ended', 'race_lost', 'step_forgotten'] as const;
export type Dismissal = (typeof dismissals)[number];

/** All that few tasks have, in one object, so that the others stay small. It is replaced, and never changes. */
export interface TaskExtras extends TaskOptions {
  readonly logbook?: Logbook | undefined;
  /** Attempts before the one that saved its newest step. They don't count towards `maxAttempts`. */
  readonly attemptsBefore?: number | undefined;
  /** When its last wait ended. */
  readonly wokenTs?: number | undefined;
  readonly parent?: ParentLink | undefined;
  /** The children that run its `race`, one for each capability. Unlike its logbook, they outlast its success. */
  readonly runners?: readonly TaskId[] | undefined;
  readonly winner?: TaskId | undefined;
  /** The agents whose equal answers have ended its race, or the one agent whose answer a person has picked. */
  readonly agreed?: readonly { readonly capability: string; readonly agent: AgentId }[] | undefined;
  readonly pickedBy?: string | undefined;
  /** The model that has given its result, as the model's server names it. */
  readonly model?: string | undefined;
  /** The cells of a row that hold other values than its payload shows. Only the export of a workbook reads them. */
  readonly cells?: JsonText | undefined;
  /** If set, the next `Tick` cancels the task. */
  readonly dismissal?: Dismissal | undefined;
  /** Usage of the task and its descendants in the units of its `budget`. No retry resets it. */
  readonly charged?: Amounts | undefined;
  /** A unit of its `budget` without which a descendant has succeeded. It counts as used up until the budget is set. */
  readonly unreported?: string | undefined;
  /** `row = rowOffset + place`, so that the rows of a run share their extras. */
  readonly rowOffset?: number | undefined;
  /** The predecessors for which it still waits. */
  readonly waitsFor?: readonly TaskId[] | undefined;
  /** Since when it waits for its approval; undefined once it has one. */
  readonly asked?: { readonly index: LogIndex; readonly ts: number } | undefined;
  /** Usage of its newest attempt. `isLast`: it was reported with the attempt's end. */
  readonly usage?: { readonly amounts: Amounts; readonly isLast: boolean } | undefined;
  /** Usage of its earlier attempts or of its runners, since the last retry by hand. `spentBy` adds the newest. */
  readonly spent?: Amounts | undefined;
  /** The usage of a row that `spentBy` leaves out: that of its descendants, and its own before a retry by hand. */
  readonly otherUsage?: Amounts | undefined;
  /** The `createdIndex` that a row had before it first returned from the history. */
  readonly firstIndex?: LogIndex | undefined;
  /** When its attempt times out, if a pause of the cluster has extended it. A later attempt always times out later. */
  readonly extendedTs?: number | undefined;
  /** The uploads of its running attempt, oldest first. */
  readonly files?: readonly AttemptFile[] | undefined;
  /** How often an agent was lost while it ran the task. */
  readonly losses?: number | undefined;
  /** How often it failed during an outage of its queue, which cost no attempt. */
  readonly trials?: number | undefined;
  /** How often it has waited for the reset of a usage limit, since that last cost it an attempt. */
  readonly resets?: number | undefined;
  /** The stack and the causes of its `error`. */
  readonly stack?: string | undefined;
  /** Index of the last `RetryTask`, which its history may have dropped. */
  readonly retriedIndex?: LogIndex | undefined;
  /** The capability that a release has added to what it requires, or the one agent to which a release has passed it. */
  readonly passedTo?: { readonly capability: string } | { readonly agent: string } | undefined;
}

/** A file as the state counts it. Only the history has its bytes. */
export interface AttemptFile {
  readonly name: string;
  readonly size: number;
  readonly sha256: string;
  /** Bytes that have come so far. */
  readonly received: number;
}

/** The pause before attempt n+1 is min(maxMs, baseMs * factor^(n-1)), with a deterministic jitter. */
interface Backoff {
  readonly baseMs: number;
  readonly factor: number;
  readonly maxMs: number;
}

/** One step in a task's history. */
interface HistoryItem {
  readonly index: LogIndex;
  readonly state: TaskState;
  readonly agent?: AgentId;
  readonly reason?: string;
  /** Id of the token that gave the command. */
  readonly by?: string;
  /** A person's words, for example with an approval. */
  readonly note?: string;
}

/** Limit of assignments in one AssignTasks command. At most `narrow`, so that fences are unique. */
export const maxAssignmentsPerCommand = 512;

// Fences of one index: `wide` below `narrowFrom`, then `narrow`, because a recovery skips more than 2^53 / wide.
const wide = 2 ** 16;
const narrow = 2 ** 9;
const narrowFrom = 2 ** 36;

const firstNarrow = narrowFrom * wide;

/** The last index whose fences are exact in a double, about 8.8 * 10^12. */
export const lastFencedIndex = narrowFrom + (2 ** 53 - firstNarrow) / narrow - 1;

/** The fence of the `k`th assignment at `index`. It rises with every assignment of every task. */
export const fenceOf = (index: LogIndex, k: number): number =>
  (index < narrowFrom ? index * wide : firstNarrow + (index - narrowFrom) * narrow) + k;

/** Index of the assignment with this fence. */
export const indexOfFence = (fence: number): LogIndex =>
  fence < firstNarrow ? Math.floor(fence / wide) : narrowFrom + Math.floor((fence - firstNarrow) / narrow);

/** A task as callers see it. Most of its fields are getters (`StoredTask`), so a spread doesn't copy it. */
export interface Task {
  readonly id: TaskId;
  readonly queue: string;
  readonly extras: TaskExtras | undefined;
  readonly type: string;
  readonly payload: JsonText;
  readonly digest: string;
  readonly requires: readonly string[];
  readonly swarm: string | undefined;
  readonly priority: number;
  readonly maxAttempts: number;
  readonly leaseMs: number;
  readonly deadlineTs: number | undefined;
  readonly backoff: Backoff;
  readonly state: TaskState;
  readonly attempt: number;
  /** Rises whenever the task returns to the queue without an attempt being counted (`maxReturns`). */
  readonly releases: number;
  /**
   * Fence of the newest assignment; 0 before the first. It stays when the task leaves its agent, so that the old
   * agent's commands can be rejected as `stale_fence`.
   */
  readonly fence: number;
  readonly agent: AgentId | undefined;
  readonly generation: number;
  /** The node that delivers the task to its agent; undefined once the agent has begun. */
  readonly via: NodeId | undefined;
  readonly checkpoint: { readonly seq: number; readonly digest: string; readonly ref: string } | undefined;
  readonly result: JsonText | undefined;
  readonly error: string | undefined;
  readonly createdIndex: LogIndex;
  /** Its position among the tasks that were created at that index. */
  readonly place: number;
  readonly createdTs: number;
  readonly notBeforeTs: number;
  /** When its agent got it. It stays if the task ends at that agent, and is undefined while it waits. */
  readonly assignedTs: number | undefined;
  readonly endedTs: number | undefined;
  /** Why the task is being cancelled. If by its deadline, it ends as `expired`. */
  readonly cancelReason: 'client' | 'deadline' | undefined;
  /** The last three agents that lost or failed the task; other agents are preferred. */
  readonly excluded: readonly AgentId[];
  readonly history: readonly HistoryItem[];
}

/**
 * Milliseconds to wait after attempt `attempt` (from 1) failed: min(maxMs, baseMs * factor^(attempt-1)), minus a jitter
 * of up to a quarter. The jitter keeps tasks that failed together from retrying together. It is a hash of task and
 * attempt, so every node computes the same. Products are computed step by step: a product of doubles is the same
 * everywhere (IEEE 754), but the last bit of Math.pow depends on the engine.
 */
export function backoffMs(task: TaskId, attempt: number, backoff: Backoff): number {
  let wait = backoff.baseMs;
  // A factor of 1 never grows. A factor so close to 1 that it needs more steps hardly matters.
  const steps = backoff.factor > 1 ? Math.min(attempt - 1, 1_000) : 0;
  for (let step = 0; step < steps && wait < backoff.maxMs; step++) wait *= backoff.factor;
  const whole = Math.floor(Math.min(wait, backoff.maxMs));
  return whole - (textHash(`${task}:${attempt}`) % (Math.floor(whole / 4) + 1));
}

export const logbookOf = ({ extras }: Pick<Task, 'extras'>): Logbook => extras?.logbook ?? emptyLogbook;

/** The index of the task's submission. The keys of its steps contain this index, so no retry changes it. */
export const firstIndexOf = ({ extras, createdIndex }: Task): LogIndex => extras?.firstIndex ?? createdIndex;

/** The batch that pays for the task and can pause it: its own, or that of an ancestor. */
export const owningBatchOf = ({ extras }: Pick<Task, 'extras'>): string | undefined => extras?.batch ?? extras?.parent?.batch;

/** The number of the attempt whose failure kills the task, unless it saves another step. */
export const lastAttemptOf = ({ maxAttempts, extras }: Task): number => maxAttempts + (extras?.attemptsBefore ?? 0);

/** Since when the task could start. Children and woken tasks have an earlier turn, so that begun work ends first. */
export const dueTsOf = ({ notBeforeTs, createdTs, extras }: Task): number => Math.max(notBeforeTs, createdTs, extras?.wokenTs ?? 0);

/** True for a race that waits only for its time, and then gets its runners. */
export const isPendingRace = (task: Task): boolean => task.extras?.race !== undefined && task.state === 'pending';

/** True for a race whose runners have all ended without agreement. It waits for a person. */
export const isDisputed = ({ state, extras }: Task): boolean =>
  state === 'blocked' &&
  extras?.agree !== undefined &&
  extras.logbook?.ends.length === extras.race?.length &&
  extras.logbook?.isSuspended !== true;

/** True while an agent holds the task under a lease. */
export const isHeld = (state: TaskState): boolean => state === 'assigned' || state === 'running' || state === 'cancelling';

/** True for a held task whose start is in the log. */
export const hasBegun = ({ state, history }: Pick<Task, 'state' | 'history'>): boolean =>
  history.at(state === 'cancelling' ? -2 : -1)?.state === 'running';

/** True if the task has come back without an attempt, unless its whole history shows only that agents returned it. */
export const wasLost = ({ releases, history }: Pick<Task, 'releases' | 'history'>): boolean =>
  releases > 0 && (history.length === maxHistory || history.some(({ reason = 'released' }) => reason !== 'released'));

/** True for a task that may be one that crashes its agents. */
export const isSuspect = ({ extras }: Pick<Task, 'extras'>): boolean => (extras?.losses ?? 0) >= 2;

/** The agent to which a release has passed the task. If that agent can't take it, others may. */
export const heirOf = ({ extras }: Pick<Task, 'extras'>): string | undefined =>
  extras?.to === undefined && extras?.passedTo !== undefined && 'agent' in extras.passedTo ? extras.passedTo.agent : undefined;

/** The agent for which the task waits, if its submission or a release has named one. */
export const namedAgentOf = (task: Pick<Task, 'extras'>): string | undefined => task.extras?.to ?? heirOf(task);

function lengthOf(texts: readonly string[]): number {
  let length = 0;
  for (const text of texts) length += text.length;
  return length;
}

/** Length of the capabilities that the task requires, and of its options. */
export function needsLength({ requires, extras }: Pick<Task, 'requires' | 'extras'>): number {
  if (extras === undefined) return lengthOf(requires);
  return lengthOf(requires) + optionsLength(extras, optionNames) + (extras.cells?.length ?? 0);
}

/** Length of its error and of that one's stack. */
export const errorLength = ({ error, extras }: Pick<Task, 'extras' | 'error'>): number =>
  (error?.length ?? 0) + (extras?.stack?.length ?? 0);

/** The changes that replace the error of a task. */
export const withError = ({ extras }: Task, error: string | undefined, stack?: string): Pick<Task, 'extras' | 'error'> => ({
  error,
  extras: stack === extras?.stack ? extras : { ...extras, stack },
});

/** When the attempt of a held task times out; Infinity if it never does. */
export const timeoutTsOf = ({ assignedTs = Infinity, extras }: Task): number =>
  Math.max(assignedTs + (extras?.attemptTimeoutMs ?? Infinity), extras?.extendedTs ?? 0);

/** The duration of the attempt with which the task has ended. */
export const durationMsOf = ({ assignedTs, endedTs }: Task): number | undefined =>
  assignedTs === undefined || endedTs === undefined ? undefined : endedTs - assignedTs;

/** How long the task was due before its newest attempt. */
export const waitedMsOf = (task: Task): number | undefined =>
  task.assignedTs === undefined ? undefined : Math.max(0, task.assignedTs - dueTsOf(task));

/** Length of all its text besides payload and result. */
export const otherTextOf = (task: Pick<Task, 'requires' | 'extras' | 'error'>): number =>
  needsLength(task) + errorLength(task) + logbookOf(task).length;

/** Appends a step to the history, and drops the oldest one if it is full. */
export function extended(history: readonly HistoryItem[], item: HistoryItem): readonly HistoryItem[] {
  // Not a spread, whose result takes room for 17 more items.
  return (history.length < maxHistory ? history : history.slice(1 - maxHistory)).concat([item]);
}

export function historyItem(
  { index, by }: { readonly index: LogIndex; readonly by?: string | undefined },
  state: TaskState,
  agent: Task['agent'],
  reason: string | undefined,
  note?: string,
): HistoryItem {
  if (note !== undefined) return { ...historyItem({ index, by }, state, agent, reason), note };
  // Whole literals, because an object that is extended takes three times the memory.
  if (by !== undefined && agent === undefined) return reason === undefined ? { index, state, by } : { index, state, reason, by };
  if (by !== undefined && agent !== undefined)
    return reason === undefined ? { index, state, agent, by } : { index, state, agent, reason, by };
  if (agent === undefined) return reason === undefined ? { index, state } : { index, state, reason };
  return reason === undefined ? { index, state, agent } : { index, state, agent, reason };
}

/** Limit of tasks in one command. */
export const maxTasksPerCommand = 1000;

/** Rises with every task. It is the index of its submission, plus a fraction if that had several tasks. */
export const ordinalOf = ({ createdIndex, place }: Task): number => createdIndex + place / 1024;

/** Oldest first. */
export const byCreation = (a: Task, b: Task): number => a.createdIndex - b.createdIndex || a.place - b.place;

/** Order of pending tasks with the same priority: the one that has been due longest comes first. */
export const byTurn = (a: Task, b: Task): number => a.notBeforeTs - b.notBeforeTs || byCreation(a, b);
