import type { Statement } from '../byzantine/agreement/statement.ts';
import type { SignedExpiry } from '../byzantine/ballots/ballot.ts';
import { decodeAccusation, encodeAccusation } from '../byzantine/channel/evidence-encoding.ts';
import { decodeRecord, encodeRecord } from '../byzantine/channel/records.ts';
import { hashBytes, type Hashes } from '../byzantine/crypto.ts';
import { type Digest, digest } from '../byzantine/digest.ts';
import { type ByteReader, type ByteWriter, decodeStrictly, digestBytes, encode } from '../byzantine/encoding/bytes.ts';
import { decodeSignedProposal, encodeSignedProposal } from '../byzantine/encoding/encoding.ts';
import type { Accusation } from '../byzantine/evidence.ts';
import type { Proposal, ProposalId, SignedProposal } from '../byzantine/proposal.ts';
import type { DurableVoteState } from '../byzantine/ready.ts';
import { BoundedMap } from '../core/bounded-map.ts';
import { concatBytes, emptyBytes } from '../core/bytes.ts';
import type { LogIndex } from '../core/ids.ts';
import type { VoteChange, VoteRecord, VoteStore } from '../storage/store.ts';
import { Journal } from './journal.ts';

/**
 * The records that a node stores of its votes. A key is a letter followed by digests:
 *
 *   `b`                 boot: the counts of starts and keys, whether the node may vote, and forgotten proposals
 *   `p` proposal        an open proposal
 *   `t` proposal        the end of this node's time to vote: u64 milliseconds since 1970
 *   `l` proposal        empty; marks a proposal from the log
 *   `m` proposal        this node's newest statement
 *   `v` proposal        this node's ballot
 *   `x` proposal        this node's expiry
 *   `w` proposal value  a witness for one of this node's statements
 *   `d` proposal digest a payload, unless the proposal is from the log
 *   `c` proposal        a certificate; it replaces the eight records above
 *   `a` proposal        empty; marks a certificate of a vote by policy
 *   `e` number          evidence; the number is four bytes, big endian, from 0
 *   `r` proposal        a vote that its epoch left undecided: u32 epoch, 0 or (1, digest of the next proposal)
 *   `k` digest of a key a request with an idempotency key: u64 milliseconds since 1970, its digest, the proposal's
 *
 * Records that end with the vote, except payloads, are in the pages of a `Journal`.
 */
const letters = {
  boot: 'b',
  proposal: 'p',
  deadline: 't',
  logged: 'l',
  memory: 'm',
  ballot: 'v',
  expiry: 'x',
  witness: 'w',
  payload: 'd',
  certificate: 'c',
  byPolicy: 'a',
  evidence: 'e',
  renewal: 'r',
  repeat: 'k',
} as const;
type Kind = keyof typeof letters;

const encoder = new TextEncoder();

const key = (kind: Kind, ...digests: readonly Digest[]): Uint8Array =>
  concatBytes([encoder.encode(letters[kind]), ...digests.map(digestBytes)]);

const shortLived = new Set(
  [letters.proposal, letters.deadline, letters.logged, letters.memory, letters.ballot, letters.expiry, letters.witness].map((letter) =>
    letter.charCodeAt(0),
  ),
);

/** True if the record is replaced often and deleted soon. */
const isShortLived = ([letter = 0]: Uint8Array): boolean => shortLived.has(letter);

/** This node's record of its starts and keys. */
export interface BootRecord {
  /** Higher than at every earlier start. */
  readonly boot: number;
  /** The generation of its newest X25519 key. */
  readonly generation: number;
  /** The epoch to which the other fields apply. */
  readonly epoch: number;
  /** False if the node lost its vote records: it must not vote in this epoch again. */
  readonly mayVote: boolean;
  /**
   * Before it lost its disk, the node may have voted in epochs that began up to this log index. Undefined if it never
   * lost its disk, or if all later epochs begin after that index.
   */
  readonly lostUntil?: LogIndex | undefined;
  /**
   * For each member, the highest `proposerSeq` of its forgotten proposals. The node does not vote on unknown proposals
   * up to this number.
   */
  readonly forgotten: readonly number[];
  /**
   * The same for votes on the members. Only release 0.1.0 forgets them within their epoch, and its records lack this
   * field.
   */
  readonly forgottenChanges?: readonly number[];
}

export const bootChange = (boot: BootRecord): VoteChange => ({ key: key('boot'), value: encoder.encode(JSON.stringify(boot)) });

export const proposalChange = (signed: SignedProposal): VoteChange => ({
  key: key('proposal', signed.id),
  value: encodeSignedProposal(signed),
});

export const deadlineChange = (id: ProposalId, unixMs: number): VoteChange => ({
  key: key('deadline', id),
  value: encode(unixMs, writeTime),
});

export const loggedChange = (id: ProposalId): VoteChange => ({ key: key('logged', id), value: emptyBytes });

export const forgetLogged = (id: ProposalId): VoteChange => ({ key: key('logged', id), value: undefined });

const writeTime = (writer: ByteWriter, unixMs: number): void => void writer.u64(unixMs);

const readTime = (reader: ByteReader): number => reader.u64();

export const payloadChange = (id: ProposalId, of: Digest, value: Uint8Array): VoteChange => ({ key: key('payload', id, of), value });

export const certificateChange = (id: ProposalId, value: Uint8Array): VoteChange => ({ key: key('certificate', id), value });

export const forgetCertificate = (id: ProposalId): VoteChange => ({ key: key('certificate', id), value: undefined });

export const byPolicyChange = (id: ProposalId): VoteChange => ({ key: key('byPolicy', id), value: emptyBytes });

export const forgetByPolicy = (id: ProposalId): VoteChange => ({ key: key('byPolicy', id), value: undefined });

/** Evidence with its number in the store. */
export interface KeptAccusation extends Accusation {
  readonly number: number;
}

export const evidenceChange = (kept: KeptAccusation): VoteChange => ({ key: evidenceKey(kept.number), value: encodeAccusation(kept) });

export const forgetEvidence = ({ number }: KeptAccusation): VoteChange => ({ key: evidenceKey(number), value: undefined });

function evidenceKey(number: number): Uint8Array {
  const place = new Uint8Array(4);
  new DataView(place.buffer).setUint32(0, number);
  return concatBytes([key('evidence'), place]);
}

export const renewalChange = (renewal: Renewal): VoteChange => ({ key: key('renewal', renewal.id), value: encode(renewal, writeRenewal) });

export const forgetRenewal = (id: ProposalId): VoteChange => ({ key: key('renewal', id), value: undefined });

function writeRenewal(writer: ByteWriter, { epoch, next }: Omit<Renewal, 'id'>): void {
  writer.u32(epoch).flag(next !== undefined);
  if (next !== undefined) writer.digest(next);
}

const readRenewal = (reader: ByteReader): Omit<Renewal, 'id'> => ({
  epoch: reader.u32(),
  next: reader.flag() ? reader.digest() : undefined,
});

/** A vote that a client opened here with an idempotency key. */
export interface Repeat {
  /** The SHA-256 of the client's key. */
  readonly key: Digest;
  /** The time of the first use, in milliseconds since 1970. */
  readonly firstMs: number;
  readonly request: Digest;
  readonly id: ProposalId;
}

export const repeatChange = (repeat: Repeat): VoteChange => ({ key: key('repeat', repeat.key), value: encode(repeat, writeRepeat) });

export const forgetRepeat = (repeat: Repeat): VoteChange => ({ key: key('repeat', repeat.key), value: undefined });

const writeRepeat = (writer: ByteWriter, { firstMs, request, id }: Omit<Repeat, 'key'>): void =>
  void writer.u64(firstMs).digest(request).digest(id);

const readRepeat = (reader: ByteReader): Omit<Repeat, 'key'> => ({ firstMs: reader.u64(), request: reader.digest(), id: reader.digest() });

/** The parts of a `DurableVoteState` that are on disk and hardly ever change. */
export interface Saved {
  ballot: boolean;
  /** The latest one. A member may replace its expiry by one with more items. */
  expiry: SignedExpiry | undefined;
  readonly witnesses: Set<Digest>;
}

export const savedOf = (memory: DurableVoteState | undefined): Saved => ({
  ballot: memory?.ballot !== undefined,
  expiry: memory?.expiry,
  witnesses: new Set(memory?.witnesses.map(({ value }) => value)),
});

/** The changes that store a memory. Updates `saved`. */
export function memoryChanges(id: ProposalId, { statement, ballot, expiry, witnesses }: DurableVoteState, saved: Saved): VoteChange[] {
  const changes: VoteChange[] = [{ key: key('memory', id), value: encodeStatement(id, statement) }];
  if (ballot !== undefined && !saved.ballot) changes.push({ key: key('ballot', id), value: encodeRecord({ type: 'ballot', ballot }) });
  if (expiry !== undefined && expiry !== saved.expiry)
    changes.push({ key: key('expiry', id), value: encodeRecord({ type: 'expiry', expiry }) });
  saved.ballot = ballot !== undefined;
  saved.expiry = expiry;
  for (const witness of witnesses) {
    if (saved.witnesses.has(witness.value)) continue;
    saved.witnesses.add(witness.value);
    changes.push({ key: key('witness', id, witness.value), value: encodeRecord({ type: 'witness', witness }) });
  }
  for (const value of saved.witnesses) {
    if (witnesses.some((witness) => witness.value === value)) continue;
    saved.witnesses.delete(value);
    changes.push({ key: key('witness', id, value), value: undefined });
  }
  return changes;
}

/** Deletes a vote's records, because its certificate replaces them. */
export const forgetInstance = (id: ProposalId, { witnesses }: Saved, payloads: Iterable<Digest>): VoteChange[] =>
  [
    key('proposal', id),
    key('deadline', id),
    key('memory', id),
    key('ballot', id),
    key('expiry', id),
    ...[...witnesses].map((v) => key('witness', id, v)),
    ...[...payloads].map((d) => key('payload', id, d)),
  ].map((each) => ({ key: each, value: undefined }));

/** A vote as stored on disk. */
export interface StoredInstance {
  readonly proposal: SignedProposal;
  /** Undefined if a release before 1.4.0 has stored the vote. */
  readonly deadlineUnixMs?: number | undefined;
  /** True if its proposal came from the log. */
  readonly isLogged?: boolean;
  readonly memory: DurableVoteState | undefined;
  readonly payloads: ReadonlyMap<Digest, Uint8Array>;
}

export interface StoredVotes {
  readonly boot: BootRecord | undefined;
  readonly instances: readonly StoredInstance[];
  /** Encoded, because thousands of them may not fit into memory otherwise. */
  readonly certificates: readonly Uint8Array[];
  /** The certificates of votes by policy. */
  readonly byPolicy: ReadonlySet<ProposalId>;
  /** Oldest first. */
  readonly evidence: readonly KeptAccusation[];
  /** Oldest first. */
  readonly repeats: readonly Repeat[];
}

/**
 * The state with which a node starts to vote in an epoch, including changes that are not durable yet and the jobs that
 * wait for them.
 */
export interface HeldVotes extends StoredVotes {
  readonly renewals: Renewals;
  /** Votes that were still open when their epoch ended, except those that the log renews. */
  readonly ended: readonly Pick<StoredInstance, 'proposal' | 'payloads'>[];
  /** The proposals that this node has to open again. */
  readonly again: readonly RenewedVote[];
  readonly changes: readonly VoteChange[];
  readonly afterSave: readonly (() => void)[];
}

/** This node's new proposal for a vote that an earlier epoch left undecided. */
export interface RenewedVote {
  readonly proposal: Proposal;
  readonly payloads: ReadonlyMap<Digest, Uint8Array>;
}

/** Prepares the state for an epoch. Open votes of another epoch are void until they are renewed. */
export function forEpoch(held: HeldVotes, epoch: number): HeldVotes {
  if (held.boot === undefined || held.boot.epoch === epoch) return held;
  const forgotten = held.instances.flatMap(({ proposal: { id }, isLogged, memory, payloads }) => [
    ...forgetInstance(id, savedOf(memory), payloads.keys()),
    ...(isLogged === true ? [forgetLogged(id)] : []),
  ]);
  const ended = held.instances.filter(({ isLogged }) => isLogged !== true);
  return { ...held, instances: [], ended: [...held.ended, ...ended], changes: [...held.changes, ...forgotten] };
}

/**
 * Puts the journal in front of the store, and reads the stored votes.
 * @throws Error if a record is malformed.
 */
export function openVoteStore(
  hashes: Hashes,
  store: VoteStore,
  records: readonly VoteRecord[],
): { readonly store: VoteStore; readonly held: HeldVotes } {
  const journal = new Journal(records, isShortLived);
  const { renewals, ...votes } = readVotes(hashes, [...records, ...journal.records()]);
  return {
    store: { saveVotes: (changes, done) => store.saveVotes(journal.pack(changes), done) },
    held: { ...votes, renewals: new Renewals(renewals), ended: [], again: [], changes: [], afterSave: [] },
  };
}

function readVotes(hashes: Hashes, records: readonly VoteRecord[]): StoredVotes & { readonly renewals: readonly Renewal[] } {
  // By letter, and by proposal if another digest follows. Liars can leave too many to search all for each vote.
  const groups = new Map<string, Map<string, Uint8Array>>();
  for (const record of records) {
    const startBytes = record.key.length > 1 + hashBytes ? 1 + hashBytes : 1;
    const start = record.key.subarray(0, startBytes).toHex();
    groups.set(start, (groups.get(start) ?? new Map()).set(record.key.subarray(startBytes).toHex(), record.value));
  }
  const of = (kind: Kind, proposal = ''): [name: string, value: Uint8Array][] => [...(groups.get(key(kind).toHex() + proposal) ?? [])];
  const [boot] = of('boot');
  const memories = new Map(of('memory'));
  const ballots = new Map(of('ballot'));
  const expiries = new Map(of('expiry'));
  const logged = new Map(of('logged'));
  const deadlines = new Map(of('deadline').map(([name, value]) => [name, found(decodeStrictly(value, readTime))]));
  return {
    boot: boot && readBoot(boot[1]),
    instances: of('proposal').map(([name, value]) => ({
      proposal: found(decodeSignedProposal(hashes, value)),
      deadlineUnixMs: deadlines.get(name),
      ...(logged.has(name) && { isLogged: true }),
      memory: readMemory(
        [memories.get(name), ballots.get(name), expiries.get(name)],
        of('witness', name).map(([, record]) => record),
      ),
      payloads: new Map(of('payload', name).map(([text, payload]) => [digest(text), payload])),
    })),
    certificates: of('certificate').map(([, value]) => value),
    byPolicy: new Set(of('byPolicy').map(([name]) => digest(name))),
    evidence: of('evidence')
      .toSorted(([a], [b]) => (a < b ? -1 : 1))
      .map(([name, value]) => ({ ...found(decodeAccusation(value)), number: Number.parseInt(name, 16) })),
    repeats: of('repeat')
      .map(([name, value]) => ({ key: digest(name), ...found(decodeStrictly(value, readRepeat)) }))
      .toSorted((a, b) => a.firstMs - b.firstMs),
    renewals: of('renewal').map(([name, value]) => ({ id: digest(name), ...found(decodeStrictly(value, readRenewal)) })),
  };
}

function readBoot(bytes: Uint8Array): BootRecord {
  const value: unknown = JSON.parse(new TextDecoder().decode(bytes));
  const isBoot = (it: unknown): it is BootRecord =>
    typeof it === 'object' && it !== null && 'boot' in it && 'generation' in it && 'epoch' in it && 'forgotten' in it;
  return found(isBoot(value) ? value : undefined);
}

const encodeStatement = (proposal: ProposalId, statement: Statement): Uint8Array =>
  encodeRecord({ type: 'statement', proposal, statement, seen: undefined, ballots: emptyBytes, expiries: emptyBytes, asks: false });

function readMemory(said: readonly (Uint8Array | undefined)[], witnesses: readonly Uint8Array[]): DurableVoteState | undefined {
  const records = said.flatMap((bytes) => (bytes === undefined ? [] : [found(decodeRecord(bytes))]));
  if (records.length === 0) return undefined;
  return {
    statement: found(records.find((record) => record.type === 'statement')?.statement),
    ballot: records.find((record) => record.type === 'ballot')?.ballot,
    expiry: records.find((record) => record.type === 'expiry')?.expiry,
    witnesses: witnesses.map((each) => {
      const record = decodeRecord(each);
      return found(record?.type === 'witness' ? record.witness : undefined);
    }),
  };
}

function found<T>(value: T | undefined): T {
  if (value === undefined) throw new Error('the store has a malformed vote record');
  return value;
}

/** A vote whose epoch ended before it was decided. */
interface Renewal {
  readonly id: ProposalId;
  readonly epoch: number;
  /** The vote that continues it in a later epoch, if there is one. */
  readonly next: ProposalId | undefined;
}

/** The most such votes that are kept; those of the oldest epochs are deleted first. */
const maxRenewals = 10_000;

/** Votes whose epoch ended before they were decided, and the votes that continue them. */
export class Renewals {
  /** Oldest epochs first. */
  readonly #renewals = new BoundedMap<ProposalId, Renewal>(maxRenewals);

  constructor(stored: readonly Renewal[]) {
    for (const renewal of stored.toSorted((a, b) => a.epoch - b.epoch)) this.add(renewal);
  }

  has(id: ProposalId): boolean {
    return this.#renewals.has(id);
  }

  /** Adds a vote. Returns the vote that was deleted to make room, if any. */
  add(renewal: Renewal): ProposalId | undefined {
    return this.#renewals.push(renewal.id, renewal)?.id;
  }

  /**
   * Returns the latest vote that continues this one, across epochs: the vote itself if its epoch has not ended, and
   * `void` if it could not continue.
   */
  latest(id: ProposalId): ProposalId | 'void' {
    const last = this.chain(id).at(-1) ?? id;
    return this.#renewals.has(last) ? 'void' : last;
  }

  /** The vote, and all that continue it. */
  chain(id: ProposalId): readonly ProposalId[] {
    const chain: ProposalId[] = [];
    for (let next: ProposalId | undefined = id; next !== undefined; next = this.#renewals.get(next)?.next) chain.push(next);
    return chain;
  }
}
