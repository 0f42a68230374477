import { type Failure, failure, type FailureCode, isDefinite, QuorateError } from './errors.ts';

/**
 * The failures that say nothing about the request itself, so that the same request may succeed later. Each row includes
 * those above it, and a caller names the last row that it is willing to wait out.
 */
const troubles = [
  // The leader changes, or the node has lost touch with it.
  ['election', ['no_leader', 'no_quorum', 'outcome_unknown', 'timeout']],
  // The node is down, stopping or removed. Up to this row, another node may be able to serve at once.
  ['outage', ['unavailable']],
  // There is no room for the request. Only a pause helps.
  ['overload', ['overloaded']],
  // This one call was cut short. A retry is for those who would otherwise lose work.
  ['interruption', ['aborted', 'session_expired', 'internal']],
] as const satisfies readonly (readonly [string, readonly FailureCode[]])[];

type Trouble = (typeof troubles)[number][0];

export function isTemporaryCode(code: string, upTo: Trouble): boolean {
  const row = troubles.findIndex(([, codes]) => codes.some((each) => each === code));
  return row >= 0 && row <= troubles.findIndex(([trouble]) => trouble === upTo);
}

/** Whether the call that threw this may succeed if it is repeated. */
export const isTemporary = (error: unknown, upTo: Trouble = 'interruption'): boolean =>
  error instanceof QuorateError && isTemporaryCode(error.code, upTo);

/**
 * The failure to report for a write of which an earlier copy got no answer. That copy may have taken effect, so the
 * refusal of a later one proves nothing.
 */
export const afterLostAnswer = (why: Failure): Failure =>
  isDefinite(why) ? failure('outcome_unknown', `${why.detail}; the write was sent before and may have taken effect`) : why;

/** `afterLostAnswer` for a thrown error. */
export const asUnknown = (error: unknown): unknown =>
  error instanceof QuorateError && error.isDefinite ? new QuorateError(afterLostAnswer(error.failure), { cause: error }) : error;
