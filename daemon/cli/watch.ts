import { answerOf, type CellReader, watchPath } from '../../src/client/watch/cell-reader.ts';
import { pollFeed, type Polling } from '../../src/client/watch/polls.ts';
import type { WatchedPrefix } from '../../src/client/watch/prefix-feed.ts';
import { changesIn, type Feed } from '../../src/client/watch/staleness.ts';
import { staleAfterMs } from '../../src/core/proofs.ts';
import { systemTimers } from '../../src/core/system-time.ts';
import { askedCells } from './cells.ts';
import { ApiError } from './http.ts';
import type { Session } from './session.ts';

const time = { ...systemTimers, now: () => performance.now() };

const pollingOf = (http: Session['http']): Polling => ({ persist: (read) => http.persist(read), now: time.now });

/** The changes of a feed. Says on stderr when the watch is stale, and when it is current again. */
export const watched = <Change>({ printer }: Pick<Session, 'printer'>, feed: Feed<Change>): AsyncGenerator<Change> =>
  changesIn(() => feed, time, {
    onStale: () =>
      printer.note(`The watch is stale: for ${staleAfterMs / 1000} s no node has proved that it is current. See \`quorate status\`.`),
    onCurrent: () => printer.note('The watch is current again.'),
  });

/** Returns undefined for the answer `not_found`. */
function orMissing(error: unknown): undefined {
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
      ...pollingOf(http),
    },
    { state: first },
  );
  yield* watched({ printer }, feed);
}

/** Begins the watch of a prefix in each cell. The first read fails at once, and may be a local one. */
export async function openPrefix(
  { http, settings: { consistency } }: Pick<Session, 'http' | 'settings'>,
  prefix: string,
): Promise<WatchedPrefix> {
  const left = new AbortController();
  const { signal } = left;
  const readers = (await askedCells({ http })).map(
    (cell): CellReader => ({
      ...pollingOf(http),
      cell: cell ?? 0,
      read: (query, waitMs) => http.request('GET', watchPath, { query: { ...query, cell }, waitMs, signal }),
    }),
  );
  const first = await Promise.all(readers.map((reader) => answerOf(reader, { prefix, consistency })));
  return { prefix, readers, first, end: () => left.abort() };
}
