import { failure, QuorateError } from '../core/errors.ts';
import { taskId } from '../core/ids.ts';
import type { Gap } from '../history/queries.ts';
import type { NodeService, TokenBounds } from '../node/service.ts';
import type { HistoryRecord } from '../tasks/history-records.ts';
import { isTerminal, type Task } from '../tasks/task.ts';
import { gapsView } from './history-views.ts';
import { dateOf } from './views.ts';

export type TaskFinder = Pick<NodeService, 'state'> & { readonly history: Pick<NodeService['history'], 'lookup'> };

export interface FoundTask {
  readonly task: Task;
  readonly isArchived: boolean;
  /** The copy that has taken the place of an archived task. */
  readonly retriedAs?: string | undefined;
  readonly isDismissed?: boolean;
  /** A later end may lie in one of these. */
  readonly gaps: readonly Gap[];
}

const tellsFate = ({ kind }: HistoryRecord): boolean => kind === 'end' || kind === 'retried' || kind === 'dropped';

/** The newest task with this id: from the state, or else from the history. @throws QuorateError `unknown_task` */
export async function findTask(node: TaskFinder, id: string, bounds: TokenBounds): Promise<FoundTask> {
  const { tasks, history } = node.state();
  const task = tasks.get(taskId(id));
  if (task !== undefined) return { task, isArchived: false, gaps: [] };
  if (history.to === history.from) throw absenceOfTask(node, id, []);
  const found: HistoryRecord[] = [];
  const takeLast = (record: HistoryRecord): 'next' | 'stop' => {
    found.push(record);
    return record.kind === 'retried' && record.settled !== undefined ? 'next' : 'stop';
  };
  const { gaps } = await node.history.lookup({ key: id, order: 'newest', full: true, where: tellsFate }, takeLast, bounds);
  const last = found.pop();
  if (last?.kind === 'end') {
    const settlements = found.flatMap((record) => (record.kind === 'retried' && record.endedTs === last.ts ? (record.settled ?? []) : []));
    const retriedAs = settlements.find(({ copy }) => copy !== undefined)?.copy;
    return { task: last.task, isArchived: true, gaps, retriedAs, isDismissed: settlements.length > 0 && retriedAs === undefined };
  }
  throw absenceOfTask(node, id, gaps, last);
}

/** The error for a task that neither the state nor the history shows. `last` is its newest record. */
export function absenceOfTask(node: TaskFinder, id: string, gaps: readonly Gap[], last?: HistoryRecord): QuorateError {
  const detail = `there is no task ${id}${whyAbsent(node, id, last)}`;
  if (gaps.length === 0) return new QuorateError(failure('unknown_task', detail));
  return new QuorateError(failure('unknown_task', `${detail}; it may lie in a gap of the history`, { gaps: gapsView(gaps) }));
}

function whyAbsent(node: TaskFinder, id: string, last: HistoryRecord | undefined): string {
  const { tasks, history } = node.state();
  const purged = tasks.purged(taskId(id));
  const erasure = history.erasures.get(taskId(id));
  if (last?.kind === 'dropped') return ` any more: it was purged at ${dateOf(last.ts)}; quorate history erase also removes its records`;
  if (erasure !== undefined && erasure.ts >= (purged?.ts ?? 0)) return `: it was erased at ${dateOf(erasure.ts)}`;
  if (purged === undefined) return '';
  const setting = purged.state === 'dead' ? 'dead' : 'keepMs';
  return ` any more: it ended as ${purged.state}, and was removed at ${dateOf(purged.ts)}; see its queue's setting ${setting}`;
}

/** For `catch`: turns the absence of a task into undefined. */
export function unlessUnknown(error: unknown): undefined {
  if (!(error instanceof QuorateError) || error.code !== 'unknown_task') throw error;
}

export function unfinishedTask(node: TaskFinder, id: string | undefined): Task | undefined {
  const task = id === undefined ? undefined : node.state().tasks.get(taskId(id));
  return task === undefined || isTerminal(task.state) ? undefined : task;
}
