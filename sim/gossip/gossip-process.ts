import { defined } from '../../src/core/assert.ts';
import { type NodeId, nodeId } from '../../src/core/ids.ts';
import { type LogFields, silentLogger } from '../../src/core/logger.ts';
import type { Random } from '../../src/core/random.ts';
import type { Sealer } from '../../src/gossip/batch.ts';
import type { Gossip, MayWrite } from '../../src/gossip/gossip.ts';
import type { GossipMessage } from '../../src/gossip/messages.ts';
import type { ChosenSpread } from '../../src/gossip/spread.ts';
import { Budgets } from '../../src/intake/budgets.ts';
import { GossipDriver } from '../../src/node/gossip/driver.ts';
import { encodeBatchFrame, encodeGossip } from '../../src/wire/gossip.ts';
import type { EventQueue } from '../event-queue.ts';

/** The events that a process reports to its world. */
export interface GossipListener {
  send(from: NodeId, to: NodeId, message: GossipMessage, hops: number): void;
  changed(process: GossipProcess, key: string): void;
  suspected(process: GossipProcess, node: NodeId, why: string): void;
}

export interface GossipProcessParts {
  readonly id: NodeId;
  readonly members: readonly NodeId[];
  readonly queue: EventQueue;
  readonly random: Random;
  readonly sealer: Sealer;
  readonly mayWrite: MayWrite;
  readonly clockOffsetMs: number;
  /** Overrides the fanout that is computed from the number of members. */
  readonly spread?: ChosenSpread;
  readonly listener: GossipListener;
}

export const clusterTag = 7;
const startUnixMs = 1_800_000_000_000;

export const encodeMessage = (message: GossipMessage, hops: number): Uint8Array =>
  message.type === 'batch' ? encodeBatchFrame(clusterTag, message.batch, hops) : encodeGossip(clusterTag, message);

/** A machine that runs only a node's `GossipDriver`, over direct links. Its disk has the number of starts. */
export class GossipProcess {
  readonly id: NodeId;
  readonly #parts: GossipProcessParts;
  #driver: GossipDriver | undefined;
  #boot = 0;
  #members: readonly NodeId[];
  #epoch = 1;

  constructor(parts: GossipProcessParts) {
    this.id = parts.id;
    this.#parts = parts;
    this.#members = parts.members;
  }

  get driver(): GossipDriver {
    return defined(this.#driver, 'the process runs');
  }

  /** Undefined while the process is down. */
  get gossip(): Gossip | undefined {
    return this.#driver?.protocol;
  }

  get boot(): number {
    return this.#boot;
  }

  start(): void {
    const { id: self, queue, sealer, random, mayWrite, spread, clockOffsetMs, listener } = this.#parts;
    const clock = { monotonicMs: () => queue.nowUs / 1000, unixMs: () => startUnixMs + queue.nowUs / 1000 + clockOffsetMs };
    const warn = ({ peer, reason }: LogFields): void => listener.suspected(this, nodeId(String(peer)), String(reason));
    const driver = new GossipDriver({
      self,
      boot: ++this.#boot,
      clusterTag,
      settings: { ...spread, carrier: 'mesh' },
      wire: {
        sealer,
        send(targets, message, hops) {
          for (const to of targets) listener.send(self, to, message, hops);
        },
      },
      joinTopic: () => Promise.reject(new Error('there is no gossipsub here')),
      mayWrite,
      clock,
      random,
      budgets: new Budgets<NodeId>(clock),
      logger: { ...silentLogger, warn },
      defer: (job, ms) => queue.after(Math.ceil(ms * 1000), () => (this.#driver === driver ? job() : undefined)),
      onChanged: (keys) => {
        for (const key of keys) listener.changed(this, key);
      },
    });
    this.#driver = driver;
    driver.setMembers(this.#members, this.#epoch);
  }

  setMembers(members: readonly NodeId[]): void {
    this.#members = members;
    this.#driver?.setMembers(members, ++this.#epoch);
  }

  crash(): void {
    this.#driver = undefined;
  }

  onLink(peer: NodeId, up: boolean): void {
    this.#driver?.onLink(peer, up);
  }
}
