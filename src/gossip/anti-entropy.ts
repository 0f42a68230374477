import type { NodeId } from '../core/ids.ts';
import type { Random } from '../core/random.ts';
import { type Budgets, prices } from '../intake/budgets.ts';
import { type BucketHashes, bucketCount, bucketOf, differing } from './buckets.ts';
import { BusyWriters } from './busy-writers.ts';
import { bootOf, counterOf } from './dot.ts';
import type { GossipEntry } from './entry.ts';
import { gossipLimits } from './limits.ts';
import type { DeltaMessage, DigestMessage, OutgoingGossip, Range } from './messages.ts';
import type { Store } from './store.ts';
import { countersOf, type StreamDigest } from './streams.ts';

const intervalMs = 250;
const minCompareMs = 1000;
const maxCompareMs = 60_000;
/** The interval for `hurryForMs` after a link came up or a loss was noticed. */
const hurriedMs = 50;
const hurryForMs = 2000;
/** The interval after `calmAfterMs` without any write. A node that sees a write returns to `intervalMs`. */
const calmMs = 1000;
const calmAfterMs = 10_000;

/** The last comparison of whole buckets with a peer. */
interface Comparison {
  comparedMs: number;
  /**
   * The time until the next comparison of whole buckets. It doubles while they differ, because one node may have no
   * room for the other's keys.
   */
  pauseMs: number;
}

/**
 * Repairs what the carrier lost, and is enough on its own to make all nodes converge (Scuttlebutt reconciliation, van
 * Renesse et al. 2008). At intervals it sends a random peer a digest of the writes that this node has. Then the two
 * exchange what the other lacks. Answers are limited in size and start with the oldest writes, so that the next answer
 * continues.
 */
export class AntiEntropy {
  readonly busyWriters = new BusyWriters();
  readonly #store: Store;
  readonly #random: Random;
  readonly #budgets: Budgets<NodeId>;
  readonly #linked: NodeId[] = [];
  readonly #comparisons = new Map<NodeId, Comparison>();
  #epoch = 0;
  #isMember: (node: NodeId) => boolean = () => false;
  #dueMs: number;
  #hurriedUntilMs = 0;
  #writtenMs: number;

  constructor(store: Store, random: Random, budgets: Budgets<NodeId>, nowMs: number) {
    this.#store = store;
    this.#random = random;
    this.#budgets = budgets;
    this.#writtenMs = nowMs;
    this.#dueMs = nowMs + this.#pause(nowMs);
  }

  get wakeAtMs(): number {
    return this.#linked.length === 0 ? Number.POSITIVE_INFINITY : this.#dueMs;
  }

  setMembers(isMember: (node: NodeId) => boolean, epoch: number): void {
    this.#isMember = isMember;
    this.#epoch = epoch;
    this.busyWriters.keepOnly(isMember);
    for (const node of this.#comparisons.keys()) if (!isMember(node)) this.#comparisons.delete(node);
  }

  /** Called when a link to a member is up. Asks the member at once. */
  linkUp(peer: NodeId, nowMs: number): OutgoingGossip {
    if (!this.#linked.includes(peer)) this.#linked.push(peer);
    this.hurry(nowMs);
    return this.ask(peer);
  }

  linkDown(peer: NodeId): void {
    const at = this.#linked.indexOf(peer);
    if (at >= 0) this.#linked.splice(at, 1);
  }

  isLinked(peer: NodeId): boolean {
    return this.#linked.includes(peer);
  }

  /** Records that some node has written, which ends the slow pace of a calm cluster. */
  noteWrite(nowMs: number): void {
    if (this.#isCalm(nowMs)) this.#dueMs = Math.min(this.#dueMs, nowMs + intervalMs);
    this.#writtenMs = nowMs;
  }

  #isCalm(nowMs: number): boolean {
    return nowMs - this.#writtenMs >= calmAfterMs;
  }

  hurry(nowMs: number): void {
    this.noteWrite(nowMs);
    this.#hurriedUntilMs = nowMs + hurryForMs;
    this.#dueMs = Math.min(this.#dueMs, nowMs + this.#pause(nowMs));
  }

  /**
   * Sends a digest if one is due: to a random peer of `awaited`, which a heal waits for, or else to any linked peer.
   */
  tick(nowMs: number, awaited: readonly NodeId[]): OutgoingGossip | undefined {
    if (nowMs < this.wakeAtMs) return undefined;
    this.#dueMs = nowMs + this.#pause(nowMs);
    const candidates = awaited.length > 0 ? awaited : this.#linked;
    const to = candidates[this.#random.below(candidates.length)];
    return to === undefined ? undefined : this.ask(to);
  }

  ask(to: NodeId): OutgoingGossip {
    return { to, message: this.#digest(false) };
  }

  onDigest(from: NodeId, { have, buckets, isAnswer }: DigestMessage, nowMs: number): OutgoingGossip[] {
    this.#budgets.charge(prices.comparison + prices.item * have.length);
    const isShared = have.every(({ node, counter }) => this.#store.streams.haveOf(node, bootOf(counter)) === counter);
    const own = isShared ? this.#store.streams.digest() : undefined;
    if (own?.length === have.length) {
      const whole = this.#whole(from, own, buckets, nowMs);
      return whole === undefined ? [] : [{ to: from, message: whole }];
    }
    const answers: OutgoingGossip[] = [];
    const places = countersOf(have);
    const delta = this.#delta((node, boot) => {
      const place = places.get(node)?.get(boot) ?? counterOf(boot, 0);
      return this.busyWriters.isKeepingUp(node, place, nowMs) ? undefined : place;
    });
    if (delta !== undefined) answers.push({ to: from, message: delta });
    if (!isAnswer && have.some((dot) => this.#isMember(dot.node) && !this.#store.streams.isSeen(dot)))
      answers.push({ to: from, message: this.#digest(true) });
    return answers;
  }

  onNeed(from: NodeId, have: StreamDigest): OutgoingGossip[] {
    this.#budgets.charge(prices.comparison + prices.item * have.length);
    const places = countersOf(have);
    const delta = this.#delta((node, boot) => places.get(node)?.get(boot));
    return delta === undefined ? [] : [{ to: from, message: delta }];
  }

  /** Asks for the rest of a partial answer. */
  askOn(to: NodeId): OutgoingGossip {
    return { to, message: this.#digest(true) };
  }

  #digest(isAnswer: boolean): DigestMessage {
    return { type: 'digest', have: this.#store.streams.digest(), buckets: this.#store.buckets, epoch: this.#epoch, isAnswer };
  }

  /**
   * The writes after the counter that `placeOf` returns for each stream; undefined if there are none. A stream for
   * which it returns undefined is left out.
   */
  #delta(placeOf: (node: NodeId, boot: number) => number | undefined): DeltaMessage | undefined {
    const entries = new Map<string, GossipEntry>();
    const ranges: Range[] = [];
    let dots = 0;
    let isPart = false;
    for (const { node, have, values } of this.#store.streams.after(placeOf)) {
      let last = have;
      for (const [counter, key] of values) {
        const entry = this.#store.get(key);
        if (entry === undefined || entries.has(key)) continue;
        dots += entry.vector.length;
        if (entries.size === gossipLimits.deltaEntries || dots > gossipLimits.deltaDots) {
          isPart = true;
          last = Math.min(have, counter - 1);
          break;
        }
        entries.set(key, entry);
      }
      const after = placeOf(node, bootOf(last)) ?? last;
      if (last > after) ranges.push({ node, after, upTo: last });
    }
    this.#budgets.charge(prices.update * entries.size);
    return entries.size + ranges.length === 0 ? undefined : { type: 'delta', ranges, entries: [...entries], whole: 0, isPart };
  }

  /**
   * The cross-check. With equal digests the values are equal too, unless writes were lost on all nodes or there is a
   * fault. So if the hashes differ, whole buckets are compared.
   */
  #whole(peer: NodeId, own: StreamDigest, buckets: BucketHashes, nowMs: number): DeltaMessage | undefined {
    const bits = differing(buckets, this.#store.buckets);
    if (bits === 0) {
      this.#comparisons.delete(peer);
      return undefined;
    }
    const { comparedMs, pauseMs } = this.#comparisons.get(peer) ?? { comparedMs: Number.NEGATIVE_INFINITY, pauseMs: minCompareMs };
    if (nowMs - comparedMs < pauseMs) return undefined;
    this.#comparisons.set(peer, { comparedMs: nowMs, pauseMs: Math.min(maxCompareMs, 2 * pauseMs) });
    this.#budgets.charge(prices.key * this.#store.size);
    const { entries, whole } = this.#fitting(bits);
    if (whole === 0) return undefined;
    this.#budgets.charge(prices.update * entries.length);
    const ranges = own.map(({ node, counter }) => ({ node, after: counter, upTo: counter }));
    return { type: 'delta', ranges, entries, whole: this.#store.hasRefused ? 0 : whole, isPart: false };
  }

  /**
   * As many of these buckets as fit into one answer. The first bucket is random, so that buckets which differ
   * permanently can't crowd out the others.
   */
  #fitting(bits: number): Pick<DeltaMessage, 'entries' | 'whole'> {
    const all = this.#store.inBuckets(bits);
    if (fits(all)) return { entries: all, whole: bits };
    const buckets = Array.from({ length: bucketCount }, (): typeof all => []);
    for (const one of all) buckets[bucketOf(one[0])]?.push(one);
    const first = this.#random.below(bucketCount);
    let entries: typeof all = [];
    let whole = 0;
    for (let i = first; i < first + bucketCount; i++) {
      const more = entries.concat(buckets[i % bucketCount] ?? []);
      if (!fits(more)) continue;
      entries = more;
      whole |= bits & (1 << (i % bucketCount));
    }
    return { entries, whole };
  }

  /** Varies the interval by up to 20%, so that nodes that started together don't ask at the same time. */
  #pause(nowMs: number): number {
    const mean = nowMs < this.#hurriedUntilMs ? hurriedMs : this.#isCalm(nowMs) ? calmMs : intervalMs;
    return mean * 0.8 + (mean * 0.4 * this.#random.below(1000)) / 1000;
  }
}

const fits = (entries: DeltaMessage['entries']): boolean =>
  entries.length <= gossipLimits.bucketEntries && entries.reduce((sum, [, { vector }]) => sum + vector.length, 0) <= gossipLimits.deltaDots;

/**
 * The keys that the sender has removed: it has seen all their writes, but its complete buckets lack them. The sender is
 * believed only about values of its own or of former members. A false removal would be permanent, because a write that
 * was seen is never accepted again.
 */
export function goneFrom(
  from: NodeId,
  store: Store,
  { ranges, entries, whole }: DeltaMessage,
  isMember: (node: NodeId) => boolean,
): string[] {
  if (whole === 0) return [];
  const places = countersOf(ranges.map(({ node, upTo }) => ({ node, counter: upTo })));
  const listed = new Set(entries.map(([key]) => key));
  return store
    .inBuckets(whole)
    .filter(([key, { siblings }]) => {
      const isSeen = siblings.every(
        ({ dot }) => (dot.node === from || !isMember(dot.node)) && (places.get(dot.node)?.get(bootOf(dot.counter)) ?? 0) >= dot.counter,
      );
      return isSeen && !listed.has(key);
    })
    .map(([key]) => key);
}

/** The latest write of each node that the entries include or have replaced. */
export function latestIn(entries: DeltaMessage['entries']): ReadonlyMap<NodeId, number> {
  const latest = new Map<NodeId, number>();
  for (const [, { vector }] of entries)
    for (const { node, counter } of vector) latest.set(node, Math.max(counter, latest.get(node) ?? counter));
  return latest;
}
