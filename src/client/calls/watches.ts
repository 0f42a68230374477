import { anySignal } from '../../core/abort-signals.ts';
import { failure, QuorateError } from '../../core/errors.ts';
import { staleAfterMs } from '../../core/proofs.ts';
import { isReachableKey } from '../../state/bounds.ts';
import { orNone } from '../answers.ts';
import { checkKeyName } from '../arguments.ts';
import { checkLimits } from '../timers.ts';
import { type CellReader, watchPath } from '../watch/cell-reader.ts';
import { type Poll, pollFeed, type Polling } from '../watch/polls.ts';
import { markFeed, type WatchedPrefix, wholeFeed, type WholePrefix } from '../watch/prefix-feed.ts';
import type { KeyUpdate } from '../watch/prefix-view.ts';
import { changesIn, type Feed, type StaleListener } from '../watch/staleness.ts';
import { patientReadMs, type Requester, waitMsAt } from './requester.ts';

export interface WatchOptions {
  /** Ends the watch. */
  readonly signal?: AbortSignal | undefined;
  /**
   * Called when the watch has had no proof for 10 s that it is current, as without a majority. The watch goes on.
   * Without this option, that is a warning of the process.
   */
  readonly onStale?: (() => void) | undefined;
  /** Called after `onStale`, once the watch has yielded what it had missed. */
  readonly onCurrent?: (() => void) | undefined;
}

const pollingOf = (via: Requester, signal: AbortSignal | undefined): Polling => ({
  persist: (read) => via.patiently(signal, read),
  now: () => via.surroundings.now(),
});

/** Yields what `path` answers for a key, now and after each change; undefined while the key doesn't exist. */
export async function* watchKey<Found extends { readonly version: number }>(
  via: Requester,
  key: string,
  path: () => string,
  options: WatchOptions,
): AsyncGenerator<Found | undefined> {
  checkKeyName(key);
  if (!isReachableKey(key)) throw new QuorateError(failure('invalid_argument', `"${key}" can't be watched: no URL can name it`));
  const { signal } = options;
  const read = ({ index, waitMs }: Poll): Promise<Found | undefined> =>
    via
      .get<Found>(path(), { signal, timeoutMs: patientReadMs }, { index }, waitMs && Math.min(waitMs, via.waitMsFor(path())))
      .catch(orNone);
  yield* watch(via, key, options, () => pollFeed({ read, indexOf: (found) => found?.version ?? 0, ...pollingOf(via, signal) }));
}

/** Yields all keys that begin with the prefix, and then each change among them. */
export async function* watchPrefix(via: Requester, prefix: string, options: WatchOptions): AsyncGenerator<KeyUpdate> {
  for await (const { updates } of watchCells(via, prefix, options, markFeed)) {
    for (const update of updates) {
      if (isOver(via, options)) return;
      yield update;
    }
  }
}

/** Yields all keys that begin with the prefix as one item, now and after each change. */
export const watchWhole = (via: Requester, prefix: string, options: WatchOptions): AsyncGenerator<WholePrefix> =>
  watchCells(via, prefix, options, wholeFeed);

async function* watchCells<Item>(
  via: Requester,
  prefix: string,
  options: WatchOptions,
  feedOf: (watched: WatchedPrefix) => Feed<Item>,
): AsyncGenerator<Item> {
  checkKeyName(prefix);
  checkLimits({ signal: options.signal, timeoutMs: Infinity });
  const left = new AbortController();
  const end = (): void => left.abort();
  const signal = options.signal ? anySignal(options.signal, left.signal) : left.signal;
  try {
    yield* watch(via, prefix, options, async () => feedOf({ prefix, readers: await readersOf(via, signal), end }));
  } finally {
    // Also if it fails before its first request: the caller's signal may last, and would keep the joined one.
    end();
  }
}

async function readersOf(via: Requester, signal: AbortSignal): Promise<CellReader[]> {
  const limits = { signal, timeoutMs: patientReadMs };
  const cells = await via.patiently(signal, () => via.cells.httpOfEach(limits));
  return cells.map((http, cell): CellReader => {
    // A load balancer may lead to a node of another cell.
    const own = cells.length > 1 ? { cell } : {};
    return {
      ...pollingOf(via, signal),
      cell,
      read: (query, waitMs) =>
        http.request('GET', watchPath, {
          ...limits,
          query: { ...query, ...own },
          waitMs: waitMs && Math.min(waitMs, waitMsAt(http)),
        }),
    };
  });
}

const isOver = (via: Requester, { signal }: WatchOptions): boolean => signal?.aborted === true || via.closed.aborted;

/** Ends without an error when the signal aborts or the client is closed. */
async function* watch<Change>(
  via: Requester,
  name: string,
  options: WatchOptions,
  open: () => Feed<Change> | Promise<Feed<Change>>,
): AsyncGenerator<Change> {
  const listener = listenerOf(name, options);
  try {
    for await (const change of isOver(via, options) ? [] : changesIn(open, via.surroundings, listener)) {
      if (isOver(via, options)) return;
      yield change;
    }
  } catch (error) {
    if (!isOver(via, options)) throw error;
  }
}

/** @throws QuorateError now, and not in a timer during an outage. */
function listenerOf(name: string, { onStale, onCurrent }: WatchOptions): StaleListener {
  if ([onStale, onCurrent].some((each) => each !== undefined && typeof each !== 'function'))
    throw new QuorateError(failure('invalid_argument', 'onStale and onCurrent must be functions'));
  const warn = (text: string) => (): void => process.emitWarning(`quorate's watch of ${JSON.stringify(name)} ${text}`);
  if (onStale !== undefined) return { onStale, onCurrent: onCurrent ?? (() => {}) };
  return {
    onStale: warn(`may be stale: it has had no proof for ${staleAfterMs / 1000} s that it is current; pass onStale to handle this`),
    onCurrent: onCurrent ?? warn('is current again'),
  };
}
