import * as z from 'zod';
import { answerParts } from '../answer-parts.ts';
import { memberAnswer } from './members.ts';

const { index, text, ms, named } = answerParts;

const check = z.object({ name: text, ok: z.boolean(), detail: text });
export const healthAnswer = named('Health', z.object({ status: z.literal('ok'), checks: z.array(check).optional() }));

export const partitionState = z.enum(['healthy', 'suspect', 'majority', 'minority', 'no_quorum', 'healing']);

const logChain = z.object({
  index,
  chain: text,
  divergence: z
    .object({
      odd: z.enum(['self', 'peers', 'unclear']),
      detail: text,
      isDiverged: z.boolean(),
      agreeing: z.array(text),
      differing: z.array(z.object({ nodeId: text, index, own: text.nullable(), theirs: text })),
    })
    .nullable(),
  equivocations: z.array(z.object({ nodeId: text, index, heads: z.array(z.object({ chain: text, signature: text })) })),
});

export const statusAnswer = named(
  'Status',
  z.object({
    nodeId: text,
    name: text,
    clusterId: text,
    cell: z.object({ number: z.int(), of: z.int() }).optional().describe('absent if the cluster has one cell'),
    version: text,
    role: z.enum(['leader', 'follower', 'candidate', 'learner']),
    term: z.int(),
    leader: z.object({ nodeId: text, http: text }).nullable(),
    commitIndex: index,
    appliedIndex: index,
    members: z.array(memberAnswer),
    removed: z.boolean(),
    isDraining: z.boolean().optional().describe('present while the node sends its clients away before it stops'),
    isCatchingUp: z.boolean().optional().describe('present while the node is not ready because it lacks entries'),
    logTimeLagMs: ms.optional().describe("present while the only voter's clock is over 31 days ahead of the log's time"),
    partition: z.object({
      state: partitionState,
      reachable: z.array(text),
    }),
    durability: z.literal('sync'),
    lost: z
      .enum(['store', 'log'])
      .nullable()
      .describe('what the node lost from its disk, until it is repaired; without its store it cannot vote, without its log it cannot lead'),
    httpHost: text.describe('the address on which the client port listens'),
    isOperatorAdmin: z.boolean().optional().describe('present while the node runs with operator-admin'),
    chaos: z
      .object({ allowed: z.boolean(), faults: z.array(z.object({ kind: text, detail: text, leftMs: ms.nullable() })) })
      .describe('faults that were put on this node on purpose'),
    hasGuardLapsed: z.boolean().describe('guarded voters have become fewer than 4, so their changes need no vote'),
    mayVote: z.boolean().describe('takes part in Byzantine votes'),
    logEnd: z.object({ index, term: z.int() }).describe('last entry of its log, or of the lost log'),
    disk: z.object({
      freeBytes: z.number(),
      neededBytes: z.number(),
      isShort: z.boolean(),
      isHung: z.boolean().optional().describe('present while a write takes longer than a request may'),
      damage: text.nullable().describe('damage that a check found in the store, until the node starts again'),
      damagedStores: z.int().describe('damaged stores that were replaced and are kept beside the store'),
    }),
    logChain,
    region: text.nullable(),
    zone: text.nullable(),
    stateVersion: z.int(),
    audit: z
      .object({ index, hash: text, knows: z.int(), equal: z.array(text), differing: z.array(text), silent: z.array(text) })
      .nullable()
      .describe('result of the latest comparison of states, by node id'),
  }),
);
