import { isObject } from '../../core/object-of.ts';
import { type Feed, Proof } from './staleness.ts';

/** A watched key that has been deleted, or has expired. */
export interface DeletedKey {
  readonly key: string;
  readonly deleted: true;
}

interface Versioned {
  readonly key: string;
  readonly version: number;
}

/** A deletion has no version. */
interface KeyEvent {
  readonly key: string;
  readonly index: number;
  readonly version?: number;
}

/** The watched keys. Reads are linearizable, and are repeated until the cluster answers. */
export interface WatchedKeys<Key> {
  readonly has: (key: string) => boolean;
  readonly get: (key: string) => Promise<Key | undefined>;
  readonly all: () => Promise<readonly Key[]>;
}

/**
 * Yields the keys of `first`, and then each change. `events` are those of the kind `key`, from before `first` was read.
 * An event has no value, so its key is read: changes in quick succession may arrive as one.
 */
export const keyFeed = <Key extends Versioned>(
  first: readonly Key[],
  keys: WatchedKeys<Key>,
  { cells, items }: Feed<unknown>,
): Feed<Key | DeletedKey> => ({ cells, items: changes(first, keys, items) });

async function* changes<Key extends Versioned>(
  first: readonly Key[],
  keys: WatchedKeys<Key>,
  events: AsyncIterable<unknown>,
): AsyncGenerator<Key | DeletedKey | Proof> {
  /** Of the yielded keys that still exist. */
  const versions = new Map<string, number>();
  function* ifChanged(key: string, found: Key | undefined): Generator<Key | DeletedKey> {
    if (found?.version === versions.get(key)) return;
    if (found === undefined) versions.delete(key);
    else versions.set(key, found.version);
    yield found ?? { key, deleted: true };
  }
  function* differences(all: readonly Key[]): Generator<Key | DeletedKey> {
    const found = new Map(all.map((each) => [each.key, each]));
    for (const key of new Set([...found.keys(), ...versions.keys()])) yield* ifChanged(key, found.get(key));
  }

  yield* differences(first);
  for await (const event of events) {
    if (event instanceof Proof) yield event;
    // The node no longer has all events.
    else if (!isKeyEvent(event)) yield* differences(await keys.all());
    else if (!keys.has(event.key) || isKnown(event, versions.get(event.key))) continue;
    else yield* ifChanged(event.key, event.version === undefined ? undefined : await keys.get(event.key));
  }
}

const isKeyEvent = (event: unknown): event is KeyEvent => isObject(event) && event['kind'] === 'key';

/** A read may have been ahead of the event. */
const isKnown = ({ index }: KeyEvent, version = 0): boolean => index <= version;
