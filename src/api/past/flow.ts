import type { flowAnswer } from '../../contract/answers/trees.ts';
import type { ViewOf } from '../../contract/view.ts';
import type { TaskId } from '../../core/ids.ts';
import { attemptIn, type PastAttempt, successorsGroup } from '../../tasks/history-records.ts';
import type { TaskTable } from '../../tasks/task-table.ts';
import { byCreation, isTerminal, type Task } from '../../tasks/task.ts';
import { dateOf } from '../views.ts';
import type { TaskRecords } from './task-records.ts';

type FlowAttempt = ViewOf<typeof flowAnswer>['tasks'][number]['attempts'][number];

/** As many as one request may submit. */
export const maxFlowTasks = 1000;
const maxAttempts = 20;

/** Finds the tasks that `after` ties together, in the state and in the history. */
export class FlowSearch {
  readonly #tasks: TaskTable;
  readonly #records: TaskRecords;
  /** The state's graph forgets an edge once it is passed, so these come from all its tasks. */
  readonly #successors = new Map<TaskId, Task[]>();
  readonly #found = new Map<TaskId, Task>();
  readonly #missing = new Set<TaskId>();

  constructor(tasks: TaskTable, records: TaskRecords) {
    this.#tasks = tasks;
    this.#records = records;
    for (const task of tasks)
      for (const id of task.extras?.after ?? []) if (this.#successors.get(id)?.push(task) === undefined) this.#successors.set(id, [task]);
  }

  /** Walks in both directions, breadth first. */
  async around(root: Task): Promise<{ readonly tasks: readonly Task[]; readonly missing: readonly TaskId[]; readonly isCut: boolean }> {
    this.#add(root);
    for (const task of this.#found.values()) {
      for (const id of task.extras?.after ?? [])
        if (!this.#isCut && !this.#found.has(id) && !this.#missing.has(id)) await this.#addPredecessor(task, id);
      if (!this.#isCut) await this.#addSuccessors(task);
    }
    return {
      tasks: [...this.#found.values()].slice(0, maxFlowTasks).toSorted(byCreation),
      missing: [...this.#missing],
      isCut: this.#isCut,
    };
  }

  get #isCut(): boolean {
    return this.#found.size + this.#missing.size > maxFlowTasks;
  }

  /** The first that is found of an id is its newest form. */
  #add(task: Task): void {
    if (!this.#isCut && !this.#found.has(task.id)) this.#found.set(task.id, task);
  }

  async #addPredecessor(task: Task, id: TaskId): Promise<void> {
    const live = this.#tasks.predecessor(task, id);
    if (live !== undefined) return this.#add(live);
    await this.#records.lookup({ key: id, full: false }, (record) => {
      if (record.kind !== 'end' || byCreation(record.task, task) > 0) return 'next';
      this.#add(record.task);
      return 'stop';
    });
    if (!this.#found.has(id)) this.#missing.add(id);
  }

  async #addSuccessors(task: Task): Promise<void> {
    const addIfLater = (each: Task): void => (byCreation(task, each) < 0 ? this.#add(each) : undefined);
    for (const each of this.#successors.get(task.id) ?? []) addIfLater(each);
    await this.#records.lookup({ key: successorsGroup(task.id), since: task.createdTs, full: false }, (record) => {
      if (record.kind === 'end') addIfLater(record.task);
      return this.#isCut ? 'stop' : 'next';
    });
  }
}

type Begun = Pick<PastAttempt, 'attempt' | 'fence' | 'agent' | 'startedTs'> & { readonly reason: string | undefined };

/** The last attempts of a task, the oldest first. Most tasks have had one, for which the history needn't be read. */
export async function attemptsView(task: Task, records: TaskRecords): Promise<readonly FlowAttempt[]> {
  const views = new Map<number, FlowAttempt>();
  const add = ({ attempt, fence, agent, startedTs, reason }: Begun, endedTs: number | undefined): void =>
    void views.set(fence, { attempt, fence, agent, startedAt: dateOf(startedTs), endedAt: dateOf(endedTs), reason });
  const { attempt, fence, agent, assignedTs: startedTs, state } = task;
  const reason = isTerminal(state) ? (task.history.at(-1)?.reason ?? state) : undefined;
  if (agent !== undefined && startedTs !== undefined) add({ attempt, fence, agent, startedTs, reason }, task.endedTs);
  const hasWholeStory = task.history[0]?.index === task.createdIndex;
  if (!hasWholeStory || task.history.filter((step) => step.state === 'assigned').length > views.size)
    await records.of(task, { full: false }, (record) => {
      const past = attemptIn(record);
      if (past !== undefined) add(past, record.ts);
      return views.size < maxAttempts ? 'next' : 'stop';
    });
  return [...views.values()].toReversed();
}
