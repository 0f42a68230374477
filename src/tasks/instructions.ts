import { type Instructions, instructionsIn, isInstructionCapability } from '../core/instructions.ts';
import type { TaskApplyContext } from './task-apply-context.ts';
import type { Task } from './task.ts';

type Tables = Pick<TaskApplyContext, 'batches'>;

/** The task's own instructions, or those that its batch keeps for all rows and their runners. */
export function instructionsOf({ batches }: Tables, task: Task): Instructions | undefined {
  if (!task.requires.some(isInstructionCapability)) return undefined;
  return instructionsIn(task.extras) ?? batches.owning(task)?.input?.instructions;
}

/** True for a row that has outlasted the batch which kept its instructions. */
export const hasLostInstructions = (tables: Tables, task: Task): boolean =>
  task.requires.some(isInstructionCapability) && instructionsOf(tables, task) === undefined;
