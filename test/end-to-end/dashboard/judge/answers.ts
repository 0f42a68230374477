import type * as z from 'zod';
import type { agentAnswer } from '../../../../src/contract/answers/agents.ts';
import type { batchAnswer } from '../../../../src/contract/answers/batches.ts';
import type { keyAnswer } from '../../../../src/contract/answers/keys.ts';
import type { partitionAnswer, splitsAnswer } from '../../../../src/contract/answers/partition.ts';
import type { queueAnswer } from '../../../../src/contract/answers/queues.ts';
import type { scheduleAnswer } from '../../../../src/contract/answers/schedules.ts';
import type { statusAnswer } from '../../../../src/contract/answers/status.ts';
import type { taskAnswer } from '../../../../src/contract/answers/tasks.ts';
import type { voteAnswer } from '../../../../src/contract/answers/votes.ts';
import type { waitingAnswer } from '../../../../src/contract/answers/waiting.ts';

// The JSON that commands print.

export type Agent = z.infer<typeof agentAnswer>;
export type Batch = z.infer<typeof batchAnswer>;
export type Key = z.infer<typeof keyAnswer>;
export type Queue = z.infer<typeof queueAnswer>;
export type Reach = z.infer<typeof partitionAnswer>;
export type Schedule = z.infer<typeof scheduleAnswer>;
export type Split = z.infer<typeof splitsAnswer>['items'][number];
export type Status = z.infer<typeof statusAnswer>;
export type Task = z.infer<typeof taskAnswer>;
export type Vote = z.infer<typeof voteAnswer>;
export type Waiting = z.infer<typeof waitingAnswer>['items'][number];
