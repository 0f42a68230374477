import type { Command } from 'commander';
import * as z from 'zod';
import { devDirectory } from '../../../src/client/contexts/cluster-choice.ts';
import { messageOf } from '../../../src/core/errors.ts';
import { isThere } from '../../../src/storage/files.ts';
import type { Status } from '../../cli/answers/status.ts';
import type { Context } from '../../cli/context.ts';
import { CliError, exitCodes, usageError } from '../../cli/errors.ts';
import { example } from '../../cli/example.ts';
import { pause } from '../../cli/http.ts';
import { forgetVoters } from '../../cli/known-clusters.ts';
import { printerOf } from '../../cli/session.ts';
import type { GlobalFlags } from '../../cli/settings.ts';
import { remarkOf } from '../../doctor/cluster-checks.ts';
import { installationChecks } from '../../machine/installation-checks.ts';
import { pollMs } from '../../machine/background.ts';
import { surveyCluster } from '../../machine/cluster-survey.ts';
import { after, toleranceIn } from '../../machine/consequences.ts';
import { printOutcome, warnOf } from '../../machine/departure.ts';
import type { FoundingChoices } from '../../machine/founding.ts';
import { clusterFiles, homeIn, inTurn, type Membership, readMembership, readRecord, writeRecord } from '../../machine/home.ts';
import { Keeper } from '../../machine/keeper.ts';
import { memberAmong } from '../../machine/new-contact.ts';
import { storeOwnContext } from '../../machine/own-context.ts';
import { OwnNode } from '../../machine/own-node.ts';
import { DetachedWorker, type WorkerStage } from '../../machine/workers.ts';
import { withNodeChoices } from './node-flags.ts';
import { isServiceInstalled } from './service.ts';
import { connectMachine } from './standing.ts';

interface UpFlags extends FoundingChoices {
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
    .option('--guard-membership', 'for a new cluster: require a certificate to change voters once there are 4 or more, as secrets need')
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
  const { endpoints } = command.optsWithGlobals<GlobalFlags>();
  const known = await readMembership(context.env);
  if (known !== undefined) await checkFits(known, flags, context);
  else if (endpoints !== undefined) throw usageError('this machine is in no cluster that --endpoints could name', 'run `quorate join`');
  const contact = endpoints === undefined ? undefined : await memberAmong(endpoints, context);
  const stored = known ?? (await found(flags, context));
  const membership = contact === undefined || stored.kind === 'node' ? stored : await redirected(stored, contact, context);
  if (await isServiceInstalled(context)) await new Keeper(context).start();
  const status = membership.kind === 'node' ? await startNode(membership, flags, contact, context) : undefined;
  const { facts, summary, remarks, tolerance, fault } = await connectMachine(membership, status, context);
  const all = await DetachedWorker.all(context.env);
  const workers = (await Promise.all(all.map((worker) => resume(worker, fault === undefined, context)))).flat();
  const lines = workers.map(({ id, stage, error }) => `agent ${id} ${error === undefined ? `is ${stage}` : `has not started: ${error}`}`);
  const headline = `${membership.name} ${fault === undefined ? 'is up' : "doesn't work yet"}: ${summary}`;
  printOutcome(printer, { ...facts, workers }, [headline, ...lines].join('\n'), tolerance);
  for (const remark of [...remarks, ...(await installationChecks(context)).map(remarkOf)]) printer.note(remark);
  if (known === undefined && printer.format === 'table')
    printer.note(
      `Its data is in ${homeIn(context.env)}.\nNext: \`quorate agent run --detach …\` starts a worker, and \`quorate invite\` adds a machine.`,
    );
  if (fault !== undefined) throw fault;
  if (workers.some(({ error }) => error !== undefined))
    throw new CliError(
      exitCodes.unhealthy,
      'not all workers have started',
      'repeat `quorate up` after a fix, or run `quorate agent stop ID`',
    );
  const waiting = workers.find(({ stage }) => stage === 'waiting');
  if (waiting !== undefined)
    throw new CliError(exitCodes.unhealthy, `agent ${waiting.id} is waiting, and keeps trying`, `see \`quorate agent logs ${waiting.id}\``);
}

/** Makes another node the endpoint of a machine that has none. Its workers read their endpoint only at their start. */
async function redirected(known: Membership, via: string, { env, interrupt }: Context): Promise<Membership> {
  const membership = { ...known, via };
  await writeRecord(clusterFiles(env).membership, membership);
  const stored = await storeOwnContext(via, env);
  await forgetVoters(stored, env);
  for (const worker of await DetachedWorker.ofContext(stored, env)) await worker.process.stop(interrupt);
  return membership;
}

async function found({ fromDev, ...choices }: UpFlags, context: Context): Promise<Membership> {
  // Imported here because it loads a whole node.
  const { foundOwnCluster } = await import('../../machine/founding.ts');
  return await foundOwnCluster(choices, fromDev === true ? devDirectory : fromDev, context);
}

/** @throws CliError for a flag that can't apply to a machine which is in a cluster. */
async function checkFits({ name, kind }: Membership, flags: UpFlags, { env }: Context): Promise<void> {
  if (flags.fromDev !== undefined || (flags.name ?? name) !== name)
    throw new CliError(
      exitCodes.conflict,
      `this machine is already in a cluster, as ${name}`,
      'run `quorate up` alone, or `quorate leave` first',
    );
  if (kind !== 'node' && (flags.admin ?? flags.httpPort ?? flags.peerPort) !== undefined)
    throw usageError(`this machine has joined as a ${kind}, and has no node`, 'run `quorate up` alone');
  if (flags.guardMembership === true && (await readRecord(clusterFiles(env).genesis, guardSchema))?.votes?.guardMembership !== true)
    throw new CliError(
      exitCodes.conflict,
      'this cluster was created without --guard-membership, and that is for good',
      'store secrets with --allow-unguarded, or move the data to a new cluster (docs/guide/machines.md, "Votes and secrets")',
    );
}

const guardSchema = z.object({ votes: z.object({ guardMembership: z.boolean() }).optional() });

async function startNode(
  { name }: Membership,
  { httpPort, peerPort, admin }: UpFlags,
  contact: string | undefined,
  context: Context,
): Promise<Status> {
  const node = new OwnNode(context);
  const files = clusterFiles(context.env);
  if ((httpPort ?? peerPort) !== undefined) await node.move({ httpPort, peerPort });
  if (contact !== undefined) await node.stop();
  const { nodeId, members } = asMember(await node.start(contact === undefined ? [] : ['--join', contact, '--ca', files.ca]));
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
  return asMember(await node.until(({ leader, removed }) => leader !== null || removed, waitMs));
}

/** @throws CliError if the node has learned of its removal. */
function asMember(status: Status): Status {
  if (status.removed) throw new CliError(exitCodes.denied, `${status.name} was removed from its cluster`, 'run `quorate leave`');
  return status;
}

interface Resumed {
  readonly id: string;
  readonly stage: string;
  readonly error?: string;
}

/** Starts a worker unless it runs, or was stopped for good. One worker's failure holds up no other. */
async function resume(worker: DetachedWorker, isServed: boolean, context: Context): Promise<Resumed | []> {
  const { id } = worker;
  try {
    const plan = await worker.plan();
    if (plan === undefined) return [];
    if ((await worker.stage()) === 'ended') await worker.start(plan, context);
    const endMs = performance.now() + waitMs;
    const passing: readonly WorkerStage[] = isServed ? ['starting', 'waiting'] : [];
    while (passing.includes(await worker.stage()) && performance.now() < endMs) await pause(pollMs);
    const stage = await worker.stage();
    return stage === 'ended' ? { id, stage, error: await worker.process.lastWords() } : { id, stage };
  } catch (error) {
    return { id, stage: 'ended', error: messageOf(error) };
  }
}

async function down(command: Command, context: Context): Promise<void> {
  const printer = printerOf(command, context);
  const own = new OwnNode(context);
  const departure = { name: (await readMembership(context.env).catch(() => undefined))?.name ?? '', goes: 'down' } as const;
  // No damaged file may keep a machine from stopping.
  const vantage = (await own.process.pid()) === undefined ? undefined : await own.vantage().catch(() => undefined);
  const survey = vantage && (await surveyCluster(vantage));
  warnOf(departure, survey, printer);
  await new Keeper(context).stop();
  // The workers go first, because they give their tasks back through the node.
  const all = await DetachedWorker.all(context.env);
  const workers = (await Promise.all(all.map(async ({ id, process: run }) => ((await run.stop(context.interrupt)) ? id : [])))).flat();
  const node = await own.stop();
  const stopped = [...workers.map((id) => `agent ${id}`), ...(node ? ['the node'] : [])];
  const text =
    stopped.length === 0
      ? 'no node of `quorate up` and no detached worker was running'
      : `stopped ${stopped.join(', ')}; to go on, run \`quorate up\``;
  printOutcome(printer, { node, workers }, text, survey && toleranceIn(after(survey, departure)));
}
