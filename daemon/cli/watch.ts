import { pollFeed } from '../../src/client/watch/polls.ts';
import { changesIn, type Feed } from '../../src/client/watch/staleness.ts';
import { staleAfterMs } from '../../src/core/proofs.ts';
import { systemTimers } from '../../src/core/system-time.ts';
import { ApiError } from './http.ts';
import type { Session } from './session.ts';

const time = { ...systemTimers, now: () => performance.now() };

/** The changes of a feed. Says on stderr when the watch is stale, and when it is current again. */
export const watched = <Change>({ printer }: Pick<Session, 'printer'>, feed: Feed<Change>): AsyncGenerator<Change> =>
  changesIn(() => feed, time, {
    onStale: () =>
      printer.note(`The watch is stale: for ${staleAfterMs / 1000} s no node has proved that it is current. See \`quorate status\`.`),
    onCurrent: () => printer.note('The watch is current again.'),
  });

/** Returns undefined for the answer `not_found`. */
export function orMissing(error: unknown): undefined {
  if (error instanceof ApiError && error.code === 'not_found') return undefined;
  throw error;
}

/**
 * Yields the state of one thing now and after each change, by long polls of a route that takes `index` and `wait`.
 * `stateOf` gets the answer, or undefined for `not_found`. The first read fails at once, and may be a local one.
 */
export async function* polled<State>(
  { http, printer, settings: { consistency } }: Pick<Session, 'http' | 'printer' | 'settings'>,
  path: string,
  stateOf: (answer: unknown) => State,
  indexOf: (state: State) => number,
): AsyncGenerator<State> {
  const first = stateOf(await http.request('GET', path, { query: { consistency } }).catch(orMissing));
  yield first;
  const feed = pollFeed(
    {
      read: async ({ index, waitMs }) => stateOf(await http.request('GET', path, { query: { index }, waitMs }).catch(orMissing)),
      indexOf,
      persist: (read) => http.persist(read),
    },
    indexOf(first),
  );
  yield* watched({ printer }, feed);
}
