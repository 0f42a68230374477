import type { Sizes } from '../../src/core/collections.ts';
import type { Assembly } from '../../src/node/assembly.ts';
import { members } from '../../src/raft/configuration.ts';
import { People } from '../clients/people.ts';
import { hold } from '../violation.ts';
import { leaderOf } from './leader-of.ts';
import { awaitWatchers } from './still-watching.ts';
import type { World } from './world.ts';

/** The gossip is swept every ten seconds, and may need several sweeps. */
const patienceMs = 60_000;
const lookMs = 130;

/**
 * Stops the clients of a healed cluster and deregisters its agents. Then the queues and tables of every member must
 * become empty. Call it before a hand-over, which would empty those of the leader.
 */
export function becomeQuiet(world: World): void {
  awaitWatchers(world);
  world.load.stop();
  if (world.people instanceof People) world.people.stop();
  const fromUs = world.queue.nowUs;
  // Nodes have requests of their own, so each table has to be empty only once.
  const emptied = new Set<string>();
  let left = ['there is no leader'];
  for (let spentMs = lookMs; left.length > 0 && spentMs <= patienceMs; spentMs += lookMs) {
    // Agents vanish, as in a fault.
    world.noteFault(0);
    world.runUntil(fromUs + 1000 * spentMs);
    const leader = leaderOf(world);
    if (leader === undefined) continue;
    const agents = [...leader.state.registry.all()];
    for (const { id } of agents) leader.requests.submit({ op: 'DeregisterAgent', agent: id }, undefined, undefined, () => {});
    if (agents.length > 0) emptied.clear();
    left = [];
    for (const { id, process } of world.machines) {
      if (process === undefined || !members(leader.raft.configuration).includes(id)) continue;
      for (const [table, size] of Object.entries(sizesOf(process.node))) {
        const name = `${table} of ${id}`;
        // A liar can put a counter into a key's vector that its node never wrote. That node then refuses the key's
        // removal (docs/internals/network.md, "Who is believed").
        if (size === 0 || (table === 'gossip' && world.observer.attackers.size > 0)) emptied.add(name);
        if (!emptied.has(name)) left.push(`${name}: ${size}`);
      }
    }
  }
  hold(left.length === 0, 'quiet-again', () => `${patienceMs / 1000} s after the clients have stopped, ${left.join(', ')}`);
}

function sizesOf({ replica: { state, requests, leadership, liveness }, service, gossip }: Assembly): Sizes {
  const news = [...gossip.driver.entries()].filter(
    ([key, { siblings }]) => key.startsWith('agent:') && siblings.some(({ value }) => value !== undefined),
  );
  return {
    agents: state.registry.size,
    ...requests.sizes,
    ...leadership.sizes,
    ...liveness.sizes,
    waits: Number(service.hasWatchers),
    gossip: news.length,
  };
}
