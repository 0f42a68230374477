import { failure, QuorateError } from '../../core/errors.ts';
import type { Gap, Lookup, RecordVisitor } from '../../history/queries.ts';
import type { NodeService } from '../../node/service.ts';
import { attemptIn, bringsError, type PastAttempt } from '../../tasks/history-records.ts';
import type { Task } from '../../tasks/task.ts';
import { gapsView } from '../history-views.ts';
import type { RouteContext } from '../route.ts';

export type ReadBounds = Pick<RouteContext, 'signal' | 'by' | 'turn'>;

/** The fields by which the history finds the records of a task. */
export type RecordedTask = Pick<Task, 'id' | 'createdIndex' | 'createdTs'>;

interface AttemptChoice {
  readonly attempt?: number | undefined;
  readonly attemptFence?: number | undefined;
}

/** The reads of the history for one request. It finds nothing while the cluster's upgrade is unfinished. */
export class TaskRecords {
  readonly #node: NodeService;
  readonly #bounds: ReadBounds;
  readonly #gaps = new Map<number, Gap>();

  constructor(node: NodeService, bounds: ReadBounds) {
    this.#node = node;
    this.#bounds = bounds;
  }

  /** Those that its reads have passed, for the answer. */
  get gaps(): ReturnType<typeof gapsView> {
    return gapsView([...this.#gaps.values()]);
  }

  /** Visits the records under a key, the newest first. */
  async lookup(lookup: Omit<Lookup, 'order'>, visit: RecordVisitor): Promise<void> {
    // A flow takes thousands of lookups, and those in memory wait for nothing else.
    await this.#bounds.turn();
    const { gaps } = await this.#node.history.lookup({ ...lookup, order: 'newest' }, visit, this.#bounds);
    for (const gap of gaps) this.#gaps.set(gap.from, gap);
  }

  /** The same for one task, without those of other tasks that have had its id. */
  of({ id, createdIndex, createdTs }: RecordedTask, { full, where }: Pick<Lookup, 'full' | 'where'>, visit: RecordVisitor): Promise<void> {
    return this.lookup(
      { key: id, since: createdTs, full, where: (each) => each.createdIndex === createdIndex && where?.(each) !== false },
      visit,
    );
  }

  /** The fences of the same attempt before this one, the oldest first. A wait ends a run, but not its attempt. */
  async runsBefore(task: Task, fence: number): Promise<readonly number[]> {
    const fences: number[] = [];
    let { attempt } = task;
    await this.of(task, { full: false }, (record) => {
      if (record.kind === 'end' && record.task.fence < fence) return 'stop';
      const past = attemptIn(record);
      if (past === undefined || past.fence > fence) return 'next';
      if (past.fence === fence) attempt = past.attempt;
      else if (past.attempt === attempt && !bringsError(past.reason)) fences.push(past.fence);
      else return 'stop';
      return 'next';
    });
    return fences.toReversed();
  }

  /** The fence of the attempt that a request names, if it names one. @throws QuorateError if there is none. */
  async fenceOf(task: Task, { attempt, attemptFence }: AttemptChoice): Promise<number | undefined> {
    if (attempt === undefined && attemptFence === undefined) return undefined;
    const isChosen = (each: Pick<PastAttempt, 'attempt' | 'fence'>): boolean =>
      (attempt ?? each.attempt) === each.attempt && (attemptFence ?? each.fence) === each.fence;
    // After a wait or a free return, a task without an agent has the number of one attempt and the fence of the next.
    if (isChosen(task) && task.assignedTs !== undefined) return task.fence;
    const found: number[] = [];
    await this.of(task, { full: false }, (record) => {
      const past = attemptIn(record);
      if (past !== undefined && isChosen(past)) found.push(past.fence);
      return found.length === 0 ? 'next' : 'stop';
    });
    if (found.length > 0 || isChosen(task)) return found[0] ?? task.fence;
    const detail = `no attempt ${attempt ?? `with fence ${attemptFence}`} of task ${task.id} is kept; it has had ${task.attempt}`;
    throw new QuorateError(failure('not_found', detail, { gaps: this.gaps }));
  }
}
