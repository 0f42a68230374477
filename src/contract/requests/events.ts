import * as z from 'zod';
import { commaSeparated, requestParts } from '../request-parts.ts';

const { count } = requestParts;

export const eventsQuery = z.strictObject({
  from: count(Number.MAX_SAFE_INTEGER).optional(),
  proofs: z.literal('true').optional().describe('adds an event `current` every 2 s, while the node can prove that no event is missing'),
  kinds: z
    .string()
    .transform(commaSeparated)
    .pipe(
      z.array(
        z.enum([
          'task',
          'step',
          'agent',
          'vote',
          'partition',
          'member',
          'key',
          'divergence',
          'autopilot',
          'decision',
          'queue',
          'seat',
          'breaker',
          'row',
          'message',
          'reservation',
          'lock',
        ]),
      ),
    )
    .default([]),
});
