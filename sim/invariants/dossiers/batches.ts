import { batchGate } from '../../../src/tasks/gates/batch.ts';
import { batchBudgetGate } from '../../../src/tasks/gates/batch-budget.ts';
import { rowOf } from '../../../src/tasks/rows.ts';
import { firstFlaw, unless, type WorkInvariant } from '../work/work-invariant.ts';
import type { Dossier } from './dossier.ts';
import type { Dossiers } from './dossiers.ts';
import { flawIn, sumsText } from './views.ts';

// The invariants of batches (docs/decisions/0059-a-batch-is-a-small-record.md).

/** A row or descendant can start exactly if its batch is not paused, and its budget has room for the task. */
export function batchGatesMatch(dossiers: Dossiers): WorkInvariant {
  const obstacleOf = (task: Dossier): string | undefined => {
    const batch = dossiers.batchOf(task);
    if (batch?.isPaused === true) return `batch ${batch.id} is paused`;
    const obstacle = batch?.obstacleOf(task, dossiers.heldIn(batch));
    return obstacle && `the budget of ${batch?.id} ${obstacle}`;
  };
  return {
    name: 'batch-gates-match',
    onStart: (_book, { task }) => obstacleOf(dossiers.of(task.diary)),
    afterCommand: ({ live }, state) =>
      firstFlaw(live, ({ id, diary }) => {
        const task = state.tasks.get(id);
        if (task?.state !== 'pending') return undefined;
        const obstacle = obstacleOf(dossiers.of(diary));
        const isClosed = [batchGate, batchBudgetGate].some((gate) => gate.isClosed(state, task, state.ts));
        return unless(isClosed === (obstacle !== undefined), () =>
          isClosed ? `its batch holds ${id} back without a reason` : `${id} may start, although ${obstacle}`,
        );
      }),
  };
}

/** The record of a batch equals a recount of its rows and their descendants, also of those that were removed. */
export const batchesAddUp = (dossiers: Dossiers): WorkInvariant => ({
  name: 'batches-add-up',
  afterCommand: (_book, { batches, tasks }) =>
    firstFlaw(batches.all(), (found) => {
      const booked = dossiers.batches.get(found.id);
      if (booked === undefined) return `batch ${found.id} has never had a row`;
      const { rows, failures } = booked;
      return flawIn(`batch ${found.id}`, {
        submitted: [found.submitted, rows.length],
        counts: [found.counts, booked.counts()],
        rows: [
          Array.from(tasks.rowsFrom(found, 1), (row) => `${rowOf(row)} ${row.id}`).join(),
          rows.flatMap(({ id, isKept }, at) => (isKept ? `${at + 1} ${id}` : [])).join(),
        ],
        usage: [sumsText(found.usage), sumsText(booked.usage)],
        units: [Object.keys(found.budget?.limits ?? {}).join(), [...booked.limits.keys()].join()],
        disputed: [tasks.disputedOf(found), rows.filter(({ isDisputed }) => isDisputed).length],
        hasAgreements: [found.hasAgreements, rows.some(({ task }) => task.options.agree !== undefined)],
        models: [found.models?.join() ?? '', [...booked.models].join()],
        failures: [found.failures?.attempts ?? 0, failures.length],
        failed: [
          found.failures?.lastTasks.join() ?? '',
          failures
            .filter((id, at) => failures.lastIndexOf(id) === at)
            .slice(-32)
            .join(),
        ],
        reused: [found.input?.reused ?? 0, booked.reused],
        closings: [found.closings, booked.closings],
        revivals: [found.revivals, booked.revivals],
      });
    }),
});
