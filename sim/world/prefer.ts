import { layoutOf } from '../../src/node/members/genesis.ts';
import { floorVersion } from '../../src/state/versions.ts';
import type { World } from './world.ts';

/** Asks the leader, if there is one, to write a layout with these leaders. */
export function prefer(world: World, leaders: readonly string[]): undefined {
  const { replica, api } = world.machine(world.leader ?? 0);
  const layout = replica && api && layoutOf(replica.state, api.service.genesis());
  // A node's service refuses the command until the upgrade is finished.
  if (layout !== undefined && (replica?.state.version ?? 0) >= floorVersion)
    replica?.requests.submit({ op: 'PutLayout', layout: { ...layout, leaders }, ifVersion: undefined }, undefined, undefined, () => {});
}
