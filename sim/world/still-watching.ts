import { hold } from '../violation.ts';
import type { World } from './world.ts';

/** Time for each node. A watcher stays ten seconds at one that is no member, and may pause before it tries the next. */
const patienceUs = 15_000_000;
const lookUs = 10_000;

/** Waits until each watcher in a healed cluster has heard of the newest change. One that has stopped never does. */
export function awaitWatchers(world: World): void {
  const endUs = world.queue.nowUs + world.size * patienceUs;
  const replicas = world.machines.flatMap(({ replica }) => replica ?? []);
  const goals = (world.people?.watchers ?? []).map((watcher) => ({ watcher, index: Math.max(...replicas.map(watcher.newestAt)) }));
  for (const { watcher, index } of goals) {
    for (let atUs = world.queue.nowUs; watcher.heard < index && atUs < endUs; atUs += lookUs) world.runUntil(atUs);
    const { subject, heard } = watcher;
    hold(heard >= index, 'watchers-catch-up', () => `a watcher of ${subject} stays at index ${heard}, and is not told of ${index}`);
  }
}
