import type { Command } from 'commander';
import { duration } from '../../cli/arguments.ts';
import type { Context } from '../../cli/context.ts';
import { example } from '../../cli/example.ts';
import { openSession } from '../../cli/session.ts';
import { readCertificate } from '../decision.ts';
import { switchOver } from '../../dr/switchover.ts';

interface SwitchoverFlags {
  readonly to: string;
  readonly within?: number;
  readonly cert?: string;
}

/** `dr switchover`. */
export function addSwitchover(dr: Command, context: Context): void {
  dr.command('switchover')
    .description('move the cluster to another region as planned: the layout, the leader, then the voters; nothing is lost')
    .requiredOption('--to <region>', 'the region that is to lead')
    .option('--within <duration>', 'time limit; the same command goes on where it stopped (default 2m)', duration)
    .option('--cert <file>', 'certificate that approves the next exchange of voters, where one is required')
    .addHelpText('after', example('quorate dr switchover --to eu-central'))
    .action(async ({ to, within = 120_000, cert }: SwitchoverFlags, command: Command) => {
      const session = openSession(command, context);
      const certificate = cert === undefined ? undefined : await readCertificate(cert);
      const { layout, members } = await switchOver(session, to, certificate, within);
      const leader = members.find(({ isLeader }) => isLeader)?.name;
      const voters = members.filter(({ role }) => role === 'voter').map(({ name }) => name);
      session.printer.value(
        { region: to, layout, leader, voters },
        () => `${leader} leads in region ${to}; the voters are ${voters.join(', ')}`,
      );
    });
}
