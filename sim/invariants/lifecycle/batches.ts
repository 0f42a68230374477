import { batchGate } from '../../../src/tasks/gates/batch.ts';
import { batchBudgetGate } from '../../../src/tasks/gates/batch-budget.ts';
import { rowOf } from '../../../src/tasks/rows.ts';
import { firstFlaw, unless, type WorkInvariant } from '../work/work-invariant.ts';
import type { ModelledTask } from '../../model/modelled-task.ts';
import type { TaskModel } from '../../model/task-model.ts';
import { flawIn, sumsText } from './comparison.ts';

// The invariants of batches (docs/decisions/0059-a-batch-is-a-small-record.md).

/** A row or descendant can start exactly if its batch is not paused, and its budget has room for the task. */
export function batchGatesMatch(taskModel: TaskModel): WorkInvariant {
  const obstacleOf = (task: ModelledTask): string | undefined => {
    const batch = taskModel.batchOf(task);
    if (batch?.isPaused === true) return `batch ${batch.id} is paused`;
    const obstacle = batch?.obstacleOf(task, taskModel.heldIn(batch));
    return obstacle && `the budget of ${batch?.id} ${obstacle}`;
  };
  return {
    name: 'batch-gates-match',
    onStart: (_queueModel, { task }) => obstacleOf(taskModel.of(task.stepState)),
    afterCommand: ({ live }, state) =>
      firstFlaw(live, ({ id, stepState }) => {
        const task = state.tasks.get(id);
        if (task?.state !== 'pending') return undefined;
        const obstacle = obstacleOf(taskModel.of(stepState));
        const isClosed = [batchGate, batchBudgetGate].some((gate) => gate.isClosed(state, task, state.ts));
        return unless(isClosed === (obstacle !== undefined), () =>
          isClosed ? `its batch holds ${id} back without a reason` : `${id} may start, although ${obstacle}`,
        );
      }),
  };
}

/** The record of a batch equals a recount of its rows and their descendants, also of those that were removed. */
export const batchesAddUp = (taskModel: TaskModel): WorkInvariant => ({
  name: 'batches-add-up',
  afterCommand: (_queueModel, { batches, tasks }) =>
    firstFlaw(batches.all(), (found) => {
      const modelled = taskModel.batches.get(found.id);
      if (modelled === undefined) return `batch ${found.id} has never had a row`;
      const { rows, failures } = modelled;
      return flawIn(`batch ${found.id}`, {
        submitted: [found.submitted, rows.length],
        counts: [found.counts, modelled.counts()],
        rows: [
          Array.from(tasks.rowsFrom(found, 1), (row) => `${rowOf(row)} ${row.id}`).join(),
          rows.flatMap(({ id, isKept }, at) => (isKept ? `${at + 1} ${id}` : [])).join(),
        ],
        usage: [sumsText(found.usage), sumsText(modelled.usage)],
        units: [Object.keys(found.budget?.limits ?? {}).join(), [...modelled.limits.keys()].join()],
        disputed: [tasks.disputedOf(found), rows.filter(({ isDisputed }) => isDisputed).length],
        hasAgreements: [found.hasAgreements, rows.some(({ queued }) => queued.options.agree !== undefined)],
        models: [found.models?.join() ?? '', [...modelled.models].join()],
        failures: [found.failures?.attempts ?? 0, failures.length],
        failed: [
          found.failures?.lastTasks.join() ?? '',
          failures
            .filter((id, at) => failures.lastIndexOf(id) === at)
            .slice(-32)
            .join(),
        ],
        reused: [found.input?.reused ?? 0, modelled.reused],
        closings: [found.closings, modelled.closings],
        revivals: [found.revivals, modelled.revivals],
      });
    }),
});
