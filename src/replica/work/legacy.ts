import type { Answer } from '../../core/errors.ts';
import type { TaskId } from '../../core/ids.ts';
import type { Command } from '../../state/commands.ts';
import type { CommandResult } from '../../state/results.ts';
import type { ClusterState } from '../../state/state.ts';

export interface Assigned {
  readonly taskId: TaskId;
  readonly fence: number;
}

/**
 * The delivery of state version 1, whose assignments name no node. Each node where the agent has a claim proposes to
 * start the task, and the one whose command does so delivers it. Calls back with the tasks that this node has won.
 *
 * @param tasks at least one.
 */
export function deliverByStarting<Handed extends Assigned>(
  tasks: readonly Handed[],
  applier: { readonly state: ClusterState },
  submit: (command: Command, answered: (answer: Answer<CommandResult>) => void) => void,
  done: (won: readonly Handed[]) => void,
): void {
  const won = new Set<number>();
  let undecided = tasks.length;
  for (const { taskId: id, fence } of tasks)
    submit({ op: 'StartTask', task: id, fence }, (answer) => {
      const history = applier.state.tasks.get(id)?.history ?? [];
      if (answer.ok && history.some(({ index }) => index === answer.value.index)) won.add(fence);
      if (--undecided === 0) done(tasks.filter((task) => won.has(task.fence)));
    });
}
