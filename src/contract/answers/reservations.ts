import * as z from 'zod';
import { answerParts } from '../answer-parts.ts';

const { text, date, named } = answerParts;

export const reservationAnswer = named(
  'Reservation',
  z.object({ id: text, path: text, fence: z.int(), agent: text, shared: z.boolean(), until: date, why: text.optional() }),
);

export const reservedAnswer = z.object({
  granted: z.array(reservationAnswer),
  held: z.array(z.object({ path: text, by: text, as: text.describe("the holder's pattern"), until: date, why: text.optional() })),
});
