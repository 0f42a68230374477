import type * as z from 'zod';
import type { agentAnswer } from '../../src/contract/answers/agents.ts';
import type { batchAnswer, changedRowsAnswer, rowsAnswer } from '../../src/contract/answers/batches.ts';
import type { keyAnswer } from '../../src/contract/answers/keys.ts';
import type { partitionAnswer, splitsAnswer } from '../../src/contract/answers/partition.ts';
import type { queueAnswer } from '../../src/contract/answers/queues.ts';
import type { scheduleAnswer } from '../../src/contract/answers/schedules.ts';
import type { statusAnswer } from '../../src/contract/answers/status.ts';
import type { stepsAnswer } from '../../src/contract/answers/steps.ts';
import type { outputAnswer } from '../../src/contract/answers/task-output.ts';
import type { updateAnswer } from '../../src/contract/answers/task-updates.ts';
import type { taskAnswer } from '../../src/contract/answers/tasks.ts';
import type { flowAnswer } from '../../src/contract/answers/trees.ts';
import type { voteAnswer } from '../../src/contract/answers/votes.ts';
import type { waitingAnswer } from '../../src/contract/answers/waiting.ts';
import type { endAnswer, taskHistoryAnswer } from '../../src/contract/history.ts';

// Answers of the node. The page comes from the same node, so it takes them as they are described, without a check.

export type Status = z.infer<typeof statusAnswer>;
export type Task = z.infer<typeof taskAnswer>;
/** A task in a list, from the state or the history. */
export type Listed = Omit<z.infer<typeof endAnswer>, 'endedAt'> & Pick<Task, 'endedAt'>;
export type TaskHistory = z.infer<typeof taskHistoryAnswer>;
export type Gaps = TaskHistory['gaps'];
export type Output = z.infer<typeof outputAnswer>;
export type TaskUpdate = z.infer<typeof updateAnswer>;
export type TaskSteps = z.infer<typeof stepsAnswer>;
export type Flow = z.infer<typeof flowAnswer>;
export type Batch = z.infer<typeof batchAnswer>;
export type Rows = z.infer<typeof rowsAnswer>;
export type ChangedRows = z.infer<typeof changedRowsAnswer>;
export type Schedule = z.infer<typeof scheduleAnswer>;
export type Agent = z.infer<typeof agentAnswer>;
export type Key = z.infer<typeof keyAnswer>;
export type Queue = z.infer<typeof queueAnswer>;
export type WaitingList = z.infer<typeof waitingAnswer>;
export type Waiting = WaitingList['items'][number];
export type Vote = z.infer<typeof voteAnswer>;
export type Splits = z.infer<typeof splitsAnswer>;
export type Split = Splits['items'][number];
/** Also the event `row`. */
export type Reach = z.infer<typeof partitionAnswer>;

export interface Page<T> {
  readonly items: readonly T[];
  readonly cursor?: string;
}
