import type { Command } from 'commander';
import { machinesAnswer } from '../../../src/contract/answers/machines.ts';
import { clientTokensAnswer } from '../../../src/contract/answers/tokens.ts';
import { lenient } from '../../../src/contract/lenient.ts';
import { tokenIdIn, tokensEndingWith } from '../../../src/state/tokens.ts';
import type { Context } from '../../cli/context.ts';
import { CliError, exitCodes, usageError, withStep } from '../../cli/errors.ts';
import { example } from '../../cli/example.ts';
import { ApiError } from '../../cli/http.ts';
import { openSession, type Session } from '../../cli/session.ts';
import { announce, printOutcome, toleranceNow, vantageOf } from '../../machine/departure.ts';
import { readMembership } from '../../machine/home.ts';
import { isOwnCluster } from '../../machine/own-context.ts';
import { readCertificate } from '../decision.ts';
import { certificateFlag } from './node-flags.ts';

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
    .description("revoke another machine's tokens and those that it has created, and remove its node")
    .argument('<name>')
    .option(...certificateFlag)
    .addHelpText('after', example('quorate machine revoke desk'))
    .action((name: string, { cert }: { readonly cert?: string }, command: Command) => revoke(name, cert, openSession(command, context)));
}

async function revoke(name: string, cert: string | undefined, session: Session): Promise<void> {
  const { http, printer, cluster, settings, context } = session;
  const { env } = context;
  if (isOwnCluster(cluster, env) && (await readMembership(env))?.name === name)
    throw usageError(`${name} is this machine`, 'run `quorate leave`');
  const body = cert === undefined ? undefined : { certificate: await readCertificate(cert) };
  const found = machinesAnswer.parse(await http.request('GET', '/v1/machines')).items.find((each) => each.name === name);
  const tokens = lenient(clientTokensAnswer).parse(await http.request('GET', '/v1/tokens')).items;
  const ending = tokensEndingWith(name, tokens);
  const own = tokens.find(({ id }) => id === tokenIdIn(settings.token ?? ''));
  if (own?.machine === name)
    throw usageError(`this is the token of ${name} itself`, 'run `quorate up --admin` on another voter, and revoke it there');
  await announce({ name, goes: 'machine' }, session);
  const made = ending.filter((id) => tokens.some((token) => token.id === id && token.machine !== name));
  if (made.length > 0) printer.note(`The tokens that ${name} has created end too: ${made.join(', ')}.`);
  const endTokens = (): Promise<unknown> =>
    http.request('DELETE', `/v1/machines/${encodeURIComponent(name)}/tokens`).catch((error: unknown) => {
      if (!(error instanceof ApiError) || error.code !== 'not_found') throw error;
      // A member that has no token is gone with its node.
      if (found === undefined) throw new CliError(exitCodes.notFound, error.message, '`quorate machine list` shows them');
    });
  // The tokens go first, because the cluster may be unable to spare the node now. But the caller's may be among them.
  const endsOwn = own !== undefined && ending.includes(own.id);
  if (!endsOwn) await endTokens();
  if (found?.http !== undefined)
    await http.request('DELETE', `/v1/members/${encodeURIComponent(name)}`, { body }).catch((error: unknown) => {
      if (!(error instanceof CliError) || endsOwn) throw error;
      const why = `the tokens of ${name} are revoked, but its node is still a member: ${error.message}`;
      throw withStep(error, `repeat this, or run \`quorate member remove ${name}\``, why);
    });
  const tolerance = await toleranceNow(vantageOf(session), name);
  if (endsOwn) await endTokens();
  printOutcome(printer, { revoked: name, tokens: ending }, `${name} is revoked`, tolerance);
  if (endsOwn)
    printer.note(`That has ended the token ${own.id}, with which you asked. For a new one, run \`quorate up --admin\` on a voter.`);
}
