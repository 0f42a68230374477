import { maxRuleSteps } from '../../state/bounds.ts';
import type { Command } from '../../state/commands.ts';
import type { ClusterState } from '../../state/state.ts';
import { movesOfLoss } from '../../tasks/unblocking.ts';
import { maxCompared, seatsFreedBy } from './freed-seats.ts';

/** The part of the state that says what a command costs. */
export type StepTables = Pick<ClusterState, 'rules' | 'registry' | 'seats' | 'tasks'>;

/** In a large state, a command may take a millisecond. An entry has at most 64, unless they are known to be quick. */
const usualSteps = maxRuleSteps / 64;
/**
 * A message to a swarm may have a thousand recipients, which take some 3 ms. Their number is known only when it is
 * applied.
 */
const swarmMessageSteps = maxRuleSteps / 16;
/** A command may change thousands of tasks that an agent holds. */
const taskSteps = 1000;
/** The requirements of a task are hashed, and its queue may add 8,000 characters to them. */
const needsSteps = 6000;
/** The leader compares the members of a group, and names heirs in an entry, even if the command is then rejected. */
const heirSteps = (members: number): number => 5000 + 250 * Math.min(members, maxCompared);
/** Each beginning of a pattern is looked up. */
const patternSteps = (path: string): number => 1000 + 50 * path.length;

/**
 * How long the command may take to apply, in steps of the routing rules. An entry ends at `maxRuleSteps`, because every
 * node applies it without a pause.
 */
export const stepsOf = (state: StepTables, command: Command): number =>
  command.op === 'PutKey' ? 0 : Math.max(usualSteps, knownStepsOf(state, command));

/** The same for commands that are known to be slow, and 0 for others. */
export function knownStepsOf(state: StepTables, command: Command): number {
  let steps = stepsToApply(state, command);
  for (const { group } of seatsFreedBy(command, state)) steps += heirSteps(state.registry.countUpIn(group));
  return steps;
}

function stepsToApply({ rules, registry, tasks }: StepTables, command: Command): number {
  if (command.op === 'SubmitTask') return rules.stepsForOne(command);
  if (command.op === 'SendMessage') return command.kind === 'swarm' ? swarmMessageSteps : 0;
  if (command.op === 'ReceiveTasks' || command.op === 'RequeueTasks') return taskSteps * command.tasks.length;
  if (command.op === 'RegisterAgent' || command.op === 'DeregisterAgent') {
    const agent = registry.get(command.agent);
    return agent === undefined ? 0 : taskSteps * movesOfLoss({ tasks }, agent);
  }
  if (command.op === 'ReservePaths') return command.paths.reduce((steps, path) => steps + patternSteps(path), 0);
  // Compiling regular expressions may take as long, and the steps of the next tasks depend on the new rules.
  if (command.op === 'PutRoutes') return maxRuleSteps;
  return command.op === 'SubmitTasks' ? command.tasks.reduce((steps, task) => steps + rules.stepsForOne(task) + needsSteps, 0) : 0;
}
