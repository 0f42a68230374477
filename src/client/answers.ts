import { failure, type FailureCode, messageOf, QuorateError } from '../core/errors.ts';
import type { ResultValue } from '../state/results.ts';

export function ofKind<K extends ResultValue['kind']>(value: ResultValue, kind: K): Extract<ResultValue, { kind: K }> {
  const isKind = (each: ResultValue): each is Extract<ResultValue, { kind: K }> => each.kind === kind;
  if (!isKind(value)) throw new QuorateError(failure('internal', `the cluster answered with ${value.kind} instead of ${kind}`));
  return value;
}

export function orNone(error: unknown): undefined {
  if (error instanceof QuorateError && error.code === 'not_found') return undefined;
  throw error;
}

export const failedWith = (error: unknown, ...codes: readonly FailureCode[]): boolean =>
  error instanceof QuorateError && codes.includes(error.code);

/** The message without the code of a `QuorateError`, to be quoted in another one. */
export const reasonIn = (error: unknown): string => (error instanceof QuorateError ? error.failure.detail : messageOf(error));
