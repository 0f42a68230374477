import { maxSharedBeats } from '../../wire/limits.ts';
import type { AgentReport, CallOptions, HeartbeatAnswer } from '../types.ts';

export type AgentBeat = readonly [agent: string, generation: number, report: AgentReport];

interface WaitingBeat {
  readonly beat: AgentBeat;
  readonly resolve: (answer: HeartbeatAnswer | Promise<HeartbeatAnswer>) => void;
  readonly reject: (why: unknown) => void;
}

/** Sends a request over the client's stream. */
export type Ask = <T>(kind: string, args: readonly unknown[], options: CallOptions) => Promise<T>;

/** Sends heartbeats of many agents in one request, if they begin in the same turn. */
export class SharedBeats {
  readonly #ask: Ask;
  /** The heartbeats of this turn, by their time limit. */
  readonly #waiting = new Map<number | undefined, WaitingBeat[]>();

  constructor(ask: Ask) {
    this.#ask = ask;
  }

  /** Sends a heartbeat, together with others that begin in the same turn. */
  send(beat: AgentBeat, options: CallOptions): Promise<HeartbeatAnswer> {
    const { timeoutMs, signal } = options;
    if (signal !== undefined) return this.#ask('beat', beat, options);
    return new Promise((resolve, reject) => {
      const together = this.#waiting.get(timeoutMs) ?? [];
      if (together.push({ beat, resolve, reject }) > 1) return;
      this.#waiting.set(timeoutMs, together);
      queueMicrotask(() => {
        this.#waiting.delete(timeoutMs);
        for (let from = 0; from < together.length; from += maxSharedBeats)
          void this.#sendAll(together.slice(from, from + maxSharedBeats), { timeoutMs });
      });
    });
  }

  async #sendAll(waiting: readonly WaitingBeat[], options: CallOptions): Promise<void> {
    const [first] = waiting;
    if (waiting.length === 1) return first?.resolve(this.#ask('beat', first.beat, options));
    try {
      const answers = await this.#ask<readonly (HeartbeatAnswer | null)[]>('beats', [waiting.map(({ beat }) => beat)], options);
      // A rejected one is sent again alone, to learn why.
      for (const [at, { beat, resolve }] of waiting.entries()) resolve(answers[at] ?? this.#ask('beat', beat, options));
    } catch (error) {
      for (const { reject } of waiting) reject(error);
    }
  }
}
