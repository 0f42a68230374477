import { members } from '../../src/raft/configuration.ts';
import type { Replica } from '../../src/replica/replica.ts';
import type { ClientPorts } from '../clients/clients.ts';
import type { OneCopy } from '../invariants/copies.ts';
import type { Load } from './load.ts';
import type { Machine } from './machine.ts';
import { streams } from './streams.ts';

interface ClientWorld extends Pick<ClientPorts, 'queue' | 'history' | 'observer'> {
  readonly machines: readonly Machine[];
  readonly load: Load;
  machine(index: number): Machine;
  stream(purpose: number): ClientPorts['random'];
}

/** The world as its basic clients see it. */
export function clientPortsOf(world: ClientWorld, copies: OneCopy): ClientPorts {
  const { queue, history, observer, machines } = world;
  const machineOf = (replica: Replica) => machines.find((machine) => machine.replica === replica);
  return {
    queue,
    random: world.stream(streams.clients),
    replica: (node) => {
      if (world.load.isSilent) return undefined;
      const { id, isPaused, isRewritten, replica } = world.machine(node);
      // A node that was removed passes nothing on.
      const newest = observer.agreed.newestConfigurations.at(-1);
      const isRemoved = newest !== undefined && !members(newest).includes(id);
      return isPaused || isRewritten || isRemoved ? undefined : replica;
    },
    nodes: machines.length,
    steadySinceUs: (replica) => machineOf(replica)?.steadySinceUs ?? Infinity,
    onSubmitting: (replica, request) => {
      const process = machineOf(replica)?.process;
      const situation = () => [replica.raft.term, replica.counters.leaderChanges, replica.state, process?.linkChanges];
      return copies.submitting(request, replica.isServing, situation);
    },
    history,
    observer,
  };
}
