import { defined } from '../core/assert.ts';
import { failure } from '../core/errors.ts';
import type { LogIndex } from '../core/ids.ts';
import { AgingMap } from '../core/aging-map.ts';
import { frozenEntries } from '../registry/former.ts';
import type { StateLimits } from '../tasks/limits.ts';
import { type CommandResult, shortened } from './results.ts';

/** Beyond so many long failures, further ones are kept without their texts, which would fill the heap. */
const maxLongFailures = 4096;

const isLong = ({ result }: FirstAnswer): boolean => shortened(result) !== result;

export interface FirstAnswer {
  readonly fingerprint: string;
  readonly ts: number;
  readonly result: CommandResult;
}

/**
 * First answers by the idempotency key that an HTTP client set. A retry may reach another node, and so another session,
 * but must be executed only once. Limited in number and age; the oldest are dropped first.
 */
export class IdempotencyKeys {
  readonly #limits: StateLimits;
  /** In order of first use. */
  readonly #answers = new AgingMap<string, FirstAnswer>();
  #longFailures = 0;

  constructor(limits: StateLimits) {
    this.#limits = limits;
  }

  get size(): number {
    return this.#answers.size;
  }

  nextDueTs(): number | undefined {
    const { oldest } = this.#answers;
    const answer = oldest === undefined ? undefined : this.#answers.get(oldest);
    return answer && answer.ts + this.#limits.idempotencyMs;
  }

  [Symbol.iterator](): Iterator<[string, FirstAnswer]> {
    return this.#answers[Symbol.iterator]();
  }

  /** The answers at this moment. Later changes don't affect the view. */
  freeze(): Iterable<[string, FirstAnswer]> {
    return frozenEntries(this.#answers);
  }

  // Changes, only for `apply`.

  /**
   * Returns the first answer for this key, or a rejection if the key belongs to another command. If undefined, the
   * caller executes the command and calls `remember`.
   */
  admit(key: string, fingerprint: string, index: LogIndex): CommandResult | undefined {
    const first = this.#answers.get(key);
    if (first === undefined) return undefined;
    if (first.fingerprint === fingerprint) return first.result;
    return { ok: false, index, failure: failure('idempotency_conflict', 'this idempotency key was used for another request') };
  }

  remember(key: string, first: FirstAnswer, version: number): void {
    const isCrowded = version >= 5 && this.#longFailures >= maxLongFailures;
    this.restore(key, isCrowded ? { ...first, result: shortened(first.result) } : first);
    if (this.#answers.size > this.#limits.maxIdempotencyKeys) this.#dropOldest();
  }

  expire(ts: number, limit: number): void {
    for (let dropped = 0; dropped < limit; dropped++) {
      const due = this.nextDueTs();
      if (due === undefined || due > ts) return;
      this.#dropOldest();
    }
  }

  restore(key: string, answer: FirstAnswer): void {
    this.#answers.set(key, answer);
    if (isLong(answer)) this.#longFailures++;
  }

  #dropOldest(): void {
    const { oldest } = this.#answers;
    if (oldest === undefined) return;
    if (isLong(defined(this.#answers.get(oldest), 'the oldest key has an answer'))) this.#longFailures--;
    this.#answers.delete(oldest);
  }
}
