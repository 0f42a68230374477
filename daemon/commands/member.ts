import type { Command } from 'commander';
import * as z from 'zod';
import { leftAnswer, memberDrainedAnswer, tokenAnswer, transferAnswer } from '../../src/contract/answers/members.ts';
import { replicationAnswer } from '../../src/contract/answers/replication.ts';
import { statusAnswer } from '../../src/contract/answers/status.ts';
import { pickFields } from '../../src/contract/lenient.ts';
import { isOperatorToken } from '../../src/state/tokens.ts';
import { membersSchema } from '../cli/answers/status.ts';
import { durationFrom, pairs } from '../cli/arguments.ts';
import type { Context } from '../cli/context.ts';
import { CliError, exitCodes, interrupted, isInterruption, usageError } from '../cli/errors.ts';
import { example } from '../cli/example.ts';
import { ApiError } from '../cli/http.ts';
import { openOperatorSession, openSession, operatorFlag, type Session } from '../cli/session.ts';
import { surveyCluster } from '../machine/cluster-survey.ts';
import { after, toleranceIn } from '../machine/consequences.ts';
import { announce, toleranceNow, vantageOf, warnOf } from '../machine/departure.ts';
import { untilPermitted } from '../upgrade/permit-wait.ts';
import { readCertificate } from './decision.ts';

type Member = z.infer<typeof membersSchema>['items'][number];

interface CertificateFlags {
  readonly cert?: string;
}

interface DrainFlags {
  readonly within?: number;
  readonly force?: boolean;
  readonly permit?: number;
}

interface AddFlags {
  readonly name: string;
  readonly http: string;
  readonly peer: string;
  readonly learner?: boolean;
  readonly spare?: boolean;
  readonly labels?: Readonly<Record<string, string>>;
}

const withCertificate = (command: Command): Command =>
  command.option('--cert <file>', 'certificate that approves the change (required with 4 or more voters)');

const certificateOf = async ({ cert }: CertificateFlags): Promise<{ readonly certificate?: unknown }> =>
  cert === undefined ? {} : { certificate: await readCertificate(cert) };

/** For `catch`: the usual advice for `id_conflict` is about tasks. */
function withNameAdvice(error: unknown): never {
  if (!(error instanceof ApiError) || error.code !== 'id_conflict') throw error;
  throw new CliError(error.exitCode, error.message, 'choose another --name, or remove that member first');
}

/** For `catch`: a drain or a leave can't be called off. */
function withStopAdvice(error: unknown): never {
  if (!isInterruption(error)) throw error;
  throw interrupted('if the node has begun, it goes on and stops; see `quorate status` before you stop another one');
}

/** `member …`: lists and changes the members, which are named by their name or id. */
export function addMemberCommands(program: Command, context: Context): void {
  const member = program.command('member').description('list and change the members of the cluster');

  member
    .command('list')
    .description('list the members, how far each is behind, and when the leader last heard it')
    .addHelpText('after', example('quorate member list'))
    .action(async (_flags: unknown, command: Command) => {
      const session = openSession(command, context);
      const answer = await session.http.request('GET', '/v1/members');
      show(session, answer, await lagsOf(session));
    });

  member
    .command('add')
    .description('add a node; it becomes a voter once it has caught up')
    .argument('<nodeId>')
    .requiredOption('--name <name>', "the node's name")
    .requiredOption('--http <url>', 'its client port, http://host:port')
    .requiredOption('--peer <address>', 'its peer port, host:port')
    .option('--learner', 'keep it a learner')
    .option('--spare', 'keep it a learner that may replace a lost voter')
    .option('--labels <labels>', 'comma-separated labels such as region=eu,zone=a', pairs)
    .addHelpText('after', example('quorate member add 12D3KooW --name node-4 --http http://10.0.0.4:7401 --peer 10.0.0.4:7501'))
    .action(async (nodeId: string, { learner, spare, ...where }: AddFlags, command: Command) => {
      const session = openSession(command, context);
      const body = { nodeId, ...where, role: spare === true ? 'spare' : learner === true ? 'learner' : 'voter' };
      show(session, await session.http.request('POST', '/v1/members', { body, isRepeatable: true }).catch(withNameAdvice));
    });

  addTokenCommands(member, context);
  addRemovals(member, context);
  addDrain(member, context);
  addRoleCommands(member, context);
  addExchange(member, context);
}

function addRemovals(member: Command, context: Context): void {
  withCertificate(member.command('remove').description('remove a member').argument('<member>'))
    .option('--force', 'also if a voter has yet to copy its history')
    .addHelpText('after', example('quorate member remove node-3 --cert cert.json'))
    .action(async (name: string, flags: CertificateFlags & { readonly force?: boolean }, command: Command) => {
      const session = openSession(command, context);
      const { nodeId, name: leaving } = await find(session, name);
      await announce({ name: leaving, goes: 'node' }, session);
      const init = (flags.cert ?? flags.force) === undefined ? {} : { body: { force: flags.force, ...(await certificateOf(flags)) } };
      show(session, await session.http.request('DELETE', `/v1/members/${encodeURIComponent(nodeId)}`, init));
      const tolerance = await toleranceNow(vantageOf(session), leaving);
      if (tolerance !== undefined) session.printer.note(tolerance.text);
    });

  const leave = member
    .command('leave')
    .description('remove a node from the cluster and stop it, as its operator')
    .addHelpText('after', example('quorate member leave node-3 --data-dir /var/lib/quorate'));
  withCertificate(leave.argument('[member]', 'default: the node at --endpoints'))
    .option(...operatorFlag)
    .option('--force', 'stop it even if it remains a member, for example because a majority would be lost')
    .action(async (name: string | undefined, flags: CertificateFlags & { readonly force?: boolean }, command: Command) => {
      const { http, session } = await operated(name, command, context, 'leave');
      const body = { force: flags.force === true, ...(await certificateOf(flags)) };
      const survey = await surveyCluster({ ...vantageOf(session), http });
      const departure = { name: survey?.answeredBy ?? '', goes: 'node' } as const;
      warnOf(departure, survey, session.printer);
      const answer = await http.request('POST', '/v1/members/leave', { body }).catch(withStopAdvice);
      const left = pickFields(leftAnswer, 'name', 'removed').parse(answer);
      session.printer.value(answer, () =>
        left.removed
          ? `${left.name} has left the cluster and stops`
          : `${left.name} stops, but is still a member; once a majority runs: quorate member remove ${left.name}`,
      );
      // The operator's token is valid at no other node, which could be asked.
      if (survey !== undefined)
        session.printer.note(toleranceIn(after(survey, { ...departure, goes: left.removed ? 'node' : 'down' })).text);
    });
}

function addTokenCommands(member: Command, context: Context): void {
  member
    .command('token')
    .description('print a token that lets one node join')
    .option('--ttl <duration>', 'lifetime of the token (default 1h)', durationFrom('1s', '30d'))
    .addHelpText('after', example('quorate member token --ttl 10m'))
    .action(async ({ ttl = 3_600_000 }: { readonly ttl?: number }, command: Command) => {
      const { http, printer } = openSession(command, context);
      // A repeat may leave a token that no one knows. It expires.
      const answer = await http.request('POST', '/v1/members/tokens', { body: { ttlMs: ttl }, isRepeatable: true });
      printer.value(answer, () => pickFields(tokenAnswer, 'token').parse(answer).token);
    });

  member
    .command('revoke-tokens')
    .description('revoke all join tokens that are still unused')
    .addHelpText('after', example('quorate member revoke-tokens'))
    .action(async (_flags: unknown, command: Command) => {
      const { http, printer } = openSession(command, context);
      printer.value(await http.request('POST', '/v1/members/tokens/revoke'), () => 'all unused join tokens are revoked');
    });
}

function addDrain(member: Command, context: Context): void {
  member
    .command('drain')
    .description("send a node's clients to other nodes and stop it, as its operator; it remains a member")
    .argument('[member]', 'default: the node at --endpoints')
    .option(...operatorFlag)
    .option('--within <duration>', 'stop after this time although it still has clients (default 30s)', durationFrom('0s', '1m'))
    .option('--force', 'stop it even if the other voters are no majority')
    .option('--permit <duration>', 'first wait up to this long for the permit to restart, then go on without it', durationFrom('0s', '1h'))
    .addHelpText('after', example('quorate member drain node-3 --data-dir /var/lib/quorate --within 1m'))
    .action(async (name: string | undefined, flags: DrainFlags, command: Command) => {
      const { within: withinMs = 30_000, force = false } = flags;
      const { http, session } = await operated(name, command, context, 'drain');
      const which = name ?? pickFields(statusAnswer, 'nodeId').parse(await http.request('GET', '/v1/status')).nodeId;
      const drain = (more: object): Promise<unknown> =>
        http
          .request('POST', `/v1/members/${encodeURIComponent(which)}/drain`, {
            body: { withinMs, force, ...more },
            timeoutMs: withinMs + session.settings.timeoutMs,
          })
          .catch(withStopAdvice);
      const permitted =
        flags.permit === undefined ? undefined : await untilPermitted({ ...session, http }, flags.permit, () => drain({ permit: true }));
      const answer = permitted ?? (await drain({}));
      const drained = pickFields(memberDrainedAnswer, 'name', 'clientsGone').parse(answer);
      session.printer.value(answer, () =>
        drained.clientsGone ? `${drained.name} is drained and stops` : `${drained.name} stops: the time is up, but it still has clients`,
      );
    });
}

/** The way to the node that a command of its operator is for: the named member, or the only endpoint. */
async function operated(name: string | undefined, command: Command, context: Context, verb: string) {
  const session = openOperatorSession(command, context, name !== undefined);
  const { endpoints, token } = session.settings;
  // Nodes of `dev up` need no token. A client's token is of no use to an operator, and the member may be a learner.
  if (name !== undefined && !isOperatorToken(token)) return { session, http: session.atLearner((await find(session, name)).http) };
  const [url = '', ...others] = endpoints;
  if (others.length > 0) throw usageError('there are several nodes', `name the one that is to ${verb}`);
  const http = session.at(url);
  if (name !== undefined) {
    const node = pickFields(statusAnswer, 'name', 'nodeId').parse(await http.request('GET', '/v1/status'));
    if (name !== node.name && name !== node.nodeId)
      throw usageError(`the node at ${url} is ${node.name}`, `name the data directory of ${name} with --data-dir`);
  }
  return { session, http };
}

function addRoleCommands(member: Command, context: Context): void {
  for (const [name, role, description, commandLine] of [
    ['promote', 'voter', 'make a learner a voter', 'quorate member promote node-4'],
    ['demote', 'learner', 'make a voter a learner', 'quorate member demote node-3'],
  ] as const) {
    withCertificate(member.command(name).description(description).argument('<member>'))
      .addHelpText('after', example(commandLine))
      .action(async (which: string, flags: CertificateFlags, command: Command) => {
        const session = openSession(command, context);
        const { nodeId } = await find(session, which);
        show(session, await session.http.request('POST', '/v1/members', { body: { nodeId, role, ...(await certificateOf(flags)) } }));
      });
  }

  const replace = member
    .command('replace')
    .description('replace a voter by a learner that has caught up, in one step')
    .addHelpText('after', example('quorate member replace node-3 node-4'));
  withCertificate(replace.argument('<old>').argument('<new>')).action(
    async (old: string, name: string, flags: CertificateFlags, command: Command) => {
      const session = openSession(command, context);
      const { nodeId: replaces } = await find(session, old);
      const { nodeId } = await find(session, name);
      const body = { nodeId, role: 'voter', replaces, ...(await certificateOf(flags)) };
      show(session, await session.http.request('POST', '/v1/members', { body }));
    },
  );

  member
    .command('transfer-leader')
    .description('transfer leadership to a member (default: the most up-to-date voter)')
    .argument('[member]')
    .addHelpText('after', example('quorate member transfer-leader node-2'))
    .action(async (name: string | undefined, _flags: unknown, command: Command) => {
      const session = openSession(command, context);
      const members = await membersOf(session);
      const body = name === undefined ? {} : { to: memberNamed(members, name).nodeId };
      const answer = await session.http.request('POST', '/v1/leader/transfer', { body });
      session.printer.value(answer, () => `${memberNamed(members, pickFields(transferAnswer, 'leader').parse(answer).leader).name} leads`);
    });
}

function addExchange(member: Command, context: Context): void {
  const exchange = member
    .command('exchange')
    .description('make a spare or learner a voter and a voter a spare, in one step')
    .addHelpText('after', example('quorate member exchange node-3 node-4'));
  withCertificate(exchange.argument('<old>', 'the voter').argument('<new>', 'the spare or learner'))
    .option('--learner', 'the old voter becomes a learner, which autopilot never promotes')
    .action(async (old: string, name: string, flags: CertificateFlags & { readonly learner?: boolean }, command: Command) => {
      const session = openSession(command, context);
      // The route would take two names in the wrong order for a repeat. With a certificate it may be one.
      if (flags.cert === undefined && !(await find(session, old)).voter)
        throw new CliError(exitCodes.conflict, `${old} is not a voter`, 'name the voter first; `quorate member list` shows the roles');
      const body = { old, new: name, role: flags.learner === true ? 'learner' : 'spare', ...(await certificateOf(flags)) };
      show(session, await session.http.request('POST', '/v1/members/exchange', { body, isRepeatable: true }));
    });
}

const lagSchema = pickFields(replicationAnswer.shape.members.element, 'nodeId', 'lagEntries', 'lagMs', 'lastContactMs');
type Lag = z.infer<typeof lagSchema>;

/** Only a leader knows the lags. The members are listed also without one, and soon. */
async function lagsOf({ http, settings: { timeoutMs, endpoints } }: Session): Promise<readonly Lag[]> {
  try {
    const answer = await http.request('GET', '/v1/replication', { timeoutMs: Math.min(timeoutMs, 1000 * endpoints.length) });
    return z.object({ members: z.array(lagSchema) }).parse(answer).members;
  } catch (error) {
    if (error instanceof ApiError) return [];
    throw error;
  }
}

const lagCells = ({ lagEntries, lagMs, lastContactMs }: Partial<Lag>): readonly string[] =>
  lagEntries === undefined ? ['-', '-', '-'] : [String(lagEntries), String(lagMs), `${lastContactMs} ms ago`];

function show({ printer }: Session, answer: unknown, lags?: readonly Lag[]): void {
  const items = membersSchema.parse(answer).items.map((one) => ({ ...one, ...lags?.find(({ nodeId }) => nodeId === one.nodeId) }));
  const lagHeads = lags === undefined ? [] : ['LAG', 'LAG MS', 'LAST CONTACT'];
  printer.rows({ items }, items, ['NAME', 'ROLE', 'REGION', 'ZONE', ...lagHeads, 'HTTP', 'PEER', 'ID'], (one) => [
    one.name,
    one.voter ? 'voter' : one.spare === true ? 'spare' : 'learner',
    one.labels?.['region'] ?? '-',
    one.labels?.['zone'] ?? '-',
    ...(lags === undefined ? [] : lagCells(one)),
    one.http,
    one.peer,
    one.nodeId,
  ]);
}

const membersOf = async ({ http }: Session): Promise<readonly Member[]> =>
  membersSchema.parse(await http.request('GET', '/v1/members')).items;

const find = async (session: Session, name: string): Promise<Member> => memberNamed(await membersOf(session), name);

/** Finds a member by its id or name. */
export function memberNamed(members: readonly Member[], name: string): Member {
  const found = members.find((member) => member.nodeId === name) ?? members.find((member) => member.name === name);
  if (found === undefined) throw new CliError(exitCodes.notFound, `there is no member ${name}`, '`quorate member list` shows the members');
  return found;
}
