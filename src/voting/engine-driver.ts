import type { Ballot, Expiry } from '../byzantine/ballots/ballot.ts';
import { expired } from '../byzantine/ballots/witness.ts';
import { type Signable, maxBatch, signBatch } from '../byzantine/certificates/attestation.ts';
import { encodeCertificate } from '../byzantine/certificates/certificate.ts';
import { encodeSignedProposal } from '../byzantine/encoding/encoding.ts';
import type { ProposalId } from '../byzantine/proposal.ts';
import { byzantineQuorum } from '../byzantine/quorum.ts';
import type { DurableVoteState, EngineReady } from '../byzantine/ready.ts';
import { defined } from '../core/assert.ts';
import { BoundedMap } from '../core/bounded-map.ts';
import type { Certificates, Certified } from './certificates.ts';
import type { VoteContext } from './context.ts';
import type { EarlyRecords } from './early-records.ts';
import type { EvidenceStore } from './evidence-store.ts';
import { ExpiryPacer, isPaced } from './expiry-pacer.ts';
import { mayChangeMembers } from './membership-decisions.ts';
import type { OpenVotes } from './open-votes.ts';
import type { VoteInstance } from './vote-instance.ts';
import type { VoteLinks } from './vote-links.ts';
import { memoryChanges } from './vote-records.ts';

export interface EngineDriverParts extends VoteContext {
  readonly open: OpenVotes;
  readonly certificates: Certificates;
  readonly early: EarlyRecords;
  readonly evidence: EvidenceStore;
  readonly links: VoteLinks;
}

/**
 * How often a proposal is sent again to silent members. A link loses frames only if its queue is full. So after about 6
 * s of reminders, a silent member has the proposal, or gets it when its link is restored.
 */
const maxSpreads = 6;
/** The most missing payloads that reminders of one proposer's votes ask for in a round. Perhaps no member has them. */
const maxPayloadsAsked = 256;
/** How long the others may ignore a vote whose time is up, before this node drops it. */
const maxIgnoredMs = 600_000;
/** Limit of the late ballots that a node remembers, in memory. */
const maxLateBallots = 1000;

interface ToSign {
  readonly instance: VoteInstance;
  readonly signable: Signable;
}

/**
 * Runs the engines of open votes. It signs their ballots, expiries and attestations with as few signatures as possible,
 * and turns decisions into certificates.
 */
export class EngineDriver {
  readonly #parts: EngineDriverParts;
  readonly #lateChoices = new BoundedMap<ProposalId, number>(maxLateBallots);
  readonly #expiries: ExpiryPacer;

  constructor(parts: EngineDriverParts) {
    this.#parts = parts;
    this.#expiries = new ExpiryPacer(parts.clock);
  }

  /**
   * Runs the engines until none has work left, and collects what to save and send. Returns the number of votes that had
   * work.
   */
  run(): number {
    const { open, turnChanges } = this.#parts;
    const memories = new Map<VoteInstance, DurableVoteState>();
    let votes = 0;
    for (let instances = open.takeTouched(); instances.length > 0; instances = open.takeTouched()) {
      const toSign: ToSign[] = [];
      votes += instances.length;
      for (const instance of instances) {
        const ready = instance.engine?.takeReady();
        if (ready === undefined) continue;
        if (ready.save !== undefined) memories.set(instance, ready.save);
        for (const signable of this.#handleReady(instance, ready)) toSign.push({ instance, signable });
      }
      for (let from = 0; from < toSign.length; from += maxBatch) this.#sign(toSign.slice(from, from + maxBatch));
      for (const instance of instances) this.#certify(instance, false);
    }
    for (const [instance, memory] of memories) {
      // A vote with a certificate needs no other records.
      if (open.has(instance.proposal.id)) turnChanges.save(...memoryChanges(instance.proposal.id, memory, instance.saved));
    }
    return votes;
  }

  /** Runs the timers of the engines, and the reminders that are not the engines'. */
  tick(nowMs: number): void {
    const { open } = this.#parts;
    const unlogged = [...open].filter((instance) => !open.logged.has(instance));
    this.#expiries.choose(unlogged, nowMs);
    for (const instance of open) {
      if (this.#awaitsItsEnd(instance, nowMs)) continue;
      if ((instance.engine?.wakeAtMs ?? Number.POSITIVE_INFINITY) <= nowMs) {
        instance.engine?.tick(nowMs);
        open.touch(instance);
      }
      if (instance.remindAtMs <= nowMs) this.#remind(instance, nowMs);
      instance.ignoredSinceMs = this.#isIgnored(instance, nowMs) ? (instance.ignoredSinceMs ?? nowMs) : undefined;
      if (nowMs - (instance.ignoredSinceMs ?? nowMs) > maxIgnoredMs) this.#drop(instance);
    }
  }

  #awaitsItsEnd(instance: VoteInstance, nowMs: number): boolean {
    if (instance.isEnding) return false;
    return this.#parts.open.logged.has(instance) ? nowMs >= (instance.engine?.deadlineMs ?? Infinity) : isPaced(instance, nowMs);
  }

  /**
   * True if a vote's time is up, and so many running members say nothing about it that the rest are no quorum. They may
   * have decided and forgotten it while this node was away. A vote on the members may bind this node, so it stays.
   */
  #isIgnored({ proposal, engine, heard }: VoteInstance, nowMs: number): boolean {
    if (engine === undefined || nowMs < engine.deadlineMs || mayChangeMembers(proposal.proposal)) return false;
    const { configuration, links, isReachable } = this.#parts;
    const { members } = configuration;
    const silent = members.filter(({ nodeId }, member) => links.knows(member) && !heard.has(member) && isReachable(nodeId));
    return members.length - silent.length < byzantineQuorum(members.length);
  }

  /** Frees the room of a vote that can't end here. This node never votes on it again. */
  #drop(instance: VoteInstance): void {
    const { open, boot, logger } = this.#parts;
    const { id, proposal } = instance.proposal;
    if (!open.has(id)) return;
    logger.warn({ vote: id }, 'dropped a vote that the other members no longer know');
    open.end(instance);
    boot.forget(proposal);
  }

  /** Ends a vote. Its certificate replaces all other records of it. */
  end(certified: Certified): void {
    const { open, early, certificates, clock } = this.#parts;
    const { id } = certified.certificate.proposal;
    const instance = open.get(id);
    if (instance !== undefined) {
      this.#noteIfLate(instance, certified);
      const hasExpired = certified.certificate.attestation.outcome.includes(expired);
      if (hasExpired && !open.logged.has(instance)) this.#expiries.charge(instance, clock.monotonicMs());
      open.end(instance);
    }
    early.take(id);
    certificates.add(certified);
  }

  /** The choice in this node's ballot, if the others have ended the vote without it. */
  lateChoiceOf(id: ProposalId): number | undefined {
    return this.#lateChoices.get(id);
  }

  /** A certificate leaves out ballots that it doesn't need. But a node that took part has seen all that it has. */
  #noteIfLate({ proposal, choice, engine, ballots }: VoteInstance, { certificate }: Certified): void {
    const own = engine?.ownBallot?.voter;
    if (choice === undefined || own === undefined || certificate.ballots.some(({ ballot }) => ballot.voter === own)) return;
    if (certificate.ballots.some(({ ballot }) => ballots[ballot.voter] === undefined)) this.#lateChoices.set(proposal.id, choice);
  }

  /** Handles an engine's outstanding work. Returns the things to sign. */
  #handleReady(instance: VoteInstance, { toSign, messages, evidence, decided, breach }: EngineReady): Signable[] {
    const { id } = instance.proposal;
    for (const { to, message } of messages) this.#parts.links.pushMessage(to, id, message);
    for (const lie of evidence) this.#parts.evidence.add(lie);
    if (breach !== undefined)
      this.#parts.logger.error(
        { vote: id },
        'two outcomes of one vote were decided: more members are Byzantine than the cluster tolerates',
      );
    const things = toSign.map(signableOf);
    return decided === undefined ? things : [...things, { type: 'attestation', attestation: instance.decide(decided) }];
  }

  #sign(batch: readonly ToSign[]): void {
    const { hashes, sign, open, clock } = this.#parts;
    const signatures = signBatch(
      hashes,
      sign,
      batch.map(({ signable }) => signable),
    );
    for (const [i, { instance, signable }] of batch.entries()) {
      const signature = defined(signatures[i], 'a batch has a signature for each thing');
      if (signable.type === 'ballot') instance.engine?.signed({ ballot: signable.ballot, signature }, clock.monotonicMs());
      else if (signable.type === 'expiry') instance.engine?.signed({ expiry: signable.expiry, signature }, clock.monotonicMs());
      else {
        const { proposal, outcome } = signable.attestation;
        instance.attested = { proposal, member: this.#parts.self, outcome, signature };
        instance.attest(instance.attested);
        instance.scheduleReminder(clock.monotonicMs());
        this.#parts.links.pushToAll({ type: 'attestation', attestation: instance.attested });
      }
      open.touch(instance);
    }
  }

  /** Ends the vote if its attestations make a certificate. */
  #certify(instance: VoteInstance, isLate: boolean): boolean {
    if (!this.#parts.open.has(instance.proposal.id)) return true;
    const certificate = instance.certificate(isLate);
    if (certificate === undefined) return false;
    this.end({ certificate, bytes: encodeCertificate(certificate) });
    return true;
  }

  #remind(instance: VoteInstance, nowMs: number): void {
    if (this.#certify(instance, true)) return;
    instance.reminded(nowMs);
    const { links, open } = this.#parts;
    const { attested, missing } = instance;
    const spreads = this.#spread(instance);
    const others = links.others();
    const asked = others[instance.reminders % others.length];
    const share = Math.ceil(maxPayloadsAsked * open.partOf(instance));
    for (const payload of missing.slice(0, share)) if (asked !== undefined) links.push(asked, { type: 'get', digest: payload });
    if (attested !== undefined) links.pushToAll({ type: 'attestation', attestation: attested });
    if (attested !== undefined || instance.engine === undefined) links.pushToAll({ type: 'get', digest: instance.proposal.id });
    else if (instance.hasAllPayloads && !instance.hasAttestations && !spreads) instance.remindAtMs = Number.POSITIVE_INFINITY;
  }

  /**
   * Sends this node's own proposal again to silent members. A member without an opinion sends nothing, and it may not
   * know of the vote.
   */
  #spread(instance: VoteInstance): boolean {
    const { self, links, open } = this.#parts;
    const { proposal, heard, reminders } = instance;
    if (proposal.proposal.proposer !== self || reminders > maxSpreads || open.logged.has(instance)) return false;
    const silent = links.others().filter((member) => !heard.has(member));
    for (const member of silent) links.push(member, { type: 'proposal', bytes: encodeSignedProposal(proposal) });
    return silent.length > 0;
  }
}

const signableOf = (thing: Ballot | Expiry): Signable =>
  'choices' in thing ? { type: 'ballot', ballot: thing } : { type: 'expiry', expiry: thing };
