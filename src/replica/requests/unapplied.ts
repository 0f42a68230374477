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
 * The work in the log of a leader that it has yet to apply. Further commands wait in the queue, where each node has its
 * share: in the log, none can overtake a member's slow ones.
 */
export class Unapplied {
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
