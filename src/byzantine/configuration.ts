import { isName, nodeId } from '../core/ids.ts';
import { byText } from '../core/text.ts';
import { publicKeyOf } from './encoding/peer-id.ts';
import { type EpochConfiguration, maxMembers, type Member } from './epoch.ts';
import { proposalLimits } from './proposal.ts';

/** The version of the list of kinds in a new cluster. */
const firstKindsVersion = 1;

/**
 * The configuration of epoch 0: the members in the cluster's genesis record, each with the public key in its id. It is
 * trusted because the genesis record is.
 * @throws RangeError if a member's id is not an Ed25519 peer id or occurs twice, or if a limit is exceeded.
 */
export function genesisConfiguration(clusterId: string, nodeIds: readonly string[]): EpochConfiguration {
  const clusterBytes = new TextEncoder().encode(clusterId).length;
  if (clusterBytes < 1 || clusterBytes > proposalLimits.clusterBytes)
    throw new RangeError(`the cluster id is ${clusterBytes} bytes; it must be 1 to ${proposalLimits.clusterBytes}`);
  if (nodeIds.length < 1 || nodeIds.length > maxMembers)
    throw new RangeError(`the cluster has ${nodeIds.length} members; it must have 1 to ${maxMembers}`);
  const members = nodeIds.map(memberOf).toSorted((a, b) => byText(a.nodeId, b.nodeId));
  const twice = members.find((member, i) => member.nodeId === members[i + 1]?.nodeId);
  if (twice !== undefined) throw new RangeError(`duplicate member ${twice.nodeId}`);
  return { cluster: clusterId, epoch: 0, members, previous: undefined, kindsVersion: firstKindsVersion };
}

function memberOf(id: string): Member {
  const ed25519PublicKey = publicKeyOf(id);
  if (ed25519PublicKey === undefined || !isName(id))
    throw new RangeError(`member ${JSON.stringify(id.slice(0, 140))} is not an Ed25519 peer id`);
  return { nodeId: nodeId(id), ed25519PublicKey };
}
