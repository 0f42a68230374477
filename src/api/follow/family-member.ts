import type { LogIndex, TaskId } from '../../core/ids.ts';
import { attemptIn, type HistoryRecord } from '../../tasks/history-records.ts';
import { maxHistory } from '../../tasks/limits.ts';
import { firstIndexOf, indexOfFence, isHeld, logbookOf, type Task, type TaskState } from '../../tasks/task.ts';
import type { RecordedTask } from '../past/task-records.ts';

/** A change of a task's state. `rank` orders the changes of one command. */
export type RankedChange = Task['history'][number] & { readonly rank: number };

/** The time for which one agent has held a task. */
export interface TaskRun {
  readonly fence: number;
  /** Undefined while it goes on. The index is that of its beginning if the task's history has dropped its end. */
  readonly end: { readonly index: LogIndex; readonly reason: string | undefined } | undefined;
}

/**
 * All that is known of one task of a family. A task keeps only its last 32 changes, and drops its children when it
 * succeeds. So a member gathers them from each sight of the task, and from the task's records.
 */
export class FamilyMember {
  readonly id: TaskId;
  readonly type: string;
  readonly title: string | undefined;
  readonly parent: FamilyMember | undefined;
  /** The name of the call or the spawn that has made it. */
  readonly name: string | undefined;
  readonly depth: number;
  /** With `place`, tells apart the tasks that have had this id. */
  readonly firstIndex: LogIndex;
  readonly place: number;
  /** The oldest first. */
  readonly changes: RankedChange[] = [];
  /** The names of its children, by their ids, in the order of their creation. */
  readonly children = new Map<TaskId, string | undefined>();
  recorded: RecordedTask;
  state: TaskState;
  /** True if the history may have runs or children of it that no sight has shown. */
  lacksRecords = false;
  readonly #runs = new Map<number, TaskRun>();
  #seen: Task['history'] | undefined;

  constructor(task: Task, parent: FamilyMember | undefined) {
    this.id = task.id;
    this.type = task.type;
    this.title = task.extras?.title;
    this.parent = parent;
    this.name = parent?.children.get(task.id);
    this.depth = parent === undefined ? 0 : parent.depth + 1;
    this.firstIndex = firstIndexOf(task);
    this.place = task.place;
    this.recorded = recordedOf(task);
    this.state = task.state;
    this.see(task);
  }

  get runs(): Iterable<TaskRun> {
    return this.#runs.values();
  }

  is(task: Task): boolean {
    return firstIndexOf(task) === this.firstIndex;
  }

  /** The run that a change has ended; `unknown` if no record of it is kept, and undefined if it has ended none. */
  runEndedBy(at: number): TaskRun | 'unknown' | undefined {
    const change = this.changes[at];
    const before = this.changes[at - 1];
    if (change === undefined || before === undefined || isHeld(change.state) || !isHeld(before.state)) return undefined;
    return this.#runs.values().find(({ end }) => end?.index === change.index) ?? 'unknown';
  }

  /** Takes in the newest form of the task. */
  see(task: Task): void {
    this.#addChildren(task);
    if (task.history === this.#seen) return;
    this.#seen = task.history;
    this.recorded = recordedOf(task);
    this.state = task.state;
    const knownIndex = this.changes.at(-1)?.index ?? 0;
    const news = rankedChanges(task).filter(({ index }) => index > knownIndex);
    this.changes.push(...news);
    const hasDropped = task.history.length === maxHistory && news.length === maxHistory;
    const hasOtherRuns = news.some(({ state, index }) => state === 'assigned' && index !== indexOfFence(task.fence));
    // A row that has returned from the history begins with new changes.
    const hasReturned = task.createdIndex !== this.firstIndex;
    this.lacksRecords ||= hasDropped || hasOtherRuns || hasReturned || task.state === 'succeeded';
    for (const run of this.#runs.values()) if (run.end === undefined) this.#addRun(run.fence, undefined);
    if (task.fence > 0) this.#addRun(task.fence, undefined);
  }

  addRecord(record: HistoryRecord): void {
    if (record.kind === 'end') this.#addChildren(record.task);
    const past = attemptIn(record);
    // The node may have applied more since the last sight. The next sight brings that.
    if (past !== undefined && indexOfFence(past.fence) <= (this.changes.at(-1)?.index ?? 0)) this.#addRun(past.fence, past.reason);
  }

  #addChildren(task: Task): void {
    for (const { id, spawn } of logbookOf(task).children) this.children.set(id, spawn);
    for (const id of task.extras?.runners ?? []) this.children.getOrInsert(id, undefined);
  }

  #addRun(fence: number, recordedReason: string | undefined): void {
    const known = this.#runs.get(fence)?.end;
    const index = indexOfFence(fence);
    const isCovered = this.changes.some((change) => change.index === index);
    const change = this.changes.find((each) => each.index > index && !isHeld(each.state));
    const end = isCovered ? change : { index, reason: recordedReason ?? known?.reason };
    this.#runs.set(fence, { fence, end: end && { index: end.index, reason: end.reason } });
  }
}

const recordedOf = ({ id, createdIndex, createdTs }: Task): RecordedTask => ({ id, createdIndex, createdTs });

/** Ranks count back from the last change of a command, because the task's history may have dropped the first. */
const rankedChanges = ({ history }: Task): readonly RankedChange[] =>
  history.map((change, at) => ({ ...change, rank: maxHistory + at - history.findLastIndex(({ index }) => index === change.index) }));
