import * as z from 'zod';
import { taskStates } from '../../tasks/task.ts';
import { answerParts } from '../answer-parts.ts';
import { gapsAnswer } from '../history.ts';

const { text, int, date, named } = answerParts;

/** Characters of a title in an answer. */
export const treeTitleLength = 80;

const treeTask = named(
  'TreeTask',
  z.object({
    id: text,
    type: text,
    state: z.enum(taskStates),
    agent: text.optional(),
    title: text.optional().describe(`its first ${treeTitleLength} characters`),
    via: text.optional().describe('its neighbour on a shortest path to the task of the request'),
  }),
);

export const treeAnswer = z.object({
  task: treeTask,
  after: z.array(treeTask).describe('its predecessors and theirs, the nearest first'),
  blocks: z.array(treeTask).describe('the tasks that still wait for it, directly or through others, the nearest first'),
  children: z
    .array(treeTask.extend({ name: text.optional().describe('of the call or the spawn that has made it') }))
    .describe('its descendants, the nearest first; `via` is the parent'),
  edges: z.array(z.object({ from: text, to: text })).describe('all among these tasks: `to` runs after `from`'),
  isCut: z.boolean().describe('there may be more'),
});

const flowAttempt = z.object({
  attempt: int,
  fence: int,
  agent: text,
  startedAt: date,
  endedAt: date.optional(),
  reason: text.optional().describe('how it ended'),
});

export const flowAnswer = z.object({
  tasks: z
    .array(
      treeTask
        .omit({ via: true })
        .extend({ createdAt: date, endedAt: date.optional(), attempts: z.array(flowAttempt).describe('the last 20') }),
    )
    .describe('in the order of their creation, so each comes after its predecessors'),
  edges: treeAnswer.shape.edges,
  missing: z.array(text).describe('predecessors that neither the state nor the history has'),
  isCut: treeAnswer.shape.isCut,
  gaps: gapsAnswer,
});
