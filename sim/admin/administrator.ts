import type { NodeId } from '../../src/core/ids.ts';
import { Signers } from '../guarded/signers.ts';
import { isChore, type Plan } from '../plan/plan.ts';
import type { World } from '../world/world.ts';
import { Backup } from './backup.ts';
import { eraseSecret } from './erase.ts';
import { joinByToken } from './join.ts';

/** Gives a world an administrator, if its plan has chores. */
export function hireAdministrator(world: World, { steps }: Plan): void {
  if (!steps.some(({ action }) => isChore(action))) return;
  world.onChore = (chore, nodes, forMs) => {
    const machines = nodes.map((node) => world.machine(node));
    if (chore.kind === 'join') joinByToken(world, machines, forMs, chore.afterMs);
    else if (chore.kind === 'erase') for (const machine of machines) eraseSecret(world, machine);
    else for (const machine of machines) new Backup(world).begin(machine);
  };
}

/** A node that joins signs with the key in its id. */
export const keyedIds = ({ steps, nodes, founders }: Plan): { readonly ids?: readonly NodeId[] } =>
  steps.some(({ action }) => action.kind === 'join') ? { ids: new Signers(nodes, founders).ids } : {};
