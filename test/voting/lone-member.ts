import { firstStatement, type Statement } from '../../src/byzantine/agreement/statement.ts';
import { encodeCertificate } from '../../src/byzantine/certificates/certificate.ts';
import { memberCrypto } from '../../src/byzantine/certificates/member-crypto.ts';
import { Authenticator } from '../../src/byzantine/channel/authenticator.ts';
import { decodeAnnouncement, isAnnouncement } from '../../src/byzantine/channel/key-announcement.ts';
import { encodeRecord, type FrameRecord, packRecords, unpackRecords } from '../../src/byzantine/channel/records.ts';
import { digestOf } from '../../src/byzantine/digest.ts';
import { encodeSignedProposal } from '../../src/byzantine/encoding/encoding.ts';
import type { Proposal, SignedProposal } from '../../src/byzantine/proposal.ts';
import { defined } from '../../src/core/assert.ts';
import type { NodeId } from '../../src/core/ids.ts';
import { silentLogger } from '../../src/core/logger.ts';
import { createAgreementKey, nodeHashes, verifySignature } from '../../src/crypto/node.ts';
import { Budgets } from '../../src/intake/budgets.ts';
import type { VotePorts, VotesOptions } from '../../src/voting/context.ts';
import { openVoteStore } from '../../src/voting/vote-records.ts';
import type { VoteRequest } from '../../src/voting/vote-views.ts';
import { Voting } from '../../src/voting/voting.ts';
import { Electorate } from '../support/votes/electorate.ts';
import { type Asked, Disk, ordinaryRequest } from '../support/votes/vote-network.ts';

export const electorate = new Electorate(4);
const { configuration } = electorate;
const others = [1, 2, 3];
const tickMs = 10;

export const nodeOf = (member: number): NodeId => defined(configuration.members[member], 'there are four members').nodeId;

export const digestOfBytes = (bytes: Uint8Array) => digestOf(nodeHashes.sha256(bytes));

/** The items of a proposal with these payloads. */
export const itemsFor = (...payloads: readonly Uint8Array[]) =>
  payloads.map((payload, at) => ({ subject: `item ${at}`, payloadDigest: digestOfBytes(payload) }));

/** A proposal of member 1, by default without a payload. */
export const proposalWith = (changes: Partial<Proposal> = {}): SignedProposal =>
  electorate.proposal({ kind: 'decision', items: itemsFor(new Uint8Array(0)), timeoutMs: 60_000, ...changes });

const valueOf = ({ id }: SignedProposal, outcome: number) =>
  memberCrypto(nodeHashes, verifySignature, configuration).valueOf(id, Uint8Array.of(outcome));

/** The records that other members send about a vote. */
export const records = {
  proposal: (signed: SignedProposal): FrameRecord => ({ type: 'proposal', bytes: encodeSignedProposal(signed) }),
  ballot: (voter: number, signed: SignedProposal, choice = 0): FrameRecord => ({
    type: 'ballot',
    ballot: electorate.ballot(voter, signed, [choice]),
  }),
  statement: ({ id }: SignedProposal, fields: Partial<Statement> = {}, asks = false): FrameRecord => ({
    type: 'statement',
    proposal: id,
    statement: { ...firstStatement(1), ...fields },
    seen: undefined,
    ballots: Uint8Array.of(0),
    expiries: Uint8Array.of(0),
    asks,
  }),
  decided: (signed: SignedProposal, outcome = 0): FrameRecord =>
    records.statement(signed, { revision: 1, decided: valueOf(signed, outcome) }),
  attestation(member: number, signed: SignedProposal, outcome = 0): FrameRecord {
    const attestation = electorate.attestation(signed, [outcome]);
    const signature = electorate.sign(member, { type: 'attestation', attestation });
    return { type: 'attestation', attestation: { proposal: signed.id, member, outcome: attestation.outcome, signature } };
  },
  certificate: (proposal: SignedProposal, outcome = 0): FrameRecord => ({
    type: 'certificate',
    bytes: encodeCertificate(electorate.certificate({ proposal, outcome: proposal.proposal.items.map(() => outcome) })),
  }),
};

/** A record that the member has sent, or the announcement of its key. */
export interface Sent {
  readonly to: number;
  readonly atMs: number;
  readonly record: FrameRecord | { readonly type: 'key'; readonly generation: number | undefined };
}

/**
 * Member 0 of four, with its real driver, keys and disk. The test speaks for the other three, and sees each record that
 * the member sends.
 */
export class LoneMember {
  readonly disk = new Disk();
  readonly unreachable = new Set<NodeId>();
  /** Warnings and errors. */
  readonly logs: string[] = [];
  readonly fatal: Error[] = [];
  sent: Sent[] = [];
  nowMs = 0;
  /** The time that each reading of the clock takes. */
  readingMs = 0;
  /** The delay that the member has asked for with each job. */
  readonly delays: number[] = [];
  /** The sum of all prices that others have paid. */
  charged = 0;
  #votes: Voting | undefined;
  readonly #options: Partial<VotesOptions>;
  readonly #jobs: (() => void)[] = [];
  readonly #peers = new Map<number, Authenticator>();
  #generation = 1;

  /** `met`: the members that announce their keys and policies at once. */
  constructor(options: Partial<VotesOptions> = {}, met: readonly number[] = others) {
    this.#options = options;
    this.start(met);
  }

  get votes(): Voting {
    return defined(this.#votes, 'it has started');
  }

  /** Starts the member, or kills and starts it. */
  start(met: readonly number[] = others): void {
    this.#votes?.stop();
    this.#jobs.length = 0;
    this.#peers.clear();
    const later = (job: () => void): void => void this.#jobs.push(job);
    const disk: VotePorts['store'] = { saveVotes: (changes, done) => this.disk.save(changes, later, done) };
    const { store, held } = openVoteStore(nodeHashes, disk, this.disk.records());
    const clock = { monotonicMs: () => (this.nowMs += this.readingMs), unixMs: () => 1_790_000_000_000 + Math.floor(this.nowMs) };
    const budgets = new Budgets<NodeId>(clock, 10_000_000);
    const charge = budgets.charge.bind(budgets);
    budgets.charge = (price) => charge(((this.charged += price), price));
    const receive = budgets.receive.bind(budgets);
    budgets.receive = (sender, price) => receive(sender, ((this.charged += price), price));
    const log = (_: unknown, message = ''): void => void this.logs.push(message);
    const options: VotesOptions = {
      self: nodeOf(0),
      configuration,
      from: 0,
      configurationOf: (epoch) => (epoch === 0 ? configuration : undefined),
      autoApprove: [],
      mayBecomeVoter: () => true,
      learners: () => [],
      awaitingRenewal: () => [],
      hasLostStore: false,
      ...this.#options,
    };
    const ports: VotePorts = {
      send: (to, frame) =>
        this.#onSent(
          configuration.members.findIndex(({ nodeId }) => nodeId === to),
          frame,
        ),
      budgets,
      store,
      clock,
      logger: { ...silentLogger, warn: log, error: log },
      hashes: nodeHashes,
      verify: verifySignature,
      sign: electorate.keyOf(0).sign,
      createKey: createAgreementKey,
      isReachable: (node) => !this.unreachable.has(node),
      onNews() {},
      defer: (job, ms) => later((this.delays.push(ms), job)),
      onFatal: (error) => this.fatal.push(error),
    };
    this.#votes = new Voting(options, ports, held);
    this.settle();
    for (const member of met) this.meet(member);
    if (met.length > 0) this.sent = [];
  }

  /** The member starts with a new key, and announces it. `kinds`: its policy, unless it tells none. */
  meet(member: number, kinds: readonly string[] | 'no policy' = []): void {
    const generation = ++this.#generation;
    const ownKey = { key: createAgreementKey(), generation };
    const { sign } = electorate.keyOf(member);
    this.#peers.set(
      member,
      new Authenticator({ hashes: nodeHashes, verify: verifySignature, configuration, self: member, sign, boot: generation, ownKey }),
    );
    this.announce(member);
    if (kinds !== 'no policy') this.say(member, { type: 'policy', kinds, asks: false });
  }

  announce(member: number): void {
    this.receive(member, defined(this.#peers.get(member), 'it has a key').announcement());
  }

  framesOf(member: number, ...said: readonly FrameRecord[]): readonly Uint8Array[] {
    return packRecords(said.map(encodeRecord)).flatMap((payload) => this.#peers.get(member)?.seal(0, payload) ?? []);
  }

  say(member: number, ...said: readonly FrameRecord[]): void {
    this.receive(member, ...this.framesOf(member, ...said));
  }

  receive(member: number, ...frames: readonly Uint8Array[]): void {
    for (const frame of frames) this.votes.onFrame(nodeOf(member), frame);
    this.settle();
  }

  /** Member 1 sends a proposal. */
  propose(changes: Partial<Proposal> = {}): SignedProposal {
    const signed = proposalWith(changes);
    this.say(1, records.proposal(signed));
    return signed;
  }

  /** Lets the member decide for the first option, so that it attests. */
  decide(signed: SignedProposal): void {
    for (const member of others) this.say(member, records.ballot(member, signed));
    for (const member of [1, 2]) this.say(member, records.decided(signed));
  }

  open(request: Partial<VoteRequest> = {}, key?: string): Asked<string> {
    const asked: Asked<string> = {};
    this.votes.open({ ...ordinaryRequest, timeoutMs: 60_000, ...request }, key, (answer) =>
      Object.assign(asked, answer.ok ? { value: answer.value.id } : { failure: answer.failure }),
    );
    this.settle();
    return asked;
  }

  /** Returns `cast`, or the code and text of the refusal. */
  cast(id: string, option = 'approve'): string {
    let result = 'no answer';
    this.votes.cast(id, option, (answer) => void (result = answer.ok ? 'cast' : `${answer.failure.code}: ${answer.failure.detail}`));
    this.settle();
    return result;
  }

  /** The member's own choice in a vote. */
  choiceIn({ id }: { readonly id: string }): string | null | undefined {
    return this.votes.view(id)?.ballots.find(({ node }) => node === nodeOf(0))?.choice;
  }

  /** Returns the records of this type that were sent, as `TO@MS`, and forgets all that was sent. */
  take(type: Sent['record']['type']): readonly string[] {
    return this.sent.splice(0).flatMap(({ to, atMs, record }) => (record.type === type ? [`${to}@${atMs}`] : []));
  }

  /** Returns the types of the records for one member, and forgets all that was sent. */
  told(member: number): readonly string[] {
    return this.sent.splice(0).flatMap(({ to, record }) => (to === member ? [record.type] : []));
  }

  pass(ms: number, stepMs = tickMs): void {
    for (const endMs = this.nowMs + ms; this.nowMs < endMs;) {
      this.nowMs = Math.min(endMs, this.nowMs + stepMs);
      this.votes.tick();
      this.settle();
    }
  }

  settle(): void {
    for (let done = 0; this.#jobs.length > 0; done++) {
      if (done > 10_000) throw new Error('the member does not come to rest');
      this.#jobs.shift()?.();
    }
  }

  #onSent(to: number, frame: Uint8Array): void {
    const peer = this.#peers.get(to);
    if (isAnnouncement(frame)) {
      peer?.learn(frame, this.nowMs);
      return void this.sent.push({
        to,
        atMs: this.nowMs,
        record: { type: 'key', generation: decodeAnnouncement(frame)?.announcement.generation },
      });
    }
    const opened = peer?.open(frame, 0, this.nowMs);
    for (const record of opened?.ok === true ? (unpackRecords(opened.payload) ?? []) : []) this.sent.push({ to, atMs: this.nowMs, record });
    return undefined;
  }
}
