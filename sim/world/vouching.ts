import type { NodeId } from '../../src/core/ids.ts';
import { isVoter, members } from '../../src/raft/configuration.ts';
import type { Replica } from '../../src/replica/replica.ts';
import type { Observer } from '../invariants/observer.ts';

interface VouchingWorld {
  readonly machines: readonly { readonly id: NodeId; readonly replica: Replica | undefined }[];
  readonly observer: Observer;
  readonly isHealed: boolean;
}

const knowsVoter = (replica: Replica | undefined, node: NodeId): boolean =>
  replica !== undefined && isVoter(replica.raft.configuration, node);

/**
 * True if a voter that the asker knows confirms the node as a voter. If each of those has been removed or has lost its
 * log, an operator names a member once the faults are over, as with `start --join` (docs/operations.md).
 */
export function isVouchedFor({ machines, observer, isHealed }: VouchingWorld, asker: Replica | undefined, node: NodeId): boolean {
  const known = machines.filter(({ id }) => knowsVoter(asker, id));
  if (known.some(({ replica }) => knowsVoter(replica, node))) return true;
  const newest = observer.agreed.newestConfigurations.at(-1);
  if (!isHealed || newest === undefined || !isVoter(newest, node)) return false;
  return known.every(({ id, replica }) => id === asker?.id || !members(newest).includes(id) || replica?.raft.status().lastIndex === 0);
}
