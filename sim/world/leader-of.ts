import type { Replica } from '../../src/replica/replica.ts';
import type { World } from './world.ts';

/** The replica of the newest leader that serves. */
export const leaderOf = (world: World): Replica | undefined => (world.leader === undefined ? undefined : world.replica(world.leader));
