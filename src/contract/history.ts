import * as z from 'zod';
import { maxNameLength, taskLabels } from '../state/bounds.ts';
import { historyKeepMs, maxErasedAtOnce } from '../tasks/history-table.ts';
import { answerParts } from './answer-parts.ts';
import { stepsAnswer } from './answers/steps.ts';
import { taskAnswerFields } from './answers/tasks.ts';
import { requestParts } from './request-parts.ts';

const { name, taskName, tag, whole, consistency, limit } = requestParts;
const { index, text, int, count, ms, flag, date, named, pageOf } = answerParts;

export const endStates = ['succeeded', 'dead', 'cancelled', 'expired'] as const;

const timeRule = 'must be a time like 2027-01-31T18:00:00Z, a date, or Unix milliseconds';
const isoTime = z.union([z.iso.datetime({ offset: true }), z.iso.date()]);
const isUnixMs = (given: string): boolean => /^\d{1,15}$/.test(given);
const time = z
  .string()
  .refine((given) => isUnixMs(given) || isoTime.safeParse(given).success, timeRule)
  .transform((given) => (isUnixMs(given) ? Number(given) : Date.parse(given)));

const label = z
  .string()
  .max(taskLabels.name + 1 + taskLabels.value)
  .regex(/^[^=]+=/, 'must be NAME=VALUE')
  .transform((given): readonly [string, string] => [given.slice(0, given.indexOf('=')), given.slice(given.indexOf('=') + 1)]);

export const switched = z.enum(['true', 'false', '1', '0', '']).transform((given) => given !== 'false' && given !== '0');

/** The fields of a query that choose ends. Parsed, they are an `EndFilter`. */
export const historyFilterFields = {
  state: z
    .string()
    .max(maxNameLength)
    .transform((given) => given.split(','))
    .pipe(z.array(z.enum(endStates)))
    .optional()
    .describe(`comma-separated: ${endStates.join(', ')}`),
  queue: name.optional(),
  type: tag.optional(),
  agent: name.optional(),
  label: z
    .union([z.string(), z.array(z.string())])
    .transform((given) => [given].flat())
    .pipe(z.array(label).max(taskLabels.most))
    .optional()
    .describe('NAME=VALUE; may be repeated'),
  correlation: z.string().min(1).max(maxNameLength).optional(),
  batch: taskName.optional(),
  prefix: taskName.optional().describe('the beginning of their ids'),
  search: z.string().min(1).max(taskLabels.value).optional().describe('a part of their ids or titles, in any case'),
  since: time.optional().describe('ended at this time or later: ISO 8601 or Unix milliseconds'),
  until: time.optional().describe('ended before this time'),
  retried: switched.optional().describe('false leaves out the ends after which the task was retried'),
};

export const historyCursor = z
  .string()
  .regex(/^\d{1,15}$/, 'must be the cursor of a page')
  .transform(Number);

export const endsQuery = z.strictObject({
  consistency,
  ...historyFilterFields,
  order: z.enum(['oldest', 'newest']).default('newest').describe('which ends come first'),
  full: switched.default(false).describe('whole tasks, with payload and result'),
  limit,
  cursor: historyCursor.optional(),
});

export const historySettingsBody = z.strictObject({
  keepMs: whole(historyKeepMs.min, historyKeepMs.max).optional().describe('an hour to 10 years'),
  floorTs: requestParts.index.optional().describe('erases all records up to this Unix time in milliseconds; it only rises'),
});

export const historyFileQuery = z.strictObject({
  index: requestParts.count(Number.MAX_SAFE_INTEGER).describe('of the snapshot'),
  to: requestParts.count(Number.MAX_SAFE_INTEGER).describe('the number of records that the snapshot counts'),
});

export const eraseBody = z.strictObject({ ids: z.array(taskName).min(1).max(maxErasedAtOnce) });

export const gapsAnswer = answerParts.gaps;

/** The fields of a whole task that has used steps. */
export const endLogbook = {
  steps: stepsAnswer.shape.items.optional(),
  saved: stepsAnswer.shape.saved,
  signals: stepsAnswer.shape.signals.optional(),
  children: z.array(stepsAnswer.shape.children.element.extend({ result: z.unknown().optional(), error: text.optional() })).optional(),
};

const endMarks = {
  ...endLogbook,
  endedAt: date,
  retried: z.literal(true).optional().describe('after this end, the task was revived, or replaced by a copy'),
};

/** The fields that only a whole task has. */
const large = { payload: true, requires: true, priority: true, maxAttempts: true, leaseMs: true, backoff: true, history: true } as const;

/** Without `full`, it has neither payload, result, steps, stack nor settings, and only the beginning of the error. */
export const endAnswer = named(
  'End',
  z.object({ ...taskAnswerFields, ...endMarks, reason: text.optional().describe('why it ended without success') }).partial(large),
);

export const endsAnswer = pageOf(endAnswer).extend({ gaps: gapsAnswer });

const attemptAnswer = named(
  'Attempt',
  z.object({
    createdIndex: index,
    attempt: int.describe("it repeats after a retry by hand, and after an attempt that didn't count"),
    fence: int,
    agent: text,
    startedAt: date,
    endedAt: date,
    reason: text.describe('how it ended, such as succeeded, failed, released or lease_expired'),
    error: text.optional(),
    stack: text.optional(),
    usage: z.record(text, z.number()).optional(),
  }),
);

const fileAnswer = named(
  'AttachedFile',
  z.object({ createdIndex: index, fence: int, name: text, bytes: count, sha256: text, attachedAt: date }),
);

/** All lists have the oldest first. */
export const taskHistoryAnswer = z.object({
  id: text,
  ends: z.array(z.object({ ...taskAnswerFields, ...endMarks, reason: text.optional() })),
  attempts: z.array(attemptAnswer).describe('those that have ended'),
  files: z.array(fileAnswer),
  isCut: z.literal(true).optional().describe('there are older records than fit into an answer'),
  gaps: gapsAnswer,
});

export const historySettingsAnswer = z.object({
  keepMs: ms,
  floorTs: ms,
  fromIndex: index.describe('the history began here, with an upgrade or a restore'),
  erasures: count.describe('erased ids that the state lists'),
  status: z
    .object({
      node: text,
      bytes: count,
      maxBytes: count.describe('its setting history-bytes'),
      records: count,
      oldestAt: date.optional(),
      newestAt: date.optional(),
      gaps: gapsAnswer.unwrap(),
      missingRecords: count.describe('in these gaps'),
      cutAt: date.optional().describe('for lack of room, it has deleted the records up to this time before keepMs was over'),
      largestQueue: text.optional().describe('the queue that writes most'),
      isErasing: flag.describe('erased records are still on its disk'),
      trouble: text.optional().describe("why it can't write at present"),
      movedAside: z.array(text).optional().describe('damaged histories in its data directory'),
    })
    .describe('of the node that answers'),
});

export const erasedAnswer = z.object({ erased: count.describe('the number of different ids'), index });
