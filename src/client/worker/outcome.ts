import { inspect } from 'node:util';
import { maxErrorLength, maxNoteLength, maxRestMs, maxStackLength } from '../../state/bounds.ts';
import type { RestRequest } from '../../tasks/resting.ts';
import { jsonOf } from '../arguments.ts';
import { isFinalError, WorkerUnavailableError } from './handler.ts';
import type { Surroundings } from '../surroundings.ts';

/** The end of a handler. `json` is undefined if the result is not JSON. */
export type HandlerOutcome = { readonly is: 'result'; readonly result: unknown; readonly json: string | undefined } | Thrown;

type Thrown =
  | { readonly is: 'failure'; readonly error: string; readonly isRetryable: boolean; readonly stack?: string | undefined }
  | { readonly is: 'unavailable'; readonly error: string; readonly rest: RestRequest };

/** Limit of the errors in a stack. Causes may form a circle. */
const maxErrors = 8;

/** Serializes the result now, because the next handler may change it. Invalid JSON is rejected later. */
export function outcomeOfResult(result: unknown): HandlerOutcome {
  try {
    return { is: 'result', result, json: jsonOf('result', result, Infinity) };
  } catch {
    return { is: 'result', result, json: undefined };
  }
}

export const bytesOfOutcome = (outcome: HandlerOutcome): number =>
  Buffer.byteLength(outcome.is === 'result' ? (outcome.json ?? '') : JSON.stringify(outcome));

export function outcomeOfThrown(thrown: unknown, surroundings: Pick<Surroundings, 'stackOf'>): Thrown {
  const error = shortenedText(thrownText(thrown), maxErrorLength);
  // Even `instanceof` throws for some values, such as a revoked proxy.
  try {
    if (thrown instanceof WorkerUnavailableError)
      return {
        is: 'unavailable',
        error,
        rest: { reason: shortenedText(error, maxNoteLength), forMs: restMsOf(thrown.retryAfterMs), scope: thrown.scope },
      };
    const stack = stackWithCauses(thrown, surroundings);
    return { is: 'failure', error, isRetryable: !isFatal(thrown), stack: stack === error ? undefined : stack };
  } catch {
    return { is: 'failure', error, isRetryable: true };
  }
}

/** `Promise.any` throws the errors of all its calls together. If each is saved, a retry would meet them again. */
const isFatal = (thrown: unknown): boolean =>
  isFinalError(thrown) || (thrown instanceof AggregateError && thrown.errors.length > 0 && thrown.errors.every(isFatal));

/** A time that has passed, or was read from a missing header, is as good as none. */
const restMsOf = (ms = 0): number | undefined => (ms > 0 ? Math.min(Math.ceil(ms), maxRestMs) : undefined);

/** Leaves out the errors' other fields, because those of an HTTP library hold the request with its credentials. */
function stackWithCauses(thrown: unknown, { stackOf }: Pick<Surroundings, 'stackOf'>): string | undefined {
  if (!(thrown instanceof Error)) return undefined;
  const errors = new Set<unknown>([thrown]);
  for (const each of errors) {
    const causes: readonly unknown[] = each instanceof AggregateError ? each.errors : each instanceof Error ? [each.cause] : [];
    for (const cause of causes) if (cause !== undefined && errors.size < maxErrors) errors.add(cause);
  }
  const between = '\nCaused by: ';
  const textOf = (each: unknown): string => (each instanceof Error ? stackOf?.(each) : undefined) ?? thrownText(each);
  return [...errors].map((each) => shortenedText(textOf(each), Math.floor(maxStackLength / errors.size) - between.length)).join(between);
}

/** Cuts the middle out of a long text, and says so: its end often names the cause. No half surrogate pair stays. */
export function shortenedText(text: string, maxLength: number): string {
  const mark = ` [… cut from ${text.length} characters …] `;
  const tail = Math.floor((maxLength - mark.length) / 2);
  const fitting = text.length <= maxLength ? text : text.slice(0, maxLength - mark.length - tail) + mark + text.slice(-tail);
  return fitting.replaceAll(/\p{Cs}/gu, '\uFFFD');
}

/** Handlers may throw any value, even one that `String` can't convert, or that throws when it is read. */
function thrownText(error: unknown): string {
  try {
    const said: unknown = error instanceof Error ? error.message || error.name : error;
    return typeof said === 'string' ? said : inspect(said);
  } catch {
    return 'the handler threw an error that has no readable message';
  }
}
