import * as z from 'zod';
import type { TaskContext } from '../../client/index.ts';

/** `session` and `spent` belong to the conversation with a coding tool, `change` and `baseStep` to the worktree. */
type PartName = 'session' | 'spent' | 'change' | 'baseStep';
type Parts = Readonly<Partial<Record<PartName, unknown>>>;

const sharedSchema = z.object({ 'quorate.worker': z.record(z.string(), z.unknown()), command: z.unknown().optional() });

/**
 * A task's one checkpoint, which the parts of the worker share with the command's `quorate step save`. While the worker
 * has saved nothing, it is the command's value as it is.
 */
export class Checkpoint {
  readonly #context: Pick<TaskContext, 'save'>;
  readonly #paused: Promise<unknown>;
  #parts: Parts | undefined;
  #command: unknown;

  constructor(context: Pick<TaskContext, 'save' | 'saved'>, paused: Promise<unknown>) {
    const { data } = sharedSchema.safeParse(context.saved);
    this.#context = context;
    this.#paused = paused;
    [this.#parts, this.#command] = data === undefined ? [undefined, context.saved] : [data['quorate.worker'], data.command];
  }

  /** Undefined if the part is missing, or has another form. */
  read<Value>(name: PartName, schema: z.ZodType<Value>): Value | undefined {
    return schema.safeParse(this.#parts?.[name]).data;
  }

  /**
   * Replaces these parts, and has the task prefer this agent.
   * If the task's budget is used up, the attempt pauses, and starts no further command.
   *
   * @throws the reason of the attempt's signal, if the task is lost.
   */
  async save(parts: Parts): Promise<void> {
    this.amend(parts);
    // A pause waits both for the save and for this caller, so the caller must not wait for the pause.
    await Promise.race([this.#write(true), this.#paused]);
  }

  /** Replaces these parts in memory. The next save takes them along. */
  amend(parts: Parts): void {
    this.#parts = { ...this.#parts, ...parts };
  }

  get ofCommand(): unknown {
    return this.#command;
  }

  saveOfCommand(value: unknown, stay: boolean): Promise<void> {
    this.#command = value;
    return this.#write(stay);
  }

  #write(stay: boolean): Promise<void> {
    if (this.#parts === undefined) return this.#context.save(this.#command, { stay });
    return this.#context.save({ 'quorate.worker': this.#parts, command: this.#command }, { stay: true });
  }
}
