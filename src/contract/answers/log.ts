import * as z from 'zod';
import { maxTermRuns } from '../../raft/term-runs.ts';
import { answerParts } from '../answer-parts.ts';

const { index, text, int, count, flag, date, named, listOf } = answerParts;

const termRuns = z.array(named('TermRun', z.object({ term: count, from: index, to: index }))).max(maxTermRuns);

const outlineFields = {
  node: text,
  role: z.enum(['leader', 'follower', 'candidate', 'learner']),
  term: count,
  commitIndex: index,
  lastIndex: index,
  terms: termRuns.describe('the terms of the indices that the node still has, oldest first'),
  replaced: termRuns.describe("the uncommitted entries that a leader's entries have replaced most recently, since the node's start"),
};

export const logOutlineAnswer = named('LogOutline', z.object(outlineFields));

export const logOutlinesAnswer = listOf(logOutlineAnswer);

export const loggedCommand = named(
  'LoggedCommand',
  z.object({
    what: text,
    by: text.describe('the id of a token, `leader`, or a session'),
    about: z.record(text, z.unknown()).describe('names, keys and values; long texts and lists end with …'),
  }),
);

export const logEntry = named(
  'LogEntry',
  z.object({
    index,
    term: int,
    committed: flag,
    at: date.optional().describe("by its leader's clock"),
    commands: z.array(loggedCommand).describe('several if a client has sent a batch'),
    omitted: count.optional().describe('further commands of the batch'),
    hidden: z
      .enum(['erasure', 'on_disk'])
      .optional()
      .describe('why it has no commands: it may tell of an erased task, or it is no longer in memory'),
  }),
);

export const logAnswer = z.object({
  ...outlineFields,
  erasedIndex: index.describe('the newest erasure in the log, committed or not; the commands before it are hidden'),
  entries: z.array(logEntry),
});
