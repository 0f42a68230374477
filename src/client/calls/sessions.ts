import { failure, QuorateError } from '../../core/errors.ts';
import { checkJsonText } from '../../core/json-text.ts';
import { sessionPrefix } from '../../core/reserved-names.ts';
import { isReachableKey } from '../../state/bounds.ts';
import { checkValueSize } from '../../state/input-rules.ts';
import { orNone } from '../answers.ts';
import { checkKeyName, jsonOf } from '../arguments.ts';
import type { ReadOptions } from '../types.ts';
import { type ConditionalOptions, keyCalls, type Lifetime, type PutOptions, type TouchOptions } from './keys.ts';
import type { Requester } from './requester.ts';
import { watchKey, type WatchOptions } from './watches.ts';

export interface SessionRecord {
  readonly id: string;
  readonly data: unknown;
  readonly version: number;
  /** Absent if its key was written without one. */
  readonly ttlMs?: number;
  /** Time left on the leader's timer; absent in lists and local reads. */
  readonly expiresInMs?: number;
}

function keyOf(id: string): string {
  checkKeyName(id);
  if (id === '' || !isReachableKey(id)) throw new QuorateError(failure('invalid_argument', `"${id}" can't be the id of a session`));
  return sessionPrefix + id;
}

/** A node takes any text for a key. If it can't read that as JSON, a read of the session returns the text. */
function textOf(id: string, data: unknown): string {
  const text = jsonOf(`data of ${id}`, data, Infinity);
  checkValueSize(id, text);
  try {
    checkJsonText(text);
  } catch (error) {
    throw new QuorateError(failure('invalid_argument', `the data of ${id} is not JSON: ${String(error)}`), { cause: error });
  }
  return text;
}

const pathOf = (id: string): string => `/v1/sessions/${encodeURIComponent(id)}`;

export function sessionCalls(via: Requester) {
  const keys = keyCalls(via);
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
      return await via.get<SessionRecord>(pathOf(id), options, {}).catch(orNone);
    },
    /**
     * Gives it its full time again, without a write. @throws QuorateError `not_found` if it has ended, and
     * `version_mismatch` if it has another version than `ifVersion`.
     */
    touch: async (id: string, options: TouchOptions = {}): Promise<Lifetime> => await keys.touch(keyOf(id), options),
    /** @throws QuorateError `not_found` if it has ended. */
    delete: async (id: string, options: ConditionalOptions = {}): Promise<void> => await keys.delete(keyOf(id), options),
    /** All sessions whose ids begin with `prefix`, in order, fetched page by page. */
    list: (prefix = '', options: ReadOptions = {}): AsyncGenerator<SessionRecord> => via.list('/v1/sessions', options, { prefix }),
    /** Yields the session now and after every write; `undefined` if it has ended. Ends when the signal aborts. */
    watch: (id: string, options: WatchOptions = {}): AsyncGenerator<SessionRecord | undefined> =>
      watchKey(via, keyOf(id), () => pathOf(id), options),
  };
}
