import type * as z from 'zod';
import { lockAnswer } from '../../../src/contract/answers/locks.ts';
import { lenient } from '../../../src/contract/lenient.ts';
import { isLockName, lockNameRule } from '../../../src/state/locks.ts';
import { adviceOf, CliError, exitCodes, usageError } from '../errors.ts';

const lockSchema = lenient(lockAnswer);
export type LockAnswer = z.infer<typeof lockSchema>;

export function lockPath(name: string): string {
  if (!isLockName(name)) throw usageError(`the name of a lock ${lockNameRule}`);
  return `/v1/locks/${encodeURIComponent(name)}`;
}

/** Reads the answer, which is undefined for `not_found`. A free lock is found too, so then the node lacks the route. */
export function lockIn(answer: unknown): LockAnswer {
  if (answer !== undefined) return lockSchema.parse(answer);
  throw new CliError(
    exitCodes.conflict,
    'a lock needs a node of release 1.3.0 or later: upgrade every node',
    adviceOf('upgrade_unfinished'),
  );
}
