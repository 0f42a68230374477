import { maxRuleSteps } from '../state/bounds.ts';
import type { Command } from '../state/commands.ts';
import type { ClusterState } from '../state/state.ts';

/**
 * A message to a swarm may have a thousand recipients, which take some 3 ms. Their number is known only when it is
 * applied.
 */
const swarmMessageSteps = maxRuleSteps / 16;
/** An agent may have 128 capabilities and swarms to add to the indexes, or to take from them. */
const agentSteps = maxRuleSteps / 250;
/** Each beginning of a pattern is looked up. */
const patternSteps = (path: string): number => 1000 + 50 * path.length;

/**
 * The most steps that routing takes when the command is applied. Entries and slices of them end at `maxRuleSteps`,
 * because a thousand tasks with long labels would stop every node for seconds. Other slow commands count as steps too.
 */
export function ruleStepsOf({ rules }: Pick<ClusterState, 'rules'>, command: Command): number {
  if (command.op === 'SubmitTask') return rules.stepsForOne(command);
  if (command.op === 'SendMessage') return command.kind === 'swarm' ? swarmMessageSteps : 0;
  if (command.op === 'RegisterAgent' || command.op === 'DrainAgent' || command.op === 'DeregisterAgent') return agentSteps;
  if (command.op === 'ReservePaths') return command.paths.reduce((steps, path) => steps + patternSteps(path), 0);
  // Compiling regular expressions may take as long.
  if (command.op === 'PutRoutes')
    return command.rules.some(({ when }) => Object.values(when).some((condition) => typeof condition !== 'string')) ? maxRuleSteps : 0;
  return command.op === 'SubmitTasks' ? command.tasks.reduce((steps, task) => steps + rules.stepsForOne(task), 0) : 0;
}
