import { isMembershipKind } from '../byzantine/certificates/epoch-chain.ts';
import { invalidField } from '../byzantine/certificates/proposal-validity.ts';
import type { Hashes } from '../byzantine/crypto.ts';
import { type Digest, digestOf } from '../byzantine/digest.ts';
import { encodeSignedProposal, proposalId, proposalMessage } from '../byzantine/encoding/encoding.ts';
import { type Proposal, type ProposalId, proposalLimits, type SignedProposal } from '../byzantine/proposal.ts';
import { byzantineQuorum, faultTolerance, supportAmong } from '../byzantine/quorum.ts';
import { defined } from '../core/assert.ts';
import { BoundedMap } from '../core/bounded-map.ts';
import { type Answer, type Failure, failure } from '../core/errors.ts';
import type { Certificates } from './certificates.ts';
import type { VoteContext } from './context.ts';
import { endsSoon, memberDiffOf } from './membership-decisions.ts';
import type { OpenVotes } from './open-votes.ts';
import type { OwnBallots } from './own-ballots.ts';
import type { TurnChanges } from './turn.ts';
import type { VoteLinks } from './vote-links.ts';
import { forgetRepeat, type RenewedVote, type Repeat, repeatChange } from './vote-records.ts';
import type { OpenedVote, VoteRequest } from './vote-views.ts';

/** Payloads up to this size are sent with the proposal; members request larger ones. */
const sentAlongBytes = 4096;
/** How long a decision outlasts the time to vote, unless the request has `validMs`. */
const timeToActMs = 86_400_000;

interface VoteProposerParts extends VoteContext {
  readonly certificates: Certificates;
  readonly open: OpenVotes;
  readonly ownBallots: OwnBallots;
  readonly links: VoteLinks;
  readonly repeats: VotesByKey;
}

/** Opens votes for clients, or rejects a request at once without sending anything. */
export class VoteProposer {
  readonly #parts: VoteProposerParts;
  #proposerSeq: number;

  constructor(parts: VoteProposerParts) {
    this.#parts = parts;
    // The clock may have been set back, and members ignore numbers below those that they have forgotten.
    this.#proposerSeq = Math.max(parts.boot.forgottenOf({ proposer: parts.self }), parts.certificates.lastSeqOf(parts.self));
  }

  /** Opens a vote on this request alone. Answers once it is durable here. */
  open(request: VoteRequest, key: string | undefined, done: (answer: Answer<OpenedVote>) => void): void {
    const { repeats, clock } = this.#parts;
    const opened = (key === undefined ? undefined : repeats.find(key, request)) ?? this.#propose([request]);
    if (key !== undefined && typeof opened === 'string') repeats.keep(key, request, opened, clock.unixMs());
    this.#answer(opened, (answer) => done(answer.ok ? { ok: true, value: { id: answer.value, proposal: answer.value, item: 0 } } : answer));
  }

  /** Opens one vote on all requests, which differ only in subject and payload. */
  openBundle(requests: readonly VoteRequest[], done: (answer: Answer<ProposalId>) => void): void {
    this.#answer(this.#propose(requests), done);
  }

  /** Opens a vote again that an earlier epoch left undecided. Members that are behind may join it later. */
  renew({ proposal, payloads }: RenewedVote): void {
    this.#proposerSeq = Math.max(this.#proposerSeq, proposal.proposerSeq);
    this.#put(proposal, [...payloads.values()]);
  }

  /**
   * Signs a proposal for the log, and shows it to no member. If it renews the proposal `before`, the time to act stays.
   */
  sign(request: VoteRequest, before?: Proposal): SignedProposal | Failure {
    const proposal = this.#proposalOf([request]);
    if (before === undefined) return this.#signed(proposal);
    const { configuration, configurationOf } = this.#parts;
    const was = (configurationOf(before.epoch) ?? configuration).members.length;
    const minSupport = supportAmong(configuration.members.length, was, before.minSupport);
    return this.#signed({ ...proposal, minSupport, notAfterMs: before.notAfterMs });
  }

  #answer(opened: ProposalId | Failure, done: (answer: Answer<ProposalId>) => void): void {
    if (typeof opened !== 'string') return done({ ok: false, failure: opened });
    return this.#parts.turnChanges.afterSave(() => done({ ok: true, value: opened }));
  }

  #propose(requests: readonly VoteRequest[]): ProposalId | Failure {
    const refused = this.refusal(requests);
    if (refused !== undefined) return refused;
    return this.#put(
      this.#proposalOf(requests),
      requests.map(({ payload }) => payload),
      requests[0]?.by,
    );
  }

  #signed(proposal: Proposal): SignedProposal | Failure {
    const { trust, sign } = this.#parts;
    const id = proposalId(trust.hashes, proposal);
    const signed: SignedProposal = { id, proposal, signature: sign(proposalMessage(id)) };
    // This node's own signature needs no check.
    const field = invalidField(signed, trust.configuration, () => true);
    return field === undefined
      ? signed
      : failure('invalid_argument', `body ${field}: not valid in this cluster`, { path: field, in: 'body' });
  }

  #put(proposal: Proposal, payloads: readonly Uint8Array[], by?: string): ProposalId | Failure {
    const { clock, open, ownBallots, links } = this.#parts;
    const signed = this.#signed(proposal);
    if ('code' in signed) return signed;
    const instance = open.begin(signed);
    instance.by = by;
    links.pushToAll({ type: 'proposal', bytes: encodeSignedProposal(signed) });
    for (const payload of payloads) {
      open.hold(payload);
      if (payload.length > 0 && payload.length <= sentAlongBytes) links.pushToAll({ type: 'blob', bytes: payload });
    }
    instance.scheduleReminder(clock.monotonicMs());
    ownBallots.consider(instance);
    return signed.id;
  }

  /** Returns the reason to reject the requests; undefined if they are valid. */
  refusal(requests: readonly VoteRequest[]): Failure | undefined {
    const { self, trust, open, links, isReachable } = this.#parts;
    const { members } = trust.configuration;
    const n = members.length;
    if (faultTolerance(n) === 0)
      return failure('byzantine_unavailable', `Byzantine votes require at least 4 members; this cluster has ${n}`, { n });
    const reachable = members.filter(({ nodeId }, member) => member === self || (links.knows(member) && isReachable(nodeId))).length;
    const needed = byzantineQuorum(n);
    if (reachable < needed)
      return failure('no_quorum', `${reachable} of ${n} members are reachable and ${needed} are required; no vote was opened`, {
        reachable,
        needed,
      });
    if (requests.some(({ payload }) => payload.length > proposalLimits.payloadBytes))
      return failure('too_large', `body payload: at most ${proposalLimits.payloadBytes} bytes`, { path: 'payload', in: 'body' });
    if (requests.some((request) => isMembershipKind(request.kind) && memberDiffOf(trust, request, request.payload) === undefined))
      return failure(
        'invalid_argument',
        'body payload: not a valid change of the members; copy kind, subject and payload from the certificate_required error',
        {
          path: 'payload',
          in: 'body',
        },
      );
    if (requests.some((request) => isMembershipKind(request.kind) && !endsSoon(request, trust.configuration)))
      return failure('invalid_argument', 'a vote on the members may take a day at most, and need no more ballots than a quorum');
    const payloadBytes = requests.reduce((sum, { payload }) => sum + payload.length, 0);
    if (!open.hasRoomFor(self, payloadBytes)) return failure('overloaded', 'this node has too many open votes; try again later');
    const by = requests[0]?.by;
    if (by === undefined || open.hasShareFor(by, payloadBytes)) return undefined;
    return failure('overloaded', `token ${by} has too many open votes at this node; try again later`);
  }

  #proposalOf(requests: readonly VoteRequest[]): Proposal {
    const { self, trust, clock } = this.#parts;
    const { kind, options, minSupport, timeoutMs, validMs } = defined(requests[0], 'a vote is about something');
    const { cluster, epoch, members } = trust.configuration;
    const unixMs = clock.unixMs();
    this.#proposerSeq = Math.min(Math.max(this.#proposerSeq + 1, unixMs), Number.MAX_SAFE_INTEGER);
    return {
      cluster,
      epoch,
      kind,
      items: requests.map(({ subject, payload }) => ({ subject, payloadDigest: digestOf(trust.hashes.sha256(payload)) })),
      options: options.toSorted((a, b) => Buffer.compare(Buffer.from(a), Buffer.from(b))),
      minSupport: minSupport ?? byzantineQuorum(members.length),
      proposer: self,
      proposerSeq: this.#proposerSeq,
      timeoutMs,
      notAfterMs: unixMs + (validMs ?? timeoutMs + timeToActMs),
    };
  }
}

/** The most idempotency keys that are kept; the oldest are deleted first. */
const maxKeys = 10_000;

const encoder = new TextEncoder();

/**
 * The votes that clients opened here with idempotency keys, outside the log: votes on the members, and all votes before
 * state version 10. A request that is retried at this node opens no second vote. They are as durable as the votes.
 */
export class VotesByKey {
  readonly #hashes: Hashes;
  readonly #turnChanges: TurnChanges;
  /** Keyed by the digest of the client's key; oldest first. */
  readonly #opened = new BoundedMap<Digest, Repeat>(maxKeys);

  constructor(hashes: Hashes, stored: readonly Repeat[], turnChanges: TurnChanges) {
    this.#hashes = hashes;
    this.#turnChanges = turnChanges;
    for (const repeat of stored) this.#opened.set(repeat.key, repeat);
  }

  has(key: string): boolean {
    return this.#opened.has(this.#digestOf(key));
  }

  /** Returns the vote that was opened with this key. */
  find(key: string, request: VoteRequest): ProposalId | Failure | undefined {
    const opened = this.#opened.get(this.#digestOf(key));
    return opened === undefined || opened.request === this.#requestDigest(request)
      ? opened?.id
      : failure('idempotency_conflict', 'this idempotency key was used for another request');
  }

  keep(text: string, request: VoteRequest, id: ProposalId, firstMs: number): void {
    const key = this.#digestOf(text);
    if (this.#opened.has(key)) return;
    const repeat = { key, firstMs, request: this.#requestDigest(request), id };
    const dropped = this.#opened.push(key, repeat);
    if (dropped !== undefined) this.#turnChanges.save(forgetRepeat(dropped));
    this.#turnChanges.save(repeatChange(repeat));
  }

  /** Oldest first. */
  all(): readonly Repeat[] {
    return [...this.#opened.values()];
  }

  /** The default of `validMs` is the one in the digests that earlier releases have stored. */
  #requestDigest({ payload, kind, subject, options, minSupport, timeoutMs, validMs = timeToActMs }: VoteRequest): Digest {
    return this.#digestOf(JSON.stringify([kind, subject, options, minSupport, timeoutMs, validMs, digestOf(this.#hashes.sha256(payload))]));
  }

  #digestOf(text: string): Digest {
    return digestOf(this.#hashes.sha256(encoder.encode(text)));
  }
}
