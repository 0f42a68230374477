import { jointVote } from '../../src/raft/quorum.ts';
import { listening } from '../world/expectations.ts';
import type { World } from '../world/world.ts';

/**
 * The nodes that can take a write now: they exchange frames with a leader that does so with a majority. A leader that
 * is cut off believes for a while that it leads, which helps no client.
 */
export function servingNodes(world: World): readonly number[] {
  const { leader, indices } = world;
  const own = leader === undefined ? undefined : listening(world, leader);
  if (leader === undefined || own === undefined) return [];
  const followers = indices.filter(
    (node) => listening(world, node)?.raft.leader === own.id && arrives(world, leader, node) && arrives(world, node, leader),
  );
  const hasMajority = jointVote(own.raft.configuration, (id) => followers.some((node) => world.machine(node).id === id)) === 'won';
  return hasMajority ? followers.filter((node) => world.replica(node)?.requests.isMinority === false) : [];
}

/** True if the link works, or if the sender has noticed its loss and has a relay that works. */
function arrives(world: World, from: number, to: number): boolean {
  const { network, indices } = world;
  if (network.isOpen(from, to)) return true;
  const graph = world.machine(from).process?.node.partition.protocol.view?.graph;
  const isUp = (a: number, b: number): boolean => graph?.isUp(world.machine(a).id, world.machine(b).id) === true;
  const isRelay = (via: number): boolean =>
    isUp(from, via) && isUp(via, to) && listening(world, via) !== undefined && network.isOpen(from, via) && network.isOpen(via, to);
  return !isUp(from, to) && indices.some(isRelay);
}
