import type { NodeId } from '../../core/ids.ts';
import type { Logger } from '../../core/logger.ts';
import type { Random } from '../../core/random.ts';
import type { Clock } from '../../core/time.ts';
import type { PartitionState } from '../../partition/partition-state.ts';
import { members } from '../../raft/configuration.ts';
import type { NodeKeys } from '../../replica/audit/log-head.ts';
import { ticksPerHeartbeat } from '../../replica/replica-options.ts';
import type { Replica } from '../../replica/replica.ts';
import { type PartitionPorts, type PartitionView, partitionView, type SplitGossip } from './partition-ports.ts';
import { type ConflictDetails, type NameOf, type PartitionStatus, partitionStatus, type SplitsView, splitView } from './partition-views.ts';
import { Partition } from './partition.ts';

export type PartitionChecks = Pick<PartitionPorts, 'onLost' | 'onSettled' | 'encode'>;

interface NodePartitionPorts {
  readonly replica: Replica;
  send(to: NodeId, frame: Uint8Array): void;
  /** Opens a new connection to the peer. */
  dial(peer: NodeId): void;
  /** Handles a frame from `from`, received directly or through a relay. */
  deliver(from: NodeId, frame: Uint8Array): void;
  /** Gossips this node's advert. */
  publish(advert: Uint8Array): void;
  /** The data directory is an older copy; its last start had this number, and the cluster so many members. */
  onOlderCopy(boot: number, members: number): void;
  readonly keys: NodeKeys;
  /** Undefined if this node doesn't vote. */
  votes(): PartitionView['votes'] | undefined;
  readonly gossip: SplitGossip;
  readonly values: ConflictDetails;
  readonly nameOf: NameOf;
  /** The names under which attached agents may know this node. */
  ownNames(): readonly string[];
  readonly clock: Clock;
  readonly random: Random;
  readonly logger: Logger;
  readonly checks: PartitionChecks | undefined;
}

/**
 * A node's partition detection: a `Partition` beside a replica, with the measured delay of the event loop. Its reports
 * use the nodes' names.
 */
export class NodePartition {
  readonly protocol: Partition;
  readonly #ports: NodePartitionPorts;
  /** Number of healed splits, and the time from the first restored link until they were healed. */
  readonly counts = { heals: 0, healSeconds: 0 };
  readonly #startMs: number;
  #ticks = 0;
  /** The longest delay of a tick in this heartbeat. */
  #lateMs = 0;
  #unsubscribe = (): void => {};

  constructor(
    options: {
      readonly boot: number;
      readonly lastBoot: number;
      readonly clusterTag: number;
      readonly heartbeatMs: number;
      readonly electionTimeoutMs: number;
    },
    ports: NodePartitionPorts,
  ) {
    this.#ports = ports;
    const { boot, lastBoot, clusterTag, heartbeatMs, electionTimeoutMs } = options;
    const { replica, clock, random, logger } = ports;
    this.#startMs = clock.unixMs();
    this.protocol = new Partition(
      {
        self: replica.id,
        boot,
        lastBoot,
        clusterTag,
        heartbeatMs,
        tickMs: heartbeatMs / ticksPerHeartbeat,
        graceMs: 10 * electionTimeoutMs,
      },
      {
        send: (to, frame) => ports.send(to, frame),
        dial: (peer) => ports.dial(peer),
        onRelayed: (from, frame) => ports.deliver(from, frame),
        publish: (advert) => ports.publish(advert),
        resign: () => replica.resign(),
        onUnheard: (isUnheard) => replica.heardPeers.onUnheard(isUnheard),
        campaignSoon: () => replica.campaignSoon(),
        transferTo: (to) => replica.requests.ask({ kind: 'transfer', from: replica.id, to }, undefined, () => {}),
        onOlderCopy: (last, size) => ports.onOlderCopy(last, size),
        keys: ports.keys,
        gossip: ports.gossip,
        onStanding: (standing, sides, report) => {
          if (report !== undefined) this.counts.healSeconds += report.durationMs / 1000;
          if (report !== undefined) this.counts.heals++;
          const at = { index: replica.appliedIndex, ts: clock.unixMs() };
          replica.events.note({ kind: 'partition', ...at, ...standing, sides, report });
        },
        members: () => members(replica.raft.configuration),
        leadership: () => {
          const { leader, term } = replica.raft;
          return leader === undefined || replica.requests.isMinority ? undefined : { leader, term };
        },
        view: () => partitionView(replica, ports.ownNames(), ports.votes()),
        clock,
        random,
        logger,
        ...ports.checks,
      },
    );
  }

  start(): void {
    this.#unsubscribe = this.#ports.replica.events.subscribe((events) => this.protocol.onEvents(events));
  }

  stop(): void {
    this.#unsubscribe();
  }

  /** @param lateMs delay of the timer. A node with a long delay may itself be the reason why it doesn't hear others. */
  tick(lateMs: number, isBeat: boolean): void {
    this.protocol.tick();
    this.#lateMs = Math.max(this.#lateMs, lateMs);
    // At the rate at which calm is counted, so that a node that is slow in every other heartbeat keeps its score.
    if (++this.#ticks % ticksPerHeartbeat !== 0 && !isBeat) return;
    this.protocol.onLoopDelay(this.#lateMs);
    this.#ports.replica.liveness.onLoopDelay(this.#lateMs);
    this.#lateMs = 0;
  }

  get state(): PartitionState {
    return this.protocol.standing.state;
  }

  status(): PartitionStatus {
    const { id, raft } = this.#ports.replica;
    const { configuration, leader } = raft;
    const electorate = { self: id, members: members(configuration), voters: configuration.voters, leader };
    return partitionStatus(this.protocol, electorate, this.#ports.nameOf);
  }

  /** Past splits, the newest last, at most `limit`. */
  history(limit = Infinity): SplitsView {
    const { splits, droppedUntilMs } = this.protocol.history;
    return {
      items: splits.slice(-limit).map((split) => splitView(split, this.#ports.nameOf, this.#ports.values)),
      sinceMs: Math.round(splits.at(-limit - 1)?.endMs ?? Math.max(this.#startMs, droppedUntilMs)),
    };
  }
}
