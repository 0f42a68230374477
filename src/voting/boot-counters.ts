import type { EpochConfiguration } from '../byzantine/epoch.ts';
import type { Proposal } from '../byzantine/proposal.ts';
import type { LogIndex } from '../core/ids.ts';
import { mayChangeMembers } from './membership-decisions.ts';
import type { TurnChanges } from './turn.ts';
import { bootChange, type BootRecord } from './vote-records.ts';

/** The epoch in which a node starts to vote, and its first log index. */
interface Beginning {
  readonly configuration: EpochConfiguration;
  readonly from: LogIndex;
  readonly hasLostStore: boolean;
}

const untilReadmitted = Number.MAX_SAFE_INTEGER;

/** The record of a node that lost its disk, and with it the record of the epochs in which it voted. */
export const lostRecord: BootRecord = { boot: 0, generation: 0, epoch: 0, mayVote: false, lostUntil: untilReadmitted, forgotten: [] };

/** True if the node lost its disk and, as far as it knows, has not been readmitted. */
export const isLost = (record: BootRecord | undefined): boolean => record?.lostUntil === untilReadmitted;

/**
 * This node's counters of starts and keys, and the proposals it has forgotten. Changes are durable with the turn that
 * makes them.
 */
export class BootCounters {
  readonly #turnChanges: TurnChanges;
  #record: BootRecord;

  /**
   * Counts a start. Boot and generation are higher than all earlier ones, even if those were lost with a disk, as long
   * as the wall clock is right.
   */
  constructor(before: BootRecord | undefined, { configuration, from, hasLostStore }: Beginning, unixMs: number, turnChanges: TurnChanges) {
    const { members, epoch } = configuration;
    const isSameEpoch = before?.epoch === epoch;
    const lostUntil = hasLostStore ? untilReadmitted : before?.lostUntil;
    const boot = Math.max((before?.boot ?? 0) + 1, seconds(unixMs));
    this.#turnChanges = turnChanges;
    this.#record = {
      boot,
      generation: Math.max((before?.generation ?? 0) + 1, boot),
      epoch,
      // A node that lost its disk may have voted before. So it votes only in an epoch that began after it was
      // readmitted.
      mayVote: isSameEpoch ? before.mayVote : lostUntil === undefined || from > lostUntil,
      lostUntil,
      forgotten: members.map((_, member) => (isSameEpoch ? (before.forgotten[member] ?? 0) : 0)),
      forgottenChanges: isSameEpoch ? (before.forgottenChanges ?? before.forgotten) : [],
    };
    turnChanges.save(bootChange(this.#record));
  }

  get record(): BootRecord {
    return this.#record;
  }

  get number(): number {
    return this.#record.boot;
  }

  /** The generation of this node's newest key. */
  get generation(): number {
    return this.#record.generation;
  }

  get mayVote(): boolean {
    return this.#record.mayVote;
  }

  get isLost(): boolean {
    return isLost(this.#record);
  }

  /** Called when the node has been readmitted. Epochs that began up to `index` may be from before the loss. */
  recovered(index: LogIndex): void {
    if (this.isLost) this.#change({ lostUntil: index });
  }

  /**
   * Called while the log up to `index` has no later epoch than this one. Once that covers the loss, all later epochs
   * begin after it. That includes those that a snapshot brings, whose first index is unknown.
   */
  lastsUpTo(index: LogIndex): void {
    if (index >= (this.#record.lostUntil ?? Infinity)) this.#change({ lostUntil: undefined });
  }

  /** Returns the generation for a new key. Don't use it before the turn is durable. */
  nextGeneration(unixMs: number): number {
    this.#change({ generation: Math.max(this.#record.generation + 1, seconds(unixMs)) });
    return this.#record.generation;
  }

  /** The highest `proposerSeq` among the proposer's forgotten proposals; 0 if there is none. */
  forgottenOf({ proposer }: Pick<Proposal, 'proposer'>): number {
    return this.#record.forgotten[proposer] ?? 0;
  }

  /** True if this node may have voted on the proposal, although it has no record of it. */
  mayHaveForgotten(proposal: Proposal): boolean {
    const { forgotten, forgottenChanges = forgotten } = this.#record;
    return proposal.proposerSeq <= ((mayChangeMembers(proposal) ? forgottenChanges : forgotten)[proposal.proposer] ?? 0);
  }

  /** Records that this proposal was forgotten, so that it is not voted on again if a member resends it. */
  forget({ epoch, proposer, proposerSeq }: Proposal): void {
    if (epoch !== this.#record.epoch) return;
    this.#change({ forgotten: this.#record.forgotten.map((seq, member) => (member === proposer ? Math.max(seq, proposerSeq) : seq)) });
  }

  #change(change: Partial<BootRecord>): void {
    this.#record = { ...this.#record, ...change };
    this.#turnChanges.save(bootChange(this.#record));
  }
}

const seconds = (unixMs: number): number => Math.floor(unixMs / 1000);
