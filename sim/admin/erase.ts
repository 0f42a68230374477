import type { NodeService } from '../../src/node/service.ts';
import { isPlain } from '../../src/state/secrets.ts';
import { DeletedSecretsAreGone } from '../invariants/secrets.ts';
import type { Machine } from '../world/machine.ts';
import type { World } from '../world/world.ts';
import { beginAdminJob, persist } from './jobs.ts';

/** Deletes the oldest secret through this node, as soon as it has one. A replacement of that version follows. */
export function eraseSecret(world: World, machine: Machine): void {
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
