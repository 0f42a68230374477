import { defined } from '../../src/core/assert.ts';
import type { NodeId } from '../../src/core/ids.ts';
import type { RaftOptions } from '../../src/raft/config.ts';
import type { Raft } from '../../src/raft/raft.ts';
import { makeRaft, type Network } from '../support/raft/network.ts';

/**
 * Power loss and restart of one node: it starts from the saved data. With `isMidTurn` the power fails before the write
 * of the current turn. That write is lost, and so are the messages that wait for it.
 */
export function restart(network: Network, id: NodeId, options: Partial<RaftOptions> = {}, isMidTurn = false): Raft {
  if (!isMidTurn) network.settle();
  const disk = defined(network.disks.get(id), 'the node has a disk');
  const raft = makeRaft(id, [...network.nodes.keys()], { hardState: disk.hardState, entries: [...disk.entries] }, options);
  network.nodes.set(id, raft);
  // The state machine starts empty and gets all entries again.
  network.applied.set(id, []);
  return raft;
}
