import { defined } from '../../core/assert.ts';
import { versionWith } from '../../core/state-rules.ts';
import { type CommandOutcome, type ApplyContext, mayEndWith, refused, taskAccepted, unknownTask, wrongState } from '../apply-context.ts';
import { raceOf } from '../../tasks/races.ts';
import type { StoredTask } from '../../tasks/stored-task.ts';
import { noteModel, purgeAfterEnds, succeed } from '../../tasks/transitions.ts';
import { recordUsage } from '../../tasks/usage.ts';
import { maxModelLength, maxResultLength } from '../bounds.ts';
import { command } from '../command.ts';
import { since, text, type ValuesOf } from '../field.ts';
import { holding, isFenced, staleFence } from '../holding.ts';
import { mayRead } from '../tokens.ts';
import { usageField } from '../work-fields.ts';

/** `result` is JSON text. */
const fields = {
  ...holding,
  result: text(0, maxResultLength),
  usage: since(3, usageField),
  model: since(versionWith.answeringModels, text(1, maxModelLength)),
};
type Report = ValuesOf<typeof fields>;

/** Completes a task. If the task is being cancelled, the completion wins. */
export const completeTask = command({
  op: 'CompleteTask',
  number: 12,
  fields,
  growth: 'work',
  subject: (report) => ({ held: [report] }),
  cell: ({ task }) => ({ name: task }),
  sender: 'member',
  streamScope: 'work',
  steps: 'usual',
  batch: { target: ({ task }) => task },
  check: 'none',
  json: ({ result }) => ({ field: 'result', text: result }),
  apply: (context, report) => defined(completeEach(context, [report])[0], 'each report has an outcome'),
  applyRun: completeEach,
});

/** Gives each report its outcome. Plain reports on tasks that are alike end them as one run. */
function completeEach(context: ApplyContext, reports: readonly Report[]): readonly CommandOutcome[] {
  const { tasks } = context;
  const outcomes: CommandOutcome[] = [];
  let ended = 0;
  for (let report = reports[0]; report !== undefined; report = reports[outcomes.length]) {
    const task = completable(context, report);
    if ('ok' in task) {
      outcomes.push(task);
      continue;
    }
    // Usage gives the task a record of its own, so that no other is like it.
    recordUsage(context, task, report.usage, true);
    if (report.model !== undefined) noteModel(context, task, report.model);
    const at = outcomes.length;
    const isCharged = context.queues.of(task).settings.budget !== undefined;
    const run = tasks.runFrom(task, (count) => {
      const next = reports[at + count];
      const held = isCharged || next === undefined || (next.usage ?? next.model) !== undefined ? undefined : tasks.record(next.task);
      return held?.fence === next?.fence ? held : undefined;
    });
    const results = reports.slice(at, at + run.length).map(({ result }) => result);
    succeed(context, run, results);
    for (const each of run) outcomes.push(taskAccepted(each));
    ended += run.length;
  }
  purgeAfterEnds(context, ended);
  return outcomes;
}

/** The task if the report ends it, or else the report's outcome. */
function completable(context: ApplyContext, { task: id, fence, result }: Report): StoredTask | CommandOutcome {
  const task = context.tasks.record(id);
  if (task === undefined) return unknownTask(id);
  if (isFenced(task, fence)) {
    keepOrphan(context, task, fence, result);
    return staleFence(task);
  }
  switch (task.state) {
    case 'assigned':
    case 'running':
    case 'cancelling':
      if (!mayEndWith(context, task, result.length) || !mayEndWith(context, raceOf(context, task) ?? task, result.length))
        return refused('overloaded', 'the results that unfinished tasks wait for fill the room they have');
      return task;
    case 'succeeded':
      if (isResultHidden(context, task)) return wrongState(task);
      return task.result === result
        ? taskAccepted(task)
        : refused('already_completed', 'the task has another result', { state: task.state });
    case 'dead':
    case 'cancelled':
    case 'expired':
      keepOrphan(context, task, fence, result);
      return wrongState(task);
    case 'blocked':
    case 'pending':
    case 'retry_wait':
      return wrongState(task);
  }
}

/** True if another token has completed the task, and this one may not read. A repeat would confirm its guess. */
function isResultHidden({ version, tokens, by }: ApplyContext, { history }: StoredTask): boolean {
  const token = by === undefined ? undefined : tokens.get(by);
  return version >= versionWith.hiddenTasks && token !== undefined && !mayRead(token) && (history.at(-1)?.by ?? by) !== by;
}

/** Keeps a late result for inspection. A fence that was never issued is a caller's error, not a late result. */
function keepOrphan({ tasks, index, ts, limits }: ApplyContext, task: StoredTask, fence: number, result: string): void {
  if (fence > task.fence || fence < 1) return;
  if (tasks.orphans().some((orphan) => orphan.task === task.id && orphan.fence === fence)) return;
  tasks.addOrphan({ task: task.id, fence, index, ts, result }, limits);
}
