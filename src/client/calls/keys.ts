import { failure, QuorateError } from '../../core/errors.ts';
import type { LockGrant } from '../../state/locking.ts';
import {
  checkChange,
  checkKeyName,
  checkKeyValue,
  checkTransaction,
  checkVersion,
  checkWrite,
  freshnessOf,
  checkedGrant,
} from '../arguments.ts';
import type { CallOptions, KeyChange, KeyRecord, ReadOptions, WriteOptions } from '../types.ts';
import type { WholePrefix } from '../watch/prefix-feed.ts';
import type { KeyUpdate } from '../watch/prefix-view.ts';
import type { Requester } from './requester.ts';
import { watchKey, type WatchOptions, watchPrefix, watchWhole } from './watches.ts';

export interface FencedOptions extends WriteOptions {
  /** The write fails with `lock_lost` unless this lock is still held under this fence (docs/guide/locks.md). */
  readonly ifHeld?: LockGrant | undefined;
}

export interface ConditionalOptions extends FencedOptions {
  /** The version that the key must have; 0 if it must not exist. */
  readonly ifVersion?: number | undefined;
}

export interface PutOptions extends ConditionalOptions {
  /** The key is deleted once it was neither written nor renewed for this long. Without it, the key stays. */
  readonly ttlMs?: number | undefined;
}

export interface TouchOptions extends CallOptions {
  /** The version that the key must still have. Otherwise nothing is renewed. */
  readonly ifVersion?: number | undefined;
}

export interface Lifetime {
  readonly version: number;
  /** It lasts at least this long from when the call began, unless it is written or deleted. */
  readonly expiresInMs: number;
}

const streamFreshnessOf = (options: ReadOptions): readonly unknown[] => [
  freshnessOf(options).consistency ?? 'linearizable',
  ...(options.maxAgeMs === undefined ? [] : [options.maxAgeMs]),
];

interface KeyWatch {
  /**
   * Yields all keys that begin with the prefix as one map, now and after each change. Each map is a state that the
   * prefix has had, so none shows a part of a transaction. Ends when the signal aborts.
   */
  (prefix: string, options: WatchOptions & { readonly whole: true; readonly prefix?: true | undefined }): AsyncGenerator<WholePrefix>;
  /**
   * Yields all keys that begin with the prefix, and then each change among them, in the order of their versions. Ends
   * when the signal aborts.
   */
  (prefix: string, options: WatchOptions & { readonly prefix: true; readonly whole?: false | undefined }): AsyncGenerator<KeyUpdate>;
  /**
   * Yields the key now and after every change; `undefined` if it doesn't exist. Changes in quick succession may
   * arrive as one. Ends when the signal aborts.
   */
  (
    key: string,
    options?: WatchOptions & { readonly prefix?: false | undefined; readonly whole?: false | undefined },
  ): AsyncGenerator<KeyRecord | undefined>;
}

function keyWatch(via: Requester): KeyWatch {
  function watch(prefix: string, options: WatchOptions & { readonly whole: true }): AsyncGenerator<WholePrefix>;
  function watch(prefix: string, options: WatchOptions & { readonly prefix: true }): AsyncGenerator<KeyUpdate>;
  function watch(key: string, options?: WatchOptions): AsyncGenerator<KeyRecord | undefined>;
  function watch(
    key: string,
    options: WatchOptions & { readonly prefix?: unknown; readonly whole?: unknown } = {},
  ): AsyncGenerator<WholePrefix | KeyUpdate | undefined> {
    const { prefix, whole = false } = options;
    if (whole === true && prefix !== false) return watchWhole(via, key, options);
    if (whole !== false) throw new QuorateError(failure('invalid_argument', 'whole must be true or false, and is only for a prefix'));
    if (prefix === true) return watchPrefix(via, key, options);
    // The command `kv watch` takes a name that ends with a slash for a prefix.
    if (prefix === undefined ? typeof key === 'string' && key.endsWith('/') : prefix !== false)
      throw new QuorateError(
        failure(
          'invalid_argument',
          `pass { prefix: true } to watch all keys that begin with ${JSON.stringify(key)}, or { prefix: false } for that key alone`,
        ),
      );
    return watchKey<KeyRecord>(via, key, () => `/v1/kv/${encodeURIComponent(key)}`, options);
  }
  return watch;
}

export const keyCalls = (via: Requester) => ({
  /** Writes a key. With `ifVersion`, only if that is still its version; 0 means only if the key doesn't exist. */
  put: (key: string, value: string, options: PutOptions = {}): Promise<{ version: number }> =>
    via.call(options, () => {
      checkKeyName(key);
      checkKeyValue(key, value);
      checkWrite(options, 'ttlMs');
      const { ifVersion, ttlMs } = options;
      return {
        command: { op: 'PutKey', key, value, ifVersion, ttlMs, ifHeld: checkedGrant(options) },
        answer: ({ index }) => ({ version: index }),
      };
    }),
  get: async (key: string, options: ReadOptions = {}): Promise<KeyRecord | undefined> => {
    checkKeyName(key);
    const record = await via.request<Omit<KeyRecord, 'key'> | null>('get', [key, ...streamFreshnessOf(options)], options);
    return record === null ? undefined : { key, ...record };
  },
  /** @throws QuorateError `not_found` if the key doesn't exist. */
  delete: async (key: string, options: ConditionalOptions = {}): Promise<void> => {
    checkKeyName(key);
    checkWrite(options);
    await via.write({ op: 'DeleteKey', key, ifVersion: options.ifVersion, ifHeld: checkedGrant(options) }, options);
  },
  /**
   * Writes, deletes and checks up to 128 keys, all or none. If a version differs, fails with `version_mismatch`, and
   * `failure.data` names the key and its version. Returns the version of all written keys.
   */
  txn: async (changes: readonly KeyChange[], options: FencedOptions = {}): Promise<{ version: number }> => {
    checkTransaction(options);
    for (const change of changes) checkChange(change);
    const { index } = await via.write(
      {
        op: 'TransactKeys',
        changes: changes.map(({ key, value, delete: isDelete = false, ifVersion }) => ({ key, value, delete: isDelete, ifVersion })),
        ifHeld: checkedGrant(options),
      },
      options,
    );
    return { version: index };
  },
  /** All keys that begin with `prefix`, in order, fetched page by page. */
  list: (prefix = '', options: ReadOptions = {}): AsyncGenerator<KeyRecord> => {
    checkKeyName(prefix);
    return via.list('/v1/kv', options, { prefix });
  },
  watch: keyWatch(via),
  /**
   * Gives a key with a time to live its full time again, without a write. @throws QuorateError `not_found` if it has
   * expired, and `version_mismatch` if it has another version than `ifVersion`.
   */
  touch: async (key: string, options: TouchOptions = {}): Promise<Lifetime> => {
    checkKeyName(key);
    const { ifVersion } = options;
    if (ifVersion === undefined) return await via.request('touch', [key], options);
    checkVersion(ifVersion);
    return await via.request('touch', [key, ifVersion], options);
  },
});
