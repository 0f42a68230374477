import { type ChildProcess, fork } from 'node:child_process';
import { on } from 'node:events';
import type { RunResult } from '../../sim/run.ts';
import type { Context } from '../cli/context.ts';
import { simulate } from './seed-runs.ts';

/** A run. Its plan is a text, so that the run is exactly that of the file which replays it. */
interface Order {
  readonly seed: number;
  readonly text: string;
  readonly canary: boolean | undefined;
}

export type Outcome = Pick<RunResult, 'verdict' | 'violation' | 'invariant' | 'coverage'>;

/** Runs the plans that the parent process sends, until it goes away. */
export async function runPlansOfParent(context: Context): Promise<void> {
  if (process.send === undefined) return;
  const orders = on(process, 'message');
  process.once('disconnect', () => void orders.return?.());
  const { parsePlan } = await import('../../sim/plan/plan-text.ts');
  const { run } = await import('../../sim/run.ts');
  process.send('ready');
  for await (const [order] of orders) {
    const { seed, text, canary }: Order = order;
    const { verdict, violation, invariant, coverage } = await simulate(context, () =>
      run({ seed, scenario: '', plan: parsePlan(text), canary }),
    );
    if (process.connected) process.send({ verdict, violation, invariant, coverage } satisfies Outcome, () => {});
  }
}

/** Processes of this program that run plans. A run that never ends, or ends its process, can't harm the caller. */
export class PlanRunners {
  readonly #executable: string;
  readonly #all = new Set<ChildProcess>();
  /** Undefined stands for a process that is yet to be started. */
  readonly #idle: (ChildProcess | undefined)[];
  readonly #waiting: (() => void)[] = [];
  #isStopped = false;

  constructor(executable: string, jobs: number) {
    this.#executable = executable;
    this.#idle = Array.from({ length: jobs }, () => undefined);
  }

  /** Resolves to undefined after `stop`. */
  async run(order: Order): Promise<Outcome | undefined> {
    while (this.#idle.length === 0) await new Promise<void>((resolve) => this.#waiting.push(resolve));
    const known = this.#idle.pop();
    const child = this.#isStopped ? undefined : (known ?? this.#start());
    const outcome = child === undefined ? undefined : await ask(child, order, known !== undefined);
    this.#idle.push(child?.connected === true ? child : undefined);
    this.#waiting.shift()?.();
    return this.#isStopped ? undefined : outcome;
  }

  stop(): void {
    this.#isStopped = true;
    for (const child of this.#all) child.kill('SIGKILL');
  }

  #start(): ChildProcess {
    // Detached, so that Ctrl-C reaches only this process, which then reports.
    const child = fork(this.#executable, ['sim', 'explore', '--plans-from-parent'], {
      execArgv: [],
      detached: true,
      stdio: ['ignore', 'ignore', 'inherit', 'ipc'],
    });
    this.#all.add(child);
    return child.once('exit', () => this.#all.delete(child));
  }
}

function ask(child: ChildProcess, order: Order, isReady: boolean): Promise<Outcome> {
  return new Promise((resolve) => {
    const end = (outcome: Outcome): void => {
      child.off('message', onMessage).off('exit', onExit);
      resolve(outcome);
    };
    // A process that has ended meanwhile is reported by its exit.
    const send = (): void => void child.send(order, () => {});
    const onMessage = (message: Outcome | 'ready'): void => (message === 'ready' ? send() : end(message));
    const onExit = (code: number | null, signal: string | null): void =>
      end({ verdict: 'crash', violation: `the process ended with ${signal ?? code}`, invariant: undefined, coverage: [] });
    child.on('message', onMessage).once('exit', onExit);
    if (isReady) send();
  });
}
