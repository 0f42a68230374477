import { rename, rm } from 'node:fs/promises';
import { join } from 'node:path';
import type { Command } from 'commander';
import { membersSchema } from '../../cli/answers/status.ts';
import type { Context } from '../../cli/context.ts';
import { CliError, exitCodes, isInterruption } from '../../cli/errors.ts';
import { example } from '../../cli/example.ts';
import { ApiError, Http } from '../../cli/http.ts';
import { openContextSession, printerOf } from '../../cli/session.ts';
import { clusterFiles, inTurn, type Membership, readMembership } from '../../machine/home.ts';
import { authorityFile } from '../../machine/node-plan.ts';
import { removeOwnContext, storeOwnContext } from '../../machine/own-context.ts';
import { OwnNode } from '../../machine/own-node.ts';
import { DetachedWorker } from '../../machine/workers.ts';
import { uninstallService } from './service.ts';

/** `leave`. */
export function addLeaveCommand(program: Command, context: Context): void {
  program
    .command('leave')
    .description('remove this machine from its cluster, and stop its node and workers for good')
    .option('--force', "also if the cluster can't be told, or if this is its only node")
    .addHelpText('after', example('quorate leave'))
    .action(({ force = false }: { readonly force?: boolean }, command: Command) => inTurn(context, () => leave(force, command, context)));
}

async function leave(force: boolean, command: Command, context: Context): Promise<void> {
  const { env } = context;
  const [printer, membership, node] = [printerOf(command, context), await readMembership(env), new OwnNode(context)];
  if (membership === undefined) throw new CliError(exitCodes.notFound, 'this machine is in no cluster of `quorate up` or `quorate join`');
  const { name, kind, via = '' } = membership;
  const stored = await storeOwnContext(kind === 'node' ? await node.url() : via, env);
  const failure = await withdraw(membership, stored, force, context).catch((error: unknown) => {
    if (!(error instanceof CliError) || isInterruption(error)) throw error;
    // An administrator has revoked the machine already.
    if (error instanceof ApiError && error.code === 'unauthorized') return undefined;
    if (!force) throw new CliError(error.exitCode, error.message, 'keep it with `quorate down`, or add --force to leave anyway');
    return error;
  });
  await retireWorkers(stored, context);
  await node.stop();
  await removeOwnContext(env);
  // Its `up` would create a new cluster at the next boot.
  await uninstallService(context);
  const kept = kind === 'node' ? clusterFiles(env, `left-${new Date().toISOString().replaceAll(':', '')}`).folder : undefined;
  if (failure === undefined) await rm(join(clusterFiles(env).node, authorityFile), { force: true });
  await (kept === undefined ? rm(clusterFiles(env).folder, { recursive: true }) : rename(clusterFiles(env).folder, kept));
  printer.value(
    { name, removed: failure === undefined, kept },
    () => `${name} has left the cluster; its workers for that cluster won't start again`,
  );
  if (failure instanceof ApiError)
    printer.note(
      `The cluster was not told (${failure.message}). If it still lists this machine, run \`quorate machine revoke ${name}\` there.`,
    );
  if (kept !== undefined) printer.note(`The node's data is kept in ${kept}.`);
}

/** Has the cluster remove this machine's node, and then its tokens. */
async function withdraw({ name, kind }: Membership, stored: string, force: boolean, context: Context): Promise<void> {
  const node = new OwnNode(context);
  // After a recovery, a node of the old cluster must not run again.
  if (force && kind === 'node' && (await node.process.pid()) === undefined)
    throw new ApiError('unavailable', "this machine's node is stopped", 0);
  const own = kind === 'node' ? await node.start() : undefined;
  const { http, settings } = openContextSession(stored, context);
  const { items } = membersSchema.parse(await http.request('GET', '/v1/members'));
  const others = items.filter(({ nodeId }) => nodeId !== own?.nodeId).toSorted((a, b) => Number(b.voter) - Number(a.voter));
  const [heir] = others;
  if (heir === undefined) throw new CliError(exitCodes.conflict, `${name} has the cluster's only node, so the cluster would end`);
  await retireWorkers(stored, context);
  if (others.length < items.length) await (await node.asOperator()).request('POST', '/v1/members/leave');
  const { token, tls, timeoutMs } = settings;
  const rest =
    own === undefined
      ? http
      : new Http({ endpoints: others.map((member) => member.http), token, tls, timeoutMs, signal: context.interrupt });
  await rest.awaited('/v1/members', {});
  await rest.persistent('DELETE', `/v1/machines/${encodeURIComponent(name)}/tokens`, {});
}

/** Workers of other clusters go on. */
async function retireWorkers(stored: string, { env, interrupt }: Context): Promise<void> {
  const all = await DetachedWorker.all(env);
  await Promise.all(
    all.map(async (worker) => (await worker.plan())?.env['QUORATE_CONTEXT'] === stored && (await worker.retire(interrupt))),
  );
}
