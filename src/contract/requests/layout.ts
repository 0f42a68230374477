import * as z from 'zod';
import { maxRegions, maxVoters, regionPattern } from '../../placement/layout.ts';
import { recordOf } from '../request-parts.ts';

const region = z.string().regex(regionPattern, 'must be a letter, then at most 62 letters, digits and . _ -');

/** A layout in a request or in the genesis. */
export const layoutSchema = z.strictObject({
  survive: z.enum(['zone', 'region']),
  voters: recordOf(maxRegions, 'regions', region, z.int().min(1).max(maxVoters)),
  leaders: z.array(region).max(maxRegions).default([]),
});

export const layoutBody = layoutSchema.extend({ ifVersion: z.int().min(0).describe('a log index').optional() });
