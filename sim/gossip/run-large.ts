import { defined } from '../../src/core/assert.ts';
import { SeededRandom } from '../../src/core/random.ts';
import { Trace } from '../trace.ts';
import { LargeWorld } from './large-world.ts';
import type { GossipResult } from './run-gossip.ts';

/**
 * Runs a cluster with more than 64 nodes, in which one calls others dead for a second. Then one is cut off from half
 * of the others for a while. Soon after each fault, no node may doubt another.
 */
export function runLarge(seed: number, nodes: number, onLine?: (line: string) => void): GossipResult {
  const world = new LargeWorld({ seed, nodes });
  const random = new SeededRandom(seed);
  const trace = new Trace(() => world.nowMs * 1000, { onLine });
  const any = () => defined(world.ids[random.below(nodes)], 'a node');
  const liar = any();
  let lies = 0;
  world.run(3000);
  for (; lies < 10; lies++) {
    world.accuse(liar, any());
    world.run(100);
  }
  const refutedMs = settle(world, 3000);
  const [lonely, far] = [any(), new Set(world.ids.filter(() => random.below(2) === 0))];
  world.hears = (a, b) => !(a === lonely && far.has(b)) && !(b === lonely && far.has(a));
  world.run(5000);
  world.hears = () => true;
  const calmMs = settle(world, 10_000);
  const violation =
    refutedMs === undefined
      ? `a node can't refute what ${liar} says of it`
      : calmMs === undefined
        ? `a link of ${lonely} counts as lost long after the cut`
        : undefined;
  for (const { by, peer } of world.news) trace.event('link', world.ids.indexOf(by), world.ids.indexOf(peer));
  const { partition, gossip, pings } = world.sent;
  return {
    seed,
    n: nodes,
    verdict: violation === undefined ? 'ok' : 'stuck',
    violation,
    invariant: violation && 'no-false-loss',
    traceHash: trace.hash(),
    calmMs: calmMs ?? 0,
    counts: { messages: partition + gossip + pings, lost: 0, crashes: 0, writes: 0, lies, suspected: 0, events: trace.count },
  };
}

/** Returns how long it takes until no node doubts another; undefined if that takes too long. */
function settle(world: LargeWorld, withinMs: number): number | undefined {
  for (let ms = 500; ms <= withinMs; ms += 500) {
    world.run(500);
    if (world.ids.every((peer) => world.ids.every((id) => world.partition(id).detector.state(peer) === 'up'))) return ms;
  }
  return undefined;
}
