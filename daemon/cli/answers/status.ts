import * as z from 'zod';
import { memberAnswer } from '../../../src/contract/answers/members.ts';
import { statusAnswer } from '../../../src/contract/answers/status.ts';
import { lenient, pickFields } from '../../../src/contract/lenient.ts';

const memberSchema = pickFields(memberAnswer, 'nodeId', 'name', 'http', 'peer', 'voter', 'spare', 'labels');
export const membersSchema = z.object({ items: z.array(memberSchema) });

const { disk, audit, logChain } = statusAnswer.shape;
export const statusSchema = pickFields(
  statusAnswer,
  'nodeId',
  'name',
  'clusterId',
  'cell',
  'version',
  'role',
  'term',
  'leader',
  'commitIndex',
  'appliedIndex',
  'members',
  'removed',
  'isDraining',
  'isCatchingUp',
  'partition',
  'lost',
  'httpHost',
  'isOperatorAdmin',
  'chaos',
  'hasGuardLapsed',
  'mayVote',
  'logEnd',
  'disk',
  'audit',
  'logChain',
  'stateVersion',
  'logTimeLagMs',
).extend({
  members: z.array(memberSchema),
  disk: lenient(disk).partial().extend({ isShort: z.boolean(), freeBytes: z.number().nullish() }),
  audit: pickFields(audit.unwrap(), 'index', 'differing').nullable(),
  logChain: z.object({ divergence: pickFields(logChain.shape.divergence.unwrap(), 'detail').nullable() }),
});
export type Status = z.infer<typeof statusSchema>;
