import type { Command } from 'commander';
import { machinesAnswer } from '../../../src/contract/answers/machines.ts';
import type { Context } from '../../cli/context.ts';
import { CliError, exitCodes, usageError, withStep } from '../../cli/errors.ts';
import { example } from '../../cli/example.ts';
import { openSession, type Session } from '../../cli/session.ts';
import { readMembership } from '../../machine/home.ts';
import { ownContextName } from '../../machine/own-context.ts';

/** `machine list` and `machine revoke`. */
export function addMachineCommands(program: Command, context: Context): void {
  const machine = program.command('machine').description('list and revoke the machines of a cluster');

  machine
    .command('list')
    .description('list the machines, with their rights and their agents')
    .addHelpText('after', example('quorate machine list'))
    .action(async (_flags: unknown, command: Command) => {
      const { http, printer, settings } = openSession(command, context);
      const answer = machinesAnswer.parse(await http.request('GET', '/v1/machines', { query: { consistency: settings.consistency } }));
      printer.rows(answer, answer.items, ['NAME', 'ROLE', 'URL', 'MAY', 'AGENTS'], ({ name, role, http: url = '-', scopes, agents }) => [
        name,
        role,
        url,
        scopes.join(',') || '-',
        String(agents.length),
      ]);
    });

  machine
    .command('revoke')
    .description("revoke another machine's tokens, and remove its node from the cluster")
    .argument('<name>')
    .addHelpText('after', example('quorate machine revoke desk'))
    .action((name: string, _flags: unknown, command: Command) => revoke(name, openSession(command, context)));
}

async function revoke(name: string, { http, printer, cluster, context: { env } }: Session): Promise<void> {
  if (cluster.context !== undefined && cluster.context === ownContextName(env) && (await readMembership(env))?.name === name)
    throw usageError(`${name} is this machine`, 'run `quorate leave`');
  const found = machinesAnswer.parse(await http.request('GET', '/v1/machines')).items.find((each) => each.name === name);
  if (found === undefined) throw new CliError(exitCodes.notFound, `there is no machine ${name}`, '`quorate machine list` shows them');
  // The tokens go first, because the cluster may be unable to spare the node now.
  await http.request('DELETE', `/v1/machines/${encodeURIComponent(name)}/tokens`);
  if (found.http !== undefined)
    await http.request('DELETE', `/v1/members/${encodeURIComponent(name)}`).catch((error: unknown) => {
      if (!(error instanceof CliError)) throw error;
      throw withStep(
        error,
        `run \`quorate member remove ${name}\``,
        `the tokens of ${name} are revoked, but its node is still a member: ${error.message}`,
      );
    });
  printer.value({ revoked: name }, () => `${name} is revoked`);
}
