import type { AgentId } from '../core/ids.ts';
import { movesOfLoss } from '../tasks/unblocking.ts';
import type { ApplyContext } from './apply-context.ts';

// The time to apply a command is counted in steps of the routing rules. An entry ends at `maxRuleSteps`, because every
// node applies it without a pause.

/** The part of the state that says what a command costs. */
export type StepTables = Pick<ApplyContext, 'rules' | 'registry' | 'seats' | 'tasks'>;

/** The steps to change one task. */
export const taskSteps = 1000;

/** The steps to requeue the tasks of an agent, which may hold thousands. */
export function stepsOfLoss(id: AgentId, { registry, tasks }: StepTables): number {
  const agent = registry.get(id);
  return agent === undefined ? 0 : taskSteps * movesOfLoss({ tasks }, agent);
}

/** The requirements of a task are hashed, and its queue may add 8,000 characters to them. */
export const needsSteps = 6000;
