import type { LogIndex } from '../../core/ids.ts';
import { maxRuleSteps } from '../../state/bounds.ts';
import type { Command } from '../../state/commands.ts';
import type { Context } from '../context.ts';
import { knownStepsOf } from './batch.ts';

/** Some tenths of a second's work. The rest of an entry comes on top. */
const defaultCommands = 4096;
const maxSteps = 4 * maxRuleSteps;
/** In a fair queue, so many steps count like a byte. */
const stepsPerByte = 10;

/**
 * Measures the work that a leader has in its log and has not applied yet. If it is too much, further commands wait in
 * the queue, where each node has its share. In the log, no command could overtake a member's slow commands.
 */
export class ApplyBacklog {
  readonly #context: Pick<Context, 'applier' | 'maxUnapplied'>;
  #entries: { readonly index: LogIndex; readonly steps: number }[] = [];
  #steps = 0;
  /** Those of the entry that is being made. */
  #nextSteps = 0;

  constructor(context: Pick<Context, 'applier' | 'maxUnapplied'>) {
    this.#context = context;
  }

  get isFull(): boolean {
    const { applier, maxUnapplied = defaultCommands } = this.#context;
    while ((this.#entries[0]?.index ?? Infinity) <= applier.index) this.#steps -= this.#entries.shift()?.steps ?? 0;
    return this.#steps >= maxSteps || (this.#entries.at(-1)?.index ?? 0) - applier.index >= maxUnapplied;
  }

  /** Counts a command of the next entry. Returns the bytes that its work is worth in a fair queue. */
  weigh(command: Command): number {
    const steps = knownStepsOf(this.#context.applier.state, command);
    // The steps of the next tasks are unknown until their rules are applied.
    this.#nextSteps += command.op === 'PutRoutes' ? maxSteps : steps;
    return steps / stepsPerByte;
  }

  onProposed(index: LogIndex): void {
    this.#entries.push({ index, steps: this.#nextSteps });
    this.#steps += this.#nextSteps;
    this.#nextSteps = 0;
  }

  clear(): void {
    this.#entries = [];
    this.#steps = this.#nextSteps = 0;
  }
}
