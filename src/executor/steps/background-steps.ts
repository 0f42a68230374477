import { realSurroundings } from '../../client/surroundings.ts';
import { pause } from '../../client/timers.ts';
import { FatalTaskError } from '../../client/worker/handler.ts';
import type { ProcessFamily } from '../../process/process-family.ts';
import { factsOf } from '../../process/process-list.ts';

/** The command line of a named call. A subshell whose script only mentions such a call doesn't match. */
const stepCommand = /^(?:\S*\/)?(?:env|node|nodejs|npm) .*?\bquorate\S* step ((?:run|sleep|wait|ask|vote|call|spawn|join|on-cancel) \S+)/;
/** Time in which a process that the shell has forked last becomes its program. */
const execMs = 200;

interface CallFacts {
  readonly isBackground: boolean;
  readonly isWait: boolean;
}

/**
 * Finds the calls of `quorate step … &` for which a script has not waited. It looks at processes, because such a call
 * may reach the worker only after the script has ended.
 *
 * A call that runs while another one in the background is answered counts as the loser of a race, as with `wait -n`.
 */
export class BackgroundSteps {
  readonly #ended: AbortSignal;
  /** The calls, as their verb and the first word of their name. */
  readonly #losers = new Set<string>();
  readonly #arrived = new Set<string>();
  /** Those that ran while another was answered. Unlike the losers, they needn't have `/dev/null` as their stdin. */
  readonly #overtaken = new Set<string>();
  readonly #left = new Set<string>();
  readonly #open = new Set<Promise<unknown>>();
  #family: ProcessFamily | undefined;
  /** Set once the script has ended. */
  #lastLook: Promise<void> | undefined;
  /** The look at the processes after the newest outcome. */
  #answering: Promise<void> | undefined;
  #forgotten: string | undefined;

  constructor(ended: AbortSignal) {
    this.#ended = ended;
  }

  onStart(family: ProcessFamily): void {
    this.#family = family;
  }

  onExit(): void {
    this.#lastLook = this.#lookAfterExit();
  }

  /** After the end of the script, no call begins. */
  admits(call: string): boolean {
    (this.#lastLook === undefined ? this.#arrived : this.#left).add(call);
    return this.#lastLook === undefined;
  }

  /** Whether the script may have gone on without this call. Resolves once all calls that it has begun have arrived. */
  async mayHaveLost(call: string): Promise<boolean> {
    // The command line doesn't tell the name of a call that begins with a flag.
    const isDue = (each: string): boolean => !this.#arrived.has(each) && !this.#left.has(each) && !each.includes(' -');
    while (!this.#ended.aborted && (await this.#running()).some(isDue)) await pause(realSurroundings, execMs, this.#ended);
    await this.#answering;
    return this.#lastLook !== undefined || this.#overtaken.has(call);
  }

  /** Settles like the outcome of a call, once the call may be answered. */
  async track<Value>(call: string, outcome: Promise<Value>, { isBackground, isWait }: CallFacts): Promise<Value> {
    if (!isWait) this.#open.add(outcome);
    try {
      return await outcome;
    } finally {
      this.#open.delete(outcome);
      if (this.#lastLook === undefined) {
        // Bash lets some commands with `&` keep their stdin, so a wait may always be the winner of a race.
        this.#answering = this.#lookAtAnswer(call, isBackground || isWait);
        await this.#answering;
      }
    }
  }

  async #lookAtAnswer(call: string, mayWin: boolean): Promise<void> {
    const running = await this.#running();
    const own = running.indexOf(call);
    for (const [at, each] of running.entries()) {
      if (mayWin) this.#losers.add(each);
      if (at !== own) this.#overtaken.add(each);
    }
  }

  /**
   * Called after the script has succeeded. Waits for the steps that have lost a race, because the socket that they use
   * closes with the script's run.
   *
   * @throws FatalTaskError if the script has left another call behind.
   */
  async demandAwaited(): Promise<void> {
    await this.#lastLook;
    this.#forgotten = [...this.#left].find((each) => !this.#losers.has(each));
    const error = this.error();
    if (error !== undefined) throw error;
    if (this.#open.size === 0) return;
    const closed = new AbortController();
    void Promise.allSettled(this.#open).then(() => closed.abort());
    await pause(realSurroundings, Infinity, closed.signal, this.#ended);
  }

  /** The error of `demandAwaited`. The steps that are killed after it fail with it too, or they would hide it. */
  error(): FatalTaskError | undefined {
    if (this.#forgotten === undefined) return undefined;
    const next = 'remove the & after that call, or add `wait`';
    return new FatalTaskError(`the script has ended without awaiting \`quorate step ${this.#forgotten}\`; ${next}`);
  }

  async #lookAfterExit(): Promise<void> {
    for (const waitMs of [0, execMs]) {
      if (this.#family?.hasGroup !== true) return;
      await pause(realSurroundings, waitMs, this.#ended);
      for (const call of await this.#running()) this.#left.add(call);
    }
  }

  async #running(): Promise<string[]> {
    const members = (await this.#family?.members()) ?? [];
    return members.flatMap(({ pid }) => stepCommand.exec(factsOf(pid)?.commandLine ?? '')?.[1] ?? []);
  }
}
