import { AsyncLocalStorage } from 'node:async_hooks';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { messageOf } from '../../client/answers.ts';
import { FatalTaskError, type TaskContext } from '../../client/index.ts';
import type { Checkpoint } from '../execution/checkpoint.ts';
import type { UsageMeter } from '../execution/usage-meter.ts';
import { endSchema, type StepCall, type StepLink, type StepReply, stepRequestSchema } from './step-link.ts';

export interface CommandStepsParts {
  readonly context: TaskContext;
  readonly checkpoint: Checkpoint;
  /** The values of the attempt's steps by name, which the commands of its rounds share. */
  readonly values: Map<string, unknown>;
  /** Saves the command's files, because a run that skips a saved step needs them. */
  readonly saveFiles: (() => Promise<void>) | undefined;
  readonly maySpawn: boolean;
  readonly spend: UsageMeter['spend'];
  /** Takes in what the command has written to its usage file, so that the next save carries it. */
  readonly readUsage: () => void;
  /** The error of the attempt if its command had this exit. */
  readonly errorOf: (exit: number | string) => Error;
}

/** Turns the calls of `quorate step` by one command into those of its handler's context, which has all the rules. */
export class CommandSteps {
  readonly #parts: CommandStepsParts;
  /** By the key of each running step: makes a call as if from within that step's function. */
  readonly #scopes = new Map<string, ReturnType<typeof AsyncLocalStorage.snapshot>>();
  /** A handler may use each name once, so the steps of earlier rounds are answered from here. */
  readonly #earlier: ReadonlyMap<string, unknown>;

  constructor(parts: CommandStepsParts) {
    this.#parts = parts;
    this.#earlier = new Map(parts.values);
  }

  /** Answers the request of one connection. Never settles if that ends the run. */
  async serve(link: StepLink): Promise<void> {
    link.send(await this.#replyOn(link).catch((error: unknown) => ({ is: 'error', why: messageOf(error) })));
  }

  async #replyOn(link: StepLink): Promise<StepReply> {
    const { call, within = '' } = await link.read(stepRequestSchema);
    if (call.is === 'spawn' && !this.#parts.maySpawn)
      return { is: 'forbidden', why: 'the commands of this worker may not submit tasks; start `agent run` with --allow-spawn' };
    this.#parts.readUsage();
    if ('name' in call && this.#earlier.has(call.name)) return { is: 'value', value: this.#earlier.get(call.name) };
    const scope = this.#scopes.get(within);
    const value = await (scope === undefined ? this.#call(call, link) : scope(() => this.#call(call, link)));
    if ('name' in call) this.#parts.values.set(call.name, value);
    return { is: 'value', value };
  }

  async #call(call: StepCall, link: StepLink): Promise<unknown> {
    const { context, checkpoint, spend, saveFiles } = this.#parts;
    switch (call.is) {
      case 'run':
        return context.step(call.name, ({ key }) => this.#run(call.name, key, link));
      case 'sleep':
        return context.sleep(call.name, call.ms);
      case 'wait':
        return context.waitFor(call.name, call.signals, { timeout: call.ms });
      case 'ask':
        return context.ask(call.name, call.question);
      case 'spawn':
        return context.spawn(call.name, call.tasks, { detached: call.detached });
      case 'join':
        return context.join(call.name, call.spawns, { first: call.first });
      case 'save':
        await saveFiles?.();
        return checkpoint.saveOfCommand(call.value, call.stay);
      case 'saved':
        return checkpoint.ofCommand;
      case 'spend':
        return spend(call.amounts);
    }
  }

  /** The function of a step. The caller runs the command, so that has the script's folder, variables and stdin. */
  async #run(name: string, key: string, link: StepLink): Promise<unknown> {
    this.#scopes.set(key, AsyncLocalStorage.snapshot());
    link.send({ is: 'run', key });
    // A caller that has gone was told to end, as by `timeout`, or by the end of its script.
    const end = await link.read(endSchema).catch(() => ({ is: 'failed', exit: 'SIGTERM', isFatal: false }) as const);
    this.#scopes.delete(key);
    this.#parts.readUsage();
    if (end.is === 'printed') {
      await this.#parts.saveFiles?.();
      return end.value;
    }
    // The command's stderr comes through another pipe, which this turn may have yet to read.
    await nextTurn();
    const cause = this.#parts.errorOf(end.exit);
    const error = end.isFatal ? new FatalTaskError() : cause;
    error.message = `step ${name}: ${cause.message}`;
    delete error.stack;
    throw error;
  }
}
