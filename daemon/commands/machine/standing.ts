import type { Status } from '../../cli/answers/status.ts';
import type { Context } from '../../cli/context.ts';
import { clusterInUse } from '../../cli/known-clusters.ts';
import { openContextSession } from '../../cli/session.ts';
import { clusterFiles, type Membership } from '../../machine/home.ts';
import { storeOwnContext } from '../../machine/own-context.ts';
import { OwnNode } from '../../machine/own-node.ts';

/** This machine's place in its cluster, as `up` and `join` report it. */
export interface MachineStanding {
  readonly facts: object;
  readonly summary: string;
  readonly remarks: readonly string[];
}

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
  // The endpoint may be gone by the time of this machine's next command.
  await openContextSession(stored, context).voters?.start();
  const inUse = clusterInUse({}, env);
  const remarks =
    inUse.context === stored ? [] : [`Commands here ask another cluster (${inUse.from}). For this one, add --context ${stored}.`];
  if (status === undefined)
    return { facts: { name, role: kind, context: stored, url: via }, summary: `a ${kind} of the cluster at ${via}`, remarks };
  const { http: url = endpoint, voter = false } = status.members.find(({ nodeId }) => nodeId === status.nodeId) ?? {};
  const role = voter ? 'voter' : 'learner';
  if (status.leader === null) remarks.push('The node has not found a leader yet. It keeps trying; see `quorate status`.');
  if (!voter && status.members.length === 2) remarks.push('A learner keeps a copy of all data. It votes once a third machine has joined.');
  const facts = { name, role, context: stored, url, pid: await node.process.pid(), dataDir: clusterFiles(env).node };
  return { facts, summary: `its node is a ${role} at ${url}`, remarks };
}
