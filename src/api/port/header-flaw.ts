import { problem, type Problem } from '../problem.ts';
import type { Route } from '../route.ts';

const maxIdempotencyKeyLength = 256;
/** The preconditions of RFC 9110 §13.1 that apply to a write. */
const conditionalHeaders = ['If-Match', 'If-None-Match', 'If-Unmodified-Since'];

/** Why the headers of a request are refused, if they are. */
export function headerFlaw({ method }: Route, header: (name: string) => string | undefined): Problem | undefined {
  const flaw = (path: string, what: string): Problem => problem(400, 'invalid_argument', `header ${path}: ${what}`, { path });
  const key = header('idempotency-key');
  if (key === '' || (key?.length ?? 0) > maxIdempotencyKeyLength)
    return flaw('Idempotency-Key', `must have 1 to ${maxIdempotencyKeyLength} characters`);
  // If they were ignored, a write would be carried out whatever its condition.
  const condition = method === 'GET' ? undefined : conditionalHeaders.find((name) => header(name.toLowerCase()) !== undefined);
  return condition === undefined ? undefined : flaw(condition, 'is not supported; use ifVersion to write a key on a condition');
}
