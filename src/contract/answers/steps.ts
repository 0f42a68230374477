import * as z from 'zod';
import { stepKinds, waitKinds } from '../../core/steps.ts';
import { answerParts } from '../answer-parts.ts';

const { text, date, named, gaps } = answerParts;

const openWait = z.object({
  name: text,
  kind: z.enum(waitKinds),
  names: z.array(text).describe("of its signals or spawns, or the id of a call's child or of a vote"),
  startedAt: date,
  until: date.optional(),
});

export const stepsAnswer = named(
  'TaskSteps',
  z.object({
    items: z.array(
      z.object({
        name: text,
        kind: z.enum(stepKinds),
        value: z.unknown(),
        error: text.optional(),
        fence: z.int().describe('of the attempt in which it began'),
        startedAt: date,
        endedAt: date,
        seen: z.int().optional(),
        note: text.optional(),
      }),
    ),
    retries: z
      .array(z.object({ name: text, attempts: z.int(), error: text }))
      .optional()
      .describe('the failed attempts of unsaved steps'),
    saved: z.unknown().optional().describe('its checkpoint'),
    wait: openWait.optional().describe('the first of `waits`'),
    waits: z.array(openWait).optional().describe('its open waits, the oldest first'),
    pausedAfter: z.int().optional().describe('the steps that its handler had read when it was last suspended'),
    signals: z.array(z.object({ name: text, value: z.unknown(), sentAt: date })).describe('those that no wait has taken'),
    children: z.array(z.object({ id: text, spawn: text, ended: text.optional().describe('the state of its first end') })),
    gaps,
  }),
);
