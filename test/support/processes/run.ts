import { bareContext, type Context } from '../../../daemon/cli/context.ts';
import { reportFailure } from '../../../daemon/cli/report.ts';
import { createProgram } from '../../../daemon/program.ts';
import { anySignal } from '../../../src/core/abort-signals.ts';

export interface Ended {
  readonly code: number;
  readonly out: string;
  readonly err: string;
}

/** Runs a command line inside this process. */
export const run = (...args: string[]): Promise<Ended> => runWith({}, ...args);

/** The same in a given context. */
export async function runWith(parts: Partial<Context>, ...args: string[]): Promise<Ended> {
  const written = { out: '', err: '' };
  // Stands for the exit of the process, which ends a command's work in the background.
  const exit = new AbortController();
  const context = bareContext({
    out: (text) => {
      written.out += text;
    },
    err: (text) => {
      written.err += text;
    },
    ...parts,
    interrupt: parts.interrupt === undefined ? exit.signal : anySignal(parts.interrupt, exit.signal),
  });
  const program = await createProgram(context, args);
  try {
    await program.parseAsync(args, { from: 'user' });
    return { code: 0, ...written };
  } catch (error) {
    return { code: reportFailure(error, program, args, context), ...written };
  } finally {
    exit.abort();
  }
}
