import type * as z from 'zod';
import type { agentAnswer } from '../../src/contract/answers/agents.ts';
import type { keyAnswer } from '../../src/contract/answers/keys.ts';
import type { partitionAnswer, splitsAnswer } from '../../src/contract/answers/partition.ts';
import type { queueAnswer } from '../../src/contract/answers/queues.ts';
import type { statusAnswer } from '../../src/contract/answers/status.ts';
import type { taskAnswer } from '../../src/contract/answers/tasks.ts';
import type { voteAnswer } from '../../src/contract/answers/votes.ts';
import type { waitingAnswer } from '../../src/contract/answers/waiting.ts';

// Answers of the node. The page comes from the same node, so it takes them as they are described, without a check.

export type Status = z.infer<typeof statusAnswer>;
export type Task = z.infer<typeof taskAnswer>;
export type Agent = z.infer<typeof agentAnswer>;
export type Key = z.infer<typeof keyAnswer>;
export type Queue = z.infer<typeof queueAnswer>;
export type WaitingList = z.infer<typeof waitingAnswer>;
export type Waiting = WaitingList['items'][number];
export type Vote = z.infer<typeof voteAnswer>;
export type Split = z.infer<typeof splitsAnswer>['items'][number];
/** Also the event `row`. */
export type Reach = z.infer<typeof partitionAnswer>;

export interface Page<T> {
  readonly items: readonly T[];
  readonly cursor?: string;
}
