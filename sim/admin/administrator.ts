import type { NodeId } from '../../src/core/ids.ts';
import type { NodeService } from '../../src/node/service.ts';
import { isPlain } from '../../src/state/secrets.ts';
import { Signers } from '../guarded/signers.ts';
import { DeletedSecretsAreGone } from '../invariants/secrets.ts';
import { isAdminAction, type Plan } from '../plan/plan.ts';
import type { Machine } from '../world/machine.ts';
import type { World } from '../world/world.ts';
import { Backup } from './backup.ts';
import { BatchOwner } from './batch-owner.ts';
import { HistoryChecker } from './history-checker.ts';
import { beginAdminJob, persist } from './jobs.ts';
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

/** Deletes the oldest secret through this node, as soon as it has one. A replacement of that version follows. */
function eraseSecret(world: World, machine: Machine): void {
  world.trace.event('erase', machine.index);
  world.observer.add(new DeletedSecretsAreGone((node) => world.machines.find(({ id }) => id === node)?.replica?.state.secrets));
  beginAdminJob(world, async () => {
    if ((await persist(world, () => machine, erase)) === undefined) world.counts.abandoned.push('erase');
  });
}

async function erase(service: NodeService): Promise<true | undefined> {
  const [secret] = service.state().secrets.all();
  if (secret === undefined || isPlain(secret)) return undefined;
  const { name, version, value } = secret;
  if (!(await service.submit({ op: 'DeleteSecret', name })).ok) return undefined;
  await service.submit({ op: 'SealSecret', name, after: version, ...value });
  return true;
}
