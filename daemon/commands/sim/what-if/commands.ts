import { type Command, InvalidArgumentError } from 'commander';
import { maxNodes } from '../../../../sim/plan/plan.ts';
import { duration, durationFrom, seedNumber, wholeNumber } from '../../../cli/arguments.ts';
import type { Context } from '../../../cli/context.ts';
import { example } from '../../../cli/example.ts';
import { writeNewFile } from '../../../cli/files.ts';
import { millisecondsIn } from '../../../../src/core/quantities.ts';
import { printerOf } from '../../../cli/session.ts';
import type { WhatIfFlags } from './flags.ts';

/** For commander: a duration that may be a fraction of a millisecond. */
function delay(text: string): number {
  const ms = millisecondsIn(text) ?? duration(text);
  if (ms > 10_000) throw new InvalidArgumentError('Expected a duration of at most 10s.');
  return ms;
}

function percentage(text: string): number {
  if (!/^(0|\d\d?(\.\d\d?)? ?%)$/.test(text)) throw new InvalidArgumentError('Expected a percentage below 100% such as 1% or 0.05%.');
  return Number.parseFloat(text);
}

function lostAgent(text: string, before: WhatIfFlags['loseAgent'] = []): WhatIfFlags['loseAgent'] {
  const [, agent = text, after = '0'] = /^(.+)@(\d[^@]*)$/.exec(text) ?? [];
  return [...before, { agent, afterMs: duration(after) }];
}

/** `sim what-if` and `sim import` (docs/guide/testing.md#what-if). */
export function addWhatIfCommands(sim: Command, context: Context): void {
  sim
    .command('what-if')
    .description('measure a cluster with your timeouts, network and disks, or replay an incident or a log with changes')
    .argument('[source]', 'a scenario, a record for `sim import`, or a file of `audit export` (default: the leader is lost)')
    .optionsGroup('For a cluster, scenario or record:')
    .option('--heartbeat <duration>', "interval of the leader's heartbeats (default 100ms)", duration)
    .option('--election <duration>', 'election timeout (default 1s)', duration)
    .option('--rtt <duration>', 'round trip between any two nodes (default: about 1ms)', delay)
    .option('--loss <percent>', 'packets that are lost, and sent again by TCP (default 0%)', percentage)
    .option('--fsync <duration>', 'time of a synced write (default: about 0.3ms)', delay)
    .option('--nodes <n>', 'number of nodes (default 3; not for a record)', wholeNumber(3, maxNodes))
    .option('--seeds <n>', 'trials of each kind (default 100; 10 for a scenario or record)', wholeNumber(1, 100_000))
    .option('--seed <n>', 'the first seed (default 1)', seedNumber)
    .option('--calm <duration>', 'simulated time without faults, to count needless elections (default 5m)', durationFrom('1s', '7d'))
    .optionsGroup('For a log:')
    .option('--strategy <name>', 'strategy of all queues')
    .option('--lease <duration>', 'lease of all tasks', durationFrom('100ms', '1d'))
    .option('--lose-agent <name[@duration]>', 'an agent that dies this long after the first submission; may be repeated', lostAgent)
    .option('--from <index>', 'count only tasks that were submitted after this log index', wholeNumber(0, 2 ** 52))
    .option('--to <index>', 'count only tasks that were submitted up to this log index', wholeNumber(0, 2 ** 52))
    .addHelpText('after', example('quorate sim what-if --heartbeat 50ms --election 300ms --rtt 80ms --loss 1% --fsync 20ms'))
    .action(async (source: string | undefined, flags: WhatIfFlags, command: Command) =>
      (await import('./what-if.ts')).whatIf(source, flags, context, printerOf(command, context)),
    );
  sim
    .command('import')
    .description('make a scenario of the splits and crashes that a live cluster has recorded')
    .argument('<file>', 'written by `quorate debug bundle`, or by `quorate partition history -o json`; - for stdin')
    .option('--last <duration>', 'only the faults of this time before the record was taken', duration)
    .option('--out <file>', 'new file for the scenario (default: stdout)')
    .addHelpText('after', example('quorate sim import incident.json --out incident.txt'))
    .action(async (path: string, { last, out }: { readonly last?: number; readonly out?: string }, command: Command) => {
      const [{ readRecord }, { imported }] = await Promise.all([
        import('../../../cli/record-file.ts'),
        import('../../../sim/incident-record.ts'),
      ]);
      const printer = printerOf(command, context);
      const scenario = imported(await readRecord(path, context), path, last);
      if (out !== undefined) await writeNewFile(out, scenario);
      printer.value({ scenario, file: out }, () =>
        out === undefined ? scenario : `wrote ${out}; next: quorate sim what-if ${out} --election 2s`,
      );
    });
}
