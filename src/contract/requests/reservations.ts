import * as z from 'zod';
import { maxNoteLength, reservationBounds } from '../../state/bounds.ts';
import { isPattern, patternRule } from '../../state/reservations.ts';
import { requestParts } from '../request-parts.ts';

const { name, index } = requestParts;

const { paths: most, pathLength, minMs, maxMs } = reservationBounds;

export const reserveBody = z.strictObject({
  agent: name,
  generation: index.optional().describe('the registration that asks; the present one when absent'),
  paths: z.array(z.string().min(1).max(pathLength).refine(isPattern, patternRule)).min(1).max(most),
  ttlMs: z.number().int().min(minMs).max(maxMs).default(3_600_000),
  shared: z.boolean().default(false).describe('other agents may have shared reservations of the same files'),
  why: z.string().max(maxNoteLength).optional(),
});
