import type { Context } from '../cli/context.ts';
import { interrupted } from '../cli/errors.ts';

/** In a file or a pipe, a step that goes on gets a further line after so many seconds. */
const repeatSeconds = 5;
const clearLine = '\r\x1b[K';

/** A process runs one benchmark at a time. */
let step = '';

/** Names what the benchmark does from now on. It only stores the text, so a measurement may call it often. */
export function announce(text: string): void {
  step = text;
}

/** Shows on stderr how long a benchmark has run, and its step. In a terminal, that is one line which changes. */
export class BenchProgress {
  /** For the benchmark. Its figures don't mix with that line, and none is printed after a signal has cut it short. */
  readonly context: Context;
  readonly #outer: Context;

  constructor(outer: Context) {
    this.#outer = outer;
    const out = (text: string): void => {
      this.#clear();
      if (!outer.interrupt.aborted) outer.out(text);
    };
    this.context = { ...outer, out };
  }

  /** Wraps the action of a command. After a signal it ends as interrupted, whatever the signal has broken in it. */
  of<Args extends unknown[]>(action: (...args: Args) => Promise<void>): (...args: Args) => Promise<void> {
    return async (...args) => {
      const { interrupt } = this.#outer;
      const timer = this.#start();
      try {
        await action(...args);
      } catch (error) {
        if (!interrupt.aborted) throw error;
      } finally {
        clearInterval(timer);
        this.#clear();
      }
      if (interrupt.aborted) throw interrupted();
    };
  }

  #start(): NodeJS.Timeout {
    const { err, interrupt, stderrIsTerminal } = this.#outer;
    const beganMs = performance.now();
    let shown = { step: '', seconds: 0 };
    announce('starting');
    return setInterval(() => {
      const now = { step: interrupt.aborted ? 'stopping' : step, seconds: Math.round((performance.now() - beganMs) / 1000) };
      if (!stderrIsTerminal && now.step === shown.step && now.seconds < shown.seconds + repeatSeconds) return;
      shown = now;
      const line = `[${now.seconds} s] ${now.step}`;
      err(stderrIsTerminal ? clearLine + line : `${line}\n`);
    }, 1000).unref();
  }

  #clear(): void {
    if (this.#outer.stderrIsTerminal) this.#outer.err(clearLine);
  }
}
