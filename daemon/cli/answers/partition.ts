import * as z from 'zod';
import { partitionAnswer, splitsAnswer } from '../../../src/contract/answers/partition.ts';
import { itemOf, pickFields } from '../../../src/contract/lenient.ts';
import { repairPhrases } from '../../../src/contract/repairs.ts';
import { pauseScope } from '../../../src/contract/split-words.ts';

// Fields of the API's answers that the partition commands use. Unknown fields of newer nodes pass through.

/** JSON writes null for an infinite value. */
const measured = z
  .number()
  .nullable()
  .transform((value) => value ?? Infinity);
const row = partitionAnswer.shape.rows.element;
const rowSchema = pickFields(
  row,
  'node',
  'ageMs',
  'fresh',
  'hears',
  'leader',
  'term',
  'commitIndex',
  'score',
  'link',
  'reachedByOthers',
).extend({
  evidence: pickFields(row.shape.evidence.unwrap(), 'accuser', 'measure', 'value', 'bound', 'silenceMs', 'score')
    .extend({ value: measured })
    .optional(),
});
export const partitionSchema = pickFields(
  partitionAnswer,
  'node',
  'state',
  'class',
  'degraded',
  'rows',
  'sides',
  'oneWay',
  'raftOk',
  'preferredLeaders',
).extend({ rows: z.array(rowSchema) });
export type PartitionAnswer = z.infer<typeof partitionSchema>;

/** The fields of all kinds in one, so that a kind of another release is no error. */
const happening = z.object({
  kind: z.string(),
  atMs: z.number(),
  node: z.string().optional(),
  peer: z.string().optional(),
  heard: z.boolean().optional(),
  silenceMs: z.number().optional(),
  closed: z.boolean().optional(),
  state: z.string().optional(),
  class: z.string().optional(),
  leader: z.string().nullish(),
  term: z.number().optional(),
  index: z.number().optional(),
});

const report = itemOf(splitsAnswer).shape.report.unwrap();
const counted = z.array(z.unknown());
const reportSchema = pickFields(
  report,
  'detectedMs',
  'healedMs',
  'durationMs',
  'reElected',
  'leaderBefore',
  'leaderAfter',
  'termBefore',
  'termAfter',
  'raft',
  'gossip',
  'tasks',
  'notes',
).extend({
  raft: pickFields(report.shape.raft, 'caughtUpEntries', 'snapshots').extend({ truncated: counted }),
  gossip: pickFields(report.shape.gossip, 'merged').extend({ conflicts: report.shape.gossip.shape.conflicts }),
  tasks: pickFields(report.shape.tasks, 'kept', 'requeued').extend({ fenced: counted }),
  discarded: report.shape.discarded,
});

const splitSchema = pickFields(
  itemOf(splitsAnswer),
  'id',
  'startMs',
  'detectedMs',
  'endMs',
  'writesPausedMs',
  'class',
  'sides',
  'happenings',
  'report',
).extend({ happenings: z.array(happening), report: reportSchema.nullable() });
export type SplitAnswer = z.infer<typeof splitSchema>;
export const historySchema = z.object({ items: z.array(splitSchema) });

/** Returns for example `11.2 s while no side had a majority`. Undefined if the node doesn't tell. */
export const pauseText = ({ writesPausedMs, happenings }: SplitAnswer): string | undefined =>
  writesPausedMs === undefined
    ? undefined
    : writesPausedMs === 0
      ? 'no'
      : `${(writesPausedMs / 1000).toFixed(1)} s ${pauseScope(happenings)}`;

export const mendedText = (healed: NonNullable<SplitAnswer['report']>): string =>
  [...repairPhrases(healed, 3), ...healed.discarded, ...healed.notes].join(', ') || 'nothing';
