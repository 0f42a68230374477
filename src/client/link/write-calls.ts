import { type Failure, failure } from '../../core/errors.ts';
import type { SingleCommand } from '../../state/commands.ts';
import { contentLengthOf, type Joinable } from '../../state/joining.ts';
import type { CommandResult } from '../../state/results.ts';
import type { Surroundings } from '../surroundings.ts';
import { checkLimits, limit, type Limits } from '../timers.ts';

export type WriteResult = CommandResult | { readonly ok: false; readonly failure: Failure };
export type WriteDone = (result: WriteResult) => void;

/** A caller's write. `Write` is the numbered command that carries it, alone or in a batch. */
export interface WriteCall<Write> extends Joinable {
  /** Approximate size of the command. */
  readonly size: number;
  readonly cohort: Cohort<Write>;
  /** Undefined once the caller has its answer. */
  done: WriteDone | undefined;
  write: Write | undefined;
}

/** Calls that began in the same millisecond with the same limits. They share a timer and a listener. */
interface Cohort<Write> extends Limits {
  readonly beganMs: number;
  readonly calls: WriteCall<Write>[];
  readonly cancel: () => void;
  open: number;
}

/** Limits on unanswered calls and their text; more are rejected at once. */
const maxCalls = 16_384;
const maxSize = 64 * 1024 * 1024;
/** Size of unanswered calls beyond which a bulk submission waits. At 8 Mbit/s, they take four seconds. */
const crowdedSize = 4 * 1024 * 1024;

export const isUnanswered = ({ done }: WriteCall<unknown>): boolean => done !== undefined;

/** The writes that callers wait for. It bounds them, watches their time limits and signals, and answers each once. */
export class WriteCalls<Write> {
  readonly #time: Pick<Surroundings, 'after' | 'now'>;
  readonly #onLimit: (calls: readonly WriteCall<Write>[], why: Failure) => void;
  #newest: Cohort<Write> | undefined;
  #count = 0;
  #size = 0;

  /** @param onLimit must answer the calls, whose time is up or whose signal has aborted. */
  constructor(time: Pick<Surroundings, 'after' | 'now'>, onLimit: (calls: readonly WriteCall<Write>[], why: Failure) => void) {
    this.#time = time;
    this.#onLimit = onLimit;
  }

  get count(): number {
    return this.#count;
  }

  /** More calls would make each other late over a slow link. */
  get isCrowded(): boolean {
    return this.#size >= crowdedSize;
  }

  /** Undefined if there is no room, which `done` is told. @throws QuorateError if the limits are not valid. */
  add(command: SingleCommand, idempotencyKey: string | undefined, limits: Limits, done: WriteDone): WriteCall<Write> | undefined {
    checkLimits(limits);
    const size = 256 + contentLengthOf(command);
    if (this.#count >= maxCalls || this.#size + size > maxSize) {
      const detail = `${this.#count} writes are unanswered; the limit is ${maxCalls}, or ${maxSize / 2 ** 20} MiB; wait for answers first`;
      done({ ok: false, failure: failure('overloaded', detail) });
      return undefined;
    }
    const cohort = this.#cohortFor(limits);
    const call: WriteCall<Write> = { command, idempotencyKey, size, cohort, done, write: undefined };
    cohort.calls.push(call);
    cohort.open++;
    this.#count++;
    this.#size += size;
    return call;
  }

  /** Does nothing if the call has its answer. */
  answer(call: WriteCall<Write>, result: WriteResult): void {
    const { done, cohort } = call;
    if (done === undefined) return;
    call.done = undefined;
    this.#count--;
    this.#size -= call.size;
    if (--cohort.open === 0) this.#close(cohort);
    done(result);
  }

  #cohortFor(limits: Limits): Cohort<Write> {
    const { signal, timeoutMs } = limits;
    const beganMs = Math.floor(this.#time.now());
    const newest = this.#newest;
    if (newest?.beganMs === beganMs && newest.signal === signal && newest.timeoutMs === timeoutMs) return newest;
    const cancel = limit(this.#time, limits, (why) => {
      this.#close(cohort);
      this.#onLimit(cohort.calls.filter(isUnanswered), why);
    });
    const cohort: Cohort<Write> = { signal, timeoutMs, beganMs, calls: [], cancel, open: 0 };
    this.#newest = cohort;
    return cohort;
  }

  #close(cohort: Cohort<Write>): void {
    cohort.cancel();
    if (this.#newest === cohort) this.#newest = undefined;
  }
}
