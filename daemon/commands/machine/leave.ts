import { randomBytes } from 'node:crypto';
import { rename, rm } from 'node:fs/promises';
import { join } from 'node:path';
import type { Command } from 'commander';
import { rosterAnswer } from '../../../src/contract/answers/members.ts';
import { lenient } from '../../../src/contract/lenient.ts';
import { membersSchema } from '../../cli/answers/status.ts';
import type { Context } from '../../cli/context.ts';
import { CliError, exitCodes, isInterruption } from '../../cli/errors.ts';
import { example } from '../../cli/example.ts';
import { ApiError, CliHttp, pause } from '../../cli/http.ts';
import type { Printer } from '../../cli/output.ts';
import { openContextSession, printerOf, type Session } from '../../cli/session.ts';
import { surveyCluster } from '../../machine/cluster-survey.ts';
import { lostSecrets, type Tolerance } from '../../machine/consequences.ts';
import { printOutcome, toleranceNow, vantageOf, warnOf } from '../../machine/departure.ts';
import { clusterFiles, inTurn, type Membership, readMembership } from '../../machine/home.ts';
import { removeOwnContext, storeOwnContext } from '../../machine/own-context.ts';
import { OwnNode } from '../../machine/own-node.ts';
import { DetachedWorker } from '../../machine/workers.ts';
import { authorityFile } from '../../node/authority-files.ts';
import { readCertificate } from '../decision.ts';
import { certificateFlag } from './node-flags.ts';
import { uninstallService } from './service.ts';

interface LeaveFlags {
  readonly force?: boolean;
  readonly certificate?: unknown;
}

/** Longer than the pause between two readings of the list by a client. */
const clientsLearnMs = 3500;
/** Time for a node that has just started to find its leader. */
const electionMs = 5000;

/** `leave`. */
export function addLeaveCommand(program: Command, context: Context): void {
  program
    .command('leave')
    .description('remove this machine from its cluster, and stop its node and workers for good')
    .option('--force', "also if the cluster can't be told, if this is its only node, or if its secrets can't be read then")
    .option(...certificateFlag)
    .addHelpText('after', example('quorate leave'))
    .action(async ({ force = false, cert }: { readonly force?: boolean; readonly cert?: string }, command: Command) => {
      const certificate = cert === undefined ? undefined : await readCertificate(cert);
      await inTurn(context, () => leave({ force, certificate }, command, context));
    });
}

async function leave(flags: LeaveFlags, command: Command, context: Context): Promise<void> {
  const { env } = context;
  const printer = printerOf(command, context);
  const membership = await readMembership(env);
  const node = new OwnNode(context);
  if (membership === undefined) throw new CliError(exitCodes.notFound, 'this machine is in no cluster of `quorate up` or `quorate join`');
  const { name, kind, via = '' } = membership;
  const stored = await storeOwnContext(kind === 'node' ? await node.url() : via, env);
  const outcome = await withdraw(membership, stored, flags, printer, context).catch((error: unknown) => {
    if (!(error instanceof CliError) || isInterruption(error)) throw error;
    // An administrator has revoked the machine already.
    if (error instanceof ApiError && error.code === 'unauthorized') return undefined;
    if (flags.force === true) return error;
    const first = firstStepAfter(error);
    const otherwise = 'keep it with `quorate down`, or add --force to leave anyway';
    throw new CliError(error.exitCode, error.message, first === undefined ? otherwise : `${first}; otherwise ${otherwise}`);
  });
  const [failure, tolerance] = outcome instanceof CliError ? [outcome, undefined] : [undefined, outcome];
  await retireWorkers(stored, context);
  await node.stop();
  await removeOwnContext(env);
  // Its `up` would create a new cluster at the next boot.
  await uninstallService(context);
  const kept = kind === 'node' ? clusterFiles(env, `left-${new Date().toISOString().replaceAll(':', '')}`).folder : undefined;
  if (failure === undefined) await rm(join(clusterFiles(env).node, authorityFile), { force: true });
  await (kept === undefined ? rm(clusterFiles(env).folder, { recursive: true }) : rename(clusterFiles(env).folder, kept));
  const text = `${name} has left the cluster; its workers for that cluster won't start again`;
  printOutcome(printer, { name, removed: failure === undefined, kept }, text, tolerance);
  if (failure instanceof ApiError)
    printer.note(
      `The cluster was not told (${failure.message}). If it still lists this machine, run \`quorate machine revoke ${name}\` there.`,
    );
  if (kept !== undefined) printer.note(`The node's data is kept in ${kept}.`);
}

function firstStepAfter(error: CliError): string | undefined {
  const needsVote = error instanceof ApiError && error.code === 'certificate_required';
  return needsVote ? `have an administrator run ${error.next}` : error.next;
}

/** Has the cluster remove this machine's node, and then its tokens. Until the first step, a refusal changes nothing. */
async function withdraw(
  { name, kind }: Membership,
  stored: string,
  flags: LeaveFlags,
  printer: Printer,
  context: Context,
): Promise<Tolerance | undefined> {
  const { force = false, certificate } = flags;
  const node = new OwnNode(context);
  // After a recovery, a node of the old cluster must not run again.
  if (force && kind === 'node' && (await node.process.pid()) === undefined)
    throw new ApiError('unavailable', "this machine's node is stopped", 0);
  const own = kind === 'node' ? await node.start() : undefined;
  const session = openContextSession(stored, context);
  const { items } = membersSchema.parse(await membersAnswerOf(session));
  const others = items.filter(({ nodeId }) => nodeId !== own?.nodeId).toSorted((a, b) => Number(b.voter) - Number(a.voter));
  if (others.length === 0) throw new CliError(exitCodes.conflict, `${name} has the cluster's only node, so the cluster would end`);
  const isMember = others.length < items.length;
  const departure = { name, goes: 'machine' } as const;
  const survey = await surveyCluster(isMember ? await node.vantage() : vantageOf(session));
  const secrets = survey && lostSecrets(survey, departure);
  if (secrets !== undefined && !force) throw new CliError(exitCodes.conflict, secrets, 'first add a machine, or delete the secrets');
  warnOf(departure, survey, printer);
  if (isMember) {
    // Running clients must have read a list with the heir before the only node that they know stops.
    if (others.every(({ voter }) => !voter)) await pause(clientsLearnMs, context.interrupt);
    await (await node.asOperator()).request('POST', '/v1/members/leave', { body: { certificate } });
  }
  await retireWorkers(stored, context);
  const { token, tls, timeoutMs } = session.settings;
  const signal = context.interrupt;
  const rest =
    own === undefined ? session.http : new CliHttp({ endpoints: others.map((member) => member.http), token, tls, timeoutMs, signal });
  await rest.awaited('/v1/members', {}).catch(unlessForbidden);
  const tolerance = await toleranceNow({ http: rest, tls, signal }, name);
  await rest.persistent('DELETE', `/v1/machines/${encodeURIComponent(name)}/tokens`, {});
  return tolerance;
}

/** A token without the scope `read` learns the members from the signed list. */
async function membersAnswerOf({ http }: Session): Promise<unknown> {
  const answer = await http.awaited('/v1/members', {}, performance.now() + electionMs).catch(unlessForbidden);
  if (answer !== undefined) return answer;
  const query = { nonce: randomBytes(16).toString('hex') };
  return { items: lenient(rosterAnswer).parse(await http.request('GET', '/v1/members/roster', { query })).roster.members };
}

function unlessForbidden(error: unknown): undefined {
  if (!(error instanceof ApiError) || error.code !== 'forbidden') throw error;
  return undefined;
}

/** Workers of other clusters go on. */
async function retireWorkers(stored: string, { env, interrupt }: Context): Promise<void> {
  await Promise.all((await DetachedWorker.ofContext(stored, env)).map((worker) => worker.retire(interrupt)));
}
