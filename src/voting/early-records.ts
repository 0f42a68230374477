import { encodeRecord, type FrameRecord } from '../byzantine/channel/records.ts';
import type { MemberIndex } from '../byzantine/epoch.ts';
import type { ProposalId } from '../byzantine/proposal.ts';
import { defined } from '../core/assert.ts';

/**
 * The most bytes of records that are kept. Each member has an equal share, so that a flood from one displaces no
 * others.
 */
const maxEarlyBytes = 16 * 1024 * 1024;
/** A record's objects in memory, beside what it has on the wire. */
const recordBytes = 2048;
/** How long records wait for their proposal, and how often it is requested at first. */
const earlyMs = 5000;
const askEveryMs = 200;
/** The pause after a proposal that there was no room for. */
const noRoomMs = 1000;

/** A record that belongs to one vote. */
export type RecordOfVote = Exclude<FrameRecord, { readonly type: 'proposal' | 'certificate' | 'get' | 'blob' | 'policy' }>;

interface Early {
  readonly records: { readonly from: MemberIndex; readonly record: RecordOfVote; readonly bytes: number }[];
  readonly sinceMs: number;
  dueMs: number;
  timesAsked: number;
}

/**
 * Records that arrived before their vote's proposal. The proposal is probably in flight from its proposer; if it
 * doesn't arrive soon, this node asks for it.
 */
export class EarlyRecords {
  readonly #votes = new Map<ProposalId, Early>();
  /** By sender. */
  readonly #bytes: number[];

  constructor(members: number) {
    this.#bytes = Array.from({ length: members }, () => 0);
  }

  has(id: ProposalId): boolean {
    return this.#votes.has(id);
  }

  /** Returns false if the sender's share is full, so that the record is dropped. */
  add(from: MemberIndex, id: ProposalId, record: RecordOfVote, nowMs: number): boolean {
    const bytes = recordBytes + encodeRecord(record).length;
    const held = (this.#bytes[from] ?? 0) + bytes;
    if (held > maxEarlyBytes / this.#bytes.length) return false;
    this.#bytes[from] = held;
    const waiting = this.#votes.get(id);
    if (waiting === undefined)
      this.#votes.set(id, { records: [{ from, record, bytes }], sinceMs: nowMs, dueMs: nowMs + askEveryMs, timesAsked: 0 });
    else waiting.records.push({ from, record, bytes });
    return true;
  }

  take(id: ProposalId): Early['records'] {
    const early = this.#votes.get(id);
    if (early === undefined) return [];
    this.#votes.delete(id);
    for (const { from, bytes } of early.records) this.#bytes[from] = (this.#bytes[from] ?? 0) - bytes;
    return early.records;
  }

  /** The members that have sent a ballot of their own with this choice. Its signature is not checked yet. */
  votersFor(id: ProposalId, choice: number): readonly MemberIndex[] {
    return (this.#votes.get(id)?.records ?? []).flatMap(({ from, record }) =>
      record.type === 'ballot' && record.ballot.ballot.voter === from && record.ballot.ballot.choices[0] === choice ? [from] : [],
    );
  }

  /** The proposal of a vote on the members has arrived, but no member can pay for it yet. */
  postpone(id: ProposalId, nowMs: number): void {
    const early = this.#votes.get(id);
    if (early !== undefined) early.dueMs = nowMs + noRoomMs;
  }

  /**
   * Asks the senders of early records for the proposal, and drops records that have waited too long. It asks one sender
   * at a time, because a proposal may be large. The pause doubles once all were asked: the vote may be made up.
   */
  tick(nowMs: number, ask: (member: MemberIndex, id: ProposalId) => void): void {
    for (const [id, early] of this.#votes) {
      if (nowMs - early.sinceMs > earlyMs) this.take(id);
      if (nowMs < early.dueMs) continue;
      const senders = [...new Set(early.records.map(({ from }) => from))];
      early.dueMs = nowMs + askEveryMs * 2 ** Math.floor(early.timesAsked / senders.length);
      ask(defined(senders[early.timesAsked++ % senders.length], 'early records have a sender'), id);
    }
  }
}
