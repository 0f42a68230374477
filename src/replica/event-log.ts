import { firstIndex } from '../core/collections.ts';
import type { LogIndex, NodeId, TaskId } from '../core/ids.ts';
import type { HealReport } from '../partition/heal/heal-report.ts';
import type { Standing } from '../partition/partition-state.ts';
import type { ClusterState } from '../state/state.ts';
import type { StateEvent } from '../tasks/events.ts';
import { type BallotEvent, eventsOf, type VoteNews } from '../voting/vote-views.ts';
import { isNoticed } from '../wire/stream.ts';
import type { Outlier } from './audit/peer-logs.ts';

/**
 * A change in how this node's log compares with those of its peers. It is not derived from the log. `index` is the last
 * entry applied here.
 */
export interface DivergenceEvent {
  readonly kind: 'divergence';
  readonly index: LogIndex;
  readonly ts: number;
  readonly odd: Outlier;
  /** Nodes whose logs differ from this one's; empty when all is well again. */
  readonly differing: readonly NodeId[];
  readonly detail: string;
}

/**
 * This node's position in a split whenever it changes, and the report once the split has healed. Like a divergence, it
 * is not derived from the log.
 */
export interface PartitionEvent extends Standing {
  readonly kind: 'partition';
  readonly index: LogIndex;
  readonly ts: number;
  readonly sides: readonly (readonly NodeId[])[];
  readonly report: HealReport | undefined;
}

/** A new finding of autopilot. Only the leader has these events, and they are not derived from the log. */
interface AutopilotEvent {
  readonly kind: 'autopilot';
  readonly index: LogIndex;
  readonly ts: number;
  readonly state: string;
  readonly reason: string;
  readonly detail: string;
  /** The names of the voter and the spare, if it is about an exchange. */
  readonly old: string | undefined;
  readonly new: string | undefined;
}

/**
 * The single events up to `index` are not known here, because a snapshot replaced the log. Readers have to read the
 * state again.
 */
export interface EventGap {
  readonly kind: 'gap';
  readonly index: LogIndex;
}

/** Comes first for a reader whose place is in the log of another cluster. */
export const newLogGap: EventGap = { kind: 'gap', index: 0 };

type At = { readonly index: LogIndex; readonly ts: number };
type LoggedEvent = StateEvent | DivergenceEvent | PartitionEvent | AutopilotEvent;

/**
 * An event with its position. A vote is not in the log, so its index is only the last one that this node had applied.
 */
export type NodeEvent = LoggedEvent | (VoteNews & At);

/** Events as watchers receive them. */
export type ToldEvent = LoggedEvent | (BallotEvent & At) | EventGap;

export function toldOf(events: readonly (NodeEvent | EventGap)[]): readonly ToldEvent[] {
  // Not `flatMap`, which takes several times as long: each reader of the past comes here with up to 40,000 events.
  const told: ToldEvent[] = [];
  for (const event of events) {
    if (event.kind === 'vote') for (const each of eventsOf(event)) told.push({ ...each, index: event.index, ts: event.ts });
    else told.push(event);
  }
  return told;
}

/**
 * Whether an event that happens now is new to a reader that began after `index`. A node that lags behind reaches events
 * that the reader has from another one. Progress writes no entry, so in a quiet cluster all of it has the same index.
 */
export const isNewAfter = (event: ToldEvent, index: LogIndex): boolean =>
  event.index > index || isNoticed(event) || (event.index === index && isProgress(event));

const isProgress = (event: ToldEvent | NodeEvent): boolean => event.kind === 'task' && event.progress !== undefined;

/** Where a reader goes on: after `index`, and after `ts` among the events that were noticed at that index. */
export interface EventPlace {
  readonly index: LogIndex;
  readonly ts: number;
}

/** The place of a reader that has got one more event. It never goes back, also if this node lags behind the reader. */
export function placeAfter(place: EventPlace, event: ToldEvent): EventPlace {
  if (event.index < place.index) return place;
  if (isNoticed(event) && 'ts' in event) return { index: event.index, ts: event.ts };
  return event.index === place.index ? place : { index: event.index, ts: 0 };
}

/**
 * Limit of events kept for watchers that reconnect: a few seconds of full load, or hours of normal use. A vote counts
 * once for each of its items, and a note or the report of a heal once more for each 256 characters.
 */
const defaultCapacity = 20_000;
const sizeOf = (event: NodeEvent): number => (event.kind === 'vote' ? event.subjects.length : 1 + Math.floor(textIn(event) / 256));
const textIn = (event: NodeEvent): number =>
  event.kind === 'task' ? (event.note?.length ?? 0) : event.kind === 'partition' ? JSON.stringify(event).length : 0;

/** Of the past progress, a reader gets only the newest. No reader can resume within its index. */
const maxPastProgress = 1024;

function withNewestProgress(events: readonly NodeEvent[]): readonly NodeEvent[] {
  let size = 0;
  const last = events.findLastIndex((event) => isProgress(event) && (size += sizeOf(event)) > maxPastProgress);
  return last < 0 ? events : events.filter((event, at) => at > last || !isProgress(event));
}

export type EventListener = (events: readonly (NodeEvent | EventGap)[]) => void;

/** The newest events of this node's state machine and of its comparisons with others, and the listeners. */
export class EventLog {
  #events: NodeEvent[] = [];
  #size = 0;
  readonly #capacity: number;
  /** No event after this index has been dropped. */
  #completeAfter: LogIndex;
  readonly #listeners = new Set<EventListener>();
  #noticedTs = 0;

  /** @param index where this node's history begins: a snapshot's index, or 0. */
  constructor(index: LogIndex, capacity = defaultCapacity) {
    this.#capacity = capacity;
    this.#completeAfter = index;
  }

  /**
   * Adds an event that this node noticed by itself. Its `ts` is later than all earlier ones, so that a reader can
   * continue right after it.
   */
  note(event: NodeEvent): void {
    this.#noticedTs = Math.max(event.ts, this.#noticedTs + 1);
    this.append([{ ...event, ts: this.#noticedTs }]);
  }

  /** Adds the events of applied commands. Events with the same index come in one call. */
  append(events: readonly NodeEvent[]): void {
    // Not `push(...events)`: a node that is catching up adds more events than a call can have arguments.
    for (const event of events) {
      this.#events.push(event);
      this.#size += sizeOf(event);
    }
    if (this.#size > 2 * this.#capacity) this.#shrink();
    for (const listener of this.#listeners) listener(events);
  }

  #shrink(): void {
    let count = 0;
    for (const event of this.#events) {
      if (this.#size <= this.#capacity) break;
      this.#size -= sizeOf(event);
      count++;
    }
    const dropped = this.#events.splice(0, count);
    this.#completeAfter = dropped.at(-1)?.index ?? this.#completeAfter;
  }

  /** Removes the progress and the correlation of erased tasks. No other event has a task's own words. */
  forgetErased({ tasks, history }: Pick<ClusterState, 'tasks' | 'history'>): void {
    const isErased = (task: TaskId, { index, ts }: At): boolean =>
      index <= (history.erasures.get(task)?.index ?? 0) || (ts < history.floorTs && tasks.get(task) === undefined);
    this.#events = this.#events.flatMap((event) => {
      if ((event.kind !== 'task' && event.kind !== 'step') || !isErased(event.task, event)) return event;
      if (isProgress(event)) return [];
      return event.correlation === undefined ? event : { ...event, correlation: undefined };
    });
    this.#size = this.#events.reduce((size, event) => size + sizeOf(event), 0);
  }

  /** Tells listeners of a gap after a snapshot has replaced the log and the state. */
  skipTo(index: LogIndex): void {
    this.#events = [];
    this.#size = 0;
    this.#completeAfter = index;
    for (const listener of this.#listeners) listener([{ kind: 'gap', index }]);
  }

  /**
   * Returns the events after `index`, and those that this node noticed by itself at `index` after `ts`. The result
   * begins with a gap if events were dropped that the reader has not seen.
   */
  after(index: LogIndex, ts = 0): readonly (NodeEvent | EventGap)[] {
    const from = firstIndex(this.#events.length, (at) => (this.#events[at]?.index ?? 0) >= index);
    // Progress may stand between the noticed events of an index.
    const events = withNewestProgress(
      this.#events.slice(from).filter((event) => event.index > index || (isNoticed(event) && event.ts > ts)),
    );
    return index >= this.#completeAfter ? events : [{ kind: 'gap', index: this.#completeAfter }, ...events];
  }

  subscribe(listener: EventListener): () => void {
    this.#listeners.add(listener);
    return () => this.#listeners.delete(listener);
  }
}
