import { type Backoff, jittered, retryPauseMs } from '../../core/backoff.ts';
import { isTemporary } from '../../core/retry.ts';
import { maxClaimWaitMs } from '../../wire/limits.ts';
import type { QuorateClient } from '../client.ts';
import { pause } from '../timers.ts';
import { ClaimTurns, turnMs } from './claim-turns.ts';
import { ClaimWindow } from './claim-window.ts';
import type { Condition } from './condition.ts';
import type { Registration } from './registration.ts';
import type { TaskRunner } from './task-runner.ts';

export interface ClaimerParts {
  readonly client: QuorateClient;
  readonly agentId: string;
  readonly runner: TaskRunner;
  /** The types of tasks to claim; undefined for all. */
  readonly types: () => readonly string[] | undefined;
  /** Notified when the runner may have more room, and when a loop has ended. */
  readonly changes: Condition;
  /** Ends the loops. */
  readonly stopping: AbortSignal;
}

/** Limit of the tasks in one claim. */
const maxClaimed = 256;
/** Pauses after a failure that may pass any moment, such as an election, and after any other. */
const afterOutage: Backoff = { firstMs: 250, maxMs: 2000 };
const afterRefusal: Backoff = { firstMs: 250, maxMs: 10_000 };

/**
 * Fetches a worker's tasks. It has one loop for each registration, which keeps a claim open while the runner has room.
 * `ClaimTurns` says whose turn it is if there are several, and `ClaimWindow` fits each claim to its link.
 */
export class Claimer {
  readonly #parts: ClaimerParts;
  readonly #loops = new Set<Registration>();
  readonly #openClaims = new Set<AbortController>();
  /** Undefined if the worker claims in one cell. */
  #turns: ClaimTurns | undefined;

  constructor(parts: ClaimerParts) {
    this.#parts = parts;
  }

  /** False once no claim can bring a task any more. */
  get isActive(): boolean {
    return this.#loops.size > 0;
  }

  takeTurnsAmong(cells: number): void {
    this.#turns = new ClaimTurns(cells, this.#parts.client.surroundings, () => this.#parts.changes.notify());
  }

  /** Claims under this registration from now on. */
  add(registration: Registration): void {
    if (!this.#loops.has(registration)) void this.#loop(registration);
  }

  /** Withdraws the open claims, so that the loops decide again. Tasks that were assigned just before still arrive. */
  withdraw(): void {
    for (const claim of this.#openClaims) claim.abort();
  }

  async #loop(registration: Registration): Promise<void> {
    const { client, runner, changes, stopping } = this.#parts;
    const cell = registration.cell ?? 0;
    const window = new ClaimWindow(client, cell);
    this.#loops.add(registration);
    for (let failures = 0; !stopping.aborted;) {
      const { room } = runner;
      if (room <= 0 || !registration.mayClaim || (window.isSlow && !runner.haveAllBegun)) {
        await changes.wait();
        continue;
      }
      const turn = this.#turns?.next(cell) ?? 'open';
      if (turn === 'hold') {
        await changes.wait(turnMs);
        continue;
      }
      try {
        await this.#claim(registration, window, Math.min(room, maxClaimed), turn === 'open' ? maxClaimWaitMs : 0);
        failures = 0;
      } catch (error) {
        this.#turns?.onFailure(cell);
        if (await registration.recover(error)) continue;
        const pauseMs = retryPauseMs(isTemporary(error) ? afterOutage : afterRefusal, ++failures);
        await pause(client.surroundings, jittered(pauseMs, client.surroundings.random()), stopping);
      }
    }
    this.#loops.delete(registration);
    changes.notify();
  }

  async #claim({ generation, holdMs, cell = 0 }: Registration, window: ClaimWindow, max: number, waitMs: number): Promise<void> {
    const { agentId, runner, types, stopping } = this.#parts;
    const claim = new AbortController();
    this.#openClaims.add(claim);
    try {
      const tasks = await window
        .claim(agentId, generation, { max, waitMs, types: types() }, claim.signal)
        .finally(() => this.#openClaims.delete(claim));
      runner.take(tasks, holdMs);
      // The first answer wins. The runner returns what the other cells have assigned anyway.
      if (tasks.length > 0) this.withdraw();
      this.#turns?.onAnswer(cell, tasks.length);
      if (stopping.aborted) runner.giveBack();
    } catch (error) {
      if (!claim.signal.aborted) throw error;
    }
  }
}
