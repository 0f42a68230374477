import { sha256 } from '@noble/hashes/sha2.js';
import { equalBytes } from '../../src/core/bytes.ts';
import type { LogIndex, NodeId, Term } from '../../src/core/ids.ts';
import type { Entry, SnapshotMeta } from '../../src/raft/messages.ts';
import type { SaveBatch } from '../../src/storage/store.ts';
import { decodeEntry } from '../../src/wire/commands.ts';
import { hold } from '../violation.ts';
import { fingerprint } from './agreed-log.ts';
import type { Facts, Invariant, NodeView } from './invariant.ts';

/** Leader Append-Only (Raft §5.3, figure 3): a leader never overwrites or deletes entries of its own log. */
export class LeaderAppendOnly implements Invariant {
  readonly name = 'leader-append-only';

  onSaving({ id, disk, replica }: NodeView, { entries, snapshotChunk }: SaveBatch): void {
    if (replica.raft.role !== 'leader') return;
    hold(snapshotChunk === undefined, this.name, () => `${id} leads term ${replica.raft.term} and installs a snapshot of another node`);
    const first = entries?.[0];
    if (first === undefined) return;
    const from = first.index - first.count;
    hold(
      from === disk.lastIndex,
      this.name,
      () => `${id} leads term ${replica.raft.term} and writes after ${from}, but its log ends at ${disk.lastIndex}`,
    );
  }
}

interface Written {
  readonly print: number;
  /** Term of the entry before it. */
  readonly previousTerm: Term | undefined;
}

/**
 * Log Matching (Raft §5.3, figure 3): two entries with the same end and term are equal and have equal predecessors. By
 * induction the logs before them are equal. Checked for every entry that a node writes to its disk.
 */
export class LogMatching implements Invariant {
  readonly name = 'log-matching';
  /** Entries by term and end. */
  readonly #written = new Map<number, Written>();

  onSaving({ id, disk }: NodeView, { entries }: SaveBatch): void {
    const first = entries?.[0];
    if (entries === undefined || first === undefined) return;
    let previousTerm = disk.termAt(first.index - first.count);
    for (const { index, term, count, data } of entries) {
      const print = fingerprint(data, count);
      // Both are far below 2^26 in a run.
      const name = term * 2 ** 26 + index;
      const known = this.#written.get(name);
      if (known === undefined) {
        this.#written.set(name, { print, previousTerm });
      } else {
        const isSame = known.print === print && known.previousTerm === previousTerm;
        hold(
          isSame,
          this.name,
          () =>
            `${id} writes ${print} after term ${previousTerm} at ${index} in term ${term}, where ${known.print} after term ${known.previousTerm} was written`,
        );
      }
      previousTerm = term;
    }
  }
}

const kinds = ['noop', 'command', 'configuration', 'rejoin', 'guarded'];

/**
 * A node's chain is the hash over all entries that it has applied (docs/internals/votes.md, "The chain over the
 * log"). So chains are equal at equal indices, also after restarts and installed snapshots.
 *
 * This class computes the chain independently. It also checks that no node reports a differing log unless that log was
 * tampered with.
 */
export class ChainIsOfTheLog implements Invariant {
  readonly name = 'chain-is-of-the-log';
  readonly #facts: Facts;
  readonly #chains = new Map<LogIndex, Uint8Array>();
  #last: Uint8Array | undefined;

  constructor(facts: Facts) {
    this.#facts = facts;
  }

  onApplied({ id, replica }: NodeView, entry: Entry, isFirst: boolean): void {
    const { head } = replica.divergence.log;
    hold(head.index === entry.index, this.name, () => `${id} has a chain up to ${head.index} when it applies ${entry.index}`);
    if (isFirst) {
      // The first node to apply an entry has the same chain before it as the others: that was checked at the entry
      // before.
      this.#last = chainAfter(this.#last ?? genesis, entry);
      this.#chains.set(entry.index, this.#last);
    }
    this.#check(id, entry.index, head.chain);
  }

  onSnapshotTaken({ id }: NodeView, { index, chain }: SnapshotMeta): void {
    this.#check(id, index, chain);
  }

  onSnapshotInstalled({ id }: NodeView, { index, chain }: SnapshotMeta): void {
    this.#check(id, index, chain);
  }

  afterTurn({ id, replica }: NodeView): void {
    // An attacker may have signed a false head.
    const { rewritten, attackers } = this.#facts;
    const wronged = rewritten.has(id)
      ? undefined
      : replica.divergence.differing.find((peer) => !rewritten.has(peer) && !attackers.has(peer));
    hold(wronged === undefined, this.name, () => `${id} reports that the log of ${wronged} differs, but it was not tampered with`);
  }

  #check(id: NodeId, index: LogIndex, chain: Uint8Array): void {
    const known = this.#chains.get(index);
    hold(known !== undefined && equalBytes(known, chain), this.name, () => `${id} has a chain at ${index} that does not match its log`);
  }
}

const genesis = sha256(Buffer.concat([Buffer.from('quorate/log-chain/v1'), Buffer.of(9, 0), Buffer.from('simulated')]));

function chainAfter(previous: Uint8Array, { index, term, kind, count, data }: Entry): Uint8Array {
  const numbers = Buffer.alloc(21);
  numbers.writeBigUInt64LE(BigInt(index), 0);
  numbers.writeBigUInt64LE(BigInt(term), 8);
  numbers.writeUInt8(kinds.indexOf(kind), 16);
  numbers.writeUInt32LE(count, 17);
  return sha256(Buffer.concat([previous, numbers, data]));
}

/** Larger than the error of a majority's clocks in any drawn plan. */
const mostAheadMs = 60_000;

/**
 * No entry has a timestamp far in the future, whatever the leader's clock shows (ARCHITECTURE.md, "Time"; TigerBeetle,
 * `src/vsr/clock.zig`). Otherwise deadlines and sessions would expire for good.
 */
export class LogTimeIsSound implements Invariant {
  readonly name = 'log-time-is-sound';
  readonly #trueMs: () => number;

  constructor(trueMs: () => number) {
    this.#trueMs = trueMs;
  }

  onApplied(_node: NodeView, { index, kind, data }: Entry, isFirst: boolean): void {
    if (!isFirst || kind !== 'command') return;
    const aheadMs = (decodeEntry(data)?.ts ?? 0) - this.#trueMs();
    hold(aheadMs <= mostAheadMs, this.name, () => `the entry at ${index} has a timestamp ${Math.round(aheadMs / 1000)} s in the future`);
  }
}
