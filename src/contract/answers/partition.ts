import * as z from 'zod';
import { splitClasses } from '../../partition/classify.ts';
import { answerParts } from '../answer-parts.ts';
import { gossipWrite } from './agents.ts';
import { partitionState } from './status.ts';

const { index, text, int, ms, flag, named, listOf } = answerParts;

const names = z.array(text);
const splitClass = z.enum(splitClasses);

const row = named(
  'MatrixRow',
  z.object({
    node: text,
    ageMs: ms.optional().describe('absent if no row of the node is known'),
    fresh: flag.describe('false if the row is too old to say which nodes it hears now'),
    hears: names.describe('by its last row, as are `leader`, `term` and `commitIndex`'),
    leader: text.optional(),
    term: int,
    commitIndex: index,
    score: z.number().describe('its own local health; 0 is healthy'),
    link: z.enum(['up', 'suspect', 'down']),
    evidence: z
      .object({
        accused: text,
        accuser: text,
        measure: text,
        value: z.number().nullable(),
        bound: z.number(),
        silenceMs: ms.describe('until now; `value` is the measure at the time of the loss'),
        score: z.number(),
        atMs: ms,
      })
      .optional(),
    reachedByOthers: flag,
  }),
);

export const partitionAnswer = named(
  'Partition',
  z.object({
    node: text,
    state: partitionState,
    class: splitClass,
    degraded: flag,
    healing: flag,
    rows: z.array(row),
    sides: z.array(names),
    oneWay: z.array(z.object({ from: text, to: text })),
    cliques: z.array(names),
    raftOk: flag,
    bftOk: flag,
    bftDirect: flag,
    preferredLeaders: names,
  }),
);

const happening = named(
  'Happening',
  z.union([
    z.object({ kind: z.literal('state'), atMs: ms, state: partitionState, class: splitClass, degraded: flag }),
    z.object({ kind: z.literal('edge'), atMs: ms, node: text, peer: text, heard: flag }),
    z.object({ kind: z.literal('lost'), atMs: ms, peer: text, silenceMs: ms, closed: flag }),
    z.object({ kind: z.literal('leader'), atMs: ms, node: text, leader: text.nullish(), term: int }),
    z.object({ kind: z.literal('commit'), atMs: ms, node: text, index }),
    z.object({ kind: z.literal('requeue'), atMs: ms, task: text, reason: text }),
    z.object({ kind: z.literal('merge'), atMs: ms, peer: text, what: text }),
  ]),
);

const truncated = z.object({ index, term: int, session: text.optional(), seq: int.optional(), kind: text.optional() });

const conflict = z.object({
  key: text,
  winnerDot: text,
  losers: names,
  agent: text.optional().describe('with `name`, if the key is a published value'),
  name: text.optional(),
  writes: z.array(gossipWrite).optional().describe('the concurrent writes, the winner first'),
});

const healReport = named(
  'HealReport',
  z.object({
    id: text,
    start: ms,
    detectedMs: ms,
    healedMs: ms,
    durationMs: ms,
    class: splitClass,
    sides: z.array(names),
    leaderBefore: text.nullable(),
    leaderAfter: text.nullable(),
    termBefore: int,
    termAfter: int,
    reElected: flag,
    raft: z.object({ caughtUpEntries: int, truncated: z.array(truncated), snapshots: int }),
    gossip: z.object({ merged: int, conflicts: z.array(conflict), tombstoned: int }),
    tasks: z.object({
      kept: int,
      fenced: z.array(z.object({ task: text, agent: text, oldFence: int, newFence: int })),
      requeued: int,
      orphanResults: int,
    }),
    bft: z.object({ resumed: int, decided: int, expired: int }),
    discarded: names,
    notes: names,
  }),
);

export const splitsAnswer = listOf(
  named(
    'Split',
    z.object({
      id: text,
      startMs: ms,
      detectedMs: ms.nullable(),
      endMs: ms.nullable(),
      writesPausedMs: ms.optional().describe('the time in which this node could take no writes; nodes before 2.0.0 leave it out'),
      class: splitClass,
      sides: z.array(names),
      happenings: z.array(happening),
      omitted: int.describe('happenings that were not kept'),
      report: healReport.nullable(),
    }),
  ),
).extend({ sinceMs: ms.optional().describe("the items are all splits since then, at the earliest since the node's start") });
