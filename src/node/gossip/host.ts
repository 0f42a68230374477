import { randomInt } from 'node:crypto';
import type { NodeId } from '../../core/ids.ts';
import type { Logger } from '../../core/logger.ts';
import { runLater, systemClock } from '../../core/system-time.ts';
import { Budgets, priceOf } from '../../intake/budgets.ts';
import { nodeKeys } from '../../replica/audit/log-head.ts';
import { loadIdentity } from '../../transport/identity.ts';
import { type PeerTransport, startLibp2pTransport } from '../../transport/libp2p-transport.ts';
import type { TransportMember } from '../../transport/member.ts';
import { isGossipFrame } from '../../wire/gossip.ts';
import { clusterTag } from '../members/genesis.ts';
import { framedWire, GossipDriver, type GossipSettings } from './driver.ts';

export interface GossipHostOptions {
  readonly clusterId: string;
  /** The node's libp2p key, protobuf-encoded Ed25519. */
  readonly privateKey: Uint8Array;
  readonly settings: GossipSettings;
  readonly logger: Logger;
  /** Percentage of arriving frames to drop, for measurements. */
  readonly lossPercent?: number;
  readonly onChanged: (keys: ReadonlySet<string>) => void;
}

/** A member that only gossips, over real sockets, to measure the spread and its speed. */
export class GossipHost {
  readonly id: NodeId;
  readonly driver: GossipDriver;
  readonly #transport: PeerTransport;
  #epoch = 0;

  private constructor(id: NodeId, driver: GossipDriver, transport: PeerTransport) {
    this.id = id;
    this.driver = driver;
    this.#transport = transport;
  }

  /** Listens on a free loopback port. It has no peers yet. @throws ListenError */
  static async start({ clusterId, privateKey, settings, logger, lossPercent = 0, onChanged }: GossipHostOptions): Promise<GossipHost> {
    const identity = loadIdentity(privateKey);
    const self = identity.nodeId;
    const isLost = (): boolean => lossPercent > 0 && randomInt(100) < lossPercent;
    const started: { transport?: PeerTransport } = {};
    const budgets = new Budgets<NodeId>(systemClock);
    const sealing = { ...nodeKeys(identity.privateKey.raw.slice(0, 32)), clusterTag: clusterTag(clusterId) };
    const driver = new GossipDriver({
      self,
      boot: 1,
      clusterTag: sealing.clusterTag,
      settings,
      wire: framedWire(sealing, (to, frame) => started.transport?.send(to, frame)),
      joinTopic: (options) => {
        if (started.transport === undefined) throw new Error('the transport has not started');
        const { take } = options;
        return started.transport.pubsub({ ...options, take: (from, bytes) => (isLost() ? 'ignore' : take(from, bytes)) });
      },
      mayWrite: () => true,
      clock: systemClock,
      random: { below: (bound) => randomInt(bound) },
      budgets,
      logger,
      defer: runLater,
      onChanged,
    });
    const transport = await startLibp2pTransport({
      privateKey: identity.privateKey,
      listen: { host: '127.0.0.1', port: 0 },
      members: [],
      clusterId,
      logger,
      handlers: {
        onFrame: (from, frame) => {
          if (isGossipFrame(frame) && !isLost()) budgets.serve(from, priceOf(frame), () => driver.onFrame(from, frame));
        },
        onLink: (peer, up) => driver.onLink(peer, up),
      },
    });
    started.transport = transport;
    return new GossipHost(self, driver, transport);
  }

  /** The address for the other members. */
  get member(): TransportMember {
    return { nodeId: this.id, host: '127.0.0.1', port: this.#transport.port };
  }

  /** Sets the members, including this one, and connects to the others. */
  meet(members: readonly TransportMember[]): void {
    this.#transport.setMembers(members);
    this.driver.setMembers(
      members.map(({ nodeId }) => nodeId),
      ++this.#epoch,
    );
  }

  /** Number of peers with a link that is up. */
  get links(): number {
    return [...this.#transport.links().values()].filter(Boolean).length;
  }

  async stop(): Promise<void> {
    await this.driver.stop();
    await this.#transport.stop();
  }
}
