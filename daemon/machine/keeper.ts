import { join } from 'node:path';
import { isDeepStrictEqual } from 'node:util';
import { retryPauseMs } from '../../src/core/backoff.ts';
import { messageOf } from '../../src/core/errors.ts';
import type { Context } from '../cli/context.ts';
import { makeDirectory } from '../cli/files.ts';
import { pause } from '../cli/http.ts';
import { withoutSettings } from '../cli/settings.ts';
import { Background } from './background.ts';
import { homeIn, inTurn, readMembership } from './home.ts';
import { presentInstallation } from './installation.ts';
import { OwnNode } from './own-node.ts';
import { DetachedWorker } from './workers.ts';

const lookMs = 1000;
/** The pauses between the starts of a process that ends again and again. */
const backoff = { firstMs: 2000, maxMs: 60_000 };
/** A process that has run for this long gets the shortest pause again. */
const steadyMs = 120_000;

interface Charge {
  readonly name: string;
  isMissing(): Promise<boolean>;
  start(): Promise<void>;
}

/**
 * The background process that starts this machine's node and detached workers again when they end. `up` starts it if
 * the service is installed, and `down` stops it first. So it needs no record of what was stopped on purpose.
 */
export class Keeper {
  readonly #context: Context;
  readonly #folder: string;
  readonly #process: Background;
  readonly #starts = new Map<string, { readonly count: number; readonly atMs: number }>();

  constructor(context: Context) {
    this.#context = context;
    this.#folder = join(homeIn(context.env), 'keeper');
    this.#process = new Background(this.#folder);
  }

  /** Replaces a keeper of another installation, which would start the node and the workers from there. */
  async start(): Promise<void> {
    const { executable, env } = this.#context;
    if (isDeepStrictEqual((await this.#process.running())?.installation, await presentInstallation(executable))) return;
    await this.stop();
    await makeDirectory(this.#folder, 0o700);
    await this.#process.start(executable, ['service', 'keep'], this.#folder, withoutSettings(env));
  }

  stop(): Promise<boolean> {
    return this.#process.stop(this.#context.interrupt);
  }

  /** The work of the keeper's own process, until it is interrupted. */
  async run(): Promise<void> {
    const { interrupt } = this.#context;
    for (; !interrupt.aborted; await pause(lookMs, interrupt))
      for (const charge of await this.#charges())
        await this.#keep(charge).catch((error: unknown) => {
          if (!interrupt.aborted) this.#log(`${charge.name} has not started: ${messageOf(error)}`);
        });
  }

  async #keep(charge: Charge): Promise<void> {
    const { count = 0, atMs = -Infinity } = this.#starts.get(charge.name) ?? {};
    const sinceMs = performance.now() - atMs;
    if (sinceMs < retryPauseMs(backoff, count)) return;
    // A failed look counts as a start, so that a damaged file doesn't fill the log.
    const next = { count: sinceMs < steadyMs ? count + 1 : 1, atMs: performance.now() };
    if (!(await charge.isMissing().catch(() => true))) return;
    this.#starts.set(charge.name, next);
    await inTurn(this.#context, async () => {
      // Another command may have had it stopped for a moment, or for good.
      if (!(await charge.isMissing())) return;
      this.#log(`${charge.name} has ended, and is started again`);
      await charge.start();
    });
  }

  async #charges(): Promise<readonly Charge[]> {
    const context = this.#context;
    const node = new OwnNode(context);
    const workers = (await DetachedWorker.all(context.env)).map(
      (worker): Charge => ({
        name: `agent ${worker.id}`,
        isMissing: async () => (await worker.process.pid()) === undefined && (await worker.plan()) !== undefined,
        start: async () => {
          const plan = await worker.plan();
          if (plan !== undefined) await worker.start(plan, context);
        },
      }),
    );
    const isMissing = async (): Promise<boolean> =>
      (await node.process.pid()) === undefined && (await readMembership(context.env))?.kind === 'node';
    return [{ name: 'the node', isMissing, start: () => node.launch() }, ...workers];
  }

  #log(text: string): void {
    this.#context.err(`${new Date().toISOString()} ${text}\n`);
  }
}
