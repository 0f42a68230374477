import { type Ask, type AgentBeat, SharedBeats } from './shared-beats.ts';
import type { Surroundings } from '../surroundings.ts';
import type { CallOptions, HeartbeatAnswer } from '../types.ts';

/** Heartbeats are sent at so many moments of an interval: few share messages with many, many don't delay others. */
const steps = 10;

/**
 * Calls the workers of one client regularly. Workers with the same interval share a timer, and with a tenth of the
 * others the moment, so that their heartbeats share messages.
 */
export class Beats {
  readonly #surroundings: Pick<Surroundings, 'after' | 'now' | 'random'>;
  readonly #rounds = new Map<number, Round>();
  readonly #ask: Ask;
  /** By cell. */
  readonly #shared = new Map<number | undefined, SharedBeats>();

  constructor(surroundings: Pick<Surroundings, 'after' | 'now' | 'random'>, ask: Ask) {
    this.#surroundings = surroundings;
    this.#ask = ask;
  }

  send(beat: AgentBeat, options: CallOptions): Promise<HeartbeatAnswer> {
    const { cell } = options;
    const shared = this.#shared.getOrInsertComputed(
      cell,
      () => new SharedBeats((kind, args, given) => this.#ask(kind, args, { ...given, cell })),
    );
    return shared.send(beat, options);
  }

  /** Calls `beat` every `everyMs`, until the returned function is called. */
  join(everyMs: number, beat: () => void): () => void {
    const round = this.#rounds.getOrInsertComputed(everyMs, () => new Round(this.#surroundings, everyMs / steps));
    const leave = round.join(beat);
    return () => {
      leave();
      if (round.size === 0) this.#rounds.delete(everyMs);
    };
  }
}

/** The beats of one interval, each at one of its steps. */
class Round {
  readonly #surroundings: Pick<Surroundings, 'after' | 'now' | 'random'>;
  readonly #stepMs: number;
  readonly #beats = Array.from({ length: steps }, () => new Set<() => void>());
  #step = 0;
  #dueMs = 0;
  #stop = (): void => {};
  size = 0;

  constructor(surroundings: Pick<Surroundings, 'after' | 'now' | 'random'>, stepMs: number) {
    this.#surroundings = surroundings;
    this.#stepMs = stepMs;
  }

  join(beat: () => void): () => void {
    const { size } = this;
    const beats = this.#beats[size % steps] ?? new Set();
    beats.add(beat);
    this.size++;
    if (size === 0) {
      // Many processes may have started at the same moment.
      this.#step = Math.floor(this.#surroundings.random() * steps);
      this.#dueMs = this.#surroundings.now() + this.#stepMs * this.#surroundings.random();
    }
    if (beats.size === 1) this.#wait();
    return () => {
      if (beats.delete(beat) && --this.size === 0) this.#stop();
    };
  }

  /** Sleeps through the steps without a beat: most clients have one worker. */
  #wait(): void {
    let empty = 0;
    while (empty < steps - 1 && this.#beats[(this.#step + 1 + empty) % steps]?.size === 0) empty++;
    this.#stop();
    this.#stop = this.#surroundings.after(Math.max(0, this.#dueMs + empty * this.#stepMs - this.#surroundings.now()), () => this.#turn());
  }

  #turn(): void {
    const nowMs = this.#surroundings.now();
    // After a pause of the process all beats are due at once.
    for (let turns = 0; turns < steps && this.#dueMs <= nowMs; turns++) {
      this.#dueMs += this.#stepMs;
      this.#step = (this.#step + 1) % steps;
      for (const beat of this.#beats[this.#step] ?? []) beat();
    }
    this.#dueMs = Math.max(this.#dueMs, nowMs);
    if (this.size > 0) this.#wait();
  }
}
