import type { Sign } from '../../byzantine/crypto.ts';
import type { NodeId } from '../../core/ids.ts';
import type { Logger } from '../../core/logger.ts';
import type { Timers } from '../../core/time.ts';
import { members as membersOf } from '../../raft/configuration.ts';
import type { Replica } from '../../replica/replica.ts';
import type { MemberInfo } from '../../state/members.ts';
import type { PeerTransport } from '../../transport/libp2p-transport.ts';
import type { TransportMember } from '../../transport/member.ts';
import { AddressBook, type OwnView } from './address-book.ts';
import { type CurrentMember, type Genesis, infoOf, type Roster } from './genesis.ts';
import { type SignedRoster, signRoster } from './signed-roster.ts';

interface PeersPorts {
  readonly genesis: Genesis;
  /** The roster saved before the last stop, or received when the node joined. */
  readonly roster: Roster | undefined;
  readonly replica: Replica;
  /** How long a removed member keeps its link. */
  readonly farewellMs: number;
  /** Must save the roster durably for the next start. */
  readonly onRoster: (roster: Roster) => void;
  readonly sign: Sign;
  /** True for an id that a node can have. */
  readonly isNodeId: (text: string) => boolean;
  readonly timers: Pick<Timers, 'after'>;
  readonly logger: Logger;
}

/**
 * Manages a running node's connections to the members. It follows the membership by its own log and by other members'
 * rosters: it opens and closes links, saves the roster for the next start, and notices this node's own removal.
 */
export class Peers {
  readonly #ports: PeersPorts;
  readonly #book: AddressBook;
  /** Members that have moved: the address where this node looked for them, and the host that `--join` named. */
  readonly #moved = new Map<NodeId, { readonly from: string; readonly host: string }>();
  #transport: Pick<PeerTransport, 'setMembers'> | undefined;
  #linked: readonly TransportMember[] = [];
  /** The members last passed to `onRoster`, as text. */
  #kept: string;
  /** True while it relies on the roster of its start. */
  #isStarting: boolean;
  #isRemoved = false;
  readonly #removalListeners: (() => void)[] = [];
  readonly #changeListeners: (() => void)[] = [];
  #cancelReview = (): void => {};
  /** Cancels the timer of each removed member that still has its link. */
  readonly #unlinkTimers = new Map<NodeId, () => void>();

  constructor(ports: PeersPorts) {
    const { genesis, roster = foundersOf(genesis) } = ports;
    this.#ports = ports;
    this.#book = new AddressBook(genesis.members.map(infoOf), ports.roster);
    this.#isStarting = ports.roster !== undefined;
    this.#kept = JSON.stringify(roster.members);
  }

  /** True if this node was removed from the cluster. */
  get isRemoved(): boolean {
    return this.#isRemoved;
  }

  /** Calls `listener` when this node learns of its removal, before waiting requests fail. */
  onRemoved(listener: () => void): void {
    this.#removalListeners.push(listener);
  }

  /** Calls `listener` after each change of the members, their roles or their addresses. */
  onMembers(listener: () => void): void {
    this.#changeListeners.push(listener);
  }

  /** Number of questions for the members that this process has answered. */
  answers = 0;

  /** Manages the transport's links from now on. */
  connect(transport: Pick<PeerTransport, 'setMembers'>): void {
    this.#transport = transport;
    this.#linked = this.dialable();
    this.follow();
  }

  stop(): void {
    this.#cancelReview();
    for (const cancel of this.#unlinkTimers.values()) cancel();
  }

  /** The newest known members. */
  members(): readonly CurrentMember[] {
    return this.#roster().members;
  }

  /** Undefined for an unknown node. */
  infoOf(node: NodeId): MemberInfo | undefined {
    return this.#book.get(node, this.#ports.replica.state.members);
  }

  nameOf(node: NodeId): string | undefined {
    return this.infoOf(node)?.name;
  }

  /** All known nodes except this one, to ask when there is no leader. */
  known(): readonly MemberInfo[] {
    return [...this.#all().values()].filter(({ nodeId }) => nodeId !== this.#ports.replica.id);
  }

  /** The other members and their peer addresses. */
  dialable(): readonly TransportMember[] {
    // A record without a valid peer id is skipped, because no node can have that id.
    const peers = this.#book.peers(this.#ports.replica.id, this.#ownView()).filter((member) => this.#ports.isNodeId(member.nodeId));
    return peers.map(({ nodeId, peer, dialOnly }) => {
      const moved = this.#moved.get(nodeId);
      return { nodeId, ...address(peer), ...(moved?.from === peer && { host: moved.host }), dialOnly };
    });
  }

  /** Dials a member at another host, until the members know its new address. */
  dialAt(node: NodeId, host: string): void {
    const from = this.infoOf(node)?.peer;
    if (from === undefined) return;
    this.#moved.set(node, { from, host });
    this.#followLinks();
  }

  /**
   * Handles a roster that another node has signed. It matters if it is newer than this node's log, which may have
   * missed a change. `isNamed`: the operator named the node that answered.
   */
  hear({ by, roster }: SignedRoster, isNamed = false): void {
    if (this.#book.hear(by, roster, this.#ownView(), isNamed)) this.follow();
  }

  /**
   * Believes a roster until this node has caught up, as a node that joins does. It is for a node without a log, which
   * knows no voter that could confirm the roster.
   */
  adopt(roster: Roster): void {
    this.#book.adopt(roster);
    this.#isStarting = true;
    // Saved also if it names only the founders, because it proves that the cluster has run.
    this.#kept = '';
    this.follow();
  }

  /** True if this node's log or a voter says that the node is a voter. */
  isVoter(node: NodeId): boolean {
    return this.#book.isVoter(node, this.#ownView());
  }

  /** This node's answer to a node that asks for the members. */
  answer(nonce: string): SignedRoster {
    this.answers++;
    const { replica, genesis, sign } = this.#ports;
    return signRoster(sign, replica.id, genesis.clusterId, nonce, this.#roster());
  }

  /** Once this node has caught up, its log knows more than the roster of its start, which a liar may have written. */
  tick(): void {
    const { id, raft, requests, appliedIndex } = this.#ports.replica;
    if (!this.#isStarting || requests.isBehind || !membersOf(raft.configuration).includes(id)) return;
    if (this.#roster().index > appliedIndex) this.#kept = '';
    this.#book.forget();
    this.#isStarting = false;
    this.follow();
  }

  /** Follows a possible change of members or addresses. */
  follow(): void {
    const roster = this.#roster();
    this.#followRemoval(roster);
    const text = JSON.stringify(roster.members);
    if (text !== this.#kept) {
      this.#kept = text;
      this.#ports.onRoster(roster);
      for (const listener of this.#changeListeners) listener();
    }
    this.#followLinks();
  }

  #followRemoval({ members }: Roster): void {
    const { replica, logger } = this.#ports;
    const { id } = replica;
    const isRemoved = members.every(({ nodeId }) => nodeId !== id);
    if (isRemoved === this.#isRemoved) return;
    this.#isRemoved = isRemoved;
    if (isRemoved) for (const listener of this.#removalListeners) listener();
    replica.requests.setRemoved(isRemoved);
    if (isRemoved)
      logger.warn({ id }, 'this node was removed from the cluster: stop it; its machine can join again with an empty data directory');
    else logger.info({ id }, 'this node is a member again');
  }

  /**
   * Connects to new members at once. A removed one keeps its link for a moment, because the answer to its own removal
   * may be in flight.
   */
  #followLinks(): void {
    if (this.#transport === undefined) return;
    const peers = this.dialable();
    const leaving = this.#linked.filter(({ nodeId }) => peers.every((peer) => peer.nodeId !== nodeId));
    this.#link([...peers, ...leaving]);
    for (const { nodeId } of peers) {
      this.#unlinkTimers.get(nodeId)?.();
      this.#unlinkTimers.delete(nodeId);
    }
    // Later changes must not restart a timer, because any voter can make them all the time.
    for (const { nodeId } of leaving) if (!this.#unlinkTimers.has(nodeId)) this.#unlinkSoon(nodeId);
    this.#cancelReview();
    // Rosters lose their effect as the log passes them, which needs no change of the members.
    this.#cancelReview = this.#ports.timers.after(this.#ports.farewellMs, () => this.#link(this.dialable()));
  }

  /**
   * A removed node still lets the voters in. They may have missed or forgotten that its removal is committed, and then
   * need its answer to elect a leader.
   */
  #link(linked: readonly TransportMember[]): void {
    this.#linked = linked;
    const awaited = (this.#isRemoved ? this.#book.voters(this.#ports.replica.id, this.#ownView()) : [])
      .filter(({ nodeId }) => this.#ports.isNodeId(nodeId) && linked.every((peer) => peer.nodeId !== nodeId))
      .map(({ nodeId, peer }) => ({ nodeId, ...address(peer), listenOnly: true }));
    this.#transport?.setMembers([...linked, ...awaited]);
  }

  #unlinkSoon(node: NodeId): void {
    const cancel = this.#ports.timers.after(this.#ports.farewellMs, () => {
      this.#unlinkTimers.delete(node);
      this.#link(this.#linked.filter(({ nodeId }) => nodeId !== node));
    });
    this.#unlinkTimers.set(node, cancel);
  }

  #all(): ReadonlyMap<NodeId, MemberInfo> {
    return this.#book.all(this.#ports.replica.state.members);
  }

  #roster(): Roster {
    return this.#book.roster(this.#ownView());
  }

  #ownView(): OwnView {
    const { raft, state, appliedIndex } = this.#ports.replica;
    return { index: appliedIndex, configuration: raft.configuration, table: state.members };
  }
}

/** The members at the founding. */
const foundersOf = ({ members }: Genesis): Roster => ({
  index: 0,
  members: members.map((member) => ({ ...infoOf(member), voter: member.voter ?? true })),
});

function address(peer: string): { readonly host: string; readonly port: number } {
  const at = peer.lastIndexOf(':');
  return { host: peer.slice(0, at).replace(/^\[(.*)\]$/, '$1'), port: Number(peer.slice(at + 1)) };
}
