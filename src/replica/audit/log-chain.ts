import { ByteWriter, label } from '../../byzantine/encoding/bytes.ts';
import { type Hashes, hashBytes } from '../../byzantine/crypto.ts';
import { assert, defined } from '../../core/assert.ts';
import type { LogIndex } from '../../core/ids.ts';
import type { Entry, EntryKind } from '../../raft/messages.ts';

/** The end of an entry in the log, and the 32-byte hash chain over the log up to there. */
export interface ChainHead {
  readonly index: LogIndex;
  readonly chain: Uint8Array;
}

/**
 * Nodes that are far apart in the log compare heads at checkpoints: the ends of entries that reach or pass a multiple
 * of this.
 */
const checkpointEvery = 1024;
/**
 * Limit of remembered ends of entries. More than are applied at a time, so that a head that waited can still be
 * compared.
 */
const maxRecent = 2048;
/** Limit of remembered checkpoints: a million commands, or ten seconds of full load. */
const maxCheckpoints = 1024;

// These numbers are hashed, so they must never change their meaning.
const kindNumbers: Readonly<Record<EntryKind, number>> = { noop: 0, command: 1, configuration: 2, rejoin: 3, guarded: 4 };
const headerBytes = hashBytes + 8 + 8 + 1 + 4;
const two32 = 2 ** 32;

/** The chain of an empty log. It includes the cluster's id, so that heads of different clusters never match. */
export const genesisChain = (hashes: Pick<Hashes, 'sha256'>, clusterId: string): Uint8Array =>
  hashes.sha256(new ByteWriter().fixed(label('quorate/log-chain/v1')).text(clusterId).finish());

/** The chain up to and including the entry: SHA-256 over the previous chain, index, term, kind, count and data. */
export function nextChain(hashes: Pick<Hashes, 'sha256'>, previous: Uint8Array, { index, term, kind, count, data }: Entry): Uint8Array {
  const bytes = Buffer.allocUnsafe(headerBytes + data.length);
  const view = new DataView(bytes.buffer, bytes.byteOffset, headerBytes);
  bytes.set(previous);
  view.setUint32(32, index % two32, true);
  view.setUint32(36, Math.floor(index / two32), true);
  view.setUint32(40, term % two32, true);
  view.setUint32(44, Math.floor(term / two32), true);
  view.setUint8(48, kindNumbers[kind]);
  view.setUint32(49, count, true);
  bytes.set(data, headerBytes);
  return hashes.sha256(bytes);
}

/**
 * The hash chain over the log that this node has applied. Equal heads at one index mean equal logs up to there; after a
 * difference, heads never match again. The chain begins with the cluster's id, or with the head that a snapshot
 * carries.
 */
export class LogChain {
  readonly #hashes: Pick<Hashes, 'sha256'>;
  #head: ChainHead;
  #checkpoint: ChainHead | undefined;
  #recent: HeadRing;
  #checkpoints: HeadRing;

  constructor(hashes: Pick<Hashes, 'sha256'>, start: ChainHead) {
    this.#hashes = hashes;
    this.#head = start;
    this.#recent = new HeadRing(maxRecent, start);
    this.#checkpoints = new HeadRing(maxCheckpoints, start);
  }

  /** The chain at the last applied entry. */
  get head(): ChainHead {
    return this.#head;
  }

  /** The newest checkpoint since the beginning or the last installed snapshot. */
  get checkpoint(): ChainHead | undefined {
    return this.#checkpoint;
  }

  add(entry: Entry): void {
    const { index, count } = entry;
    assert(index - count === this.#head.index, 'the chain takes the entries in order, each once');
    this.#head = { index, chain: nextChain(this.#hashes, this.#head.chain, entry) };
    this.#recent.push(this.#head);
    if (Math.floor(index / checkpointEvery) === Math.floor((index - count) / checkpointEvery)) return;
    this.#checkpoint = this.#head;
    this.#checkpoints.push(this.#head);
  }

  /** Restarts the chain after a snapshot has replaced the log. Earlier heads are forgotten. */
  restart(start: ChainHead): void {
    this.#head = start;
    this.#checkpoint = undefined;
    this.#recent = new HeadRing(maxRecent, start);
    this.#checkpoints = new HeadRing(maxCheckpoints, start);
  }

  /**
   * The chain at an index. `none` if no entry of this log ends there; undefined if it is not applied yet or too old.
   */
  at(index: LogIndex): Uint8Array | 'none' | undefined {
    if (index > this.#head.index) return undefined;
    const found = this.#recent.at(index) ?? this.#checkpoints.at(index);
    return found ?? (index > this.#recent.oldest.index ? 'none' : undefined);
  }
}

/** The newest heads of a log, in ascending order of index. */
class HeadRing {
  readonly #capacity: number;
  readonly #heads: ChainHead[];
  /** Position of the oldest head. */
  #first = 0;

  constructor(capacity: number, first: ChainHead) {
    this.#capacity = capacity;
    this.#heads = [first];
  }

  get oldest(): ChainHead {
    return this.#nth(0);
  }

  push(head: ChainHead): void {
    if (this.#heads.length < this.#capacity) {
      this.#heads.push(head);
    } else {
      this.#heads[this.#first] = head;
      this.#first = (this.#first + 1) % this.#capacity;
    }
  }

  at(index: LogIndex): Uint8Array | undefined {
    let low = 0;
    let high = this.#heads.length;
    while (low < high) {
      const middle = (low + high) >>> 1;
      if (this.#nth(middle).index < index) low = middle + 1;
      else high = middle;
    }
    const found = low < this.#heads.length ? this.#nth(low) : undefined;
    return found?.index === index ? found.chain : undefined;
  }

  #nth(place: number): ChainHead {
    return defined(this.#heads[(this.#first + place) % this.#heads.length], 'a ring of heads is never empty');
  }
}
