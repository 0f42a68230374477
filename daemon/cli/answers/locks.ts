import type * as z from 'zod';
import { brokenLockAnswer, lockAnswer } from '../../../src/contract/answers/locks.ts';
import { lenient } from '../../../src/contract/lenient.ts';
import { isLockName, lockNameRule } from '../../../src/state/locks.ts';
import { usageError } from '../errors.ts';

export const lockSchema = lenient(lockAnswer);
export const brokenLockSchema = lenient(brokenLockAnswer);
export type LockAnswer = z.infer<typeof lockSchema>;

export function lockPath(name: string): string {
  if (!isLockName(name)) throw usageError(`the name of a lock ${lockNameRule}`);
  return `/v1/locks/${encodeURIComponent(name)}`;
}
