import { AgingMap } from '../core/aging-map.ts';
import { defined } from '../core/assert.ts';
import { failure } from '../core/errors.ts';
import type { LogIndex } from '../core/ids.ts';
import { versionWith } from '../core/state-rules.ts';
import { frozenEntries } from '../registry/copy-on-write-views.ts';
import type { StateLimits } from '../tasks/limits.ts';
import { type CommandResult, shortened } from './results.ts';

/** Beyond so many long failures, further ones are kept without their texts, which would fill the heap. */
const maxLongFailures = 4096;

/** A token with more than one in so many of the keys that fit has many. */
const manyOneIn = 64;

/** A key of this age may be dropped for that of any token. Otherwise old keys would leave a batch no room for a day. */
const protectedMs = 600_000;

const isLong = ({ result }: FirstAnswer): boolean => shortened(result) !== result;

export interface FirstAnswer {
  readonly fingerprint: string;
  readonly ts: number;
  readonly result: CommandResult;
  /** The token that sent the command, from state version 5 on. */
  readonly by?: string | undefined;
}

/**
 * First answers by the idempotency key that an HTTP client set. A retry may reach another node, and so another session,
 * but must be executed only once. Limited in number and age. If all keys are recent, the token with the most loses
 * its oldest, so that it can't push out those of others.
 */
export class IdempotencyKeys {
  readonly #limits: StateLimits;
  /** In order of first use. */
  readonly #answers = new AgingMap<string, FirstAnswer>();
  /** The same for each token. The empty id stands for commands without one. */
  readonly #byToken = new Map<string, AgingMap<string, true>>();
  /** The tokens with many keys: fewer than `manyOneIn`, so the search among them is short. */
  readonly #withMany = new Set<string>();
  #longFailures = 0;

  constructor(limits: StateLimits) {
    this.#limits = limits;
  }

  get size(): number {
    return this.#answers.size;
  }

  nextDueTs(): number | undefined {
    const ts = this.#oldestTs;
    return ts === undefined ? undefined : ts + this.#limits.idempotencyMs;
  }

  get #oldestTs(): number | undefined {
    const { oldest } = this.#answers;
    return oldest === undefined ? undefined : this.#answers.get(oldest)?.ts;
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
    const isCrowded = version >= versionWith.boundedErrors && this.#longFailures >= maxLongFailures;
    this.restore(key, isCrowded ? { ...first, result: shortened(first.result) } : first);
    if (this.#answers.size <= this.#limits.maxIdempotencyKeys) return;
    const areRecent = first.ts - (this.#oldestTs ?? 0) < protectedMs;
    this.#dropOldest((areRecent ? this.#mostKeys() : undefined) ?? this.#answers);
  }

  expire(ts: number, limit: number): void {
    for (let dropped = 0; dropped < limit; dropped++) {
      const due = this.nextDueTs();
      if (due === undefined || due > ts) return;
      this.#dropOldest(this.#answers);
    }
  }

  restore(key: string, answer: FirstAnswer): void {
    this.#answers.set(key, answer);
    if (isLong(answer)) this.#longFailures++;
    const { by = '' } = answer;
    const own = this.#byToken.get(by) ?? new AgingMap();
    this.#byToken.set(by, own.set(key, true));
    if (this.#areMany(own)) this.#withMany.add(by);
  }

  #areMany(keys: ReadonlyMap<string, true>): boolean {
    return keys.size * manyOneIn > this.#limits.maxIdempotencyKeys;
  }

  /** The keys of the token that has most, if it has many. The id decides a tie, also after a snapshot. */
  #mostKeys(): AgingMap<string, true> | undefined {
    let most: AgingMap<string, true> | undefined;
    for (const by of [...this.#withMany].toSorted()) {
      const own = defined(this.#byToken.get(by), 'a token with many keys has some');
      if (own.size > (most?.size ?? 0)) most = own;
    }
    return most;
  }

  #dropOldest({ oldest }: AgingMap<string, unknown>): void {
    if (oldest === undefined) return;
    const answer = defined(this.#answers.get(oldest), 'the oldest key has an answer');
    if (isLong(answer)) this.#longFailures--;
    this.#answers.delete(oldest);
    const { by = '' } = answer;
    const own = defined(this.#byToken.get(by), "a key is among its token's");
    own.delete(oldest);
    if (!this.#areMany(own)) this.#withMany.delete(by);
    if (own.size === 0) this.#byToken.delete(by);
  }
}
