import type { Authenticator } from '../byzantine/channel/authenticator.ts';
import type { MemberIndex } from '../byzantine/epoch.ts';
import { isFrame } from '../byzantine/channel/frame.ts';
import { isAnnouncement } from '../byzantine/channel/key-announcement.ts';
import type { ByzantineMessage } from '../byzantine/messages.ts';
import type { ProposalId } from '../byzantine/proposal.ts';
import { encodeMessage, encodeRecord, type FrameRecord, packRecords, unpackRecords } from '../byzantine/channel/records.ts';
import type { NodeId } from '../core/ids.ts';
import { priceOf, prices } from '../intake/budgets.ts';
import type { VoteContext } from './context.ts';

/**
 * True if a frame between nodes belongs to votes and not to Raft, which starts with the first bytes of a packed array.
 */
export const isVoteFrame = (bytes: Uint8Array): boolean => isFrame(bytes) || isAnnouncement(bytes);

/**
 * The minimum interval between announcements of this node's key to a member, so that a flood of frames under unknown
 * keys is not answered each time.
 */
const announceEveryMs = 200;
const askForKeyEveryMs = 500;

/**
 * Sends and receives the authenticated frames of votes. It collects the records for each member until `takeOutgoing`,
 * and exchanges keys.
 */
export class VoteLinks {
  readonly #context: VoteContext;
  readonly #authenticator: Authenticator;
  readonly #onMemberConnected: (member: MemberIndex) => void;
  readonly #outgoing: Uint8Array[][];
  readonly #announcedMs: number[];
  /** The last encoded message, so that a broadcast is encoded once. */
  #last: { readonly message: ByzantineMessage; readonly bytes: Uint8Array } | undefined;
  readonly #others: readonly MemberIndex[];
  /** Frames that were malformed or failed authentication. */
  refused = 0;

  /**
   * @param onMemberConnected called when a member announces a new key: it has restarted, or connects for the first
   * time.
   */
  constructor(context: VoteContext, authenticator: Authenticator, onMemberConnected: (member: MemberIndex) => void) {
    this.#context = context;
    this.#authenticator = authenticator;
    this.#onMemberConnected = onMemberConnected;
    const { members } = context.configuration;
    this.#outgoing = members.map(() => []);
    this.#others = members.flatMap((_, member) => (member === context.self ? [] : [member]));
    this.#announcedMs = members.map(() => Number.NEGATIVE_INFINITY);
  }

  memberOf(node: NodeId): MemberIndex | undefined {
    const index = this.#context.configuration.members.findIndex(({ nodeId }) => nodeId === node);
    return index < 0 || index === this.#context.self ? undefined : index;
  }

  /** True if the member's key is known, so that frames can be sent to it. */
  knows(member: MemberIndex): boolean {
    return this.#authenticator.knows(member);
  }

  /** Queues a record for a member until `takeOutgoing`. */
  push(to: MemberIndex, record: FrameRecord): void {
    this.#outgoing[to]?.push(encodeRecord(record));
  }

  /** Queues an engine's message for a member. A broadcast passes the same object for every member. */
  pushMessage(to: MemberIndex, proposal: ProposalId, message: ByzantineMessage): void {
    if (this.#last?.message !== message) this.#last = { message, bytes: encodeMessage(proposal, message) };
    this.#outgoing[to]?.push(this.#last.bytes);
  }

  pushToAll(record: FrameRecord): void {
    const bytes = encodeRecord(record);
    for (const member of this.others()) this.#outgoing[member]?.push(bytes);
  }

  /** Queues an answer. Returns false if the member that is being served can't pay for it. */
  answer(to: MemberIndex, record: FrameRecord): boolean {
    const bytes = encodeRecord(record);
    if (!this.#context.budgets.afford((prices.answeredKibibyte * bytes.length) / 1024)) return false;
    this.#outgoing[to]?.push(bytes);
    return true;
  }

  /**
   * Announces this node's key again to members whose key is unknown, because an announcement is lost if its link is
   * replaced.
   */
  tick(nowMs: number): void {
    for (const member of this.others())
      if (!this.knows(member) && nowMs - (this.#announcedMs[member] ?? 0) >= askForKeyEveryMs) this.announce(member, nowMs);
  }

  others(): readonly MemberIndex[] {
    return this.#others;
  }

  takeOutgoing(): readonly (readonly Uint8Array[])[] {
    this.#last = undefined;
    return this.#outgoing.map((records) => records.splice(0));
  }

  /** Seals and sends the records. Records for a member with an unknown key are dropped; the protocol resends them. */
  send(outgoing: readonly (readonly Uint8Array[])[]): void {
    for (const [to, records] of outgoing.entries()) {
      if (records.length === 0) continue;
      for (const payload of packRecords(records)) {
        const frame = this.#authenticator.seal(to, payload);
        if (frame !== undefined) this.#sendTo(to, frame);
      }
    }
  }

  announce(to: MemberIndex, nowMs: number): void {
    if (nowMs - (this.#announcedMs[to] ?? 0) < announceEveryMs) return;
    this.#announcedMs[to] = nowMs;
    this.#sendTo(to, this.#authenticator.announcement());
  }

  /** Announces this node's key to all members. */
  announceToAll(): void {
    const bytes = this.#authenticator.announcement();
    for (const member of this.others()) this.#sendTo(member, bytes);
  }

  /** Decodes a member's frame. Returns undefined if it has no records, is malformed, or fails authentication. */
  unseal(
    from: MemberIndex,
    bytes: Uint8Array,
    nowMs: number,
  ): { readonly from: MemberIndex; readonly records: readonly FrameRecord[] } | undefined {
    if (isAnnouncement(bytes)) {
      const learned = this.#authenticator.learn(bytes, nowMs);
      if (learned === 'refused') this.refused++;
      // A member that repeats its announcement may have missed this node's. The rate limit on announcements ends such
      // an exchange.
      if (learned === 'known') this.announce(from, nowMs);
      if (learned !== 'new') return undefined;
      // The member may have started after this node announced its key.
      this.#announcedMs[from] = Number.NEGATIVE_INFINITY;
      this.announce(from, nowMs);
      this.#onMemberConnected(from);
      return undefined;
    }
    const opened = this.#authenticator.open(bytes, from, nowMs);
    if (!opened.ok) {
      this.refused++;
      if (opened.refusal === 'unknown_key') this.announce(from, nowMs);
      return undefined;
    }
    const records = unpackRecords(opened.payload);
    if (records !== undefined) return { from: opened.from, records };
    this.refused++;
    // All records but the last may have been decoded, and none is paid for later.
    this.#context.budgets.charge(priceOf(bytes, prices.malformedKibibyte));
    return undefined;
  }

  #sendTo(member: MemberIndex, frame: Uint8Array): void {
    const to = this.#context.configuration.members[member];
    if (to !== undefined) this.#context.send(to.nodeId, frame);
  }
}
