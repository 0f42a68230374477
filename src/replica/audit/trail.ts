import { defined } from '../../core/assert.ts';
import { equalBytes } from '../../core/bytes.ts';
import type { LogIndex, NodeId } from '../../core/ids.ts';
import type { Entry } from '../../raft/messages.ts';
import type { SignedHead } from '../../wire/frames.ts';
import { isSigned, type NodeKeys } from './log-head.ts';
import { type ChainHead, nextChain } from './log-chain.ts';

/** An entry, and the hash chain up to and including it. */
export interface ChainedEntry extends Entry {
  readonly chain: Uint8Array;
}

/** A part of the log for auditors. */
export interface Trail {
  readonly after: ChainHead;
  readonly entries: readonly ChainedEntry[];
  /** The newest signature of each member in this part. */
  readonly heads: readonly SignedHead[];
}

/** Limit of the entries that are kept for auditors. The tail of Raft's log shares their memory. */
const maxKeptBytes = 32 * 1024 * 1024;
/** Estimated memory of an entry beside its data. */
const entryBytes = 300;
const maxPartBytes = 1024 * 1024;

/** The newest applied entries. Auditors who read them regularly miss none, although the log is compacted. */
export class KeptEntries {
  #before: ChainHead;
  #entries: ChainedEntry[] = [];
  /** Position of the oldest entry. */
  #first = 0;
  #bytes = 0;

  /** @param before the end of the log before the first entry. */
  constructor(before: ChainHead) {
    this.#before = before;
  }

  push(entry: ChainedEntry): void {
    this.#entries.push(entry);
    this.#bytes += sizeOf(entry);
    while (this.#bytes > maxKeptBytes) {
      const oldest = defined(this.#entries[this.#first++], 'bytes are those of entries');
      this.#before = { index: oldest.index, chain: oldest.chain };
      this.#bytes -= sizeOf(oldest);
    }
    if (this.#first <= this.#entries.length / 8) return;
    this.#entries = this.#entries.slice(this.#first);
    this.#first = 0;
  }

  /** The entries after `index`, or after the oldest one that is known; as many as fit into one answer. */
  after(index: LogIndex): Omit<Trail, 'heads'> {
    let from = this.#first;
    let after = this.#before;
    for (; from < this.#entries.length; from++) {
      const entry = this.#entries[from];
      if (entry === undefined || entry.index > index) break;
      after = { index: entry.index, chain: entry.chain };
    }
    let to = from;
    for (let bytes = 0; to < this.#entries.length && bytes < maxPartBytes; to++) bytes += sizeOf(this.#entries[to]);
    return { after, entries: this.#entries.slice(from, to) };
  }
}

const sizeOf = (entry: Entry | undefined): number => entryBytes + (entry?.data.length ?? 0);

/**
 * Checks a trail line by line: each entry must fit the hash chain, and what the members signed must be this chain. It
 * needs no cluster. A trail that was changed and chained again fits itself, but not the members' signatures.
 */
export class TrailCheck {
  readonly #keys: Pick<NodeKeys, 'hashes' | 'verify'>;
  readonly #clusterId: string;
  #head: ChainHead;
  /** The chain at the ends of all entries so far: a member may have signed any. */
  readonly #ends = new Map<LogIndex, Uint8Array>();
  /** Up to where each member has signed this chain. */
  readonly signed = new Map<NodeId, LogIndex>();

  constructor(keys: Pick<NodeKeys, 'hashes' | 'verify'>, clusterId: string, start: ChainHead) {
    this.#keys = keys;
    this.#clusterId = clusterId;
    this.#head = start;
    this.#ends.set(start.index, start.chain);
  }

  get head(): ChainHead {
    return this.#head;
  }

  /** Returns what is wrong with the next entry, if anything. */
  entry(entry: ChainedEntry): string | undefined {
    const { index, count } = entry;
    if (count < 1 || index - count !== this.#head.index) return `entry ${index} does not follow entry ${this.#head.index}`;
    this.#head = { index, chain: nextChain(this.#keys.hashes, this.#head.chain, entry) };
    this.#ends.set(index, this.#head.chain);
    return equalBytes(this.#head.chain, entry.chain) ? undefined : `entry ${index} does not fit the hash chain: it was changed`;
  }

  /** Returns what is wrong with a member's signature of an earlier entry, if anything. */
  signature(head: SignedHead): string | undefined {
    const { node, index, chain } = head;
    if (!isSigned(this.#keys, this.#clusterId, head)) return `the signature of ${node} for entry ${index} is not valid`;
    const own = this.#ends.get(index);
    if (own === undefined || !equalBytes(own, chain)) {
      const last = Math.max(0, ...[...this.signed.values()].filter((each) => each < index));
      return `${node} has signed another log up to entry ${index}: an entry after ${last} was changed`;
    }
    this.signed.set(node, Math.max(index, this.signed.get(node) ?? 0));
    return undefined;
  }
}
