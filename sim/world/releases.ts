import { newestVersion } from '../../src/state/versions.ts';
import type { Machine } from './machine.ts';
import type { World } from './world.ts';

// An earlier release is this program with `knownVersion`: it has the rules of all earlier state versions.

const lookUs = 250_000;

/** Stops the node, to start it as the release whose newest state version is this one. */
export function install(world: World, machine: Machine, release: number): void {
  machine.crash({ isPowerLost: false });
  world.counts.releasesInstalled++;
  world.trace.event('install', machine.index, release);
  machine.release = release;
}

/**
 * Gives the newest release to each node that has met a later state than it knows, such as a learner that was away. A
 * real one stops then, and waits for its operator.
 */
export function upgradeStragglers(world: World): void {
  for (const machine of world.machines) {
    if ((machine.replica?.state.version ?? 0) <= machine.release) continue;
    world.trouble(0);
    install(world, machine, newestVersion);
    machine.start();
  }
  world.queue.after(lookUs, () => upgradeStragglers(world));
}
