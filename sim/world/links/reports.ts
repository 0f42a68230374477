import { byzantineQuorum } from '../../../src/byzantine/quorum.ts';
import type { NodeId } from '../../../src/core/ids.ts';
import type { Assembly } from '../../../src/node/assembly.ts';
import { hold } from '../../violation.ts';
import type { TrueNetwork } from './true-network.ts';

const listed = (nodes: readonly string[] = []): string => nodes.toSorted().join();

function expect<T>({ replica }: Assembly, what: string, found: T, ...wanted: readonly T[]): void {
  hold(wanted.includes(found), 'reports-are-true', () => `${replica.id} reports ${what} as ${String(found)}, not ${wanted.join(' or ')}`);
}

/** Compares what a node knows of its own side with the network. */
export function checkView(node: Assembly, network: TrueNetwork): void {
  const { protocol } = node.partition;
  const { rows, raftOk, bftOk, preferredLeaders } = node.partition.status();
  const side = network.sideOf(node.replica.id);
  const nameOf = (id: NodeId): string => node.peers.nameOf(id) ?? id;
  const cliques = protocol.view?.graph.cliques() ?? [];
  for (const peer of side) {
    const heard = network.heardBy(peer);
    const row = rows.find((each) => each.node === nameOf(peer) && each.fresh);
    expect(node, `the row of ${peer}`, listed(row?.hears), listed(heard.map(nameOf)));
    expect(node, `that ${peer} may lead`, protocol.mayLead(peer), network.isMajority(heard));
    const cliquePeers = new Set(cliques.filter((clique) => clique.includes(peer)).flat());
    expect(node, `the nodes in cliques with ${peer}`, listed([...cliquePeers]), listed(network.around(peer)));
  }
  expect(node, 'its side', listed(protocol.view?.sides[0]), listed(side));
  expect(node, 'raftOk', raftOk, network.hasCentre(side));
  expect(node, 'bftOk', bftOk, side.length >= byzantineQuorum(network.members.length));
  const centres = side.filter((peer) => network.voters.includes(peer) && network.hasCentre([peer]));
  const reach = new Map(centres.map((peer) => [nameOf(peer), network.votersIn(network.around(peer))]));
  const ranked = [...reach.values()].toSorted((a, b) => b - a);
  expect(node, 'the reach of its preferred leaders', preferredLeaders.map((name) => reach.get(name)).join(), ranked.join());
}

/** Compares a node's state, its class and their consequences with the network. */
export function checkStanding(node: Assembly, network: TrueNetwork, isSudden: boolean): void {
  const { id, requests } = node.replica;
  const { standing, campaignDelay } = node.partition.protocol;
  const side = network.sideOf(id);
  if (network.hasCentre([id])) expect(node, 'that it refuses writes', requests.isMinority, false);
  // Over one-way links, some rows of other sides come only by gossip. They are fresh and stale in turn.
  if (!network.isSealed(side) && network.heardBy(id).every((peer) => side.includes(peer))) return;
  expect(node, 'its state', standing.state, ...network.statesOf(id));
  expect(node, 'the class', standing.class, ...network.classesOf(side, isSudden));
  const isDegraded = network.hasCentre(side) && (standing.class === 'partial' || standing.class === 'simplex');
  expect(node, 'degraded', standing.degraded, isDegraded);
  const reachOf = (peer: NodeId): number => network.votersIn(network.around(peer));
  const isOutdone = side.some((peer) => network.voters.includes(peer) && reachOf(peer) > reachOf(id));
  expect(node, 'that it lets others campaign first', campaignDelay > 0, isDegraded && isOutdone);
  if (!network.hasCentre(side)) expect(node, 'that it refuses writes', requests.isMinority, true);
}
