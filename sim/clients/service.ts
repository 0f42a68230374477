import type { Clock, Timers } from '../../src/core/clock.ts';
import type { NodeId } from '../../src/core/ids.ts';
import { LocalService } from '../../src/node/local-service.ts';
import type { NodeService } from '../../src/node/service.ts';
import type { Replica } from '../../src/replica/replica.ts';

export interface SimulatedNode {
  readonly replica: Replica;
  readonly clock: Clock;
  readonly timers: Timers;
  /** Returns the URL of a node's client port. */
  readonly urlOf: (id: NodeId) => string;
}

/** The production service of a simulated node, without files, metrics, votes and messages. */
export function serviceOf({ replica, clock, timers, urlOf }: SimulatedNode): NodeService {
  const infoOf = (nodeId: NodeId) => ({ nodeId, name: nodeId, http: urlOf(nodeId), peer: nodeId, voter: true });
  return new LocalService({
    replica,
    clock,
    timers,
    name: replica.id,
    clusterId: 'simulated',
    version: 'simulated',
    genesis: { version: 1, clusterId: 'simulated', members: [] },
    peers: { infoOf, nameOf: (id) => id, members: () => [], answer: absent, isRemoved: false, onRemoved() {} },
    partition: { state: 'healthy', status: absent, history: () => [] },
    disk: {
      status: { freeBytes: Infinity, neededBytes: 0, isShort: false, damage: null, damagedStores: 0 },
      detail: '',
      memoryShortage: 0,
      memoryDetail: '',
      refusalOf: () => undefined,
    },
    metrics: { text: () => Promise.resolve(''), onRequest: () => {}, onToolCall: () => {} },
    traced: (task) => task,
    broadcasts: { take: () => [], listen: () => () => {}, call: () => {}, broadcast: absent },
    send: absent,
    votes: () => undefined,
  });
}

function absent(): never {
  throw new Error('not available in a simulated node');
}
