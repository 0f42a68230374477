import * as z from 'zod';
import { landingLimits } from '../../core/landing.ts';
import { maxNameLength, maxReviewLength } from '../../state/bounds.ts';
import { answerParts } from '../answer-parts.ts';
import { requestParts } from '../request-parts.ts';
import { commitSchema } from '../source.ts';
import { answeredSchema, type Change, changeSchema, returnCauses, slugSchema } from './change.ts';

const { text, count, named } = answerParts;

/** The rules of git-check-ref-format(1), and no dash in front. */
const badBranch = /^[-/.]|^(HEAD|@)$|^refs\/|[/.]$|\/[/.]|\.\.|@\{|\.lock(\/|$)|[\s\p{Cc}~^:?*[\\]/u;
export const isBranchName = (name: string): boolean => !badBranch.test(name);
const branchName = z.string().min(1).max(200).refine(isBranchName, 'must be the name of a branch, such as main');

const changeIds = z.array(requestParts.taskName).min(1).max(landingLimits.changes);

const terms = {
  onto: branchName.describe('the target branch'),
  acceptResolutions: z.boolean().default(false).describe('land a resolution that has passed, without another approval'),
  pullRequest: z.boolean().default(false).describe("open a pull request for each change, and don't push to the target"),
  by: z.string().min(1).max(maxNameLength).optional().describe("the person's name"),
};

/** The payload of a landing. `changes` are the first tasks of the changes, in the order in which they land. */
export const landingOrderSchema = z.object({ changes: changeIds, ...terms });
export type LandingOrder = z.infer<typeof landingOrderSchema>;

/** The payload of a task that removes the refs of changes, by default of all. `settled`: merged or rejected. */
export const pruneOrderSchema = z.object({ prune: z.enum(['merged', 'settled']), changes: changeIds.optional() });
export type PruneOrder = z.infer<typeof pruneOrderSchema>;

const choice = {
  batch: requestParts.taskName.optional().describe('stands for its approved changes, in row order'),
  tasks: changeIds.optional(),
};
export const landingBody = z
  .strictObject({ ...choice, ...terms })
  .refine(({ batch, tasks }) => (batch === undefined) !== (tasks === undefined), { path: ['batch'], error: 'give either batch or tasks' });
export type LandingRequest = z.infer<typeof landingBody>;

export const pruneBody = z.strictObject(choice).default({});

/** A landing's report about one change. */
const progressFields = {
  state: z.enum(['queued', 'checking', 'blocked', 'open', 'merged', 'failed']),
  detail: z.string().max(landingLimits.detailLength).optional(),
  landedAs: commitSchema.optional().describe('a commit of the target that has the change'),
  ownBranch: z.string().max(512).optional().describe("without --push, Quorate's branch that stands in for the target"),
  pullRequest: z
    .object({
      branch: branchName,
      number: z.int().optional(),
      url: z
        .url({ protocol: /^https?$/ })
        .max(2000)
        .optional(),
      of: commitSchema.optional().describe('the version of the change that the branch has'),
      head: commitSchema.optional().describe("the branch's commit for that version"),
      base: commitSchema.optional().describe('the newest commit that the branch shared with the target then'),
    })
    .optional(),
};
const landingProgress = z.strictObject(progressFields);
export type LandingProgress = z.infer<typeof landingProgress>;

/** The same as the history keeps it. */
export const landingNoteSchema = z.object({ ...progressFields, id: text.describe('the landing'), onto: text });
export type LandingNote = z.infer<typeof landingNoteSchema>;

export const holderBody = z.strictObject({ fence: z.int().min(0) });
const ofChange = { ...holderBody.shape, change: requestParts.taskName, commit: commitSchema };

export const progressBody = z.strictObject({ ...ofChange, progress: landingProgress });

export const returnBody = z.strictObject({
  ...ofChange,
  cause: z.enum(returnCauses),
  request: z.string().min(1).max(maxReviewLength).describe('only feedback reaches the tool; the node words the other causes'),
  newBase: commitSchema.optional(),
  answers: answeredSchema.optional(),
});
export type ReturnRequest = z.infer<typeof returnBody>;

export const landingQuery = z.strictObject({ change: requestParts.taskName.optional().describe('only this one') });

const itemAnswer = named(
  'LandingItem',
  z.object({
    ...progressFields,
    id: text.describe('the first task of the change'),
    task: text.describe('its newest revision, or else the same'),
    state: z.enum([...progressFields.state.options, 'revising', 'unapproved', 'rejected']),
    change: changeSchema.optional().describe('of the newest task that has ended'),
    hasLanded: z.boolean().optional().describe('a landing has once put this version on some target, so its refs may be gone'),
    mayBePushed: z.boolean().optional().describe('a landing was about to push it when it lost its approval'),
    roundsLeft: count.describe('turns that its tool has left for resolutions and feedback'),
    answered: z.array(text).describe('the comments and failures of its pull request for which it was revised'),
    after: z.array(text).describe("the changes on which it builds, and which haven't landed"),
  }),
);
export type LandingItem = z.infer<typeof itemAnswer>;

/** An item whose change is approved, and has neither landed nor failed. */
export type ReadyItem = LandingItem & { readonly change: Change };

export const mayLand = (item: LandingItem): item is ReadyItem =>
  item.change !== undefined && ['queued', 'checking', 'blocked', 'open'].includes(item.state);

export const landingAnswer = z.object({ onto: text, items: z.array(itemAnswer) });

export const startedLandingAnswer = z.object({
  id: text.optional().describe('the landing; absent if all changes have landed before'),
  isUnconfirmed: z.boolean().optional().describe('no worker has looked yet whether the target still has the merged changes'),
  ...landingAnswer.shape,
  skipped: z.array(z.object({ id: text, why: text })).describe("the rows of the batch that aren't approved"),
});

export const pruningAnswer = z.object({ tasks: z.array(text).describe('one for each clone in which a worker runs') });

export const fateAnswer = z.object({
  fate: z.enum(['merged', 'rejected', 'undecided']),
  worktree: slugSchema,
  commits: z.array(commitSchema).describe('of the change and its revisions'),
});
