import type { LogIndex } from '../../src/core/ids.ts';
import type { Replica } from '../../src/replica/replica.ts';

/** The progress of a client that follows events or a key. */
export interface Watcher {
  readonly subject: string;
  /** The index of the last change or gap that it was told of. */
  heard: LogIndex;
  /** The index of the newest change of its subject that this node knows. */
  readonly newestAt: (replica: Replica) => LogIndex;
}

export const watcherOfEvents = (kind: string): Watcher => ({
  subject: `${kind} events`,
  heard: 0,
  newestAt: ({ events }) => events.after(0).findLast((event) => event.kind === kind)?.index ?? 0,
});

export const watcherOfKey = (key: string): Watcher => ({
  subject: `the key ${key}`,
  heard: 0,
  newestAt: ({ state }) => state.keys.get(key)?.version ?? 0,
});
