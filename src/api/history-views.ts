import type { endAnswer, taskHistoryAnswer } from '../contract/history.ts';
import type { ViewOf } from '../contract/view.ts';
import { repositoryAmong } from '../core/source.ts';
import type { Gap, Sequel } from '../history/queries.ts';
import { type HistoryRecord, type PastAttempt, type RecordOf, shortError } from '../tasks/history-records.ts';
import type { Logbook } from '../tasks/logbook.ts';
import { rowOf } from '../tasks/rows.ts';
import { durationMsOf, type Task, waitedMsOf } from '../tasks/task.ts';
import { spentBy } from '../tasks/usage.ts';
import { stepsView } from './saved-steps.ts';
import { shownJson } from './text.ts';
import { amountsView, dateOf, taskView, type Viewer } from './views.ts';

/** Undefined if there are none. */
export const gapsView = (gaps: readonly Gap[]): readonly { readonly from: string; readonly to: string }[] | undefined =>
  gaps.length === 0
    ? undefined
    : gaps.map(({ firstTs, lastTs }) => ({ from: new Date(firstTs).toISOString(), to: new Date(lastTs).toISOString() }));

type End = ViewOf<typeof endAnswer>;

const endMarks = ({ task, ts }: RecordOf<'end'>, sequel: Sequel | undefined): Pick<End, 'endedAt' | 'reason' | Sequel | 'archived'> => ({
  endedAt: dateOf(task.endedTs ?? ts),
  reason: task.history.at(-1)?.reason,
  retried: sequel === 'retried' || undefined,
  dismissed: sequel === 'dismissed' || undefined,
  archived: true,
});

/** A task as it was at its end. */
export const wholeEndView = (
  node: Viewer,
  end: RecordOf<'end'>,
  sequel: Sequel | undefined,
): ViewOf<typeof taskHistoryAnswer>['ends'][number] =>
  Object.assign(taskView(node, end.task), endMarks(end, sequel), end.task.extras?.logbook && logbookView(end.task.extras.logbook));

/** Without `full`, only the small fields of the task. */
export const endView = (node: Viewer, end: RecordOf<'end'>, sequel: Sequel | undefined, full: boolean): End =>
  full ? wholeEndView(node, end, sequel) : Object.assign(summaryView(end.task), endMarks(end, sequel));

/** With the outcomes of the children, so that a test can go on from here. */
function logbookView(logbook: Logbook): Pick<End, 'steps' | 'saved' | 'signals' | 'children'> {
  const { items: steps, saved, signals, children } = stepsView(logbook);
  const outcomes = new Map<string, { result: unknown; error: string | undefined }>(
    logbook.ends.map(({ id, result, error }) => [id, { result: result && shownJson(result), error }]),
  );
  return { steps, saved, signals, children: children.map((child) => Object.assign(child, outcomes.get(child.id))) };
}

/** It is the same for a summary and for a whole task, so for all nodes, whether they have written the record or not. */
function summaryView(task: Task): Omit<End, 'endedAt'> {
  const { title, labels, after, correlation, usage } = task.extras ?? {};
  const spent = spentBy(task);
  return {
    id: task.id,
    type: task.type,
    state: task.state,
    queue: task.queue,
    batch: task.extras?.batch,
    row: rowOf(task),
    attempt: task.attempt,
    agent: task.agent,
    // Tells a list that the payload is the prompt of a change.
    requires: repositoryAmong(task.requires) === undefined ? undefined : task.requires,
    error: shortError(task.error),
    title,
    labels,
    after,
    correlation,
    usage: usage && amountsView(usage.amounts),
    spent: spent && amountsView(spent),
    createdIndex: task.createdIndex,
    createdAt: dateOf(task.createdTs),
    startedAt: dateOf(task.assignedTs),
    waitedMs: waitedMsOf(task),
    durationMs: durationMsOf(task),
  };
}

export function attemptView({ createdIndex, ts }: HistoryRecord, past: PastAttempt): ViewOf<typeof taskHistoryAnswer>['attempts'][number] {
  const { attempt, fence, agent, startedTs, reason, error, stack, usage } = past;
  return {
    createdIndex,
    attempt,
    fence,
    agent,
    startedAt: dateOf(startedTs),
    endedAt: dateOf(ts),
    reason,
    error,
    stack,
    usage: usage && amountsView(usage),
  };
}
