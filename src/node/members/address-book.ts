import { honestPart } from '../../byzantine/quorum.ts';
import type { LogIndex, NodeId } from '../../core/ids.ts';
import { textOfMembers } from '../../crypto/roster-text.ts';
import { members } from '../../raft/configuration.ts';
import type { Configuration } from '../../raft/messages.ts';
import type { MemberInfo, MemberTable } from '../../state/members.ts';
import type { CurrentMember, Roster } from './genesis.ts';

/** The membership by this node's own log, as far as it is applied. */
export interface OwnView {
  readonly index: LogIndex;
  readonly configuration: Configuration;
  readonly table: MemberTable;
}

/** A node to connect to. */
export interface PeerAddress extends MemberInfo {
  /** One member alone has named it. This node may dial it, but doesn't let it in. */
  readonly dialOnly: boolean;
}

/**
 * The members and their addresses. There are three sources: the genesis, the latest roster that this node believes, and
 * its own log. The newest one wins. A node believes the roster with which it joined until it has caught up. Later, when
 * it has missed a change, it believes one that F+1 of the voters agree on, so that one liar can't make it leave or let
 * a stranger in.
 */
export class AddressBook {
  readonly #founders: ReadonlyMap<NodeId, MemberInfo>;
  #told: Roster | undefined;
  /** The latest answer of each voter that was asked. */
  readonly #answers = new Map<NodeId, Roster>();
  /** Nodes that the operator has named, until they are known as members. */
  readonly #named = new Set<NodeId>();
  /** The members by this node's log, as they were last known. */
  #own: ReadonlyMap<NodeId, MemberInfo> = new Map();
  /** The name under which this node first knew each member. */
  #firstNames: ReadonlyMap<NodeId, string>;

  constructor(founders: readonly MemberInfo[], told: Roster | undefined) {
    this.#founders = new Map(founders.map((member) => [member.nodeId, member]));
    this.#told = told;
    this.#firstNames = new Map([...(told?.members ?? []), ...founders].map(({ nodeId, name }) => [nodeId, name]));
  }

  /**
   * Handles the roster that a node has signed. `isNamed`: the operator named this node, so it counts although it is
   * unknown here. Returns false if it says nothing new.
   */
  hear(by: NodeId, roster: Roster, own: OwnView, isNamed = false): boolean {
    const newest = this.roster(own);
    const voters = newest.members.filter(({ voter }) => voter);
    const isKnown = isNamed || own.configuration.voters.includes(by) || voters.some(({ nodeId }) => nodeId === by);
    if (!isKnown || roster.index <= newest.index) return false;
    this.#answers.set(by, roster);
    if (isNamed) this.#named.add(by);
    const text = textOfMembers(roster.members);
    const agreeing = voters.flatMap(({ nodeId }) => {
      const answer = this.#answers.get(nodeId);
      return answer !== undefined && textOfMembers(answer.members) === text ? answer.index : [];
    });
    // The lowest index: a liar that agrees must not keep this node from believing later rosters.
    if (agreeing.length >= honestPart(voters.length)) this.#told = { index: Math.min(...agreeing), members: roster.members };
    return true;
  }

  /** Believes this roster without a confirmation. */
  adopt(roster: Roster): void {
    this.#told = roster;
  }

  /** Forgets all rosters. */
  forget(): void {
    this.#told = undefined;
    this.#answers.clear();
  }

  /** True if this node's log or a known voter says that the node is a voter. */
  isVoter(node: NodeId, own: OwnView): boolean {
    const { voters, outgoing } = own.configuration;
    if (voters.includes(node) || outgoing.includes(node)) return true;
    return this.#rostersAfter(own).some((roster) => roster.members.some(({ nodeId, voter }) => voter && nodeId === node));
  }

  /** Like `all().get()`, but without building the whole map, because gossip asks for every entry. */
  get(node: NodeId, table: MemberTable): MemberInfo | undefined {
    return table.get(node) ?? this.#told?.members.find(({ nodeId }) => nodeId === node) ?? this.#founders.get(node);
  }

  /** Every node that was ever known here. */
  all(table: MemberTable): ReadonlyMap<NodeId, MemberInfo> {
    const known = new Map(this.#founders);
    for (const { nodeId, name, http, peer, labels, spare } of [...(this.#told?.members ?? []), ...table.all()]) {
      const where = { ...(labels === undefined ? {} : { labels }), ...(spare === undefined ? {} : { spare }) };
      known.set(nodeId, { nodeId, name, http, peer, ...where });
    }
    return known;
  }

  /** The newest known members. */
  roster(own: OwnView): Roster {
    if (this.#told !== undefined && this.#told.index > own.index) return this.#told;
    return { index: own.index, members: this.#ownMembers(own) };
  }

  /**
   * The nodes that this node connects to: the members. While its log is behind the rosters that it has heard, also the
   * members by its log, one of which may be the leader.
   */
  peers(self: NodeId, own: OwnView): readonly PeerAddress[] {
    const roster = this.roster(own);
    if (roster.members.every(({ nodeId }) => nodeId !== self)) return this.#leavingWith(self, own, roster);
    const peers = new Map<NodeId, PeerAddress>();
    for (const { members: named } of this.#rostersAfter(own))
      for (const member of named) peers.set(member.nodeId, { ...member, dialOnly: true });
    for (const member of [...this.#ownMembers(own), ...roster.members]) peers.set(member.nodeId, { ...member, dialOnly: false });
    peers.delete(self);
    return [...peers.values()];
  }

  /** The other voters, by the newest roster and by this node's log, which may not have reached the change yet. */
  voters(self: NodeId, own: OwnView): readonly MemberInfo[] {
    const voters = [...this.#ownMembers(own), ...this.roster(own).members].filter(({ nodeId, voter }) => voter && nodeId !== self);
    return [...new Map(voters.map((member) => [member.nodeId, member])).values()];
  }

  /**
   * The nodes that a removed node dials: those that lost their votes in the same change, while its log is still in the
   * joint configuration. If no node has saved the commit, one of them may have to win with the votes of the others.
   */
  #leavingWith(self: NodeId, own: OwnView, roster: Roster): readonly PeerAddress[] {
    const stays = (node: NodeId): boolean => roster.members.some(({ nodeId, voter }) => voter && nodeId === node);
    return this.#ownMembers(own)
      .filter(({ nodeId }) => nodeId !== self && own.configuration.outgoing.includes(nodeId) && !stays(nodeId))
      .map((member) => ({ ...member, dialOnly: false }));
  }

  /** Rosters that this node's log has not reached. */
  #rostersAfter(own: OwnView): readonly Roster[] {
    const { index } = own;
    if (this.#answers.size > 0) this.#forgetRemoved(own);
    return [...this.#answers.values(), ...(this.#told === undefined ? [] : [this.#told])].filter((roster) => roster.index > index);
  }

  /** The word of a member ends with its removal, because a liar names an index that no log reaches. */
  #forgetRemoved({ index, configuration }: OwnView): void {
    const told = this.#told !== undefined && this.#told.index > index ? this.#told.members : [];
    const current = new Set([...members(configuration), ...told.map(({ nodeId }) => nodeId)]);
    for (const by of this.#answers.keys()) {
      if (current.has(by)) this.#named.delete(by);
      else if (!this.#named.has(by)) this.#answers.delete(by);
    }
  }

  #ownMembers({ configuration, table }: OwnView): readonly CurrentMember[] {
    const current = members(configuration);
    // A dishonest leader may take the record of a member out of the table.
    const known = new Map([...this.#own, ...this.all(table)]);
    this.#own = new Map([...known].filter(([node]) => current.includes(node)));
    this.#firstNames = new Map([...this.#own].map(([node, { name }]) => [node, this.#firstNames.get(node) ?? name]));
    const owners = new Map([...this.#firstNames].map(([node, name]) => [name, node] as const).toReversed());
    return [...this.#own].map(([node, member]) => {
      // A liar may give its name or id to another member, so that people evict that one.
      const isFree = (name: string): boolean => (current.find((id) => id === name) ?? owners.get(name) ?? node) === node;
      const name = [member.name, this.#firstNames.get(node) ?? node].find(isFree) ?? node;
      return { ...member, name, voter: configuration.voters.includes(node) };
    });
  }
}
