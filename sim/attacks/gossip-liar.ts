import { defined } from '../../src/core/assert.ts';
import type { NodeId } from '../../src/core/ids.ts';
import type { Random } from '../../src/core/random.ts';
import type { BatchHeader, SealedBatch, Sealer, Update } from '../../src/gossip/batch.ts';
import { bucketCount } from '../../src/gossip/buckets.ts';
import { bootOf, counterOf, vectorOf } from '../../src/gossip/dot.ts';
import type { GossipEntry } from '../../src/gossip/entry.ts';
import type { DeltaMessage, GossipMessage } from '../../src/gossip/messages.ts';

const maxHeard = 50;

/**
 * Makes the messages of a lying member: batches in other members' names or for keys that it doesn't own, tampered ones
 * and replayed ones.
 */
export class GossipLiar {
  readonly #self: NodeId;
  readonly #sealer: Sealer;
  readonly #random: Random;
  readonly #batches: SealedBatch[] = [];
  readonly #deltas: DeltaMessage[] = [];
  #spoofs = 0;

  constructor(self: NodeId, sealer: Sealer, random: Random) {
    this.#self = self;
    this.#sealer = sealer;
    this.#random = random;
  }

  hear(message: GossipMessage): void {
    if (message.type === 'batch') this.#keep(this.#batches, message.batch);
    else if (message.type === 'delta') this.#keep(this.#deltas, message);
  }

  /**
   * Returns one lie, if there is material for it.
   *
   * @param keys keys that the liar doesn't own.
   */
  lie(boot: number, keys: readonly string[]): GossipMessage | undefined {
    const kind = this.#random.below(7);
    if (kind === 0) return { type: 'batch', batch: this.#spoof(boot, keys) };
    // Replays an old message.
    if (kind === 1) return this.#deltas[this.#random.below(maxHeard)];
    const batch = this.#batches[this.#random.below(Math.max(1, this.#batches.length))];
    if (batch === undefined) return undefined;
    if (kind === 2) return { type: 'batch', batch };
    if (kind === 5) return this.#retold(batch);
    if (kind === 6) return invented(batch.header, this.#random.below(2 ** 24), this.#self);
    return { type: 'batch', batch: kind === 3 ? this.#inTheName(batch.header, keys) : this.#changed(batch) };
  }

  #keep<T>(list: T[], one: T): void {
    if (list.length < maxHeard) list.push(one);
    else list[this.#random.below(maxHeard)] = one;
  }

  /**
   * Writes to a key that it doesn't own, with a valid signature. Uses a boot number of its own, so that the node's
   * honest writes are not affected.
   */
  #spoof(boot: number, keys: readonly string[]): SealedBatch {
    const counter = counterOf(boot + 1, ++this.#spoofs);
    return this.#seal({ origin: this.#self, epoch: 1, low: counter, high: counter, stamp: 2 ** 51, count: 1 }, keys);
  }

  /** Makes the next batch of another node, without that node's signature. */
  #inTheName({ origin, high, epoch, stamp }: BatchHeader, keys: readonly string[]): SealedBatch {
    const counter = high + 1 + this.#random.below(3);
    return this.#seal({ origin, epoch, low: bootOf(high) === bootOf(counter) ? high + 1 : counter, high: counter, stamp, count: 1 }, keys);
  }

  #seal(header: BatchHeader, keys: readonly string[]): SealedBatch {
    const key = defined(keys[this.#random.below(keys.length)], 'there are keys of others');
    const value = Uint8Array.of(6, 6, 6);
    const update: Update = { key, counter: header.high, vector: [], stamp: header.stamp, generation: 9, role: 'owner', value };
    return this.#sealer.seal(header, [update]);
  }

  /** Sends genuine but old values as if they were the newest. */
  #retold(batch: SealedBatch): DeltaMessage {
    const { origin: node } = batch.header;
    const entries = (this.#sealer.open(batch) ?? []).map(({ key, counter, ...rest }): readonly [string, GossipEntry] => {
      const dot = { node, counter };
      return [key, { vector: vectorOf([...rest.vector, dot]), siblings: [{ ...rest, dot }] }];
    });
    return { type: 'delta', ranges: [], entries, whole: 0, isPart: false };
  }

  #changed({ header, bytes, signature }: SealedBatch): SealedBatch {
    const changed = bytes.slice();
    const at = this.#random.below(changed.length);
    changed[at] = (changed[at] ?? 0) ^ (1 + this.#random.below(255));
    return { header, bytes: changed, signature };
  }
}

/**
 * Claims to include more of a node's writes than exist, and that none of them is left in some buckets. A node that
 * believes it would erase those, and ignore the next ones as old. A liar is free to erase its own.
 */
function invented({ origin: node, high }: BatchHeader, more: number, liar: NodeId): DeltaMessage {
  const ranges = [{ node, after: counterOf(bootOf(high), 0), upTo: high + 1 + more }];
  return { type: 'delta', ranges, entries: [], whole: node === liar ? 0 : more % 2 ** bucketCount, isPart: false };
}
