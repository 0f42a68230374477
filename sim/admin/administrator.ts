import type { NodeId } from '../../src/core/ids.ts';
import { Signers } from '../guarded/signers.ts';
import { isAdminAction, type Plan } from '../plan/plan.ts';
import type { World } from '../world/world.ts';
import { HistoryChecker } from './history-checker.ts';
import { Backup } from './backup.ts';
import { BatchOwner } from './batch-owner.ts';
import { eraseSecret } from './erase.ts';
import { joinByToken } from './join.ts';

/** Gives a world an administrator, if its plan has steps for one. Returns the checker of the history, if any. */
export function startAdministrator(world: World, plan: Plan): HistoryChecker | undefined {
  const { steps } = plan;
  if (!steps.some(({ action }) => isAdminAction(action))) return undefined;
  const historyChecker = steps.some(({ action }) => action.kind === 'archive') ? new HistoryChecker(world, plan) : undefined;
  let batchOwner: BatchOwner | undefined;
  world.onAdminAction = (adminAction, nodes, forMs) => {
    const machines = nodes.map((node) => world.machine(node));
    if (adminAction.kind === 'join') joinByToken(world, machines, forMs, adminAction.afterMs, plan.machines);
    else if (adminAction.kind === 'archive') historyChecker?.begin(machines, forMs);
    else if (adminAction.kind === 'batch') (batchOwner ??= new BatchOwner(world)).begin(machines, forMs);
    else if (adminAction.kind === 'erase') for (const machine of machines) eraseSecret(world, machine);
    else for (const machine of machines) new Backup(world).begin(machine);
  };
  return historyChecker;
}

/** A node that joins signs with the key in its id. */
export const keyedIds = ({ steps, nodes, founders }: Plan): { readonly ids?: readonly NodeId[] } =>
  steps.some(({ action }) => action.kind === 'join') ? { ids: new Signers(nodes, founders).ids } : {};
