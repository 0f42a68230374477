import type { Command } from 'commander';
import { clientTokenAnswer, clientTokensAnswer } from '../../src/contract/answers/tokens.ts';
import { pickFields } from '../../src/contract/lenient.ts';
import { isOperatorToken, scopes } from '../../src/state/tokens.ts';
import { durationFrom, someOf } from '../cli/arguments.ts';
import type { Context } from '../cli/context.ts';
import { usageError } from '../cli/errors.ts';
import { example } from '../cli/example.ts';
import { ApiError } from '../cli/http.ts';
import { openOperatorSession, openSession } from '../cli/session.ts';

interface CreateFlags {
  readonly can: readonly string[];
  readonly id?: string;
  readonly agent?: string;
  readonly swarm?: string;
  readonly keys?: string;
  readonly ttl?: number;
  readonly dataDir?: string;
}

const tokensSchema = pickFields(clientTokensAnswer, 'items');

/** An operator is an administrator only while no token is one. */
const lockedOutAdvice =
  "use an administrator's token; if all are lost, restart this node with --operator-admin true and retry (docs/security.md)";

/** `token create`, `list`, `revoke`: who may use client ports. */
export function addTokenCommands(program: Command, context: Context): void {
  const token = program.command('token').description('tokens of clients, for nodes with auth = "token"');

  token
    .command('create')
    .description('print a new token; the cluster keeps only its hash')
    .requiredOption('--can <scopes>', `comma-separated rights: ${scopes.join(', ')}`, someOf(scopes))
    .option('--id <name>', 'name of the token in lists and in the log (default: random)')
    .option('--agent <pattern>', 'only as agents of this name, in which * stands for any text')
    .option('--swarm <name>', 'only for tasks and agents of this swarm')
    .option('--keys <prefix>', 'only for keys that begin with this')
    .option('--ttl <duration>', 'lifetime of the token (default: until it is revoked)', durationFrom('1s', '365d'))
    .option('--data-dir <dir>', "if the cluster has no administrator's token: data directory of a voter, to ask as its operator")
    .addHelpText('after', example("quorate token create --can work --agent 'reviewer-*' --ttl 30d"))
    .action(async ({ can, agent, ttl, id, swarm, keys, dataDir }: CreateFlags, command: Command) => {
      const { http, printer, settings } = (dataDir === undefined ? openSession : openOperatorSession)(command, context);
      const body = { scopes: can, id, agents: agent, swarm, keys, ttlMs: ttl };
      const answer = await http.request('POST', '/v1/tokens', { body }).catch((error: unknown) => {
        if (!(error instanceof ApiError && error.code === 'forbidden' && isOperatorToken(settings.token))) throw error;
        throw new ApiError(error.code, error.message, error.status, { next: lockedOutAdvice, cause: error });
      });
      printer.value(answer, () => pickFields(clientTokenAnswer, 'token').parse(answer).token);
    });

  token
    .command('list')
    .description('list the tokens, by their ids')
    .addHelpText('after', example('quorate token list'))
    .action(async (_flags: unknown, command: Command) => {
      const { http, printer, settings } = openSession(command, context);
      const answer = await http.request('GET', '/v1/tokens', { query: { consistency: settings.consistency } });
      const { items } = tokensSchema.parse(answer);
      printer.rows(answer, items, ['ID', 'CAN', 'AGENTS', 'SWARM', 'KEYS', 'EXPIRES', 'CREATED BY'], (one) => [
        one.id,
        one.scopes.join(','),
        one.agents ?? '-',
        one.swarm ?? '-',
        one.keys ?? '-',
        one.expires ?? '-',
        one.creator ?? '-',
      ]);
    });

  token
    .command('revoke')
    .description('end a token at once')
    .argument('[id]')
    .option('--all', "end all tokens in one step, yours too; a voter's operator.token then creates the next")
    .addHelpText('after', example('quorate token revoke ci'))
    .action(async (id: string | undefined, { all = false }: { readonly all?: boolean }, command: Command) => {
      if (all === (id !== undefined)) throw usageError('name either one token or --all', '`quorate token list` shows the ids');
      const { http, printer } = openSession(command, context);
      if (id !== undefined)
        return printer.value(await http.request('DELETE', `/v1/tokens/${encodeURIComponent(id)}`), () => `${id} is revoked`);
      printer.value(await http.request('POST', '/v1/tokens/revoke'), () => 'all tokens of clients are revoked');
      printer.note('Next, at a voter: quorate token create --can admin --ttl 30d --data-dir DIR');
      return printer.note('If there are several cells, give that token to the others (docs/deploy.md, "Running cells")');
    });
}
