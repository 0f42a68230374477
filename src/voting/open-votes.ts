import type { ProposalFacts } from '../byzantine/ballots/ballot.ts';
import { type Digest, digestOf } from '../byzantine/digest.ts';
import { Engine } from '../byzantine/engine.ts';
import type { MemberIndex } from '../byzantine/epoch.ts';
import type { ProposalId, SignedProposal } from '../byzantine/proposal.ts';
import { emptyVoteState, type DurableVoteState } from '../byzantine/ready.ts';
import { emptyBytes } from '../core/bytes.ts';
import { SharedCapacity } from '../intake/shared-capacity.ts';
import type { VoteContext } from './context.ts';
import { VoteInstance } from './vote-instance.ts';
import {
  deadlineChange,
  forgetInstance,
  forgetLogged,
  loggedChange,
  payloadChange,
  proposalChange,
  type StoredInstance,
} from './vote-records.ts';
import { newsOf } from './vote-views.ts';
import { placesTakenBy, WaitingProposals } from './waiting-proposals.ts';

/**
 * The most open votes at a node, in total and per proposer. Each proposer has an equal share of them, so that no member
 * can keep the others from voting, for example on its own eviction.
 */
const maxOpen = 4096;
const maxOpenPerProposer = 256;
/** The most bytes of payloads of open votes. Each proposer has an equal share of them, too. */
const maxPayloadBytes = 64 * 1024 * 1024;

/**
 * The votes without a certificate, each with its engine and payloads. Their number and size are limited. Changes are
 * durable with the turn that makes them. The votes from the log fill no proposer's room, because the state limits them.
 */
export class OpenVotes {
  /** The proposals that have room here, and whose votes have not begun. */
  readonly waiting: WaitingProposals;
  readonly #context: VoteContext;
  readonly #instances = new Map<ProposalId, VoteInstance>();
  readonly #byProposer: number[];
  /** Votes by the digests of their payloads, whether the payload is here or not. */
  readonly #byPayload = new Map<Digest, Set<VoteInstance>>();
  readonly #emptyPayload: Digest;
  /** By proposer. */
  readonly #payloadBytes: number[];
  readonly #logged = new Set<VoteInstance>();
  /** Votes whose engine may have work. */
  readonly #dirty = new Set<VoteInstance>();

  constructor(context: VoteContext) {
    this.#context = context;
    this.waiting = new WaitingProposals(context.configuration.members.length, context.clock.monotonicMs());
    this.#byProposer = context.configuration.members.map(() => 0);
    this.#payloadBytes = context.configuration.members.map(() => 0);
    this.#emptyPayload = digestOf(context.trust.hashes.sha256(emptyBytes));
  }

  /** Oldest first. */
  [Symbol.iterator](): IterableIterator<VoteInstance> {
    return this.#instances.values();
  }

  get size(): number {
    return this.#instances.size;
  }

  /** The votes whose proposals came from the log. */
  get logged(): ReadonlySet<VoteInstance> {
    return this.#logged;
  }

  /** The part that this vote has of all open votes of its proposer, from 0 to 1. */
  partOf({ proposal }: VoteInstance): number {
    return placesTakenBy(proposal) / Math.max(1, this.#byProposer[proposal.proposal.proposer] ?? 1);
  }

  get(id: ProposalId): VoteInstance | undefined {
    return this.#instances.get(id);
  }

  has(id: ProposalId): boolean {
    return this.#instances.has(id);
  }

  /** True if there is room for another vote of this proposer with this many bytes of payloads. */
  hasRoomFor(proposer: MemberIndex, payloadBytes: number): boolean {
    const places = (this.#byProposer[proposer] ?? 0) + this.waiting.placesOf(proposer);
    return places < this.#maxPerProposer && this.#hasRoomForPayload(proposer, payloadBytes);
  }

  /** True if the token's share of this node's votes has room. One client can't keep the others from opening votes. */
  hasShareFor(token: string, payloadBytes: number): boolean {
    const room = new SharedCapacity<string | undefined>(this.#maxPerProposer, maxPayloadBytes / this.#payloadBytes.length);
    for (const instance of this) {
      const { proposal, by } = instance;
      if (proposal.proposal.proposer === this.#context.self && !this.#logged.has(instance))
        room.add(by, instance.payloadBytes, placesTakenBy(proposal));
    }
    return room.fits(token, payloadBytes);
  }

  /** Starts a new vote. */
  begin(signed: SignedProposal, timeoutMs = signed.proposal.timeoutMs): VoteInstance {
    const { turnChanges, onNews, clock } = this.#context;
    const instance = this.#add(signed, new Map(), undefined, timeoutMs);
    turnChanges.save(proposalChange(signed), deadlineChange(signed.id, clock.unixMs() + timeoutMs));
    turnChanges.afterSave(() => onNews(newsOf(signed)));
    return instance;
  }

  /** Resumes a vote after a restart. The time in which the node was down counts, and only the wall clock knows it. */
  resume({ proposal, deadlineUnixMs, isLogged, memory, payloads }: StoredInstance): VoteInstance {
    const { boot, clock, turnChanges } = this.#context;
    const remembered = memory ?? emptyVoteState(boot.number);
    const unixMs = clock.unixMs();
    // The wall clock may have been set back.
    const endMs = Math.min(deadlineUnixMs ?? Infinity, unixMs + proposal.proposal.timeoutMs);
    if (endMs !== deadlineUnixMs) turnChanges.save(deadlineChange(proposal.id, endMs));
    const instance = this.#add(proposal, payloads, remembered, endMs - unixMs);
    if (isLogged === true) this.#addLogged(instance);
    return instance;
  }

  /** Starts a vote whose proposal came from the log. */
  beginLogged(signed: SignedProposal, leftMs: number): VoteInstance {
    const instance = this.begin(signed, leftMs);
    this.#addLogged(instance);
    this.#context.turnChanges.save(loggedChange(signed.id));
    return instance;
  }

  #addLogged(instance: VoteInstance): void {
    this.#logged.add(instance);
    this.#freeRoom(instance);
  }

  #freeRoom({ proposal: signed, payloadBytes }: VoteInstance): void {
    const { proposer } = signed.proposal;
    this.#byProposer[proposer] = (this.#byProposer[proposer] ?? 0) - placesTakenBy(signed);
    this.#count(proposer, -payloadBytes);
  }

  /** Stores a payload that votes here lack. Returns these votes; none if no vote lacks it or there is no room. */
  hold(payload: Uint8Array): readonly VoteInstance[] {
    const name = digestOf(this.#context.trust.hashes.sha256(payload));
    const lacking = [...(this.#byPayload.get(name) ?? [])].filter(({ payloads }) => !payloads.has(name));
    return lacking.filter((instance) => {
      const { proposer } = instance.proposal.proposal;
      const isLogged = this.#logged.has(instance);
      const bytes = isLogged ? 0 : payload.length;
      if (!this.#hasRoomForPayload(proposer, bytes)) return false;
      this.#count(proposer, bytes);
      this.waiting.chargeBytes(proposer, bytes, this.#context.clock.monotonicMs());
      instance.payloads.set(name, payload);
      // The log has it. A copy here would stay in the database's files after its task was erased.
      if (!isLogged) this.#context.turnChanges.save(payloadChange(instance.proposal.id, name, payload));
      return true;
    });
  }

  payload(name: Digest): Uint8Array | undefined {
    for (const { payloads } of this.#byPayload.get(name) ?? []) if (payloads.has(name)) return payloads.get(name);
    return undefined;
  }

  /** Removes a vote, because its certificate replaces it. */
  end(instance: VoteInstance): void {
    const { id, proposal } = instance.proposal;
    if (!this.#instances.delete(id)) return;
    this.#dirty.delete(instance);
    if (this.#logged.delete(instance)) this.#context.turnChanges.save(forgetLogged(id));
    else this.#freeRoom(instance);
    for (const { payloadDigest } of proposal.items) {
      const votes = this.#byPayload.get(payloadDigest);
      votes?.delete(instance);
      if (votes?.size === 0) this.#byPayload.delete(payloadDigest);
    }
    const payloads = [...instance.payloads.keys()].filter((name) => name !== this.#emptyPayload);
    this.#context.turnChanges.save(...forgetInstance(id, instance.saved, payloads));
  }

  /** Marks the vote's engine as having work this turn. */
  touch(instance: VoteInstance): void {
    this.#dirty.add(instance);
  }

  takeTouched(): readonly VoteInstance[] {
    const touched = [...this.#dirty];
    this.#dirty.clear();
    return touched;
  }

  get #maxPerProposer(): number {
    return Math.min(maxOpenPerProposer, Math.floor(maxOpen / this.#byProposer.length));
  }

  #hasRoomForPayload(proposer: MemberIndex, bytes: number): boolean {
    return (this.#payloadBytes[proposer] ?? 0) + bytes <= maxPayloadBytes / this.#payloadBytes.length;
  }

  #count(proposer: MemberIndex, payloadBytes: number): void {
    this.#payloadBytes[proposer] = (this.#payloadBytes[proposer] ?? 0) + payloadBytes;
  }

  #add(
    signed: SignedProposal,
    payloads: ReadonlyMap<Digest, Uint8Array>,
    memory: DurableVoteState | undefined,
    leftMs: number,
  ): VoteInstance {
    const { proposer, items } = signed.proposal;
    const instance = new VoteInstance(
      signed,
      this.#context.trust,
      payloads,
      memory,
      this.#context.timeouts.viewMs,
      this.#engineFor(memory, leftMs),
    );
    this.#instances.set(signed.id, instance);
    this.#byProposer[proposer] = (this.#byProposer[proposer] ?? 0) + placesTakenBy(signed);
    this.#count(proposer, instance.payloadBytes);
    for (const { payloadDigest } of items) {
      if (payloadDigest === this.#emptyPayload) instance.payloads.set(payloadDigest, emptyBytes);
      this.#byPayload.set(payloadDigest, (this.#byPayload.get(payloadDigest) ?? new Set()).add(instance));
    }
    this.touch(instance);
    return instance;
  }

  #engineFor(memory: DurableVoteState | undefined, leftMs: number): ((proposalFacts: ProposalFacts) => Engine) | undefined {
    const { self, boot, voteCrypto, timeouts, clock } = this.#context;
    if (!boot.mayVote) return undefined;
    const remembered = memory === undefined ? {} : { memory };
    return (proposalFacts) =>
      new Engine(
        { proposalFacts, self, boot: boot.number, voteCrypto, timeoutMs: leftMs, viewMs: timeouts.viewMs, ...remembered },
        clock.monotonicMs(),
      );
  }
}
