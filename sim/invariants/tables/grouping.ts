import { ClusterState } from '../../../src/state/state.ts';
import type { Assignment } from '../../../src/tasks/choices.ts';
import { knownBreakersOf } from '../../../src/tasks/scheduler.ts';
import { hold } from '../../violation.ts';

const name = 'grouping-keeps-choices';

const textOf = (assignments: readonly Assignment[]): string => assignments.map(({ task, agent }) => `${task} to ${agent}`).join(', ');

/**
 * In production the scheduler reorders the choices of a round, to bring tasks together that are alike
 * (`src/tasks/choices.ts`). Each agent must get the same tasks as without that, tasks that are alike must keep their
 * order, and the state must accept the new order.
 */
export function checkGrouping(
  state: ClusterState,
  inFlight: readonly Assignment[],
  chosen: readonly Assignment[],
  grouped: readonly Assignment[],
): void {
  const like = (model: Assignment, all: readonly Assignment[]): string =>
    textOf(
      all.filter(({ task, agent }) => agent === model.agent && state.tasks.record(task)?.shared === state.tasks.record(model.task)?.shared),
    );
  const isSame = grouped.length === chosen.length && chosen.every((model) => like(model, chosen) === like(model, grouped));
  hold(isSame, name, () => `the choices ${textOf(chosen)} have become ${textOf(grouped)}`);
  if (textOf(chosen) === textOf(grouped)) return;
  const copy = ClusterState.restore(state.snapshot(), state.limits);
  const assignments = [...inFlight, ...grouped];
  const command = { op: 'AssignTasks', assignments, nodes: ['n1'], ...knownBreakersOf(state, assignments) } as const;
  copy.apply(copy.index + 1, copy.ts, { session: 0, seq: 0, acked: 0, idempotencyKey: undefined, command }, []);
  const skipped = grouped.filter(({ task, agent }) => copy.tasks.get(task)?.agent !== agent);
  hold(skipped.length === 0, name, () => `of ${textOf(grouped)}, the state refuses ${textOf(skipped)}`);
}
