import { writeFile } from 'node:fs/promises';
import { type Command, Option } from 'commander';
import { partitionAnswer } from '../../../src/contract/answers/partition.ts';
import { pageWith, pickFields } from '../../../src/contract/lenient.ts';
import { messageOf } from '../../../src/core/errors.ts';
import { membersSchema } from '../../cli/answers/status.ts';
import { choiceIn, type PageFlags, withPages } from '../../cli/arguments.ts';
import type { Context } from '../../cli/context.ts';
import { CliError, exitCodes, usageError } from '../../cli/errors.ts';
import { example } from '../../cli/example.ts';
import { exactTextOf } from '../../cli/payload.ts';
import { openSession, operatorFlag, type Session } from '../../cli/session.ts';
import { wholeVoteId } from '../../cli/short-ids.ts';
import { addDecisionCommands } from '../decision.ts';
import { addWatch } from '../events.ts';
import { needingVotes } from './fourth-voter.ts';
import { openBallotSession, whereToCast } from './own-ballot.ts';
import { isRejection, withVoteTerms } from './terms.ts';
import { ballotQuestion, castCommand, voteSchema, voteText } from './vote-text.ts';
import { addEvidence, addVerify } from './vote-verify.ts';

/** `vote …`: Byzantine fault-tolerant votes. */
export function addVoteCommands(program: Command, context: Context): void {
  const vote = program.command('vote').description('Byzantine fault-tolerant votes');

  addOpening(vote, context);
  addReading(vote, context);
  addWatch(vote, context, 'vote', 'quorate vote watch -o ndjson');
  addDecisionCommands(vote, context);
  addVerify(vote, context);
  addEvidence(vote, context);
}

interface OpenFlags {
  readonly kind?: string;
  readonly payload?: string;
  readonly options?: readonly string[];
  readonly minSupport?: number;
  readonly openFor?: number;
  readonly wait?: boolean;
  readonly cert?: string;
  readonly expect?: string;
}

/** Maximum time of one waiting request. */
const maxWaitMs = 30_000;
const pathOf = (id: string): string => `/v1/votes/${encodeURIComponent(id)}`;

function addOpening(vote: Command, context: Context): void {
  const open = vote
    .command('open')
    .description('open a vote')
    .addHelpText(
      'after',
      example('quorate vote open deploy:web --kind deploy --payload @manifest.json --open-for 10m --wait --cert cert.json'),
    )
    .argument('<subject>');
  withVoteTerms(open, '5s')
    .option('--wait', 'wait for the certificate and write it to --cert; exit 7 if the voters reject, or no option wins')
    .option('--cert <file>', 'where --wait writes the certificate (default cert-<first digits of the id>.json)')
    .option('--expect <option>', 'with --wait: exit 0 only for this outcome, even if it is reject');
  open.action(
    async (subject: string, { wait = false, cert, payload, expect, openFor: timeoutMs, ...flags }: OpenFlags, command: Command) => {
      const session = openSession(command, context);
      if (expect !== undefined && !wait) throw usageError('--expect needs the outcome', 'add --wait');
      if (cert !== undefined && !wait) throw usageError('--cert needs the outcome', 'add --wait');
      const body = { subject, ...flags, timeoutMs, ...(payload === undefined ? {} : { payload: await exactTextOf(payload, context) }) };
      const opened = await needingVotes(session, session.http.request('POST', '/v1/votes', { body }));
      if (!wait) return print(opened, session);
      const { id, state } = voteSchema.parse(opened);
      const cast = castCommand(id, 'CHOICE', { kind: 'decision', payload: '', ...body });
      if (state === 'open') session.printer.note(`The vote is open. ${whereToCast(session, cast)}`);
      const answer = await decided(opened, session);
      const file = cert ?? `cert-${voteSchema.parse(answer).id.slice(0, 8)}.json`;
      await writeCertificate(answer, file);
      await print(answer, session);
      session.printer.note(`The certificate is in ${file}`);
      judge(answer, expect === undefined ? undefined : (choiceIn(expect, voteSchema.parse(answer).options) ?? expect));
      session.printer.note(
        `A tool that acts on it runs: quorate vote verify ${file} --genesis FILE --approves KIND SUBJECT --payload @FILE`,
      );
    },
  );
  vote
    .command('cast')
    .description("cast the ballot of one node, after `up` or `join` by default this machine's; ballots are final")
    .argument('<id>')
    .argument('<choice>')
    .option('--payload-digest <sha256>', 'cast it only if the payload has this SHA-256')
    .option('--kind <kind>', 'cast it only if the vote is of this kind')
    .option('--subject <subject>', 'cast it only if the vote has this subject')
    .option('-y, --yes', 'do not ask for confirmation')
    .option(...operatorFlag)
    .addHelpText('after', example('quorate vote cast 5e1f approve --data-dir /var/lib/quorate'))
    .action(async (short: string, typed: string, flags: CastFlags, command: Command) => {
      const session = await openBallotSession(command, context);
      // A retry at another endpoint would cast another node's ballot.
      if (session.settings.endpoints.length > 1)
        throw usageError('a ballot is cast at one node', 'name its URL with --endpoints; `quorate member list` shows them');
      const id = await wholeVoteId(short, session);
      const choice = await optionNamed(typed, id, session);
      await checkBallot(id, choice, flags, session);
      await print(await session.http.request('POST', `${pathOf(id)}/ballots`, { body: { choice } }), session);
      await noteIfCutOff(session);
    });
}

/** The ballot is cast by now, so a failure of this read must not look like a refusal. */
async function noteIfCutOff({ http, printer }: Session): Promise<void> {
  const seen = pickFields(partitionAnswer, 'node', 'bftOk').safeParse(
    await http.request('GET', '/v1/partition').catch(() => undefined),
  ).data;
  if (seen?.bftOk === false)
    printer.note(`${seen.node} reaches too few voters. Its ballot counts only if it reaches the others before they decide.`);
}

/** The option of a vote in its own spelling. If the vote can't be read, the answer to the ballot says why. */
async function optionNamed(typed: string, id: string, { http }: Session): Promise<string> {
  const vote = voteSchema.safeParse(await http.request('GET', pathOf(id)).catch(() => undefined)).data;
  return choiceIn(typed, vote?.options ?? []) ?? typed;
}

interface CastFlags {
  readonly payloadDigest?: string;
  readonly kind?: string;
  readonly subject?: string;
  readonly yes?: boolean;
}

/**
 * Checks what the vote is about and asks for confirmation on a terminal.
 *
 * @throws CliError if it is about something else or the user declines.
 */
async function checkBallot(
  id: string,
  choice: string,
  { payloadDigest, kind, subject, yes = false }: CastFlags,
  session: Session,
): Promise<void> {
  const { http, context } = session;
  const isAsked = context.stdinIsTerminal && !yes;
  if ((payloadDigest ?? kind ?? subject) === undefined && !isAsked) return;
  const vote = voteSchema.parse(await http.request('GET', pathOf(id)));
  if (payloadDigest !== undefined && payloadDigest.toLowerCase() !== vote.payloadDigest)
    throw new CliError(
      exitCodes.denied,
      `no ballot was cast: the SHA-256 of the payload is ${vote.payloadDigest}, not ${payloadDigest}`,
      `see what is voted on with \`quorate vote get ${id}\``,
    );
  if ((kind ?? vote.kind) !== vote.kind || (subject ?? vote.subject) !== vote.subject)
    throw new CliError(exitCodes.denied, 'no ballot was cast: the vote has another kind or subject', `see \`quorate vote get ${id}\``);
  if (!isAsked) return;
  context.err(`${voteText(vote, await memberNames(session))}\n\n${ballotQuestion(vote, choice)}`);
  if (!/^y(es)?$/i.test((await context.readLine()).trim()))
    throw new CliError(exitCodes.denied, 'no ballot was cast', 'answer y to cast it');
}

function addReading(vote: Command, context: Context): void {
  vote
    .command('get')
    .description('show a vote with its ballots and its result')
    .argument('<id>')
    .option('--wait', 'wait for the certificate; exit 7 if the voters reject, or no option wins')
    .addHelpText('after', example('quorate vote get 5e1f --wait'))
    .action(async (id: string, { wait = false }: { readonly wait?: boolean }, command: Command) => {
      const session = openSession(command, context);
      const answer = await session.http.request('GET', pathOf(await wholeVoteId(id, session)));
      if (wait && voteSchema.parse(answer).state === 'open')
        session.printer.note(`The vote is open, and waits for ballots; \`quorate vote get ${id}\` shows those that were cast`);
      const latest = wait ? await decided(answer, session) : answer;
      await print(latest, session);
      if (wait) judge(latest, undefined);
    });
  withPages(vote.command('list').description('list votes, open ones first'))
    .addHelpText('after', example('quorate vote list --limit 10'))
    .action(async (query: PageFlags, command: Command) => {
      const { http, printer } = openSession(command, context);
      const answer = await http.request('GET', '/v1/votes', { query: { ...query } });
      const { items, cursor } = pageWith(voteSchema).parse(answer);
      printer.rows(answer, items, ['ID', 'STATE', 'OUTCOME', 'KIND', 'SUBJECT'], (one) => [
        one.id,
        one.state,
        one.outcome ?? '',
        one.kind,
        one.subject,
      ]);
      printer.more(cursor);
    });
  vote
    .command('cert')
    .description("write a vote's certificate to a file, or to stdout")
    .argument('<id>')
    .argument('[file]', 'or --cert <file>')
    .addOption(new Option('--cert <file>').hideHelp())
    .addHelpText('after', example('quorate vote cert 5e1f cert.json'))
    .action(async (id: string, name: string | undefined, { cert: file = name }: { readonly cert?: string }, command: Command) => {
      const session = openSession(command, context);
      const { http, printer } = session;
      const answer = await http.request('GET', pathOf(await wholeVoteId(id, session)));
      if (file === undefined) printer.value(certificateOf(answer), () => certificateText(answer));
      else await writeCertificate(answer, file);
    });
}

/** Waits until the vote has ended. Waits forever without --timeout, unless no node answers for long. */
export async function decided(answer: unknown, { http, settings, printer }: Session): Promise<unknown> {
  const endMs = performance.now() + (settings.givenTimeoutMs ?? Number.POSITIVE_INFINITY);
  let latest = answer;
  for (let vote = voteSchema.parse(latest); vote.state === 'open'; vote = voteSchema.parse(latest)) {
    const leftMs = Math.min(maxWaitMs, Math.ceil(endMs - performance.now()));
    if (leftMs <= 0)
      throw new CliError(
        exitCodes.timeout,
        `the vote ${vote.id} is still open`,
        `see \`quorate vote get ${vote.id}\`; it may still be decided`,
      );
    latest = await http.awaited(pathOf(vote.id), { waitMs: leftMs }, endMs);
    const { id } = voteSchema.parse(latest);
    if (id !== vote.id)
      printer.note(`Membership changed before ${vote.id} was decided. The vote continues as ${id}; cast your ballots again.`);
  }
  return latest;
}

/** @throws CliError for any outcome but the expected one, or else for a rejection or no winner. So a script stops. */
export function judge(answer: unknown, expected: string | undefined): void {
  const { id, state, outcome = '', options } = voteSchema.parse(answer);
  if (outcome === expected) return;
  const advice = `see the ballots with \`quorate vote get ${id}\``;
  if (state === 'no_consensus') throw new CliError(exitCodes.denied, `no option won (${outcome})`, advice);
  if (expected !== undefined) throw new CliError(exitCodes.denied, `${outcome} was decided, not ${expected}`, advice);
  if (isRejection(outcome, options)) throw new CliError(exitCodes.denied, `the voters did not approve: ${outcome} was decided`, advice);
}

async function print(answer: unknown, session: Session): Promise<void> {
  const vote = voteSchema.parse(answer);
  const nameOf = session.printer.format === 'table' ? await memberNames(session) : String;
  session.printer.value(answer, () => voteText(vote, nameOf));
}

/** Ids do if the members can't be read: the vote may be open by now or the ballot cast, which must be said. */
async function memberNames({ http }: Session): Promise<(nodeId: string) => string> {
  const answer = await http.request('GET', '/v1/members').catch(() => ({ items: [] }));
  const { items } = membersSchema.parse(answer);
  return (nodeId) => items.find((member) => member.nodeId === nodeId)?.name ?? nodeId;
}

const certificateText = (answer: unknown): string => `${JSON.stringify(certificateOf(answer), undefined, 2)}\n`;

/** @throws CliError if the vote has no certificate. */
function certificateOf(answer: unknown): unknown {
  const { id, certificate } = voteSchema.parse(answer);
  if (certificate === undefined)
    throw new CliError(exitCodes.notFound, `the vote ${id} has no certificate yet`, `wait for it with \`quorate vote get ${id} --wait\``);
  return certificate;
}

async function writeCertificate(answer: unknown, file: string): Promise<void> {
  try {
    await writeFile(file, certificateText(answer));
  } catch (error) {
    if (error instanceof CliError) throw error;
    const next = `write it elsewhere with \`quorate vote cert ${voteSchema.parse(answer).id} FILE\``;
    throw new CliError(exitCodes.error, `${file} can't be written: ${messageOf(error)}`, next, { cause: error });
  }
}
