import { failure, QuorateError } from '../../core/errors.ts';
import { checkJsonText } from '../../core/json-text.ts';
import { sessionPrefix } from '../../core/session-keys.ts';
import { isReachableKey, maxValueLength } from '../../state/bounds.ts';
import type { Command } from '../../state/commands.ts';
import { orNone } from '../answers.ts';
import { checkChange, checkKeyName, checkLength, checkTransaction, checkWrite, freshnessOf, jsonOf } from '../arguments.ts';
import type { CallOptions, KeyChange, KeyRecord, ReadOptions, WriteOptions } from '../types.ts';
import type { HttpCalls } from './work-calls.ts';
import { type KeyListing, withFirstPage } from '../legacy.ts';

// The client's calls about keys and sessions.

export interface KeyPorts extends HttpCalls {
  readonly write: (command: Command, options: WriteOptions) => Promise<{ readonly index: number }>;
  /** A request over the stream. */
  readonly request: <T>(kind: string, args: readonly unknown[], options: CallOptions) => Promise<T>;
  readonly watch: <T extends { readonly version: number }>(path: string, signal: AbortSignal | undefined) => AsyncGenerator<T | undefined>;
}

export interface ConditionalOptions extends WriteOptions {
  /** The version that the key must have; 0 if it must not exist. */
  readonly ifVersion?: number | undefined;
}

export interface PutOptions extends ConditionalOptions {
  /** The key is deleted once it was neither written nor renewed for this long. Without it, the key stays. */
  readonly ttlMs?: number | undefined;
}

export interface Lifetime {
  readonly version: number;
  /** It lasts at least this long from when the call began, unless it is written or deleted. */
  readonly expiresInMs: number;
}

export interface SessionRecord {
  readonly id: string;
  readonly data: unknown;
  readonly version: number;
  /** Absent if its key was written without one. */
  readonly ttlMs?: number;
  /** Time left on the leader's timer; absent in lists and local reads. */
  readonly expiresInMs?: number;
}

const streamFreshnessOf = (options: ReadOptions): readonly unknown[] => [
  freshnessOf(options).consistency ?? 'linearizable',
  ...(options.maxAgeMs === undefined ? [] : [options.maxAgeMs]),
];

async function* watched<T extends { readonly version: number }>(
  watch: KeyPorts['watch'],
  key: string,
  path: () => string,
  signal: AbortSignal | undefined,
): AsyncGenerator<T | undefined> {
  checkKeyName(key);
  if (!isReachableKey(key)) throw new QuorateError(failure('invalid_argument', `"${key}" can't be watched: no URL can name it`));
  yield* watch<T>(path(), signal);
}

export const keyCalls = ({ write, request, get, list, watch }: KeyPorts) => ({
  /** Writes a key. With `ifVersion`, only if that is still its version; 0 means only if the key doesn't exist. */
  put: async (key: string, value: string, options: PutOptions = {}) => {
    checkKeyName(key);
    checkLength(`value of ${key}`, value, maxValueLength);
    checkWrite(options, 'ttlMs');
    const { index } = await write({ op: 'PutKey', key, value, ifVersion: options.ifVersion, ttlMs: options.ttlMs }, options);
    return { version: index };
  },
  get: async (key: string, options: ReadOptions = {}): Promise<KeyRecord | undefined> => {
    checkKeyName(key);
    const record = await request<Omit<KeyRecord, 'key'> | null>('get', [key, ...streamFreshnessOf(options)], options);
    return record === null ? undefined : { key, ...record };
  },
  /** @throws QuorateError `not_found` if the key doesn't exist. */
  delete: async (key: string, options: ConditionalOptions = {}): Promise<void> => {
    checkKeyName(key);
    checkWrite(options);
    await write({ op: 'DeleteKey', key, ifVersion: options.ifVersion }, options);
  },
  /**
   * Writes, deletes and checks up to 128 keys, all or none. If a version differs, fails with `version_mismatch`, and
   * `failure.data` names the key and its version. Returns the version of all written keys.
   */
  txn: async (changes: readonly KeyChange[], options: WriteOptions = {}): Promise<{ version: number }> => {
    checkTransaction(options);
    for (const change of changes) checkChange(change);
    const { index } = await write(
      {
        op: 'TransactKeys',
        changes: changes.map(({ key, value, delete: isDelete = false, ifVersion }) => ({ key, value, delete: isDelete, ifVersion })),
      },
      options,
    );
    return { version: index };
  },
  /** All keys that begin with `prefix`, in order, fetched page by page. */
  list: (prefix = '', options: ReadOptions = {}): KeyListing =>
    withFirstPage(list('/v1/kv', options, { prefix }), () => get('/v1/kv', options, { prefix })),
  /**
   * Yields the key now and after every change; `undefined` if it doesn't exist. Changes in quick succession may
   * arrive as one. Ends when the signal aborts.
   */
  watch: (key: string, options: { readonly signal?: AbortSignal | undefined } = {}): AsyncGenerator<KeyRecord | undefined> =>
    watched(watch, key, () => `/v1/kv/${encodeURIComponent(key)}`, options.signal),
  /**
   * Gives a key with a time to live its full time again, without a write. @throws QuorateError `not_found` if it has
   * expired.
   */
  touch: async (key: string, options: CallOptions = {}): Promise<Lifetime> => {
    checkKeyName(key);
    return await request('touch', [key], options);
  },
});

function keyOf(id: string): string {
  checkKeyName(id);
  if (id === '' || !isReachableKey(id)) throw new QuorateError(failure('invalid_argument', `"${id}" can't be the id of a session`));
  return sessionPrefix + id;
}

/** A node takes any text for a key. If it can't read that as JSON, a read of the session returns the text. */
function textOf(id: string, data: unknown): string {
  const text = jsonOf(`data of ${id}`, data, maxValueLength);
  try {
    checkJsonText(text);
  } catch (error) {
    throw new QuorateError(failure('invalid_argument', `the data of ${id} is not JSON: ${String(error)}`), { cause: error });
  }
  return text;
}

const pathOf = (id: string): string => `/v1/sessions/${encodeURIComponent(id)}`;

export function sessionCalls(ports: KeyPorts) {
  const [keys, { get, list, watch }] = [keyCalls(ports), ports];
  return {
    /** Writes a session, which also renews it. `data` is any JSON value. */
    put: async (id: string, data: unknown, options: PutOptions & { readonly ttlMs: number }): Promise<Lifetime> => {
      // Untyped programs may leave it out, and the session would never end.
      if (typeof options?.ttlMs !== 'number') throw new QuorateError(failure('invalid_argument', 'a session needs a ttlMs'));
      const { version } = await keys.put(keyOf(id), textOf(id, data), options);
      return { version, expiresInMs: options.ttlMs };
    },
    /** Undefined if it has ended. A read doesn't renew it. */
    get: async (id: string, options: ReadOptions = {}): Promise<SessionRecord | undefined> => {
      keyOf(id);
      return await get<SessionRecord>(pathOf(id), options, {}).catch(orNone);
    },
    /** Gives it its full time again, without a write. @throws QuorateError `not_found` if it has ended. */
    touch: async (id: string, options: CallOptions = {}): Promise<Lifetime> => await keys.touch(keyOf(id), options),
    /** @throws QuorateError `not_found` if it has ended. */
    delete: async (id: string, options: ConditionalOptions = {}): Promise<void> => await keys.delete(keyOf(id), options),
    /** All sessions whose ids begin with `prefix`, in order, fetched page by page. */
    list: (prefix = '', options: ReadOptions = {}): AsyncGenerator<SessionRecord> => list('/v1/sessions', options, { prefix }),
    /** Yields the session now and after every write; `undefined` if it has ended. Ends when the signal aborts. */
    watch: (id: string, options: { readonly signal?: AbortSignal | undefined } = {}): AsyncGenerator<SessionRecord | undefined> =>
      watched(watch, keyOf(id), () => pathOf(id), options.signal),
  };
}
