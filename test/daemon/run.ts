import { createProgram } from '../../daemon/program.ts';
import type { Context } from '../../daemon/cli/context.ts';
import { reportFailure } from '../../daemon/cli/report.ts';

/** The context of a command without environment variables, terminal and stdin. */
export const testContext = (parts: Pick<Context, 'out' | 'err'> & Partial<Context>): Context => ({
  env: {},
  executable: '',
  interrupt: new AbortController().signal,
  blocking: (job) => job(),
  stdinIsTerminal: false,
  stdoutIsTerminal: false,
  stderrIsTerminal: false,
  readStdin: () => Promise.resolve(''),
  readLine: () => Promise.resolve(''),
  onStdinText: () => {},
  onStdinEnd: () => {},
  ...parts,
});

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
  const context = testContext({
    out: (text) => {
      written.out += text;
    },
    err: (text) => {
      written.err += text;
    },
    ...parts,
  });
  const program = await createProgram(context, args);
  try {
    await program.parseAsync(args, { from: 'user' });
    return { code: 0, ...written };
  } catch (error) {
    return { code: reportFailure(error, program, args, context), ...written };
  }
}
