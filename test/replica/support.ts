import type { VirtualNetwork } from '../../sim/world/network.ts';
import { simulatedKeys } from '../../sim/world/simulated-keys.ts';
import { nodeId } from '../../src/core/ids.ts';
import { silentLogger } from '../../src/core/logger.ts';
import { SeededRandom } from '../../src/core/random.ts';
import { Budgets } from '../../src/intake/budgets.ts';
import { configurationOf } from '../../src/raft/configuration.ts';
import type { Context } from '../../src/replica/context.ts';
import { EventLog } from '../../src/replica/event-log.ts';
import { HeardPeers } from '../../src/replica/heard-peers.ts';
import { ElectionProofs } from '../../src/replica/liars/election-proofs.ts';
import { LogTime } from '../../src/replica/log-time.ts';
import { FrameOutbox } from '../../src/replica/outbox.ts';
import { makeRaft, newCounters, type ReplicaOptions, type ReplicaPorts } from '../../src/replica/replica-options.ts';
import { TurnScheduler } from '../../src/replica/turn-scheduler.ts';
import type { DispatchParts } from '../../src/replica/work/dispatch.ts';
import { Liveness } from '../../src/replica/work/liveness.ts';
import { ClusterState } from '../../src/state/state.ts';
import { emptyDisk, MemoryStore } from '../../src/storage/memory-store.ts';
import { SchedulerMemory } from '../../src/tasks/scheduler-memory.ts';
import { decodeFrame } from '../../src/wire/frames.ts';

/** Loses all frames to a node that have entries, until the returned function is called. */
export function withholdEntries(network: VirtualNetwork, node: number): () => void {
  const send = network.send.bind(network);
  network.send = (from, to, bytes) => {
    const frame = decodeFrame(7, bytes);
    const hasEntries =
      typeof frame !== 'string' && frame.kind === 'raft' && frame.messages.some((each) => 'entries' in each && each.entries.length > 0);
    if (to !== node || !hasEntries) send(from, to, bytes);
  };
  return () => {
    network.send = send;
  };
}

/** Everything around a leader's dispatch. All nodes can be reached. */
export const dispatchParts = (given: Partial<DispatchParts> = {}): DispatchParts => ({
  // For its leases, this leader is never paused.
  liveness: Object.assign(new Liveness(nodeId('n1'), 0), { listenedMs: (nowMs: number) => nowMs }),
  links: { isReachable: () => true, mayDeliver: () => true },
  pipeline: { add() {}, now: () => 0 },
  memory: new SchedulerMemory(),
  progress: { hear() {} },
  ...given,
});

interface Given extends Partial<Omit<Context & ReplicaPorts, 'applier'>> {
  readonly applier?: { readonly state: ClusterState; readonly index: number };
}

/** The options and ports of a replica whose time stands still, whose frames are lost and whose jobs never run. */
export function surroundingsOf({ id = nodeId('n1'), ...given }: Partial<ReplicaOptions & ReplicaPorts>) {
  const options: ReplicaOptions = {
    id,
    founding: configurationOf([id]),
    clusterId: 'c1',
    clusterTag: 7,
    heartbeatMs: 100,
    electionTimeoutMs: 1000,
    snapshotBytes: 1e9,
    appendBytes: 1e6,
    chunkBytes: 1e6,
    readMode: 'safe',
    requestTimeoutMs: 5000,
    ...given,
  };
  const ports: ReplicaPorts = {
    send() {},
    store: new MemoryStore(emptyDisk, (job) => job()),
    clock: { monotonicMs: () => 0, unixMs: () => 1e12 },
    random: new SeededRandom(1),
    keys: simulatedKeys(id),
    logger: silentLogger,
    defer() {},
    after: () => () => {},
    onFatal(error) {
      throw error;
    },
    ...given,
  };
  return { options, ports };
}

/** A context for the tests of one part of a replica. Whatever is not given is real. */
export function contextOf({ applier = { state: new ClusterState(), index: 0 }, ...given }: Given = {}): Context {
  const { options, ports } = surroundingsOf(given);
  const { id } = options;
  const raft = makeRaft(options, ports, new MemoryStore(emptyDisk, (job) => job()).state);
  const time = new LogTime(id, ports.clock, ports.logger);
  return {
    ...options,
    ...ports,
    raft,
    budgets: new Budgets(ports.clock),
    elections: new ElectionProofs({ ...options, ...ports, raft, time, ask() {} }),
    turns: new TurnScheduler(ports, () => {}),
    time,
    outbox: new FrameOutbox(options.clusterTag, ports),
    links: new HeardPeers(id, options.electionTimeoutMs, 0),
    liveness: new Liveness(id, 0),
    room: { ofCluster: 0 },
    events: new EventLog(0),
    counters: newCounters(),
    leader: { id: undefined, term: 0, heardMs: 0, isServing: false },
    applier: Object.assign(applier, {
      term: 0,
      committedIndex: applier.index,
      isUpToDate: true,
      isOverrun: () => false,
      isStopped: false,
      waitingBytes: 0,
      hasChangeWaiting: false,
      expect: () => {},
    }),
    ...given,
  };
}
