import type { Status } from '../../cli/answers/status.ts';
import type { Context } from '../../cli/context.ts';
import { CliError, exitCodes } from '../../cli/errors.ts';
import { ApiError } from '../../cli/http.ts';
import { clusterInUse } from '../../cli/known-clusters.ts';
import { openContextSession, type Session } from '../../cli/session.ts';
import { remarkOf } from '../../doctor/cluster-checks.ts';
import { upgradeChecks } from '../../doctor/upgrade-checks.ts';
import { surveyWhenSettled } from '../../machine/cluster-survey.ts';
import { type Tolerance, toleranceIn } from '../../machine/consequences.ts';
import { vantageOf } from '../../machine/departure.ts';
import { clusterFiles, type Membership } from '../../machine/home.ts';
import { storeOwnContext } from '../../machine/own-context.ts';
import { afterDataLoss, OwnNode } from '../../machine/own-node.ts';

/** This machine's place in its cluster, as `up` and `join` report it. */
export interface MachineStanding {
  readonly facts: object;
  readonly summary: string;
  readonly remarks: readonly string[];
  readonly tolerance: Tolerance | undefined;
  /** Set unless the cluster serves this machine. */
  readonly fault: CliError | undefined;
}

/** Time for an election, or for the network after a boot. */
const patienceMs = 5000;

const renewal = 'if the nodes that this machine knows have left, name another with `quorate up --endpoints https://HOST:7400`';

/** Stores the context by which commands find the cluster. `status` is that of this machine's node, if it has one. */
export async function connectMachine(
  { name, kind, via = '' }: Membership,
  status: Status | undefined,
  context: Context,
): Promise<MachineStanding> {
  const { env } = context;
  const node = new OwnNode(context);
  const endpoint = status === undefined ? via : await node.url();
  const stored = await storeOwnContext(endpoint, env);
  const session = openContextSession(stored, context);
  // The endpoint may be gone by the time of this machine's next command.
  await session.voters?.start();
  const inUse = clusterInUse({}, env);
  const remarks =
    inUse.context === stored ? [] : [`Commands here ask another cluster (${inUse.from}). For this one, add --context ${stored}.`];
  const fault = status?.leader === null ? leaderless(status) : await faultOf(name, session);
  if (fault === undefined && status !== undefined) remarks.push(...(await upgradeChecks(status, session.http)).map(remarkOf));
  const survey =
    fault === undefined ? await surveyWhenSettled(status === undefined ? vantageOf(session) : await node.vantage()) : undefined;
  const outcome = { remarks, fault, tolerance: survey && toleranceIn(survey) };
  if (status === undefined) {
    const url = session.voters?.nodes.preferred || via;
    return { ...outcome, facts: { name, role: kind, context: stored, url }, summary: `a ${kind} of the cluster at ${url}` };
  }
  const { http: url = endpoint, voter: wasVoter = false } = status.members.find(({ nodeId }) => nodeId === status.nodeId) ?? {};
  const voter = survey?.members.find(({ nodeId }) => nodeId === status.nodeId)?.isVoter ?? wasVoter;
  const role = voter ? 'voter' : 'learner';
  if (!voter && status.members.length === 2) remarks.push('A learner keeps a copy of all data. It votes once a third machine has joined.');
  const facts = { name, role, context: stored, url, pid: await node.process.pid(), dataDir: clusterFiles(env).node };
  return { ...outcome, facts, summary: `its node is a ${role} at ${url}` };
}

function leaderless({ members, partition, lost }: Status): CliError {
  if (lost === 'store' && members.length === 1)
    return new CliError(exitCodes.unhealthy, 'this machine has lost its data, and other machines may have it', afterDataLoss);
  const missing = members.filter(({ name, voter }) => voter && !partition.reachable.includes(name)).map(({ name }) => name);
  const start = missing.length === 0 ? 'see `quorate doctor`' : `run \`quorate up\` on ${missing.join(' or ')}, or compare the clocks`;
  return new CliError(exitCodes.unhealthy, 'the node has found no leader, and keeps trying', `${start}; ${renewal}`);
}

/** Makes a read that needs a majority, with this machine's token. */
async function faultOf(name: string, { http }: Session): Promise<CliError | undefined> {
  try {
    await http.awaited('/v1/members', { timeoutMs: patienceMs }, performance.now() + patienceMs);
    return undefined;
  } catch (error) {
    if (!(error instanceof ApiError)) throw error;
    // The token is valid, and was not meant to read.
    if (error.code === 'forbidden') return undefined;
    if (error.code === 'unauthorized')
      return new CliError(
        exitCodes.denied,
        `the token of ${name} is revoked`,
        'run `quorate leave`, and join with a new invitation; a voter can run `quorate up --admin` instead',
      );
    const start = 'run `quorate up` on the machines of the voters';
    return new CliError(exitCodes.unhealthy, `the cluster doesn't serve this machine: ${error.message}`, `${start}; ${renewal}`);
  }
}
