import { peerIdFromString } from '@libp2p/peer-id';
import { createLibp2p, type Libp2p } from 'libp2p';
import { anySignal } from '../core/abort-signals.ts';
import { assert } from '../core/assert.ts';
import { messageOf } from '../core/errors.ts';
import { type NodeId, nodeId } from '../core/ids.ts';
import type { Logger } from '../core/logger.ts';
import { DelayLine } from './delay-line.ts';
import { DirectConnections } from './direct.ts';
import { type Ed25519PrivateKey, nodeIdOf } from './identity.ts';
import { type Connection, libp2pSettings, openTimeoutMs, peerProtocols, type Stream, toMultiaddr } from './libp2p-settings.ts';
import { PeerLink, type TransportCounters } from './link.ts';
import type { HostPort, TransportMember } from './member.ts';
import { PeerAddresses, type ReachedAddresses } from './peer-addresses.ts';
import type { Pubsub, PubsubParts } from './pubsub.ts';
import { knockAt, lastChance, replaceSilent } from './replacement.ts';
import type { TransportHandlers, TransportStats } from './reports.ts';
import { defaultTransportLimits, type TransportLimits } from './send-queue.ts';
import type { PubsubOptions, Topic } from './topic.ts';

/**
 * Limit of connections per member: one dialled by each side, and as many again while old ones are replaced. Beyond it
 * the oldest is closed, because a peer that lost its connections without noticing opens new ones.
 */
const maxConnectionsPerMember = 4;

const strangerLogIntervalMs = 1000;

interface Libp2pTransportInit {
  readonly privateKey: Ed25519PrivateKey;
  readonly listen: HostPort;
  /** This node's own entry is ignored. */
  readonly members: readonly TransportMember[];
  readonly reached?: ReachedAddresses;
  readonly handlers: TransportHandlers;
  /** Called when the first peer is reached. Nothing is sent to any peer before it resolves, or if it rejects. */
  readonly beforeFirstLink?: () => Promise<void>;
  readonly logger: Logger;
  readonly clusterId: string;
  readonly limits?: Partial<TransportLimits>;
  /** For tests and demonstrations: time for which all that comes from a peer is held back, as if it were far away. */
  readonly distanceMs?: ((peer: NodeId) => number) | undefined;
}

/**
 * Links that fail as if packets were lost: open streams stay open and go silent. New ones can't be opened, because that
 * needs both directions.
 */
export interface LinkFaults {
  /** Frames from these peers are lost on arrival. */
  readonly deafTo: readonly NodeId[];
  /** Nothing is sent to these peers. */
  readonly muteTo: readonly NodeId[];
  /** Frames from these peers arrive this much later, in their order. So does the news of a closed connection. */
  readonly delayMs?: ReadonlyMap<NodeId, number> | undefined;
}

/** The transport can't listen on the configured address. */
export class ListenError extends Error {
  override readonly name = 'ListenError';
  readonly code: 'port_in_use' | 'cannot_listen';

  constructor(code: ListenError['code'], message: string, options?: { cause?: unknown }) {
    super(message, options);
    this.code = code;
  }
}

/** @throws ListenError if it can't listen on the address. */
export async function startLibp2pTransport(init: Libp2pTransportInit): Promise<PeerTransport> {
  const transport = new PeerTransport(init);
  await transport.start();
  return transport;
}

/**
 * The transport between daemons: sends frames between members over libp2p, best effort. A frame may be lost (queue
 * full, link down), but never altered, and frames of one link arrive in order. `send` never blocks. All frames that one
 * turn of the event loop sends to a peer leave in one write. Until then the bytes of a frame must not change. It calls
 * no handler after `stop`.
 */
export class PeerTransport {
  readonly #init: Libp2pTransportInit;
  readonly #self: NodeId;
  readonly #limits: TransportLimits;
  readonly #protocols: string[];
  readonly #counters: TransportCounters = {
    framesSent: 0,
    framesReceived: 0,
    bytesSent: 0,
    bytesReceived: 0,
    framesDropped: 0,
    strangersRefused: 0,
    badStreams: 0,
  };
  /** One link for each configured member, and one address. */
  readonly #links = new Map<NodeId, PeerLink>();
  readonly #addresses: PeerAddresses<TransportMember>;
  #deafTo: ReadonlySet<NodeId> = new Set();
  #muteTo: ReadonlySet<NodeId> = new Set();
  #delayMs: LinkFaults['delayMs'];
  readonly #lines = new Map<NodeId, DelayLine>();
  /** Peers with a `redial` in progress. */
  readonly #redialling = new Set<NodeId>();
  /** The links that wait for a dial, and would take a connection of the peer instead. */
  readonly #waiting = new Map<NodeId, (connection: Connection) => void>();
  #direct: DirectConnections | undefined;
  #firstLink: Promise<void> | undefined;
  #node: Libp2p | undefined;
  #parts: PubsubParts | undefined;
  #topic: Pubsub | undefined;
  #port = 0;
  #stopped: Promise<void> | undefined;
  #strangersLoggedMs = -Infinity;

  constructor(init: Libp2pTransportInit) {
    this.#init = init;
    this.#self = nodeIdOf(init.privateKey);
    this.#addresses = new PeerAddresses(init.reached);
    this.#limits = { ...defaultTransportLimits, ...init.limits };
    this.#protocols = peerProtocols(init.clusterId);
  }

  async start(): Promise<void> {
    const { listen, privateKey, members } = this.#init;
    const direct = await DirectConnections.create(privateKey, () => this.#counters.strangersRefused++);
    this.#direct = direct;
    const settings = libp2pSettings(
      privateKey,
      listen,
      { denyInboundEncryptedConnection: (peer) => this.#denies(nodeId(peer.toString())) },
      (socket, passOn) => direct.accept(socket, passOn),
    );
    const node = await createLibp2p({
      ...settings,
      services: {
        // This service only gets hold of the parts that gossipsub needs.
        parts: (components) => {
          this.#parts = components;
          return {};
        },
      },
    });
    this.#node = node;
    this.setMembers(members);
    // The handler is registered before the first connection is possible. A peer needs one stream; the others are for
    // when it replaces that one.
    await node.handle(this.#protocols, (stream, connection) => this.#accept(stream, connection), { maxInboundStreams: 4 });
    node.addEventListener('connection:open', ({ detail }) => this.#onConnection(detail));
    try {
      await node.start();
    } catch (error) {
      throw listenError(listen, error);
    }
    this.#port = listen.port === 0 ? portOf(node) : listen.port;
    for (const link of this.#links.values()) link.start();
  }

  /** The TCP port it listens on. */
  get port(): number {
    return this.#port;
  }

  get stats(): TransportStats {
    return { ...this.#counters };
  }

  send(to: NodeId, frame: Uint8Array): void {
    if (!this.#muteTo.has(to)) this.#links.get(to)?.send(frame);
  }

  /** Writes the waiting frames now, and not at the end of this turn of the event loop. */
  flush(): void {
    for (const link of this.#links.values()) link.flush();
  }

  /**
   * Replaces the members. Closes the links to former members and keeps the others. A changed address is dialled in turn
   * with those at which the member was reached.
   */
  setMembers(members: readonly TransportMember[]): void {
    if (this.#stopped !== undefined) return;
    const others = new Map(members.filter((member) => member.nodeId !== this.#self).map((member) => [member.nodeId, member]));
    for (const [peer, link] of this.#links) {
      if (others.has(peer)) continue;
      this.#links.delete(peer);
      this.#addresses.delete(peer);
      void link.suspend('no longer a member');
    }
    for (const [peer, member] of others) {
      this.#addresses.set(peer, member);
      if (this.#links.has(peer)) continue;
      const link = this.#newLink(peer);
      this.#links.set(peer, link);
      if (this.#port !== 0) link.start();
    }
  }

  /** For each member other than this node, whether the link is up. */
  links(): ReadonlyMap<NodeId, boolean> {
    return new Map([...this.#links].map(([peer, link]) => [peer, link.up]));
  }

  /** The version of the frames that the peer reads; undefined for an unknown peer. */
  linkVersion(peer: NodeId): number | undefined {
    return this.#links.get(peer)?.version;
  }

  /** Reads nothing from a peer for a heartbeat. What it sends waits on its own side, and costs this node nothing. */
  rest(peer: NodeId): void {
    this.#links.get(peer)?.rest();
  }

  /** Closes the connections to a silent peer and dials it again. */
  dropLink(peer: NodeId): void {
    this.#links.get(peer)?.drop('dropped by the node');
  }

  /** Joins the cluster's one topic over the existing links, until the transport stops. Called once. */
  async pubsub(options: PubsubOptions): Promise<Topic> {
    const parts = this.#parts;
    assert(parts !== undefined && this.#topic === undefined, 'libp2p runs, and there is one topic');
    // Only large clusters need it.
    const topic = new (await import('./pubsub.ts')).Pubsub(parts, options);
    await topic.start();
    this.#topic = topic;
    for (const [peer, link] of this.#links) this.#tellTopic(peer, link.up);
    return topic;
  }

  /**
   * Dials an unheard peer on a new connection, because the old one may wait long for its retransmissions. The old one
   * is closed only when the new one is open, because it may still work in one direction.
   */
  redial(peer: NodeId): void {
    const link = this.#links.get(peer);
    if (link?.up === false) link.hurry();
    else if (link?.isYoung === false && !this.#redialling.has(peer)) void this.#replaceConnection(peer, link);
  }

  /** For tests and demonstrations: impairs exactly these links, until the next call. */
  impair({ deafTo, muteTo, delayMs }: LinkFaults): void {
    this.#delayMs = delayMs;
    // Otherwise a delay would outlast its end, also for the frames that come after it.
    for (const [peer, line] of this.#lines) line.hasten(this.#delayOf(peer));
    this.#deafTo = new Set(deafTo);
    this.#muteTo = new Set(muteTo);
    for (const [peer, link] of this.#links) this.#tellTopic(peer, link.up);
  }

  stop(): Promise<void> {
    this.#stopped ??= this.#stop();
    return this.#stopped;
  }

  async #stop(): Promise<void> {
    const links = [...this.#links.values()];
    this.#links.clear();
    for (const line of this.#lines.values()) line.clear();
    await Promise.all([this.#topic?.stop(), ...links.map((link) => link.retire())]);
    this.#direct?.close();
    // libp2p waits up to half a second for each connection to close properly, then aborts it.
    await this.#node?.stop();
  }

  #newLink(peer: NodeId): PeerLink {
    const { logger } = this.#init;
    const direct = this.#direct;
    assert(direct !== undefined, 'links are made once the transport starts');
    return new PeerLink({
      peer,
      handlers: this.#handlersOf(peer),
      logger,
      limits: this.#limits,
      counters: this.#counters,
      open: (signal) => this.#open(peer, signal),
      connect: async (secret) => {
        this.#checkUnimpaired(peer);
        return await this.#addresses.beside(peer, (address) => direct.connect(peer, address, secret));
      },
      offer: (take) => direct.offer(peer, take),
      disconnect: (reason) => {
        for (const connection of this.#connections(peer)) connection.abort(new Error(reason));
      },
    });
  }

  #delayOf(peer: NodeId): number {
    return (this.#init.distanceMs?.(peer) ?? 0) + (this.#delayMs?.get(peer) ?? 0);
  }

  /** The owner's handlers behind the link's faults and delay. */
  #handlersOf(peer: NodeId): TransportHandlers {
    const { handlers } = this.#init;
    const line = this.#lines.getOrInsertComputed(peer, () => new DelayLine());
    const delayMs = (): number => this.#delayOf(peer);
    const isDirect = (): boolean => line.isEmpty && delayMs() === 0;
    return {
      onFrame: (from, frame) => {
        if (this.#deafTo.has(from) || line.isFull) return undefined;
        if (isDirect()) return handlers.onFrame(from, frame);
        const copy = Uint8Array.from(frame);
        return line.add(delayMs(), copy.length, () => handlers.onFrame(from, copy));
      },
      onHeard: (from, isRest) => {
        if (this.#deafTo.has(from) || line.isFull) return;
        if (isDirect()) handlers.onHeard?.(from, isRest);
        else line.add(delayMs(), 0, () => handlers.onHeard?.(from, isRest));
      },
      onLink: (to, up) => {
        this.#tellTopic(to, up);
        if (isDirect()) handlers.onLink(to, up);
        else line.add(delayMs(), 0, () => handlers.onLink(to, up));
      },
    };
  }

  /**
   * Opens a stream on the newest connection with the peer, whichever side dialled it, or on a new one. A connection
   * that fails is never used again.
   */
  async #open(peer: NodeId, stopped: AbortSignal): Promise<Stream> {
    this.#checkUnimpaired(peer);
    const signal = anySignal(stopped, AbortSignal.timeout(openTimeoutMs));
    const connection = this.#newest(peer) ?? (await this.#nextConnection(peer, signal));
    try {
      const stream = await connection.newStream(this.#protocols, { signal });
      await (this.#firstLink ??= this.#init.beforeFirstLink?.());
      return stream;
    } catch (error) {
      connection.abort(new Error('no stream could be opened on the connection'));
      throw error;
    }
  }

  /** The peer may connect first: a dial at an address that it has left can take its whole time. */
  async #nextConnection(peer: NodeId, signal: AbortSignal): Promise<Connection> {
    const address = this.#nextAddress(peer);
    const inbound = new Promise<Connection>((resolve) => this.#waiting.set(peer, resolve));
    return await Promise.race([this.#dial(peer, address, signal), inbound]).finally(() => this.#waiting.delete(peer));
  }

  /** @throws if the peer must not be dialled. */
  #nextAddress(peer: NodeId): HostPort {
    this.#checkUnimpaired(peer);
    if (this.#addresses.told(peer)?.listenOnly === true) throw new Error('the peer must connect itself');
    return this.#addresses.next(peer, performance.now());
  }

  async #dial(peer: NodeId, address: HostPort, signal: AbortSignal): Promise<Connection> {
    const node = this.#node;
    assert(node !== undefined, 'members are dialled once libp2p runs');
    // Without `force` libp2p would return an existing connection, which may be half dead.
    const connection = await node.dial(toMultiaddr(address, peer), { signal, force: true });
    this.#addresses.onReached(peer, address);
    return connection;
  }

  /** @throws if the link is impaired: nothing new can be opened then. */
  #checkUnimpaired(peer: NodeId): void {
    if (this.#isImpaired(peer)) throw new Error('the link is impaired');
  }

  async #replaceConnection(peer: NodeId, link: PeerLink): Promise<void> {
    this.#redialling.add(peer);
    const received = link.framesReceived;
    try {
      const address = this.#nextAddress(peer);
      await replaceSilent({
        connections: this.#connections(peer),
        isHeard: () => link.framesReceived !== received,
        readsFrom: (connection: Connection) => link.readsFrom(connection),
        knock: () => knockAt(address),
        dial: () => this.#dial(peer, address, AbortSignal.timeout(openTimeoutMs)),
        listen: lastChance,
      });
    } catch (error) {
      this.#init.logger.debug({ peer, reason: String(error) }, 'could not replace a connection');
    } finally {
      this.#redialling.delete(peer);
    }
  }

  #accept(stream: Stream, connection: Connection): void {
    const peer = nodeId(connection.remotePeer.toString());
    const link = this.#isImpaired(peer) ? undefined : this.#links.get(peer);
    if (link === undefined) return stream.abort(new Error('not a member'));
    // No reset comes from an address that the peer has left, so this node's own frames would keep going there.
    const stale = link.hasMovedTo(connection) ? this.#connections(peer).filter((other) => other !== connection) : [];
    for (const old of stale) old.abort(new Error('the peer has moved'));
    return link.accept(stream, connection);
  }

  #onConnection(connection: Connection): void {
    const peer = nodeId(connection.remotePeer.toString());
    const link = this.#isImpaired(peer) ? undefined : this.#links.get(peer);
    if (link === undefined) {
      // The members changed, or the link was impaired, while the connection was being opened.
      connection.abort(new Error('not a member'));
      return;
    }
    for (const old of this.#connections(peer).slice(0, -maxConnectionsPerMember)) old.abort(new Error('too many connections'));
    if (connection.direction === 'inbound') this.#waiting.get(peer)?.(connection);
    link.hurry();
  }

  /**
   * The topic uses links that are up and not impaired. gossipsub needs both directions, so one that fails takes its
   * stream down.
   */
  #tellTopic(peer: NodeId, up: boolean): void {
    this.#topic?.onLink(peer, up && !this.#isImpaired(peer) ? this.#newest(peer) : undefined);
  }

  #newest(peer: NodeId): Connection | undefined {
    return this.#connections(peer).findLast((connection) => connection.status === 'open');
  }

  #connections(peer: NodeId): Connection[] {
    return [...(this.#node?.getConnections(peerIdFromString(peer)) ?? [])];
  }

  #isImpaired(peer: NodeId): boolean {
    return this.#deafTo.has(peer) || this.#muteTo.has(peer);
  }

  #denies(peer: NodeId): boolean {
    const member = this.#addresses.told(peer);
    if (member !== undefined && member.dialOnly !== true) return this.#isImpaired(peer);
    this.#counters.strangersRefused++;
    this.#init.handlers.onStranger?.();
    const nowMs = performance.now();
    if (nowMs - this.#strangersLoggedMs >= strangerLogIntervalMs) {
      this.#strangersLoggedMs = nowMs;
      this.#init.logger.warn({ peer, refusedSoFar: this.#counters.strangersRefused }, 'refused a connection from a non-member');
    }
    return true;
  }
}

function portOf(node: Libp2p): number {
  const tcpPart = node
    .getMultiaddrs()
    .flatMap((address) => address.getComponents())
    .find((part) => part.name === 'tcp');
  const port = Number(tcpPart?.value);
  assert(Number.isInteger(port) && port > 0, 'a started transport listens on a port');
  return port;
}

// libp2p reports the system's error only within its own message text.
function listenError({ host, port }: HostPort, cause: unknown): ListenError {
  const text = messageOf(cause);
  if (text.includes('EADDRINUSE'))
    return new ListenError('port_in_use', `cannot listen on ${host}:${port}: the port is already in use`, { cause });
  const reason = /\bE[A-Z]{4,}\b/.exec(text)?.[0] ?? text.split('\n', 1)[0];
  return new ListenError('cannot_listen', `cannot listen on ${host}:${port}: ${reason}`, { cause });
}
