import type * as z from 'zod';
import { brokenLockAnswer, lockAnswer } from '../../../src/contract/answers/locks.ts';
import { lenient } from '../../../src/contract/lenient.ts';
import { isLockName, lockNameRule } from '../../../src/state/locks.ts';
import { adviceOf, CliError, exitCodes, usageError } from '../errors.ts';

export const lockSchema = lenient(lockAnswer);
const brokenLockSchema = lenient(brokenLockAnswer);
export type LockAnswer = z.infer<typeof lockSchema>;

export function lockPath(name: string): string {
  if (!isLockName(name)) throw usageError(`the name of a lock ${lockNameRule}`);
  return `/v1/locks/${encodeURIComponent(name)}`;
}

/** Reads the answer, which is undefined for `not_found`. A free lock is found too, so then the node lacks the route. */
export function lockIn(answer: unknown): LockAnswer {
  if (answer !== undefined) return lockSchema.parse(answer);
  throw routeMissing('a lock', '1.3.0');
}

export function brokenLockIn(answer: unknown): z.infer<typeof brokenLockSchema> {
  if (answer !== undefined) return brokenLockSchema.parse(answer);
  throw routeMissing('--break', '1.4.0');
}

const routeMissing = (what: string, release: string): CliError =>
  new CliError(
    exitCodes.conflict,
    `${what} needs a node of release ${release} or later: upgrade every node`,
    adviceOf('upgrade_unfinished'),
  );
