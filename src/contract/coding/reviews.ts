import * as z from 'zod';
import { maxNameLength, maxReviewLength } from '../../state/bounds.ts';
import { judgements } from '../../tasks/history-records.ts';
import { answerParts } from '../answer-parts.ts';
import { commitSchema } from '../source.ts';
import { baseSchema, changeSchema } from './change.ts';
import { landingNoteSchema } from './landing.ts';

const { text, int, count, date, gaps, named } = answerParts;

export const reviewBody = z
  .strictObject({
    commit: commitSchema.describe('the commit that was read; the review is refused if the task has another'),
    verdict: z.enum(judgements).describe('changes_requested submits a revision'),
    by: z.string().min(1).max(maxNameLength).optional().describe("the person's name"),
    reason: z.string().trim().min(1).max(maxReviewLength).optional(),
    base: baseSchema.optional().describe('with changes_requested: the branch, tag or commit onto which the change moves first'),
  })
  .refine(({ verdict, base }) => verdict === 'changes_requested' || base === undefined, { path: ['base'], error: 'is for a revision' })
  .refine(({ verdict, reason }) => verdict !== 'changes_requested' || reason !== undefined, {
    path: ['reason'],
    error: 'must say what to change',
  });
export type ReviewRequest = z.infer<typeof reviewBody>;

const reviewAnswer = named(
  'Review',
  z.object({
    verdict: z.enum(judgements),
    at: date,
    by: text.optional(),
    token: text.optional().describe('id of the token'),
    reason: text.optional(),
    revision: text.optional().describe('the task that it has submitted'),
  }),
);

export const changeSummary = changeSchema
  .pick({ commit: true, branch: true, files: true, added: true, removed: true, vote: true, answer: true, resolution: true })
  .extend({
    check: changeSchema.shape.check.unwrap().omit({ command: true }).optional(),
    verdict: z
      .enum([...judgements, 'unreviewed', 'voting', 'no_consensus', 'unknown'])
      .describe("the decision of its vote, or else its newest review; unknown: its vote doesn't count, or this node lacks it"),
    revision: text.optional().describe('the newest task that revises it'),
    landing: landingNoteSchema.optional().describe('how far it, or its newest revision, has come on the way to a target'),
  });
export type ChangeSummary = z.infer<typeof changeSummary>;

export const changeAnswer = named(
  'Change',
  z.object({
    ...changeSummary.shape,
    ...changeSchema.shape,
    task: text.describe('the task that has its files and output; of a race, the winner'),
    fence: int.describe('read them with this attemptFence'),
    patchBytes: count.optional().describe('of change.patch; absent if that was too large to attach'),
    resolutionBytes: count.optional().describe('of resolution.patch; only if a landing has asked for it, after an approval'),
    voteObjection: text.optional().describe("why its vote doesn't count"),
    landsOn: z
      .array(z.object({ landing: text, onto: text, pullRequest: z.boolean() }))
      .optional()
      .describe('the unfinished landings that take it as soon as it is approved'),
    checkBytes: count.optional().describe('of check.log'),
    reviews: z.array(reviewAnswer).describe('the newest 100 of this commit, the oldest first'),
    gaps,
  }),
);
export type ChangeAnswer = z.infer<typeof changeAnswer>;

const openChange = named(
  'OpenChange',
  z.object({
    id: text.describe('the task to review and to land'),
    ...changeAnswer.pick({
      task: true,
      fence: true,
      repository: true,
      files: true,
      added: true,
      removed: true,
      resolution: true,
      landing: true,
    }).shape,
    stage: z.enum(['unreviewed', 'voting', 'approved', 'landing']).describe('landing: a landing or a pull request has taken it'),
    queue: text,
    batch: text.optional().describe('also of a revision'),
    row: count.optional(),
    title: text.optional(),
    prompt: text.optional().describe('its beginning, in one line'),
  }),
);
export type OpenChange = z.infer<typeof openChange>;

export const openChangesAnswer = z.object({
  items: z.array(openChange),
  isCut: z.boolean().describe('older ones may be missing'),
  gaps,
  missingCells: answerParts.missingCells,
});
