import { type Failure, isDefinite } from '../../core/errors.ts';
import { isTemporaryCode } from '../../core/retry.ts';

type NextStep = 'retry here' | 'try another node' | 'stop' | 'outcome unknown';

interface Setback {
  readonly failure: Failure;
  /** The HTTP status, or 0 if no node answered. The stream has none. */
  readonly status?: number;
}

interface Call {
  /** Sending it twice has the same effect as sending it once. That holds for everything on the stream. */
  readonly isRepeatable: boolean;
  /** An earlier copy of this write got no answer, and may have taken effect. */
  readonly isUncertain?: boolean;
  /** It follows events and has been served before, so it outlasts an overload. */
  readonly waitsForRoom?: boolean;
}

/** Decides what becomes of a call that has failed at one node, for the stream and HTTP alike. */
export function nextStep(setback: Setback, { isRepeatable, isUncertain = false, waitsForRoom = false }: Call): NextStep {
  if (waitsForRoom && setback.failure.code === 'overloaded') return 'retry here';
  if (isTurnedDown(setback) || (isRepeatable && isCutShort(setback))) return 'try another node';
  return isUncertain || !isDefinite(setback.failure) ? 'outcome unknown' : 'stop';
}

/** The call had no effect, for a reason that another node may not have. */
function isTurnedDown({ failure: why, status }: Setback): boolean {
  // A stream has checked its node's cell when it opened, so there the request is at fault.
  if (why.code === 'wrong_cell') return status !== undefined;
  return isTemporaryCode(why.code, 'outage') && isDefinite(why);
}

/** The node didn't finish the call, which may have had an effect. */
function isCutShort({ failure: { code }, status = 0 }: Setback): boolean {
  // With a status it comes from a node that is stopping. Without one, the caller has aborted.
  if (code === 'aborted') return status !== 0;
  return isTemporaryCode(code, 'outage') || status === 503 || status === 504;
}
