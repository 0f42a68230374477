import { execFile } from 'node:child_process';
import { promisify } from 'node:util';
import type { Command } from 'commander';
import * as z from 'zod';
import { wholeNumber } from '../../daemon/cli/arguments.ts';
import type { Context } from '../../daemon/cli/context.ts';
import { CliError, exitCodes, interrupted } from '../../daemon/cli/errors.ts';
import { messageOf } from '../../src/core/errors.ts';
import { withCommit } from '../build/built-commit.ts';

/** Release 1.4.0. `upgrade next` skips no state version, so this must be the last release before this one. */
const previous = '3e28c3d7';

const door = z.object({ requests: z.number(), failures: z.number() });
const cost = z.object({ library: door, http: door, longestMs: z.number() });
const figuresSchema = cost.extend({ events: z.array(cost.extend({ event: z.string() })), notes: z.array(z.string()), lost: z.number() });

const textOf = ({ library, http, longestMs }: z.infer<typeof cost>): string =>
  `failed: ${library.failures} of ${library.requests} through the library, ${http.failures} of ${http.requests} over HTTP with a retry; longest pause ${longestMs} ms`;

/** `quorate bench ha upgrade` from the build of an earlier commit, with limits for its figures. */
export function addUpgradeBench(bench: Command, context: Context): void {
  bench
    .command('upgrade')
    .description('build a commit, and roll five of its daemons up to this build, back, and up again under load')
    .argument('[commit]', 'the earlier release', previous)
    .option('--rate <n>', 'maximum writes per second', wholeNumber(1, 10_000), 200)
    .action(async (commit: string, { rate }: { readonly rate: number }) => {
      const { executable, interrupt } = context;
      const { stdout } = await withCommit(commit, interrupt, (from) =>
        // The benchmark gets a Ctrl-C too, and stops its daemons.
        promisify(execFile)(process.execPath, [
          executable,
          'bench',
          'ha',
          'upgrade',
          '--from',
          from,
          '--rate',
          String(rate),
          '-o',
          'json',
        ]).catch((error: unknown) => {
          throw interrupt.aborted ? interrupted() : new CliError(exitCodes.unhealthy, messageOf(error).trim());
        }),
      );
      const { events, notes, lost, ...all } = figuresSchema.parse(JSON.parse(stdout));
      const lines = [...events, { event: 'together', ...all }].map((one) => `${one.event.padEnd(22)} ${textOf(one)}`);
      context.out(`${[...lines, `${lost} acknowledged writes lost`, ...notes].join('\n')}\n`);
      if (all.library.failures > 0 || all.http.failures > all.http.requests / 1000)
        throw new CliError(exitCodes.unhealthy, 'too many requests failed; the limits are 0 through the library, and 0.1 % over HTTP');
    });
}
