import { setTimeout as pause } from 'node:timers/promises';
import { failure, QuorateError } from '../../core/errors.ts';
import { permitKey, permitMs, permitOf } from '../../core/permit.ts';
import type { NodeService } from '../../node/service.ts';
import { objectionToRestart } from '../../placement/restart.ts';

type StoppingNode = Pick<NodeService, 'status' | 'partition' | 'now' | 'readPoint' | 'state' | 'logTs' | 'submit'>;

/** Time for the voters to report a commit. In a large cluster they report once a second. */
const reportMs = 2000;
const lookMs = 50;

/** False for a learner, a removed node and a voter that has lost its store: no majority counts on them. */
function isCountedOn(node: StoppingNode): boolean {
  const { members, nodeId, lost } = node.status();
  return lost !== 'store' && members.some((member) => member.nodeId === nodeId && member.voter);
}

/** A voter counts if it has reported `commitIndex`, which one with an empty disk or a long way to catch up has not. */
function objectionAt(node: StoppingNode, commitIndex: number): string | undefined {
  const { members, name, partition } = node.status();
  const { rows } = node.partition.status();
  const voters = members.filter(({ voter }) => voter).map((voter) => voter.name);
  const current = rows.filter((row) => row.commitIndex >= commitIndex && (row.fresh || partition.reachable.includes(row.node)));
  const remaining = voters.filter((voter) => voter !== name && current.some((row) => row.node === voter));
  return objectionToRestart({ leaving: name, voters: voters.length, remaining, rows });
}

/** @throws QuorateError unless the other voters can commit without this node. */
export async function checkQuorumWithout(node: StoppingNode): Promise<void> {
  if (!isCountedOn(node)) return;
  const { commitIndex, members } = node.status();
  const endMs = node.now() + (members.filter(({ voter }) => voter).length < 3 ? 0 : reportMs);
  for (; ; await pause(lookMs)) {
    const objection = objectionAt(node, commitIndex);
    if (objection === undefined) return;
    if (node.now() >= endMs) throw new QuorateError(failure('would_lose_quorum', `${objection}; use force to stop it anyway`));
  }
}

const taken = (by: string): QuorateError => new QuorateError(failure('change_pending', `${by} has the permit to restart`));

/** True if this node has the permit. @throws QuorateError if another node has it. */
function hasPermit(node: StoppingNode): boolean {
  const holder = permitOf(node.state().keys, node.logTs())?.node;
  if (holder !== undefined && holder !== node.status().name) throw taken(holder);
  return holder !== undefined;
}

/**
 * Takes the permit to restart, unless this node has it or needs none. The node ends it when it is back.
 *
 * @throws QuorateError if another node has it, or if the other voters can't commit without this one.
 */
export async function takePermit(node: StoppingNode): Promise<void> {
  if (!isCountedOn(node)) return;
  // By this node's own state first: a node on its way back to the previous release serves no read.
  const isHolder = hasPermit(node);
  const { leader, partition } = node.status();
  // A node without a majority says so, and not that the others need it.
  if (leader === null || partition.state === 'minority' || partition.state === 'no_quorum') await node.readPoint('linearizable');
  await checkQuorumWithout(node);
  if (isHolder) return;
  await node.readPoint('linearizable');
  if (hasPermit(node)) return;
  const value = JSON.stringify({ node: node.status().name, untilMs: node.logTs() + permitMs });
  const result = await node.submit({ op: 'PutKey', key: permitKey, value, ifVersion: node.state().keys.get(permitKey)?.version ?? 0 });
  if (!result.ok) throw result.failure.code === 'version_mismatch' ? taken('another node') : new QuorateError(result.failure);
}
