import * as z from 'zod';
import { answerParts } from '../answer-parts.ts';

const { index, text, named } = answerParts;

export const problemAnswer = named(
  'Problem',
  z.looseObject({ type: text, title: text, status: z.int(), code: text, detail: text }).describe('problem details (RFC 9457)'),
);

export const indexAnswer = z.object({ index });
export const anyAnswer = z.looseObject({});
