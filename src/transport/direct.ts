import { once } from 'node:events';
import type { Socket } from 'node:net';
import { connect, type SecureContext, TLSSocket } from 'node:tls';
import { peerIdFromString } from '@libp2p/peer-id';
import { anySignal } from '../core/abort-signals.ts';
import type { NodeId } from '../core/ids.ts';
import { LinkCertificates } from './certificates.ts';
import type { Ed25519PrivateKey } from './identity.ts';
import type { HostPort } from './member.ts';

/** The limits of what strangers can cost a node. */
const defaultLimits = {
  /** Timeout for a new connection, on either side, until both have proved their identities. */
  openTimeoutMs: 5000,
  /** Connections to the peer port that may wait at once until it is known what they are. */
  maxHalfOpen: 1024,
  /** TLS handshakes per second that this node answers. Each takes a few ms of CPU time. */
  maxHandshakesPerSecond: 128,
};

/** Length of the secret with which a peer opens its direct connection. */
export const secretBytes = 32;
/** The first byte of a TLS connection. libp2p's begin with the length of a line of text, 19. */
const tlsHandshake = 0x16;
/**
 * How libp2p begins: it asks for TLS. Until then it would answer any number of other questions, in one turn of the
 * event loop.
 */
const libp2pGreeting = Buffer.from('\x13/multistream/1.0.0\n\x0b/tls/1.0.0\n');
const admitted = Uint8Array.of(1);

export interface Offer {
  readonly secret: Uint8Array;
  readonly withdraw: () => void;
}

interface OpenOffer {
  readonly peer: NodeId;
  readonly take: (socket: TLSSocket) => void;
}

/**
 * TLS connections between members without libp2p, on the same port. A node offers one to a peer by a secret, which it
 * sends over a libp2p stream. The peer opens the connection with it, once. Both sides prove their node ids by the same
 * certificates as in libp2p. What begins like libp2p is passed on, and what proves nothing in time is closed.
 */
export class DirectConnections {
  readonly #certificates: LinkCertificates;
  readonly #onRefused: () => void;
  readonly #limits: typeof defaultLimits;
  /** By the secret in hexadecimal. */
  readonly #offers = new Map<string, OpenOffer>();
  readonly #halfOpen = new Set<Socket>();
  readonly #admitted = new Set<Socket>();
  readonly #closed = new AbortController();
  #handshakes = 0;
  #secondBeganMs = 0;

  private constructor(certificates: LinkCertificates, onRefused: () => void, limits: typeof defaultLimits) {
    this.#certificates = certificates;
    this.#onRefused = onRefused;
    this.#limits = limits;
  }

  /** @param onRefused counts the TLS connections that prove nothing. */
  static async create(
    privateKey: Ed25519PrivateKey,
    onRefused: () => void,
    limits: Partial<typeof defaultLimits> = {},
  ): Promise<DirectConnections> {
    const certificates = LinkCertificates.of(privateKey);
    await certificates.context();
    return new DirectConnections(certificates, onRefused, { ...defaultLimits, ...limits });
  }

  /** Offers the peer a connection, which `take` gets if the peer opens it. */
  offer(peer: NodeId, take: (socket: TLSSocket) => void): Offer {
    const secret = crypto.getRandomValues(Buffer.alloc(secretBytes));
    const name = secret.toString('hex');
    this.#offers.set(name, { peer, take });
    return { secret, withdraw: () => this.#offers.delete(name) };
  }

  /** Opens the connection that the peer has offered. */
  async connect(peer: NodeId, { host, port }: HostPort, secret: Uint8Array): Promise<TLSSocket> {
    const signal = anySignal(this.#closed.signal, AbortSignal.timeout(this.#limits.openTimeoutMs));
    const socket = connect({ host, port, secureContext: await this.#certificates.context(), rejectUnauthorized: false });
    // 'close' always follows.
    socket.on('error', () => {});
    try {
      await once(socket, 'secureConnect', { signal });
      await this.#certificates.peerAt(socket, peerIdFromString(peer));
      socket.setNoDelay(true).setKeepAlive(true).write(secret);
      await once(socket, 'data', { signal });
      return socket;
    } catch (error) {
      socket.destroy();
      throw error;
    }
  }

  /** Takes a new connection to the peer port, or passes it on to libp2p. */
  accept(socket: Socket, passOn: () => void): void {
    if (this.#closed.signal.aborted || this.#halfOpen.size >= this.#limits.maxHalfOpen) {
      socket.destroy();
      return;
    }
    this.#halfOpen.add(socket);
    const timer = setTimeout(() => socket.destroy(), this.#limits.openTimeoutMs);
    const settle = (): void => {
      clearTimeout(timer);
      this.#halfOpen.delete(socket);
    };
    socket.on('error', () => {});
    socket.on('close', settle);
    peek(socket, (start) => {
      if (start[0] === tlsHandshake) {
        this.#answer(socket, settle);
      } else if (libp2pGreeting.equals(start.subarray(0, libp2pGreeting.length))) {
        settle();
        passOn();
      } else {
        socket.destroy();
      }
    });
  }

  /** Closes the connections that peers have opened, and opens no more. */
  close(): void {
    this.#closed.abort();
    for (const socket of [...this.#halfOpen, ...this.#admitted]) socket.destroy();
  }

  #answer(socket: Socket, settle: () => void): void {
    socket.on('close', () => {
      if (!this.#admitted.delete(socket)) this.#onRefused();
    });
    if (!this.#mayAnswer()) {
      socket.destroy();
      return;
    }
    this.#certificates.context().then(
      (context) => this.#handshake(socket, context, settle),
      () => socket.destroy(),
    );
  }

  #handshake(socket: Socket, secureContext: SecureContext, settle: () => void): void {
    if (socket.destroyed) return;
    const options = { secureContext, isServer: true, requestCert: true, rejectUnauthorized: false };
    const secured = new TLSSocket(socket, options);
    secured.on('error', () => socket.destroy());
    secured.once('secure', () => {
      const read = (): void => {
        const secret: unknown = secured.read(secretBytes);
        if (!Buffer.isBuffer(secret)) return;
        secured.off('readable', read);
        void this.#admit(socket, secured, secret.toString('hex'), settle);
      };
      secured.on('readable', read);
    });
  }

  async #admit(socket: Socket, secured: TLSSocket, name: string, settle: () => void): Promise<void> {
    const offer = this.#offers.get(name);
    const isRight = offer !== undefined && (await this.#isPeer(secured, offer.peer));
    // The offer may have been withdrawn or used meanwhile.
    if (!isRight || socket.destroyed || !this.#offers.delete(name)) {
      socket.destroy();
      return;
    }
    settle();
    this.#admitted.add(socket);
    secured.write(admitted);
    offer.take(secured);
  }

  #isPeer(socket: TLSSocket, peer: NodeId): Promise<boolean> {
    return this.#certificates.peerAt(socket, peerIdFromString(peer)).then(
      () => true,
      () => false,
    );
  }

  #mayAnswer(): boolean {
    const nowMs = performance.now();
    if (nowMs - this.#secondBeganMs >= 1000) {
      this.#secondBeganMs = nowMs;
      this.#handshakes = 0;
    }
    return ++this.#handshakes <= this.#limits.maxHandshakesPerSecond;
  }
}

/** Shows enough of a connection's first bytes to tell what it is, and leaves them to be read. */
function peek(socket: Socket, show: (start: Buffer) => void, before: Buffer = Buffer.alloc(0)): void {
  socket.once('readable', () => {
    const more: unknown = socket.read();
    if (!(more instanceof Uint8Array)) return;
    const start = Buffer.concat([before, more]);
    if (start[0] !== tlsHandshake && start.length < libp2pGreeting.length) {
      peek(socket, show, start);
      return;
    }
    socket.unshift(start);
    show(start);
  });
}
