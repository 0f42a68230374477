import * as z from 'zod';
import { maxNameLength, maxReviewLength } from '../state/bounds.ts';
import { judgements } from '../tasks/history-records.ts';
import { answerParts } from './answers/parts.ts';
import { changeSchema, commitSchema } from './change.ts';

const { text, int, count, date, gaps, named } = answerParts;

export const reviewBody = z
  .strictObject({
    commit: commitSchema.describe('the commit that was read; the review is refused if the task has another'),
    verdict: z.enum(judgements).describe('changes_requested submits a revision'),
    by: z.string().min(1).max(maxNameLength).optional().describe("the person's name"),
    reason: z.string().trim().min(1).max(maxReviewLength).optional(),
  })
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
  .pick({ commit: true, branch: true, files: true, added: true, removed: true, vote: true, answer: true })
  .extend({
    check: changeSchema.shape.check.unwrap().omit({ command: true }).optional(),
    verdict: z
      .enum([...judgements, 'unreviewed', 'voting', 'no_consensus', 'unknown'])
      .describe("the decision of its vote, or else its newest review; unknown: this node doesn't have the vote"),
    revision: text.optional().describe('the newest task that revises it'),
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
    checkBytes: count.optional().describe('of check.log'),
    reviews: z.array(reviewAnswer).describe('the newest 100 of this commit, the oldest first'),
    gaps,
  }),
);
export type ChangeAnswer = z.infer<typeof changeAnswer>;
