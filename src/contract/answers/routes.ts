import * as z from 'zod';
import { answerParts } from '../answer-parts.ts';

const { index, text, int, named } = answerParts;

const rule = named(
  'Rule',
  z.object({
    id: text,
    when: z.record(text, z.union([text, z.object({ re: text })])),
    to: z.union([text, z.array(z.object({ queue: text, weight: int }))]),
    by: text.optional(),
  }),
);

export const routesAnswer = z.object({ rules: z.array(rule), version: index });
export const routeTestAnswer = z.object({ queue: text, rule: text.nullable() });
