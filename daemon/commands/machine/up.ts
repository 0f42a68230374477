import { join } from 'node:path';
import type { Command } from 'commander';
import { devDirectory } from '../../../src/client/contexts/cluster-choice.ts';
import { isThere } from '../../../src/storage/files.ts';
import type { Status } from '../../cli/answers/status.ts';
import type { Context } from '../../cli/context.ts';
import { CliError, exitCodes, messageOf, usageError } from '../../cli/errors.ts';
import { example } from '../../cli/example.ts';
import { pause } from '../../cli/http.ts';
import { printerOf } from '../../cli/session.ts';
import { pollMs } from '../../machine/background.ts';
import { clusterFiles, homeIn, inTurn, type Membership, readMembership } from '../../machine/home.ts';
import { authorityFile, type NodeChoices } from '../../machine/node-plan.ts';
import { OwnNode } from '../../machine/own-node.ts';
import { DetachedWorker } from '../../machine/workers.ts';
import { withNodeChoices } from './node-flags.ts';
import { connectMachine } from './standing.ts';

interface UpFlags extends NodeChoices {
  readonly fromDev?: string | true;
  readonly admin?: boolean;
}

/** How long `up` waits for a leader, and for each worker. After a power cut, the other machines may come much later. */
const waitMs = 10_000;

/** `up` and `down`. */
export function addUpCommands(program: Command, context: Context): void {
  withNodeChoices(program.command('up'))
    .description("start this machine's node and workers in the background; the first time, create a cluster")
    .option(
      '--from-dev [dir]',
      `begin with the data and history of a \`dev up\` cluster, which it stops, or of a restored snapshot (default ${devDirectory})`,
    )
    .option('--admin', "make this voter's user an administrator, for when the first machine is lost")
    .addHelpText('after', example('quorate up'))
    .action((flags: UpFlags, command: Command) => inTurn(context, () => up(flags, command, context)));

  program
    .command('down')
    .description("stop this machine's node and workers, and keep their data")
    .addHelpText('after', example('quorate down'))
    .action((_flags: unknown, command: Command) => inTurn(context, () => down(command, context)));
}

async function up(flags: UpFlags, command: Command, context: Context): Promise<void> {
  const printer = printerOf(command, context);
  const known = await readMembership(context.env);
  if (known !== undefined) checkFits(known, flags);
  const membership = known ?? (await found(flags, context));
  const status = membership.kind === 'node' ? await startNode(membership, flags, context) : undefined;
  const { facts, summary, remarks } = await connectMachine(membership, status, context);
  const workers = (await Promise.all((await DetachedWorker.all(context.env)).map((worker) => resume(worker, context)))).flat();
  const lines = workers.map(({ id, stage, error }) => `agent ${id} ${error === undefined ? `is ${stage}` : `has not started: ${error}`}`);
  printer.value({ ...facts, workers }, () => [`${membership.name} is up: ${summary}`, ...lines].join('\n'));
  for (const remark of remarks) printer.note(remark);
  if (known === undefined && printer.format === 'table')
    printer.note(
      `Its data is in ${homeIn(context.env)}.\nNext: \`quorate agent run --detach …\` starts a worker, and \`quorate invite\` adds a machine.`,
    );
  if (workers.some(({ error }) => error !== undefined))
    throw new CliError(
      exitCodes.unhealthy,
      'not all workers have started',
      'repeat `quorate up` after a fix, or run `quorate agent stop ID`',
    );
}

async function found({ fromDev, ...choices }: UpFlags, context: Context): Promise<Membership> {
  // Imported here because it loads a whole node.
  const { foundOwnCluster } = await import('../../machine/founding.ts');
  return await foundOwnCluster(choices, fromDev === true ? devDirectory : fromDev, context);
}

/** @throws CliError for a flag that can't apply to a machine which is in a cluster. */
function checkFits({ name, kind }: Membership, flags: UpFlags): void {
  if (flags.fromDev !== undefined || (flags.name ?? name) !== name)
    throw new CliError(
      exitCodes.conflict,
      `this machine is already in a cluster, as ${name}`,
      'run `quorate up` alone, or `quorate leave` first',
    );
  if (kind !== 'node' && (flags.admin ?? flags.httpPort ?? flags.peerPort) !== undefined)
    throw usageError(`this machine has joined as a ${kind}, and has no node`, 'run `quorate up` alone');
}

async function startNode({ name }: Membership, { httpPort, peerPort, admin }: UpFlags, context: Context): Promise<Status> {
  const node = new OwnNode(context);
  const files = clusterFiles(context.env);
  // Such a node would run without TLS and tokens.
  if (!(await isThere(join(files.node, authorityFile))))
    throw new CliError(
      exitCodes.conflict,
      `${files.node} lacks ${authorityFile}, so it is no node of \`quorate up\``,
      'if it is a restored snapshot, copy it to DIR, and run `quorate leave --force` and `quorate up --from-dev DIR`',
    );
  if ((httpPort ?? peerPort) !== undefined) await node.move({ httpPort, peerPort });
  const { nodeId, members, removed } = await node.start();
  if (removed) throw new CliError(exitCodes.denied, `${name} was removed from its cluster`, 'run `quorate leave`');
  if (admin === true) {
    const voters = members.filter(({ voter }) => voter);
    if (!voters.some((voter) => voter.nodeId === nodeId))
      throw new CliError(
        exitCodes.denied,
        `${name} is not a voter`,
        `run this on ${voters.map((voter) => voter.name).join(' or ')}; if all voters are lost, see docs/guide/machines.md`,
      );
    await node.whileOperatorAdministers(() => node.createAdminToken(name));
  } else if (!(await isThere(files.token))) {
    await node.createAdminToken(name);
  }
  return await node.until(({ leader }) => leader !== null, waitMs);
}

interface Resumed {
  readonly id: string;
  readonly stage: string;
  readonly error?: string;
}

/** Starts a worker unless it runs, or was stopped for good. One worker's failure holds up no other. */
async function resume(worker: DetachedWorker, context: Context): Promise<Resumed | []> {
  const { id } = worker;
  try {
    const plan = await worker.plan();
    if (plan === undefined) return [];
    if ((await worker.stage()) === 'ended') await worker.start(plan, context);
    const endMs = performance.now() + waitMs;
    while ((await worker.stage()) === 'starting' && performance.now() < endMs) await pause(pollMs);
    const stage = await worker.stage();
    return stage === 'ended' ? { id, stage, error: await worker.process.lastWords() } : { id, stage };
  } catch (error) {
    return { id, stage: 'ended', error: messageOf(error) };
  }
}

async function down(command: Command, context: Context): Promise<void> {
  const printer = printerOf(command, context);
  // The workers go first, because they give their tasks back through the node.
  const all = await DetachedWorker.all(context.env);
  const workers = (await Promise.all(all.map(async ({ id, process: run }) => ((await run.stop(context.interrupt)) ? id : [])))).flat();
  const node = await new OwnNode(context).stop();
  const stopped = [...workers.map((id) => `agent ${id}`), ...(node ? ['the node'] : [])];
  printer.value({ node, workers }, () =>
    stopped.length === 0
      ? 'no node of `quorate up` and no detached worker was running'
      : `stopped ${stopped.join(', ')}; to go on, run \`quorate up\``,
  );
}
