import { createSecureContext, type SecureContext, type TLSSocket } from 'node:tls';
import { generateCertificate, verifyPeerCertificate } from '@libp2p/tls/utils';
import { BoundedMap } from '../core/bounded-map.ts';
import type { Ed25519PrivateKey } from './identity.ts';

type PeerId = Awaited<ReturnType<typeof verifyPeerCertificate>>;

/** A certificate begins an hour before it was made. So one from a clock that was far ahead must not stay in use. */
const renewMs = 10 * 60_000;
/** More than a cluster has members. */
const maxRemembered = 1024;

/**
 * The certificates of one node's TLS connections, in libp2p's format. Making one and checking one each take longer than
 * a handshake. So all connections share the node's own, and each certificate of a peer is checked once.
 */
export class LinkCertificates {
  static readonly #byKey = new WeakMap<Ed25519PrivateKey, LinkCertificates>();

  readonly #privateKey: Ed25519PrivateKey;
  readonly #owners = new BoundedMap<string, PeerId>(maxRemembered);
  #own: { readonly madeTs: number; readonly context: Promise<SecureContext> } | undefined;

  private constructor(privateKey: Ed25519PrivateKey) {
    this.#privateKey = privateKey;
  }

  static of(privateKey: Ed25519PrivateKey): LinkCertificates {
    return LinkCertificates.#byKey.getOrInsertComputed(privateKey, () => new LinkCertificates(privateKey));
  }

  /** The context for a new connection, on either side. */
  context(nowTs = Date.now()): Promise<SecureContext> {
    if (this.#own === undefined || Math.abs(nowTs - this.#own.madeTs) > renewMs) {
      const context = generateCertificate(this.#privateKey).then((made) => createSecureContext({ ...made, minVersion: 'TLSv1.3' }));
      this.#own = { madeTs: nowTs, context };
    }
    return this.#own.context;
  }

  /**
   * The peer at the other end. Its certificate binds a key to its id, and the handshake has proved that key.
   * Rejects if the certificate is not valid, or is that of another peer than `expected`.
   */
  async peerAt(socket: Pick<TLSSocket, 'getPeerCertificate'>, expected?: PeerId): Promise<PeerId> {
    const { raw } = socket.getPeerCertificate();
    const name = raw.toString('latin1');
    const known = this.#owners.get(name);
    if (known !== undefined && expected?.equals(known) !== false) return known;
    const peer = await verifyPeerCertificate(raw, expected);
    this.#owners.set(name, peer);
    return peer;
  }
}
