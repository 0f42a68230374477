import * as z from 'zod';
import { maxGuardedPayloadLength, maxSubjectLength } from '../../wire/limits.ts';
import { requestParts } from '../request-parts.ts';

const { name, count, consistency, limit } = requestParts;

/** The certificate file of a vote, or only its field `certificate`. */
export const certificateField = z
  .union([z.string(), z.looseObject({ certificate: z.string() })])
  .transform((value) => (typeof value === 'string' ? { certificate: value } : value))
  .pipe(z.looseObject({ certificate: z.base64() }));
export type CertificateFile = z.infer<typeof certificateField>;

export const decisionBody = z.strictObject({
  certificate: certificateField,
  subject: z.string().min(1).max(maxSubjectLength).optional(),
  payload: z.string().max(maxGuardedPayloadLength).default(''),
});

export const decisionsQuery = z.strictObject({
  consistency,
  kind: name.optional(),
  subject: z.string().max(maxSubjectLength).optional(),
  limit,
  cursor: count(Number.MAX_SAFE_INTEGER).optional(),
});
