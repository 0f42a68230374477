import * as z from 'zod';
import { memberAnswer } from '../../../src/contract/answers/members.ts';
import { statusAnswer } from '../../../src/contract/answers/status.ts';
import { lenient, pickFields } from '../../../src/contract/lenient.ts';

const memberSchema = pickFields(memberAnswer, 'nodeId', 'name', 'http', 'peer', 'voter', 'spare', 'labels');
export const membersSchema = z.object({ items: z.array(memberSchema) });

const { chaos, logEnd, disk, audit, logChain } = statusAnswer.shape;
/** The defaults stand for fields that earlier releases lack. */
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
)
  .partial({ httpHost: true, hasGuardLapsed: true, mayVote: true, stateVersion: true })
  .extend({
    removed: z.boolean().default(false),
    lost: z.enum(['store', 'log']).nullable().default(null),
    members: z.array(memberSchema),
    chaos: lenient(chaos).default({ allowed: false, faults: [] }),
    logEnd: lenient(logEnd).default({ index: 0, term: 0 }),
    disk: lenient(disk).partial().extend({ isShort: z.boolean(), freeBytes: z.number().nullish() }).default({ isShort: false }),
    audit: pickFields(audit.unwrap(), 'index', 'differing').nullable().default(null),
    logChain: z.object({ divergence: pickFields(logChain.shape.divergence.unwrap(), 'detail').nullable() }).default({ divergence: null }),
  });
export type Status = z.infer<typeof statusSchema>;
