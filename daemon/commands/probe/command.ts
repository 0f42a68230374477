import type { Command } from 'commander';
import { durationFrom, wholeNumber } from '../../cli/arguments.ts';
import type { Context } from '../../cli/context.ts';
import { objectivePercent } from '../../cli/error-budget.ts';
import { example } from '../../cli/example.ts';
import { address } from '../../cli/metrics-port.ts';
import { openSession } from '../../cli/session.ts';
import type { ProbeFlags } from './probe.ts';

/** `probe`. */
export function addProbeCommand(program: Command, context: Context): void {
  program
    .command('probe')
    .description('write and read a key once a second, and count the rounds that fail or take longer than --timeout (default 1s)')
    .option('--listen <[host:]port>', 'serve /metrics for Prometheus there (default host: 127.0.0.1)', address)
    .option('--interval <duration>', 'time from one round to the next (default 1s)', durationFrom('10ms', '1m'))
    .option('--count <n>', 'end after so many rounds, with 8 if the objective is missed (default: until Ctrl-C)', wholeNumber(1, 1e9))
    .option('--duration <duration>', 'the same after this time', durationFrom('1s', '365d'))
    .option('--objective <percent>', 'share of the rounds that should succeed (default 99.99%)', objectivePercent)
    .option('--key <key>', 'the key to overwrite; several probes may share it', 'quorate-probe')
    .option('--quiet', 'print only the rounds that fail, and the summary')
    .addHelpText('after', example('quorate probe --listen 7601 --quiet'))
    .action(async (flags: ProbeFlags, command: Command) => {
      const { probe } = await import('./probe.ts');
      await probe(openSession(command, context), flags);
    });
}
