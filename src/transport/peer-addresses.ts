import { defined } from '../core/assert.ts';
import type { NodeId } from '../core/ids.ts';
import type { HostPort } from './libp2p-settings.ts';

/** The addresses at which dials have found members, kept over restarts. */
export interface ReachedAddresses {
  get(peer: NodeId): HostPort | undefined;
  set(peer: NodeId, address: HostPort): unknown;
}

const isSame = (a: HostPort, b: HostPort | undefined): boolean => a.host === b?.host && a.port === b.port;

/**
 * Where to dial each member. Any voter can write a false address into the log, but only the member itself can prove
 * one. So while dials fail, they alternate between the address that was told and the one that was last proved.
 */
export class PeerAddresses<Member extends HostPort> {
  readonly #told = new Map<NodeId, Member>();
  readonly #reached: ReachedAddresses;
  /** Members that are dialled where they were reached before. */
  readonly #doubted = new Set<NodeId>();

  constructor(reached: ReachedAddresses = new Map()) {
    this.#reached = reached;
  }

  told(peer: NodeId): Member | undefined {
    return this.#told.get(peer);
  }

  set(peer: NodeId, member: Member): void {
    if (!isSame(member, this.#told.get(peer))) this.#doubted.delete(peer);
    this.#told.set(peer, member);
  }

  delete(peer: NodeId): void {
    this.#told.delete(peer);
    this.#doubted.delete(peer);
  }

  /** The address for the next connection. */
  of(peer: NodeId): HostPort {
    const told = defined(this.#told.get(peer), 'only members are dialled');
    return (this.#doubted.has(peer) ? this.#reached.get(peer) : undefined) ?? told;
  }

  onReached(peer: NodeId, { host, port }: HostPort): void {
    if (!isSame({ host, port }, this.#reached.get(peer))) this.#reached.set(peer, { host, port });
  }

  onFailed(peer: NodeId): void {
    if (!this.#doubted.delete(peer) && this.#told.has(peer)) this.#doubted.add(peer);
  }
}
