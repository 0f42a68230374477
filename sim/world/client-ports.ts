import { members } from '../../src/raft/configuration.ts';
import type { Replica } from '../../src/replica/replica.ts';
import type { ClientPorts } from '../clients/clients.ts';
import type { OneCopy } from '../invariants/copies.ts';
import { streams } from './streams.ts';
import type { World } from './world.ts';

/** The world as its basic clients see it. */
export function clientPortsOf(world: World, copies: OneCopy): ClientPorts {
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
    nodes: world.size,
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
