import * as z from 'zod';
import { stepKinds } from '../../core/steps.ts';
import { answerParts } from './parts.ts';

const { text, date, named, gaps } = answerParts;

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
    wait: z
      .object({
        name: text,
        kind: z.enum(['sleep', 'signal', 'join', 'race']),
        names: z.array(text),
        startedAt: date,
        until: date.optional(),
      })
      .optional()
      .describe('its open wait, with the names of signals or spawns'),
    signals: z.array(z.object({ name: text, value: z.unknown(), sentAt: date })).describe('those that no wait has taken'),
    children: z.array(z.object({ id: text, spawn: text, ended: text.optional().describe('the state of its first end') })),
    gaps,
  }),
);
