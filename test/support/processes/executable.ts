import { execFile } from 'node:child_process';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { exitCodes } from '../../../daemon/cli/errors.ts';
import { untilSlowly } from '../polling.ts';
import { runWith } from './run.ts';

const execute = promisify(execFile);
export const executable = fileURLToPath(new URL('../../../../bin/quorate.js', import.meta.url));

export interface Outcome {
  readonly code: number;
  readonly stdout: string;
  readonly stderr: string;
}

/** Runs the real executable to its end. */
export async function quorate(...args: string[]): Promise<Outcome> {
  try {
    const { stdout, stderr } = await execute(process.execPath, [executable, ...args], { env: { ...process.env, NO_COLOR: '1' } });
    return { code: 0, stdout, stderr };
  } catch (error) {
    const { code, stdout, stderr } = error as { code: number; stdout: string; stderr: string };
    return { code, stdout, stderr };
  }
}

/** Runs a command line inside this process, which saves the start of the executable. Its daemons are real processes. */
export async function inProcess(...args: string[]): Promise<Outcome> {
  const { code, out, err } = await runWith({ executable }, ...args);
  return { code, stdout: out, stderr: err };
}

/** Repeats a command line while the cluster is unavailable, as in an election. */
export const servedCommand = (...args: string[]): Promise<Outcome> =>
  untilSlowly(`\`${args.join(' ')}\` to be served`, async () => {
    const outcome = await inProcess(...args);
    return outcome.code === exitCodes.unavailable || outcome.code === exitCodes.timeout ? undefined : outcome;
  });
