import { BoundedMap } from '../../core/bounded-map.ts';
import type { EventGap, NodeEvent } from '../../replica/event-log.ts';
import { Figures } from '../../tasks/figures.ts';
import { defaultQueue, isTerminal } from '../../tasks/task.ts';

const minuteMs = 60_000;
const keptMinutes = 60;
/** Limit of the queues that have minutes. Those that were used last stay. */
const maxQueues = 1000;
/** Limit of the queues that have a label of their own in the metrics. Each makes some 60 time series. */
const maxLabels = 100;
/** The label of all other queues. No queue can have this name. */
export const otherQueues = '(other)';
/** Longest time for which the client of a full queue is told to stay away. */
const maxRetryAfterMs = 30_000;

export interface Minute {
  /** Its beginning. */
  readonly ts: number;
  readonly figures: Figures;
}

interface StatsState {
  readonly ts: number;
  readonly tasks: { of(queue: string): { readonly waiting: number } };
}

/** The figures that count the events of one queue in one minute. */
interface Counting {
  readonly queue: string;
  readonly ts: number;
  readonly all: readonly Figures[];
}

const minuteOf = (ts: number): number => ts - (ts % minuteMs);

/**
 * The work of each queue in numbers, derived from the log's events: for each minute of the last hour, and in total
 * since this process started. Nothing of it is in the log or in a snapshot.
 */
export class QueueStats {
  readonly #state: () => StatsState;
  readonly #startTs: number;
  readonly #minutes = new BoundedMap<string, Minute[]>(maxQueues);
  readonly #totals = new Map([[defaultQueue, new Figures()]]);
  /** This node has seen all events after this time. */
  #completeTs: number;

  /** @param startTs earlier events are no part of the totals: a node that starts applies old entries again. */
  constructor(state: () => StatsState, startTs: number) {
    this.#state = state;
    this.#startTs = startTs;
    this.#completeTs = state().ts;
  }

  onEvents(events: readonly (NodeEvent | EventGap)[]): void {
    let counting: Counting | undefined;
    // The event of a breaker comes just before that of the task whose failure has opened it.
    let hasOpened = false;
    for (const event of events) {
      if (event.kind === 'task') {
        const ts = minuteOf(event.ts);
        if (counting?.queue !== event.queue || counting.ts !== ts) counting = this.#counting(event.queue, event.ts);
        for (const figures of counting.all) count(figures, event, hasOpened);
        hasOpened = false;
      } else if (event.kind === 'breaker') hasOpened = event.state === 'open';
      else if (event.kind === 'gap') this.#completeTs = this.#state().ts;
      else if (event.kind === 'queue' && event.change === 'outage')
        for (const figures of this.#counting(event.queue, event.ts).all) figures.outages++;
      else if (event.kind === 'queue' && event.change === 'deleted') {
        this.#minutes.delete(event.queue);
        this.#totals.delete(event.queue);
        counting = undefined;
      }
    }
  }

  /** The minutes of the last hour in which the queue did something, oldest first, and since when they are complete. */
  lastHour(queue: string, ts: number): { readonly sinceTs: number; readonly minutes: readonly Minute[] } {
    const firstTs = minuteOf(ts) - (keptMinutes - 1) * minuteMs;
    const minutes = this.#minutes.get(queue)?.filter((minute) => minute.ts >= firstTs) ?? [];
    return { sinceTs: Math.max(firstTs, this.#completeTs), minutes };
  }

  /** Time until so many tasks will have started, at the speed of this minute and the one before. */
  msToStart(queue: string, tasks: number, ts: number): number {
    const fromTs = minuteOf(ts) - minuteMs;
    const recent = this.#minutes.get(queue)?.filter((minute) => minute.ts >= fromTs) ?? [];
    const starts = recent.reduce((sum, { figures }) => sum + figures.waited.count, 0);
    const spanMs = Math.max(1, ts - Math.max(recent[0]?.ts ?? fromTs, this.#completeTs));
    return starts === 0 ? maxRetryAfterMs : Math.min(Math.ceil((tasks * spanMs) / starts), maxRetryAfterMs);
  }

  /** The queue's label in the metrics: its name, if it was among the first to ask for one. */
  labelOf(queue: string): string {
    const label = this.#totals.has(queue) || this.#totals.size - Number(this.#totals.has(otherQueues)) < maxLabels ? queue : otherQueues;
    if (!this.#totals.has(label)) this.#totals.set(label, new Figures());
    return label;
  }

  /** By label. */
  get totals(): ReadonlyMap<string, Figures> {
    return this.#totals;
  }

  #counting(queue: string, ts: number): Counting {
    const minute = this.#minuteAt(queue, minuteOf(ts));
    const { figures } = minute;
    figures.mostWaiting = Math.max(figures.mostWaiting, this.#state().tasks.of(queue).waiting);
    const total = ts < this.#startTs ? undefined : this.#totals.get(this.labelOf(queue));
    return { queue, ts: minute.ts, all: total === undefined ? [figures] : [figures, total] };
  }

  #minuteAt(queue: string, ts: number): Minute {
    const minutes = this.#minutes.get(queue) ?? [];
    const newest = minutes.at(-1);
    if (newest !== undefined && newest.ts >= ts) return newest;
    const minute = { ts, figures: new Figures() };
    if (minutes.push(minute) > keptMinutes) minutes.shift();
    // A queue counts as used once a minute, so that a task costs no change of the map.
    this.#minutes.touch(queue, minutes);
    return minute;
  }
}

function count(figures: Figures, { state, reason, fence, waitedMs, ran }: NodeEvent & { readonly kind: 'task' }, hasOpened: boolean): void {
  if (waitedMs !== undefined) figures.waited.observe(Math.max(0, waitedMs));
  else if (ran !== undefined || isTerminal(state)) figures.countEnd(state, reason);
  else if (fence === 0 && reason === undefined) figures.submitted++;
  if (ran !== undefined && (ran.outcome !== 'other' || reason === 'not_retryable')) figures.ran.observe(ran.ms);
  if (hasOpened) figures.breakersOpened++;
}
