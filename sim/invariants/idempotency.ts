import type { LogIndex } from '../../src/core/ids.ts';
import { defaultLimits } from '../../src/tasks/limits.ts';
import { hold } from '../violation.ts';
import type { AppliedCommand, Invariant, NodeView } from './invariant.ts';

/** True if idempotency keys may expire within a run. */
export const doKeysExpire = (limits: { readonly idempotencyMs?: number } | undefined): boolean =>
  (limits?.idempotencyMs ?? Infinity) < defaultLimits.idempotencyMs;

/**
 * A command with an idempotency key is not executed again for `idempotencyMs` of the log's time. After that, Ticks drop
 * the key (`src/tasks/limits.ts`). Only in a world whose keys expire; in any other, `dedupe` demands more.
 */
export class KeysAreRemembered implements Invariant {
  readonly name = 'keys-are-remembered';
  /** By key: the last execution that succeeded. */
  readonly #executions = new Map<string, { readonly index: LogIndex; readonly ts: number }>();
  /** Number of keys after the previous command. */
  #size = 0;

  onCommand({ replica: { state } }: NodeView, { index, command: { command, idempotencyKey: key }, result, isFirst }: AppliedCommand): void {
    const { ts = 0, limits, idempotency } = state;
    if (!isFirst || limits === undefined || idempotency === undefined || !doKeysExpire(limits)) return;
    if (command.op === 'Tick' && result.ok) this.#afterTick(new Map(idempotency), ts, limits.idempotencyMs);
    this.#size = idempotency.size;
    // A repeat gets the index of the first answer.
    if (key === undefined || !result.ok || result.index !== index) return;
    const last = this.#executions.get(key);
    this.#executions.set(key, { index, ts });
    if (last !== undefined && last.index !== index)
      hold(
        ts - last.ts >= limits.idempotencyMs,
        this.name,
        () => `the command with the key ${key} is executed again after ${ts - last.ts} ms`,
      );
  }

  #afterTick(kept: ReadonlyMap<string, { readonly ts: number }>, nowTs: number, forMs: number): void {
    for (const [key, { ts }] of this.#executions) {
      const ageMs = nowTs - ts;
      if (ageMs < forMs) hold(kept.has(key), this.name, () => `the key ${key} is gone after ${ageMs} ms`);
      // One Tick may drop only some of those that are due.
      else if (kept.size === this.#size) hold(kept.get(key)?.ts !== ts, this.name, () => `a Tick leaves the key ${key} after ${ageMs} ms`);
    }
  }
}
