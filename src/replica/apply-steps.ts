import { maxRuleSteps } from '../state/bounds.ts';
import type { Command } from '../state/commands.ts';
import type { ClusterState } from '../state/state.ts';
import { maxMovesPerCommand } from '../tasks/limits.ts';

/** Moving a successor on takes as long as so many steps of the rules. */
const stepsPerMove = 500;

/**
 * The most steps that routing and successors take when the command is applied. Entries and slices of them end at
 * `maxRuleSteps`, because a thousand tasks with long labels or many successors would stop every node for seconds.
 */
export function stepsOf({ rules, tasks }: Pick<ClusterState, 'rules' | 'tasks'>, command: Command): number {
  if (command.op === 'SubmitTask') return rules.stepsForOne(command);
  if (tasks.graph.size > 0 && mayEndPredecessor(tasks, command)) return maxMovesPerCommand * stepsPerMove;
  // Compiling regular expressions may take as long.
  if (command.op === 'PutRoutes')
    return command.rules.some(({ when }) => Object.values(when).some((condition) => typeof condition !== 'string')) ? maxRuleSteps : 0;
  return command.op === 'SubmitTasks' ? command.tasks.reduce((steps, task) => steps + rules.stepsForOne(task), 0) : 0;
}

function mayEndPredecessor(tasks: ClusterState['tasks'], command: Command): boolean {
  if (command.op === 'RequeueTasks') return command.tasks.some(({ task }) => tasks.graph.isNamed({ id: task }));
  // Any task of the agent counts, because it may hold too many to look at each.
  if (command.op === 'DeregisterAgent' || command.op === 'RegisterAgent')
    return tasks.assignedTo(command.agent)[Symbol.iterator]().next().done !== true;
  return 'task' in command && command.op !== 'SendMessage' && tasks.graph.isNamed({ id: command.task });
}
