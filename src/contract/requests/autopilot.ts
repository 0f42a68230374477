import * as z from 'zod';
import { maxPolicyMs, minPolicyMs, modes } from '../../placement/policy.ts';

const duration = z.int().min(minPolicyMs).max(maxPolicyMs);

export const policyFields = {
  mode: z.enum(modes).describe('advise: says what it would do, and changes nothing'),
  replaceAfterMs: duration.describe('how long a voter must be missed until a spare takes its place'),
  stableForMs: duration.describe('how long a spare must be healthy, and the links steady'),
};
