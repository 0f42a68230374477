import { anySignal } from '../../core/any-signal.ts';
import { failure, QuorateError } from '../../core/errors.ts';
import { isObject } from '../../core/object-of.ts';
import { staleAfterMs } from '../../core/proofs.ts';
import { isReachableKey } from '../../state/bounds.ts';
import { orNone } from '../answers.ts';
import { checkKeyName } from '../arguments.ts';
import { checkLimits } from '../timers.ts';
import type { KeyRecord } from '../types.ts';
import { eventFeed } from '../watch/event-feed.ts';
import { type DeletedKey, keyFeed } from '../watch/key-feed.ts';
import { type Poll, pollFeed } from '../watch/polls.ts';
import { changesIn, type Feed, type StaleListener } from '../watch/staleness.ts';
import { patientReadMs, type Requester } from './requester.ts';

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

/** A key's new value, or its end. */
export type KeyUpdate = (KeyRecord & { readonly deleted?: undefined }) | DeletedKey;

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
  yield* watch(via, key, options, () =>
    pollFeed({ read, indexOf: (found) => found?.version ?? 0, persist: (each) => via.patiently(signal, each) }),
  );
}

/** Yields all keys that begin with the prefix, and then each change among them. */
export async function* watchPrefix(via: Requester, prefix: string, options: WatchOptions): AsyncGenerator<KeyUpdate> {
  checkKeyName(prefix);
  checkLimits({ signal: options.signal, timeoutMs: Infinity });
  const left = new AbortController();
  const signal = options.signal ? anySignal(options.signal, left.signal) : left.signal;
  const limits = { signal, timeoutMs: patientReadMs };
  const get = (key: string): Promise<KeyRecord | undefined> =>
    via.patiently(signal, () => via.get<KeyRecord>(`/v1/kv/${encodeURIComponent(key)}`, limits).catch(orNone));
  const all = (): Promise<KeyRecord[]> =>
    via.patiently(signal, async () => {
      const found: KeyRecord[] = [];
      for await (const key of via.list<KeyRecord>('/v1/kv', limits, { prefix })) found.push(key);
      return found;
    });
  yield* watch(via, prefix, options, async () => {
    const streams = (await via.patiently(signal, () => via.cells.httpOfEach(limits))).map(async (http, cell) => {
      const status = await via.patiently(signal, () => http.request('GET', '/v1/status', limits));
      const from = Number(isObject(status) && status['appliedIndex']);
      return [cell, http.provenEvents({ kinds: 'key', from }, signal, { atFirst: Infinity })] as const;
    });
    const events = eventFeed(new Map(await Promise.all(streams)), () => left.abort());
    return keyFeed(await all(), { has: (key) => key.startsWith(prefix), get, all }, events);
  });
}

/** Ends without an error when the signal aborts or the client is closed. */
async function* watch<Change>(
  via: Requester,
  name: string,
  options: WatchOptions,
  open: () => Feed<Change> | Promise<Feed<Change>>,
): AsyncGenerator<Change> {
  const isOver = (): boolean => options.signal?.aborted === true || via.closed.aborted;
  const listener = listenerOf(name, options);
  try {
    for await (const change of isOver() ? [] : changesIn(open, via.surroundings, listener)) {
      if (isOver()) return;
      yield change;
    }
  } catch (error) {
    if (!isOver()) throw error;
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
