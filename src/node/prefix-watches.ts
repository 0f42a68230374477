import { BoundedMap } from '../core/bounded-map.ts';
import type { LogIndex } from '../core/ids.ts';
import type { EventLog } from '../replica/event-log.ts';
import type { KeyValue } from '../state/key-value.ts';
import type { Interruption, PrefixService, WatchedChange, WatchPage, WatchPageLimits, WatchPosition } from './service.ts';
import type { Waits } from './waits.ts';

interface WatchedReplica {
  readonly appliedIndex: LogIndex;
  readonly state: { readonly keys: Pick<KeyValue, 'get' | 'list'> };
  readonly events: Pick<EventLog, 'after'>;
}

/** Serializing more would delay the node's heartbeats. */
const usualLimits: WatchPageLimits = { text: 2 * 1024 * 1024, listedKeys: 10_000 };
const maxSharedPages = 32;
/** The characters of a change in JSON, besides its key and value. */
const frameText = 40;

const textOf = (change: WatchedChange): number => frameText + change.key.length + ('value' in change ? change.value.length : 0);

/**
 * Serves the watches of prefixes (docs/decisions/0111-watches-are-long-polls.md). The events say which keys have
 * changed since a position, and the state has their values. So the node keeps nothing for a watcher between two pages.
 */
export class PrefixWatches implements PrefixService {
  readonly #replica: WatchedReplica;
  readonly #waits: Pick<Waits, 'untilPrefixChanges'>;
  /** The newest pages of each state. Watchers at one position get the same page, which is serialized once. */
  readonly #pages = new WeakMap<object, BoundedMap<string, WeakRef<WatchPage>>>();

  constructor(replica: WatchedReplica, waits: Pick<Waits, 'untilPrefixChanges'>) {
    this.#replica = replica;
    this.#waits = waits;
  }

  page(prefix: string, from: WatchPosition | undefined, limits = usualLimits): WatchPage {
    const name = JSON.stringify([this.#replica.appliedIndex, prefix, from, limits]);
    const pages = this.#pages.get(this.#replica.state) ?? new BoundedMap<string, WeakRef<WatchPage>>(maxSharedPages);
    const page = pages.get(name)?.deref() ?? this.#newPage(prefix, from, limits);
    pages.set(name, new WeakRef(page));
    this.#pages.set(this.#replica.state, pages);
    return page;
  }

  #newPage(prefix: string, from: WatchPosition | undefined, limits: WatchPageLimits): WatchPage {
    const changes = from && this.#changesAfter(prefix, from);
    if (from === undefined || changes === undefined) return this.#withListing(prefix, undefined, [], limits);
    const fitting = this.#fitting(changes, limits);
    const last = fitting.at(-1);
    if (last !== undefined && fitting.length < changes.length)
      return { reset: false, changes: fitting, mark: undefined, next: { ...from, index: last.version } };
    // Each page of a listing has the changes of the keys before it. So a listing may last longer than the events do.
    if (from.listedTo !== undefined) return this.#withListing(prefix, from.listedTo, changes, limits);
    const index = this.#replica.appliedIndex;
    return { reset: false, changes, mark: index, next: { index } };
  }

  async wait(
    prefix: string,
    waitMs: number,
    signal: Interruption,
  ): Promise<{ readonly from: WatchPosition; readonly hasChanged: boolean }> {
    let index = this.#replica.appliedIndex;
    let hasChanged = false;
    await this.#waits.untilPrefixChanges(prefix, waitMs, signal, (changedAt) => {
      hasChanged = changedAt !== undefined;
      index = changedAt === undefined ? this.#replica.appliedIndex : Math.max(index, changedAt - 1);
    });
    return { from: { index }, hasChanged };
  }

  /** The last change of each key, in the order of their versions. Undefined if the events don't reach that far. */
  #changesAfter(prefix: string, { index, listedTo }: WatchPosition): WatchedChange[] | undefined {
    const { appliedIndex, events, state } = this.#replica;
    if (index > appliedIndex) return undefined;
    const versions = new Map<string, LogIndex>();
    for (const event of events.after(index)) {
      if (event.kind === 'gap') return undefined;
      if (event.kind !== 'key' || !event.key.startsWith(prefix) || (listedTo !== undefined && event.key > listedTo)) continue;
      versions.delete(event.key);
      versions.set(event.key, event.index);
    }
    return Array.from(versions, ([key, version]) => state.keys.get(key) ?? { key, deleted: true, version });
  }

  /**
   * The first changes that fit in a page. A position can't point into an index, so those of one index stay together.
   */
  #fitting(changes: readonly WatchedChange[], limits: WatchPageLimits): readonly WatchedChange[] {
    let text = 0;
    const end = changes.findIndex((change, at) => {
      text += textOf(change);
      return at > 0 && text > limits.text && change.version !== changes[at - 1]?.version;
    });
    return end < 0 ? changes : changes.slice(0, end);
  }

  #withListing(prefix: string, after: string | undefined, changes: readonly WatchedChange[], limits: WatchPageLimits): WatchPage {
    const { appliedIndex: index, state } = this.#replica;
    const found = state.keys.list(prefix, after, limits.listedKeys + 1);
    let text = 0;
    const end = found.findIndex((entry, at) => {
      text += textOf(entry);
      return at > 0 && (text > limits.text || at === limits.listedKeys);
    });
    const listed = end < 0 ? found : found.slice(0, end);
    return {
      reset: after === undefined,
      changes: [...changes, ...listed],
      mark: end < 0 ? index : undefined,
      next: end < 0 ? { index } : { index, listedTo: listed.at(-1)?.key },
    };
  }
}
