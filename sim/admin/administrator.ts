import type { NodeId } from '../../src/core/ids.ts';
import { Signers } from '../guarded/signers.ts';
import { isChore, type Plan } from '../plan/plan.ts';
import type { World } from '../world/world.ts';
import { Archivist } from './archivist.ts';
import { Backup } from './backup.ts';
import { BatchOwner } from './batch-owner.ts';
import { eraseSecret } from './erase.ts';
import { joinByToken } from './join.ts';

/** Gives a world an administrator, if its plan has chores. Returns its archivist, who has work after the healing. */
export function hireAdministrator(world: World, plan: Plan): Archivist | undefined {
  const { steps } = plan;
  if (!steps.some(({ action }) => isChore(action))) return undefined;
  const archivist = steps.some(({ action }) => action.kind === 'archive') ? new Archivist(world, plan) : undefined;
  let batchOwner: BatchOwner | undefined;
  world.onChore = (chore, nodes, forMs) => {
    const machines = nodes.map((node) => world.machine(node));
    if (chore.kind === 'join') joinByToken(world, machines, forMs, chore.afterMs, plan.machines);
    else if (chore.kind === 'archive') archivist?.begin(machines, forMs);
    else if (chore.kind === 'batch') (batchOwner ??= new BatchOwner(world)).begin(machines, forMs);
    else if (chore.kind === 'erase') for (const machine of machines) eraseSecret(world, machine);
    else for (const machine of machines) new Backup(world).begin(machine);
  };
  return archivist;
}

/** A node that joins signs with the key in its id. */
export const keyedIds = ({ steps, nodes, founders }: Plan): { readonly ids?: readonly NodeId[] } =>
  steps.some(({ action }) => action.kind === 'join') ? { ids: new Signers(nodes, founders).ids } : {};
