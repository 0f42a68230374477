import type { Command } from 'commander';
import { duration, wholeNumber } from '../../cli/arguments.ts';
import type { BenchProgress } from '../../bench/progress.ts';
import type { Context } from '../../cli/context.ts';
import { CliError, exitCodes } from '../../cli/errors.ts';
import { example } from '../../cli/example.ts';
import { wantsJson } from '../../cli/session.ts';

interface MembersFlags {
  readonly every: number;
  readonly clients: number;
  readonly seconds: number;
  readonly heartbeat: number;
  readonly electionTimeout: number;
}

export function addMembersBench(bench: Command, progress: BenchProgress): void {
  const { context } = progress;
  const members = bench
    .command('members')
    .description('grow from 1 to 3 to 5 nodes and shrink to 1 under load: lost writes and longest pause')
    .addHelpText('after', example('quorate bench members --clients 8'))
    .option('--clients <n>', 'number of clients with one write in flight each', wholeNumber(1, 256), 8)
    .option('--every <duration>', 'least time between two writes of a client, in milliseconds', duration, 0)
    .option('--seconds <n>', 'seconds between changes', wholeNumber(1, 3600), 3)
    .option('--heartbeat <duration>', "interval of the leader's heartbeats in milliseconds", duration, 100)
    .option('--election-timeout <duration>', 'time without a heartbeat until an election, in milliseconds', duration, 1000);
  members.action(progress.of((flags: MembersFlags) => benchMembers(flags, wantsJson(members, context), context)));
}

async function benchMembers(
  { clients, every: everyMs, seconds, heartbeat: heartbeatMs, electionTimeout: electionTimeoutMs }: MembersFlags,
  json: boolean,
  context: Context,
): Promise<void> {
  const members = await import('../../bench/members.ts');
  const print = (line: string): void => context.out(`${line}\n`);
  if (!json) print('nodes    seconds    writes  longest wait ms  repeated');
  const options = {
    executable: context.executable,
    clients,
    everyMs,
    secondsPerPhase: seconds,
    heartbeatMs,
    electionTimeoutMs,
    interrupt: context.interrupt,
  };
  const total = await members.benchMembers(options, (figures) => {
    const { phase, seconds: took, acknowledged, longestWaitMs, repeated } = figures;
    const cells = [
      took.toFixed(1).padStart(7),
      String(acknowledged).padStart(8),
      String(longestWaitMs).padStart(15),
      String(repeated).padStart(8),
    ];
    print(json ? JSON.stringify(figures) : `${phase.padEnd(7)}  ${cells.join('  ')}`);
  });
  print(
    json
      ? JSON.stringify(total)
      : `${total.acknowledged} acknowledged writes, ${total.lost} lost; election timeout ${electionTimeoutMs} ms`,
  );
  if (total.lost > 0) throw new CliError(exitCodes.unhealthy, `${total.lost} acknowledged writes are lost`);
}
