import * as z from 'zod';
import { agentAnswer, registeredAnswer } from '../../../src/contract/answers/agents.ts';
import { groupAnswer } from '../../../src/contract/answers/groups.ts';
import { pickFields } from '../../../src/contract/lenient.ts';

export const agentSchema = pickFields(
  agentAnswer,
  'id',
  'generation',
  'capabilities',
  'swarms',
  'status',
  'node',
  'load',
  'cells',
  'concurrency',
  'lastSeenMs',
  'heardBy',
  'ttlMs',
  'labels',
  'values',
  'clocks',
  'soft',
  'holdMs',
  'role',
  'group',
  'breaker',
  'queues',
  'account',
  'rest',
  'drainEndsAt',
  'learned',
  'evidence',
)
  .extend({ node: z.string().nullish() })
  .loose();
export type AgentAnswer = z.infer<typeof agentSchema>;

export const registeredSchema = pickFields(registeredAnswer, 'id', 'generation', 'heartbeatMs');

export const groupSchema = pickFields(groupAnswer, 'name', 'holder', 'fence', 'checkpoint', 'members').loose();
export type GroupAnswer = z.infer<typeof groupSchema>;
