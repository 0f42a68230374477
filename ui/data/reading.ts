import { signal } from '@preact/signals';
import { useEffect, useMemo } from 'preact/hooks';
import { type Refusal, refusalOf } from './request.ts';
import { connection, listeners, type Topic } from './stream.ts';

/** The last answer, and the reason if the last request failed. Both are absent at first. */
export interface Read<T> {
  readonly data?: T | undefined;
  readonly error?: Refusal;
}

export interface Occasions<T> {
  /** News after which the answer may be different. */
  readonly on: readonly Topic[];
  /** Time after which to read again without news, for changes that have no event. */
  readonly againMs?: (data: T) => number | undefined;
  /** Least time between two reads. */
  readonly gapMs?: number;
}

// A read that took long is repeated less often, so that a page never keeps a node busy.
const restFactor = 20;
const usualRestMs = 3000;
const minRestFactor = 4;
/** While news keep coming, each read adds a step to the gap before the next one, up to a limit. */
const gapStepMs = 250;
const steadyGapMs = 2000;
const retryMs = 3000;
/** Some changes have no event. An answer is read again so long after the log has grown, unless it is read sooner. */
const afterCommitMs = 10_000;

const isPassing = ({ status }: Refusal): boolean => status === 0 || status >= 429;

/** An answer of the node that is read again when events say that it may have changed, as long as it is shown. */
export class Reading<T> {
  readonly read = signal<Read<T>>({});
  readonly #load: () => Promise<T>;
  readonly #occasions: Occasions<T>;
  #users = 0;
  #isStale = false;
  #isBusy = false;
  #lastTookMs = 0;
  #lastBeganMs = -Infinity;
  /** The reads in a row that have followed each other closely. */
  #streak = 0;
  #endRest = (): void => {};
  #timer: ReturnType<typeof setTimeout> | undefined;

  constructor(load: () => Promise<T>, occasions: Occasions<T>) {
    this.#load = load;
    this.#occasions = occasions;
  }

  /** Keeps it up to date until the returned function is called. */
  follow(): () => void {
    if (this.#users++ === 0) {
      listeners.add(this.#onNews);
      this.#onNews('all');
    }
    return () => {
      if (--this.#users === 0) listeners.delete(this.#onNews);
    };
  }

  readonly #onNews = (topic: Topic): void => {
    if (topic === 'commit') {
      if (this.#timer === undefined && this.#occasions.on.length > 0) this.#readAfter(afterCommitMs);
      return;
    }
    // A person waits to see its effect, or what has happened meanwhile.
    if (topic === 'action' || topic === 'connected') this.#endRest();
    else if (topic !== 'all' && !this.#occasions.on.includes(topic)) return;
    this.#isStale = true;
    if (!this.#isBusy) void this.#refresh();
  };

  #readAfter(waitMs: number | undefined): void {
    clearTimeout(this.#timer);
    this.#timer = waitMs === undefined ? undefined : setTimeout(() => this.#onNews('all'), waitMs);
  }

  async #refresh(): Promise<void> {
    const { againMs, gapMs = 500 } = this.#occasions;
    this.#isBusy = true;
    // A new stream tells `connected`, so nothing is missed meanwhile.
    while (this.#isStale && this.#users > 0 && !document.hidden && connection.peek().state === 'live') {
      this.#isStale = false;
      this.#readAfter(undefined);
      const rest = new Promise<void>((resolve) => (this.#endRest = resolve));
      const beganMs = performance.now();
      this.#streak = beganMs - this.#lastBeganMs < 2 * steadyGapMs ? this.#streak + 1 : 0;
      this.#lastBeganMs = beganMs;
      const { data, error } = (this.read.value = await this.#attempt());
      const waitMs = error !== undefined && isPassing(error) ? retryMs : data === undefined ? undefined : againMs?.(data);
      if (waitMs !== undefined) this.#readAfter(waitMs);
      const tookMs = performance.now() - beganMs;
      // A single slow read may have met a pause of the node or of the network. Only two in a row show a costly one.
      const costMs = Math.min(tookMs, this.#lastTookMs);
      this.#lastTookMs = error === undefined ? tookMs : 0;
      const streakMs = Math.min(steadyGapMs, gapStepMs * this.#streak);
      const restMs = Math.max(gapMs, streakMs, minRestFactor * costMs, Math.min(usualRestMs, restFactor * tookMs));
      setTimeout(this.#endRest, restMs);
      await rest;
    }
    this.#isBusy = false;
  }

  async #attempt(): Promise<Read<T>> {
    try {
      return { data: await this.#load() };
    } catch (thrown) {
      const error = refusalOf(thrown);
      // Without an answer, the last one is the best that is known.
      return { data: isPassing(error) ? this.read.peek().data : undefined, error };
    }
  }
}

/** True if the node has no such thing, or nothing can have that name. */
export const isUnknown = <T>(read: Read<T>): read is Read<T> & { readonly error: Refusal } =>
  read.error?.status === 404 || read.error?.status === 400;

export function useReading<T>(reading: Reading<T>): Read<T> {
  useEffect(() => reading.follow(), [reading]);
  return reading.read.value;
}

/** A reading of one component. Another `key` begins another reading. */
export const useRead = <T>(key: string, load: () => Promise<T>, occasions: Occasions<T>): Read<T> =>
  useReading(useMemo(() => new Reading(load, occasions), [key]));
