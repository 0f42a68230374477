import { writeFile } from 'node:fs/promises';
import { type Command, Option } from 'commander';
import { decisionsAnswer, epochAnswer } from '../../src/contract/answers/decisions.ts';
import { indexAnswer } from '../../src/contract/answers/general.ts';
import { itemOf, pageWith, pickFields } from '../../src/contract/lenient.ts';
import { type PageFlags, withPages } from '../cli/arguments.ts';
import type { Context } from '../cli/context.ts';
import { usageError } from '../cli/errors.ts';
import { example } from '../cli/example.ts';
import { exactTextOf, jsonOf, readText } from '../cli/payload.ts';
import { openSession } from '../cli/session.ts';

const decisionSchema = pickFields(itemOf(decisionsAnswer), 'proposal', 'kind', 'subject', 'epoch', 'index', 'ts');
const epochSchema = pickFields(epochAnswer, 'epoch', 'members', 'guarded');

/** Reads a certificate from a file. @throws CliError if it isn't JSON. */
export const readCertificate = async (path: string): Promise<unknown> => jsonOf(await readText(path), path);

interface EnactFlags {
  readonly cert?: string;
  readonly payload?: string;
  readonly subject?: string;
}

/** Commands about a certificate take its file as an argument. They also accept `--cert`, as other commands do. */
export const aboutCertificate = (command: Command): Command =>
  command.argument('[file]', 'the certificate, or --cert <file>').addOption(new Option('--cert <file>').hideHelp());

/** @throws CliError if no file is given. */
export function certificateFile(argument: string | undefined, flag: string | undefined): string {
  const file = flag ?? argument;
  if (file === undefined) throw usageError('no certificate is named', 'name its file');
  return file;
}

/** `vote enact`, `vote decisions`, `vote epoch`: carry out and list approved decisions. */
export function addDecisionCommands(vote: Command, context: Context): void {
  aboutCertificate(vote.command('enact').description('carry out an approved decision; a repeat changes nothing'))
    .option('--payload <text>', 'the payload of the vote: text, @file, or - for stdin (default none)')
    .option('--subject <subject>', 'item to carry out, if the vote had several')
    .addHelpText('after', example('quorate vote enact cert.json'))
    .action(async (file: string | undefined, { cert, payload: text, subject }: EnactFlags, command: Command) => {
      const { http, printer } = openSession(command, context);
      const payload = text === undefined ? undefined : await exactTextOf(text, context);
      const body = { subject, payload, certificate: await readCertificate(certificateFile(file, cert)) };
      const answer = await http.request('POST', '/v1/decisions', { body, isRepeatable: true });
      printer.value(answer, () => `carried out at index ${pickFields(indexAnswer, 'index').parse(answer).index}`);
    });
  withPages(vote.command('decisions').description('list decisions that were carried out, newest first'))
    .option('--kind <kind>', 'only those of this kind')
    .option('--subject <subject>', 'only those with this subject')
    .addHelpText('after', example('quorate vote decisions --kind membership'))
    .action(async (query: PageFlags & { readonly kind?: string; readonly subject?: string }, command: Command) => {
      const { http, printer, settings } = openSession(command, context);
      const answer = await http.request('GET', '/v1/decisions', { query: { ...query, consistency: settings.consistency } });
      const { items, cursor } = pageWith(decisionSchema).parse(answer);
      printer.rows(answer, items, ['INDEX', 'EPOCH', 'KIND', 'SUBJECT', 'PROPOSAL'], (one) => [
        String(one.index),
        String(one.epoch),
        one.kind,
        one.subject,
        one.proposal,
      ]);
      printer.more(cursor);
    });
  vote
    .command('epoch')
    .description('show the voting members; with a file, write the chain that proves them for `vote verify --chain`')
    .argument('[file]')
    .addHelpText('after', example('quorate vote epoch chain.json'))
    .action(async (file: string | undefined, _flags: unknown, command: Command) => {
      const { http, printer, settings } = openSession(command, context);
      const answer = await http.request('GET', '/v1/epoch', { query: { consistency: settings.consistency } });
      if (file !== undefined) await writeFile(file, `${JSON.stringify(answer, undefined, 2)}\n`);
      const { epoch, members, guarded } = epochSchema.parse(answer);
      printer.value(answer, () =>
        [
          `epoch ${epoch}, ${members.length} members${guarded ? '; their changes need a certificate' : ''}`,
          ...members.map((id) => `  ${id}`),
        ].join('\n'),
      );
    });
}
