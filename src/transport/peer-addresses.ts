import { defined } from '../core/assert.ts';
import type { NodeId } from '../core/ids.ts';
import type { HostPort } from './member.ts';

/** Where dials have found a member. A liar can relay a later dial, so the first address is kept too. */
export interface Reached {
  readonly first: HostPort;
  readonly last: HostPort;
}

/** The addresses at which dials have found members, kept over restarts. */
export interface ReachedAddresses {
  get(peer: NodeId): Reached | undefined;
  set(peer: NodeId, reached: Reached): unknown;
  delete(peer: NodeId): unknown;
}

/** A dial that follows another within this time shows that the other brought no lasting link. */
const lastingMs = 30_000;

const isSame = (a: HostPort, b: HostPort | undefined): boolean => a.host === b?.host && a.port === b.port;

/**
 * Where to dial each member. Any voter can write a false address into the log, also that of a relay, at which the
 * member proves itself. So until a link lasts, dials take turns among the last proved address, the told one and the
 * first proved one. Nothing in the log changes their order.
 */
export class PeerAddresses<Member extends HostPort> {
  readonly #told = new Map<NodeId, Member>();
  readonly #reached: ReachedAddresses;
  /** The latest dial of each member. */
  readonly #dials = new Map<NodeId, { readonly turn: number; readonly atMs: number }>();

  constructor(reached: ReachedAddresses = new Map()) {
    this.#reached = reached;
  }

  told(peer: NodeId): Member | undefined {
    return this.#told.get(peer);
  }

  set(peer: NodeId, member: Member): void {
    this.#told.set(peer, member);
  }

  delete(peer: NodeId): void {
    this.#told.delete(peer);
    this.#dials.delete(peer);
    this.#reached.delete(peer);
  }

  /** The address for a dial that begins now. */
  next(peer: NodeId, nowMs: number): HostPort {
    const before = this.#dials.get(peer);
    const turn = before !== undefined && nowMs - before.atMs < lastingMs ? (before.turn + 1) % 3 : 0;
    const address = defined(this.#inTurn(peer)[turn], 'each turn has an address');
    this.#dials.set(peer, { turn, atMs: nowMs });
    return address;
  }

  /** Connects beside a link that is up. The member may have moved, and have opened that link itself. */
  async beside<Made>(peer: NodeId, connect: (address: HostPort) => Promise<Made>): Promise<Made> {
    const [last, told] = this.#inTurn(peer);
    return await (isSame(last, told) ? connect(last) : connect(last).catch(() => connect(told)));
  }

  onReached(peer: NodeId, { host, port }: HostPort): void {
    const last = { host, port };
    const before = this.#reached.get(peer);
    if (this.#told.has(peer) && !isSame(last, before?.last)) this.#reached.set(peer, { first: before?.first ?? last, last });
  }

  #inTurn(peer: NodeId): readonly [HostPort, HostPort, HostPort] {
    const told = defined(this.#told.get(peer), 'only members are dialled');
    const { first = told, last = told } = this.#reached.get(peer) ?? {};
    return [last, told, first];
  }
}
