import { isIPv4, isIPv6, Server, type Socket } from 'node:net';
import { tcp } from '@libp2p/tcp';
import { yamux, type YamuxMuxerInit } from '@libp2p/yamux';
import { multiaddr, type Multiaddr } from '@multiformats/multiaddr';
import type { Libp2p, Libp2pOptions } from 'libp2p';
import { assert } from '../core/assert.ts';
import type { NodeId } from '../core/ids.ts';
import { linkVersions } from '../core/links.ts';
import { LinkCertificates } from './certificates.ts';
import type { Ed25519PrivateKey } from './identity.ts';
import { tlsWith } from './libp2p-tls.ts';
import type { HostPort } from './member.ts';
import { maxWindowBytes, MuxerGuard } from './muxer-guard.ts';

// Derived from libp2p's return types, so that its package of interfaces isn't needed as a dependency whose version
// could differ.

/** An encrypted, multiplexed TCP connection to one peer. */
export type Connection = ReturnType<Libp2p['getConnections']>[number];
/** One stream of a connection. */
export type Stream = Awaited<ReturnType<Connection['newStream']>>;
/** A node's private key. The public half determines the node's id. */

/**
 * Timeout for opening a link, from the dial to the negotiated stream. A lost SYN is repeated after 1 s and 3 s, so an
 * attempt covers three of them. A longer one would only delay the next attempt to a peer that has moved.
 */
export const openTimeoutMs = 4000;

/** Timeout for a new connection to prove its identity. */
const inboundUpgradeTimeoutMs = 5000;

/** `peer` in the address makes the dial fail unless the other side proves that id. */
export function toMultiaddr({ host, port }: HostPort, peer?: NodeId): Multiaddr {
  const name = isIPv4(host) ? 'ip4' : isIPv6(host) ? 'ip6' : 'dns';
  return multiaddr(`/${name}/${host}/tcp/${port}${peer === undefined ? '' : `/p2p/${peer}`}`);
}

/**
 * The protocols of a member, best first. They contain the cluster's id, so a node of another cluster with the same keys
 * finds no common protocol. `direct`: the side that accepts a stream offers a direct connection in its place.
 */
export const peerProtocols = (clusterId: string): string[] =>
  linkVersions.map((version) => `/quorate/peer/${version}/${encodeURIComponent(clusterId)}/direct`);

/** The version in the name of a protocol. */
export const linkVersionOf = (protocol: string): number => Number(protocol.split('/')[3]);

type Gate = NonNullable<Libp2pOptions['connectionGater']>;

/** Takes a new connection to the peer port, or passes it on to libp2p. */
type Doorkeeper = (socket: Socket, passOn: () => void) => void;

/** libp2p with TCP, TLS and yamux only. Quorate itself decides which peers to know, dial, ping and drop. */
export function libp2pSettings(
  privateKey: Ed25519PrivateKey,
  listen: HostPort,
  gate: Gate,
  doorkeeper: Doorkeeper = (_, passOn) => passOn(),
): Libp2pOptions {
  return {
    start: false,
    privateKey,
    addresses: { listen: [toMultiaddr(listen).toString()] },
    transports: [sharedTcp(doorkeeper)],
    connectionEncrypters: [brief(tlsWith(LinkCertificates.of(privateKey)))],
    streamMuxers: [
      quietYamux({
        streamOptions: {
          // The window grows to 16 MiB by default, but libp2p aborts a reader whose buffer exceeds
          // `maxReadBufferLength`. So the buffer must be larger than the window, for readers that pause.
          maxStreamWindowSize: maxWindowBytes,
          maxReadBufferLength: 8 * 1024 * 1024,
        },
      }),
    ],
    connectionGater: gate,
    connectionManager: {
      // Limits simultaneous dials; the others wait.
      maxParallelDials: 32,
      dialTimeout: openTimeoutMs,
      addressDialTimeout: openTimeoutMs,
      inboundUpgradeTimeout: inboundUpgradeTimeoutMs,
      // The defaults are 5 a second from one address and 10 at once. A cluster behind one address that starts together
      // would reject itself. The first limits the handshakes (a few ms of CPU each) that one stranger can cause, the
      // second the sockets that strangers can hold.
      inboundConnectionThreshold: 128,
      maxIncomingPendingConnections: 1024,
      // Only reconnects peers tagged with keep-alive, and stops after five failures. Quorate tags none and redials
      // itself.
      reconnectRetries: 0,
    },
    // Pings every 10 s and closes a connection after 5 s without an answer, so a stalled event loop would lose its
    // links.
    connectionMonitor: { enabled: false },
  };
}

type TcpFactory = ReturnType<typeof tcp>;

/** libp2p over TCP, on a port that it shares: the doorkeeper sees each new connection first. */
function sharedTcp(doorkeeper: Doorkeeper): TcpFactory {
  return (components) => {
    // By default libp2p closes sockets without traffic after two minutes. Quorate itself judges whether a silent peer
    // is alive.
    const transport = tcp({ inboundSocketInactivityTimeout: 0, outboundSocketInactivityTimeout: 0 })(components);
    const createListener = transport.createListener.bind(transport);
    transport.createListener = (options) => {
      // On `::` libp2p would take only IPv6, unlike the client port. It passes unknown options on to `listen`.
      const dualStack = { ...options, ipv6Only: false };
      const listener = createListener(dualStack);
      // libp2p's types don't mention the server. Without it, the port is libp2p's alone.
      if (!('server' in listener && listener.server instanceof Server)) return listener;
      const { server } = listener;
      const handlers = server.rawListeners('connection');
      server.removeAllListeners('connection');
      server.on('connection', (socket) =>
        doorkeeper(socket, () => {
          for (const handle of handlers) Reflect.apply(handle, server, [socket]);
        }),
      );
      return listener;
    };
    return transport;
  };
}

type MuxerFactory = ReturnType<ReturnType<typeof yamux>>;
type Muxed = Parameters<MuxerFactory['createStreamMuxer']>[0];

/**
 * yamux that sends nothing on a closed connection. The original sends a new stream's window in a microtask, and throws
 * there if the connection was aborted in the same turn (StreamStateError). No code can catch that, so the process would
 * end.
 */
function quietYamux(init: YamuxMuxerInit): (components: unknown) => MuxerFactory {
  return () => {
    const factory = yamux(init)();
    const create = factory.createStreamMuxer.bind(factory);
    factory.createStreamMuxer = (connection) => {
      muxed.add(connection);
      const muxer = create(guarded(silencedOnceClosed(connection)));
      // libp2p's types don't mention this method. A listener for `stream` would take the early streams away from it.
      const take: unknown = Reflect.get(muxer, 'onRemoteStream');
      assert(typeof take === 'function', 'yamux passes on each stream that the peer opens');
      const onRemoteStream = (stream: Stream): unknown =>
        take.call(
          muxer,
          negotiatedBriefly(stream, () => stream.protocol !== ''),
        );
      return Object.assign(muxer, { onRemoteStream });
    };
    return factory;
  };
}

/** Connections that have agreed on yamux. */
const muxed = new WeakSet<Muxed>();

type EncrypterFactory = ReturnType<typeof tlsWith>;

const brief =
  (create: EncrypterFactory): EncrypterFactory =>
  (components) => {
    const encrypter = create(components);
    const secure = encrypter.secureInbound.bind(encrypter);
    const secureOutbound = encrypter.secureOutbound.bind(encrypter);
    encrypter.secureOutbound = (connection, options) => securedBriefly(connection, () => secureOutbound(connection, options));
    encrypter.secureInbound = async (connection, options) => {
      const secured = await securedBriefly(connection, () => secure(connection, options));
      negotiatedBriefly(secured.connection, () => muxed.has(secured.connection));
      return secured;
    };
    return encrypter;
  };

/** A member sends about 1 KB, and twice that with a post-quantum key. */
const maxHandshakeBytes = 8 * 1024;

/** Ends a handshake that brings too much. libp2p parses anyone's certificate, and a large one takes it 200 ms. */
async function securedBriefly<Secured>(connection: Muxed, secure: () => Promise<Secured>): Promise<Secured> {
  // A listener would take the first bytes away from TLS, which listens later.
  const dispatch = connection.dispatchEvent.bind(connection);
  let bytes = 0;
  connection.dispatchEvent = (event: Event & { readonly data?: { readonly byteLength: number } }) => {
    bytes += event.data?.byteLength ?? 0;
    if (event.data === undefined || bytes <= maxHandshakeBytes) return dispatch(event);
    connection.abort(new Error('the handshake is too long'));
    return false;
  };
  const secured = await secure();
  connection.dispatchEvent = dispatch;
  return secured;
}

/** A member proposes each of its protocols once. */
const maxAnswers = 16;

/** Ends the choice of a protocol if it goes on and on. libp2p would answer a million proposals in one turn. */
function negotiatedBriefly(stream: Muxed, isAgreed: () => boolean): Muxed {
  const send = stream.send.bind(stream);
  let answers = 0;
  stream.send = (data) => {
    if (!isAgreed() && ++answers > maxAnswers) throw new Error('the peer proposes too many protocols');
    return send(data);
  };
  return stream;
}

/** Ends a connection on which the peer abuses yamux itself, or leaves its answers unread. Slows down a busy one. */
function guarded(connection: Muxed): Muxed {
  const guard = new MuxerGuard();
  connection.maxWriteBufferLength = 4 * maxWindowBytes;
  connection.addEventListener('message', (event) => {
    const chunks = event.data instanceof Uint8Array ? [event.data] : [...event.data];
    if (chunks.every((chunk) => guard.admits(chunk, performance.now()))) return rest(connection, guard.restMs(performance.now()));
    event.stopImmediatePropagation();
    return connection.abort(new Error('the peer exceeded the limits of a connection'));
  });
  return connection;
}

function rest(connection: Muxed, ms: number): void {
  const is = (status: string): boolean => 'readStatus' in connection && connection.readStatus === status;
  if (ms === 0 || !is('readable')) return;
  connection.pause();
  setTimeout(() => is('paused') && connection.resume(), ms).unref();
}

/** The streams learn of the end from the connection's `close` event. */
function silencedOnceClosed(connection: Muxed): Muxed {
  const send = connection.send.bind(connection);
  connection.send = (data) => connection.status === 'open' && send(data);
  return connection;
}
