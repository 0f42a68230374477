import { hash } from 'node:crypto';
import { rm, writeFile } from 'node:fs/promises';
import type { Command } from 'commander';
import * as z from 'zod';
import { askForSecret, checkOwnNodes, putSecret, readSecret, type SecretRequest } from '../../src/client/calls/sealing.ts';
import { codeOf } from '../../src/core/errors.ts';
import { durationFrom } from '../cli/arguments.ts';
import type { Context } from '../cli/context.ts';
import { forPeople, usageError } from '../cli/errors.ts';
import { example } from '../cli/example.ts';
import { exactTextOf, jsonOf, readText } from '../cli/payload.ts';
import { openSession } from '../cli/session.ts';
import { readSettings } from '../cli/user-file.ts';
import { needingVotes } from './vote/fourth-voter.ts';
import { whereToCast } from './vote/own-ballot.ts';
import { castCommand } from './vote/vote-text.ts';
import { secretsSchema } from '../cli/answers/secrets.ts';

const requestSchema = z.object({
  name: z.string(),
  vote: z.string(),
  payload: z.string(),
  publicKey: z.string(),
  privateKey: z.string(),
});

interface PutFlags {
  readonly genesis?: string;
  readonly allowUnguarded?: boolean;
}

/** Longest wait of `secret get --wait`, unless --timeout is given. */
const maxWaitMs = 60_000;
const pathOf = (name: string): string => `/v1/secrets/${encodeURIComponent(name)}`;
const requestFile = (name: string): string => `${name}.secret-request`;

/** `secret …`: values that no node can read, and that are released only after a vote. */
export function addSecretCommands(program: Command, context: Context): void {
  const secret = program.command('secret').description('values that can be read only after a vote, and that no node knows');
  secret
    .command('put')
    .description('encrypt a value here and store it; F + 1 members together hold its key')
    .argument('<name>')
    .argument('<value>', '@file, or - for stdin')
    .option('--genesis <file>', "the cluster's genesis.json, which proves who the members are (default: that of the context in use)")
    .option('--allow-unguarded', 'store it although the voters change without a vote, so that join tokens are enough to read it')
    .addHelpText('after', example('quorate secret put db-password @password.txt'))
    .action(async (name: string, source: string, flags: PutFlags, command: Command) => {
      if (source !== '-' && !source.startsWith('@'))
        throw usageError(
          'a value in an argument is visible to other users and stays in the history',
          'name its file with @, or use - and stdin',
        );
      const session = openSession(command, context);
      const { http, at, settings, printer, voters, genesis: known } = session;
      const genesis = flags.genesis ?? known;
      if (genesis === undefined) await forPeople(Promise.try(checkOwnNodes, settings.endpoints));
      const value = await exactTextOf(source, context);
      if (voters?.hasMemory === true) await voters.start();
      const nodes = (voters?.nodes.endpoints ?? settings.endpoints).map((url) => at(url));
      const trust = genesis === undefined ? {} : { genesis: await readText(genesis), nodes };
      const stored = await needingVotes(
        session,
        forPeople(putSecret(http, name, value, { ...trust, allowUnguarded: flags.allowUnguarded })),
      );
      printer.value(
        { name, ...stored },
        () => `${name} is stored at version ${stored.version}; ${stored.holders} members hold a share of its key`,
      );
    });
  addReading(secret, context);
  secret
    .command('list')
    .description('list secrets, and which of them have a problem')
    .addHelpText('after', example('quorate secret list'))
    .action(async (_flags: unknown, command: Command) => {
      const { http, printer, settings } = openSession(command, context);
      const answer = await http.request('GET', '/v1/secrets', { query: { consistency: settings.consistency } });
      printer.rows(answer, secretsSchema.parse(answer).items, ['NAME', 'VERSION', 'KIND', 'PROBLEM'], (one) => [
        one.name,
        String(one.version),
        one.sealed ? 'sealed' : 'plain',
        one.problem ?? '',
      ]);
    });
  secret
    .command('delete')
    .description('delete a secret')
    .argument('<name>')
    .addHelpText('after', example('quorate secret delete db-password'))
    .action(async (name: string, _flags: unknown, command: Command) => {
      const { http, printer } = openSession(command, context);
      const answer = await http.request('DELETE', pathOf(name));
      printer.value(answer, () => `${name} is deleted`);
    });
}

/** `secret ask` and `secret get`. The request between them, with the recipient's private key, is a file here. */
function addReading(secret: Command, context: Context): void {
  secret
    .command('ask')
    .description('open the vote on reading a secret; the request and its private key stay in a file here')
    .argument('<name>')
    .option('--open-for <duration>', 'time to vote (default 10m)', durationFrom('100ms', '7d'))
    .addHelpText('after', example('quorate secret ask db-password'))
    .action(async (name: string, { openFor }: { readonly openFor?: number }, command: Command) => {
      const session = openSession(command, context);
      const { http, printer } = session;
      if ((await requestOf(name)) !== undefined)
        throw usageError(`${requestFile(name)} is here already`, `use it with \`quorate secret get ${name}\`, or delete it first`);
      const request = await needingVotes(session, forPeople(askForSecret(http, name, openFor)));
      await writeFile(requestFile(name), `${JSON.stringify(request, undefined, 2)}\n`, { mode: 0o600, flag: 'wx' });
      // A dishonest node may name a vote for a reader of its own.
      const payloadDigest = hash('sha256', request.payload);
      const asked = { kind: 'secret-unlock', subject: `secret:${name}`, payload: request.payload };
      printer.value({ name, vote: request.vote, publicKey: request.publicKey, payloadDigest }, () =>
        [
          `vote ${request.vote} decides whether the key ${request.publicKey} may read ${name}`,
          whereToCast(session, castCommand(request.vote, 'approve', asked)),
          `Then, in this directory: quorate secret get ${name}`,
        ].join('\n'),
      );
    });
  secret
    .command('get')
    .description('print a secret that the members have approved for you; deletes the request')
    .argument('<name>')
    .option('--wait', 'wait for the members to decide')
    .addHelpText('after', example('quorate secret get db-password --wait'))
    .action(async (name: string, { wait = false }: { readonly wait?: boolean }, command: Command) => {
      const { http, printer, settings } = openSession(command, context);
      const request = await requestOf(name);
      if (request === undefined) {
        // Secrets from before state version 2 are in clear text: every client reads them while they are unlocked.
        const { value } = z.object({ value: z.unknown() }).parse(await http.request('GET', pathOf(name)));
        if (typeof value === 'string') return printer.exact({ name, value }, () => value);
        throw usageError(`${requestFile(name)} is not in this directory`, `ask the members first: quorate secret ask ${name}`);
      }
      if (wait) printer.note(`The secret comes once the members have approved; see \`quorate vote get ${request.vote}\``);
      const value = await forPeople(readSecret(http, request, wait ? (settings.givenTimeoutMs ?? maxWaitMs) : undefined));
      printer.exact({ name, value }, () => value);
      return rm(requestFile(name), { force: true });
    });
}

async function requestOf(name: string): Promise<SecretRequest | undefined> {
  const file = requestFile(name);
  try {
    return requestSchema.parse(jsonOf(await readSettings(file), file));
  } catch (error) {
    if (codeOf(error) === 'ENOENT') return undefined;
    throw error;
  }
}
