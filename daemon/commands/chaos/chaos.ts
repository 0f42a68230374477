import { type Command, InvalidArgumentError, Option } from 'commander';
import { durationFrom, list, wholeNumber } from '../../cli/arguments.ts';
import type { Context } from '../../cli/context.ts';
import { defaultObjective, objectivePercent, percentFrom } from '../../cli/error-budget.ts';
import { example } from '../../cli/example.ts';
import { bytesIn, isBareNumber, percentIn } from '../../../src/core/quantities.ts';
import { openSession } from '../../cli/session.ts';
import type { ChaosFlags } from './experiment.ts';

/** For commander: `256MB`, `1GB`, or a number of megabytes. */
function megabytes(text: string): number {
  const size = Math.round((bytesIn(isBareNumber(text) ? `${text}MB` : text) ?? 0) / 2 ** 20);
  if (!(size >= 4 && size <= 65_536)) throw new InvalidArgumentError('Expected a size from 4MB to 64GB, such as 256MB.');
  return size;
}

const peersFlag = ['--from <nodes>', 'comma-separated nodes at the other end of the links (default: all others)', list] as const;

/** `chaos`: a command for each kind of fault, `status` and `stop`. */
export function addChaosCommands(program: Command, context: Context): void {
  const chaos = program.command('chaos').description('put faults on a running cluster whose nodes have allow-chaos = true');
  const fault = (kind: string, description: string): Command =>
    chaos
      .command(kind)
      .description(description)
      .argument('<nodes...>', 'names of members, leader, follower, or region:NAME')
      .addOption(new Option('--for <duration>', 'how long the fault lasts').argParser(durationFrom('100ms', '15m')).default(10_000, '10s'))
      .addOption(
        new Option('--budget <percent>', "take the fault back once this share of a month's error budget is spent, and exit with 8")
          .argParser(percentFrom(0.01, 100))
          .default(0.05, '5%'),
      )
      .addOption(
        new Option('--objective <percent>', 'share of a month in which writes must succeed; the rest is the error budget')
          .argParser(objectivePercent)
          .default(defaultObjective, '99.99%'),
      )
      .action(async (nodes: readonly string[], flags: ChaosFlags, command: Command) => {
        const { experiment } = await import('./experiment.ts');
        await experiment(kind, nodes.flatMap(list), flags, openSession(command, context));
      });

  fault('kill', 'kill nodes (SIGKILL); they start again at the end, or when their service manager restarts them').addHelpText(
    'after',
    example('quorate chaos kill leader --for 10s --budget 1%'),
  );
  fault('pause', 'freeze nodes: their connections stay open, and they answer nothing').addHelpText(
    'after',
    example('quorate chaos pause follower --for 30s'),
  );
  fault('cut', 'drop the frames between these nodes and the others; clients still reach them')
    .addHelpText('after', example('quorate chaos cut region:eu-west --for 1m'))
    .option(...peersFlag)
    .addOption(new Option('--direction <way>', 'the frames of these nodes to drop').choices(['both', 'in', 'out']).default('both'));
  fault('delay', 'delay the frames that these nodes get from the others')
    .addHelpText('after', example('quorate chaos delay node-2 node-3 --by 200ms'))
    .option(...peersFlag)
    .addOption(new Option('--by <duration>', 'time added to each round trip').argParser(durationFrom('1ms', '10s')).default(100, '100ms'));
  fault('memory', "take memory from the nodes' heaps, and never more than half of what the machine has free")
    .addHelpText('after', example('quorate chaos memory leader --size 1GB'))
    .addOption(new Option('--size <size>', 'how much on each node').argParser(megabytes).default(256, '256MB'));
  fault('processor', "keep the nodes' event loops busy")
    .addHelpText('after', example('quorate chaos processor leader --percent 90'))
    .option('--percent <n>', 'share of the time', wholeNumber(1, 95, percentIn), 80);
  fault('disk', 'let nodes find no free space on their disks; nothing is written to fill them').addHelpText(
    'after',
    example('quorate chaos disk node-2'),
  );

  chaos
    .command('status')
    .description('show which nodes allow faults, and the faults that they have')
    .addHelpText('after', example('quorate chaos status'))
    .action(async (_flags: unknown, command: Command) => (await import('./members.ts')).showFaults(openSession(command, context)));
  chaos
    .command('stop')
    .description('take back the faults of all nodes that answer, whichever command began them')
    .addHelpText('after', example('quorate chaos stop'))
    .action(async (_flags: unknown, command: Command) => (await import('./members.ts')).stopFaults(openSession(command, context)));
}
