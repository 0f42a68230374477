import { assert } from '../core/assert.ts';
import { BoundedMap } from '../core/bounded-map.ts';
import type { NodeId } from '../core/ids.ts';
import type { Random } from '../core/random.ts';
import { type Budgets, prices } from '../intake/budgets.ts';
import { AntiEntropy, goneFrom, latestIn } from './anti-entropy.ts';
import { type BatchHeader, entryOf, isOfHeader, isPlausible, type SealedBatch, type Sealer, type Update } from './batch.ts';
import { bootOf, counterOf, type Dot, heldOf, maxBoot, numberOf } from './dot.ts';
import { type GossipEntry, type Sibling, type WriterRole, write } from './entry.ts';
import { HybridClock } from './hybrid-clock.ts';
import { gossipLimits } from './limits.ts';
import type { BatchMessage, DeltaMessage, DigestMessage, GossipMessage, OutgoingGossip, Range } from './messages.ts';
import { batchId, FlushPace, UpdateOutbox } from './outbox.ts';
import type { GossipReady, GossipVerdict } from './ready.ts';
import { type GossipCounters, Refusals } from './refusals.ts';
import { type ResyncReport, ResyncTracker } from './resync-tracker.ts';
import { type HasRoom, Store } from './store.ts';
import type { StreamDigest } from './streams.ts';

/** The current time by two clocks. */
export interface Moment {
  /** Milliseconds of a monotonic clock. */
  readonly ms: number;
  /** Milliseconds since 1970; may jump. Used only for the timestamps of values. */
  readonly unixMs: number;
}

/** Returns whether the log allows a node to write a key. */
export type MayWrite = (node: NodeId, key: string, generation: number, role: WriterRole) => boolean;

export interface GossipOptions {
  readonly self: NodeId;
  /** The node's count of its starts, from 1. It must be durable: two starts with the same count would reuse dots. */
  readonly boot: number;
  readonly sealer: Sealer;
  readonly random: Random;
  /** Limits the work that each member may cause. A member whose budget is spent is ignored until it refills. */
  readonly budgets: Budgets<NodeId>;
  /**
   * Decides which writes are accepted; by default all. This node's log may be behind, so the function must also allow
   * writes for an agent's registration that the log doesn't have yet.
   */
  readonly mayWrite?: MayWrite;
  readonly hasRoom?: HasRoom | undefined;
  /**
   * The minimum time between two flushes of this node's updates, 5 to 50; by default 10. Updates written in between
   * share a batch.
   */
  readonly flushMs?: number;
}

const maxRemembered = 4096;
const collectEveryMs = 1000;
/**
 * The minimum time between two requests for an origin's missing writes. It is longer than a batch takes from its origin
 * by any path.
 */
const needPauseMs = 50;

/**
 * One node's part in gossip: a replicated map of small values that every node may write (docs/internals/network.md,
 * "Gossip"). It takes writes and messages, and returns messages for single peers and batches for all members. The
 * driver's *carrier* spreads the batches. Anti-entropy repairs what the carrier loses, so all nodes converge.
 *
 * It keeps up to `gossipLimits.siblings` concurrent writes of a key, and accepts a batch only from its origin, or
 * with its origin's signature. It decides nothing: decisions go through the log.
 */
export class Gossip {
  readonly refusals: Refusals;
  readonly #self: NodeId;
  readonly #sealer: Sealer;
  readonly #mayWrite: MayWrite;
  readonly #pace: FlushPace;
  readonly #store: Store;
  readonly #antiEntropy: AntiEntropy;
  readonly #budgets: Budgets<NodeId>;
  /**
   * Separate budgets for forwarded batches and for repairs. A liar can make an honest peer send those, so they must not
   * use up the budget on which that peer's link depends.
   */
  readonly #chores: Budgets<NodeId>;
  readonly #clock = new HybridClock();
  readonly #outbox: UpdateOutbox;
  readonly #resync = new ResyncTracker();
  readonly #members = new KnownMembers();
  /** The highest counter that each node has reported for its own writes. A higher one from others may be false. */
  readonly #named = new Map<NodeId, number>();
  /** Ids of batches that arrived after a gap, and so are not in the digest yet. The oldest ids are dropped first. */
  readonly #early = new BoundedMap<string, true>(maxRemembered);
  readonly #neededMs = new Map<NodeId, number>();
  #counter: number;
  #flushAtMs = Number.POSITIVE_INFINITY;
  #collectAtMs = Number.POSITIVE_INFINITY;
  #heardMs: number;
  #batches: SealedBatch[] = [];
  #messages: OutgoingGossip[] = [];
  #changed = new Set<string>();

  constructor({ self, boot, sealer, random, budgets, mayWrite, hasRoom, flushMs }: GossipOptions, now: Moment) {
    assert(Number.isInteger(boot) && boot >= 1 && boot <= maxBoot, 'starts are counted from 1 and fit a counter');
    this.#self = self;
    this.#sealer = sealer;
    this.#budgets = budgets;
    this.#chores = budgets.aside();
    this.refusals = new Refusals(budgets);
    this.#mayWrite = mayWrite ?? (() => true);
    this.#pace = new FlushPace(flushMs ?? 10);
    this.#counter = counterOf(boot, 0);
    this.#outbox = new UpdateOutbox(this.#counter);
    this.#store = new Store(this.#members.has, hasRoom);
    this.#antiEntropy = new AntiEntropy(this.#store, random, this.#chores, now.ms);
    this.#heardMs = now.ms;
  }

  get counters(): GossipCounters {
    return this.refusals.counters;
  }

  /** The time at which `tick` next has work. */
  get wakeAtMs(): number {
    return Math.min(this.#flushAtMs, this.#collectAtMs, this.#antiEntropy.wakeAtMs);
  }

  get size(): number {
    return this.#store.size;
  }

  get conflicts(): number {
    return this.#store.conflicts;
  }

  get tombstones(): number {
    return this.#store.tombstones;
  }

  get pendingBytes(): number {
    return this.#outbox.bytes;
  }

  get(key: string): GossipEntry | undefined {
    return this.#store.get(key);
  }

  entries(): Iterable<readonly [string, GossipEntry]> {
    return this.#store.entries();
  }

  /** The time of a write by this node's monotonic clock; undefined until a new batch arrives from its writer. */
  saidMs({ dot, stamp }: Sibling): number | undefined {
    return this.#clock.localMs(dot.node, stamp);
  }

  /** Deletes a key on this node only. */
  drop(key: string): void {
    if (this.#store.get(key) === undefined) return;
    this.#store.delete(key);
    this.#changed.add(key);
  }

  /**
   * Sets the members as of the log, including this node. `epoch` is the log index of that configuration and only grows.
   */
  setMembers(members: readonly NodeId[], epoch: number): void {
    this.#members.set(members, epoch);
    const { has } = this.#members;
    this.#antiEntropy.setMembers(has, epoch);
    this.#resync.keepOnly(has);
    for (const known of [this.#neededMs, this.#named]) for (const node of known.keys()) if (!has(node)) known.delete(node);
    this.#store.setMembers(has);
  }

  linkUp(peer: NodeId, now: Moment): void {
    this.#messages.push(this.#antiEntropy.linkUp(peer, now.ms));
  }

  linkDown(peer: NodeId): void {
    this.#antiEntropy.linkDown(peer);
  }

  // Splits. After a lost peer is back, the daemon waits for `isMerged` before it reports the split as healed.

  /** The vector clock of the whole map: the counter up to which this node has each node's writes. */
  get digest(): StreamDigest {
    return this.#store.streams.digest();
  }

  /** Called when a split begins for this node. Resets the record of what was merged. */
  beginSplit(): void {
    this.#resync.begin();
  }

  lostPeer(peer: NodeId): void {
    if (this.#members.has(peer)) this.#resync.onLost(peer);
  }

  /** Called when a lost peer is back, with its digest. The two exchange their entries at once. */
  meetPeer(peer: NodeId, have: StreamDigest, now: Moment): void {
    if (!this.#members.has(peer)) return;
    this.#resync.onMet(peer, have, this.#isHere);
    this.#messages.push(this.#antiEntropy.ask(peer));
    this.#antiEntropy.hurry(now.ms);
  }

  /** True if this node has everything that the peer had when it came back, or if the peer was never lost. */
  isMerged(peer: NodeId): boolean {
    this.#resync.settle(peer, this.#isHere);
    return !this.#resync.isApart(peer);
  }

  /** The entries received from lost peers since the split began. */
  get merged(): ResyncReport {
    return this.#resync.merged;
  }

  /**
   * True if this node has the write or will never accept it. It never accepts writes of nodes that are not members, or
   * alleged writes of its own that it never made.
   */
  readonly #isHere = (dot: Dot): boolean =>
    this.#store.streams.isSeen(dot) || !this.#members.has(dot.node) || (dot.node === this.#self && dot.counter > this.#counter);

  /** Writes a key; `undefined` removes it. Returns false if key or value exceeds a limit, or the map is full. */
  write(key: string, value: Uint8Array | undefined, { generation, role }: { generation: number; role: WriterRole }, now: Moment): boolean {
    const isFair = key.length > 0 && key.length <= gossipLimits.keyLength && (value?.length ?? 0) <= gossipLimits.valueBytes;
    const seen = this.#store.peek(key);
    if (!isFair || (seen === undefined && this.#store.isFull(key))) return false;
    if (seen === undefined && value === undefined) return true;
    const dot = { node: this.#self, counter: ++this.#counter };
    assert(numberOf(dot.counter) > 0, 'a boot has fewer than 2^32 writes');
    const stamp = this.#clock.stamp(now.unixMs);
    this.#clock.hear(this.#self, stamp, now.ms);
    const entry = write(seen, { dot, stamp, generation, role, value });
    this.#store.put(key, entry, now.ms);
    this.#store.streams.advance(dot);
    // The vector as of the write. It must not cover writes that arrive before the batch is sent.
    const vector = entry.vector.filter(({ node }) => node !== this.#self);
    this.counters.dropped += this.#outbox.add({ key, counter: dot.counter, vector, stamp, generation, role, value });
    this.#note(key, entry, now);
    this.#flushAtMs = Math.min(this.#flushAtMs, this.#pace.nextMs(now.ms));
    if (this.#outbox.size >= gossipLimits.flushEntries) this.#flush(now);
    return true;
  }

  /**
   * Handles a message from a peer that its link has authenticated.
   * @param from the sending peer, which may differ from a batch's origin.
   */
  step(from: NodeId, message: GossipMessage, now: Moment): GossipVerdict {
    if (!this.#members.has(from)) return this.refusals.ignore('stranger');
    let verdict: GossipVerdict | undefined;
    if (this.#budgets.admits(from)) this.#chores.serve(from, 0, () => void (verdict = this.#take(from, message, now)));
    return verdict ?? this.refusals.ignore('flood');
  }

  #take(from: NodeId, message: GossipMessage, now: Moment): GossipVerdict {
    this.#hear(now);
    if (message.type !== 'digest') this.#antiEntropy.noteWrite(now.ms);
    switch (message.type) {
      case 'batch':
        return this.#takeBatch(from, message, now);
      case 'digest':
        return this.#takeDigest(from, message, now);
      case 'need':
        this.#messages.push(...this.#antiEntropy.onNeed(from, message.have));
        return taken;
      case 'delta':
        return this.#takeDelta(from, message, now);
    }
  }

  tick(now: Moment): void {
    if (now.ms >= this.#flushAtMs) {
      this.#pace.onLate(now.ms - this.#flushAtMs);
      this.#flush(now);
    }
    const message = this.#antiEntropy.tick(now.ms, this.#resync.awaited);
    if (message !== undefined) this.#messages.push(message);
    if (now.ms >= this.#collectAtMs) {
      this.#store.dropTombstones(this.#members.without(this.#self), now.ms);
      this.#collectAtMs = this.#store.tombstones === 0 ? Number.POSITIVE_INFINITY : now.ms + collectEveryMs;
    }
  }

  /** The outstanding work; undefined if there is none. */
  takeReady(): GossipReady | undefined {
    const batches = this.#batches;
    const messages = this.#messages;
    const changed = this.#changed;
    const suspects = this.refusals.takeSuspects();
    if (batches.length + messages.length + changed.size + suspects.length === 0) return undefined;
    this.#batches = [];
    this.#messages = [];
    this.#changed = new Set();
    return { batches, messages, changed, suspects };
  }

  #flush(now: Moment): void {
    this.#flushAtMs = Number.POSITIVE_INFINITY;
    this.#pace.onFlush(now.ms, this.#outbox.size);
    this.#antiEntropy.noteWrite(now.ms);
    const stamp = this.#clock.stamp(now.unixMs);
    for (const { low, high, updates } of this.#outbox.take()) {
      const header = { origin: this.#self, epoch: this.#members.epoch, low, high, stamp, count: updates.length };
      this.#batches.push(this.#sealer.seal(header, updates));
      this.#antiEntropy.busyWriters.onBatch(header, now.ms);
    }
  }

  // Batches. Cheap checks come before the signature. The updates are charged to the budget of the origin that signed
  // them. All other work is charged to the peer that sent the batch.

  /** Checks a batch: its origin is a member, it is new, its signature is valid, and its vectors are plausible. */
  #takeBatch(from: NodeId, { batch, isLastHop }: BatchMessage, now: Moment): GossipVerdict {
    const { origin, high, count } = batch.header;
    if (!this.#members.has(origin)) return this.refusals.ignore('stranger');
    if (!isPlausible(batch.header)) return this.refusals.reject('malformed', from);
    const id = batchId(origin, high);
    if (origin === this.#self || this.#store.streams.isSeen({ node: origin, counter: high }) || this.#early.has(id))
      return this.refusals.ignore('duplicate');
    // Anti-entropy can bring up to `starts` invented boots of this origin. Twice the limit leaves room for real ones.
    if (!this.#store.streams.hasRoomFor({ node: origin, counter: high }, 2 * gossipLimits.starts)) return this.refusals.ignore('full');
    if (!this.#budgets.admits(origin)) return this.refusals.ignore('flood');
    this.#chores.charge(prices.signature);
    // The link proves who sent it. So the signature matters only for a batch that was forwarded, or will be.
    const isProven = from === origin && isLastHop === true;
    if (!isProven && !this.#sealer.isGenuine(batch)) return this.refusals.reject('forged', from);
    const updates = this.#sealer.open(batch);
    if (updates === undefined || !isOfHeader(updates, batch.header)) return this.refusals.reject('malformed', origin);
    const dots = updates.filter(({ vector }) => vector.length > 0).flatMap(({ vector }) => vector);
    const isAhead = dots.some((dot) => this.#isAhead(dot));
    // The sender is charged for dots of unknown nodes, and for a batch that is refused as `ahead`. Any peer can send
    // that batch again, so charging the origin would let a liar drain the origin's budget.
    this.#chores.charge(prices.dot * dots.filter(({ node }) => !this.#members.has(node)).length + (isAhead ? prices.update * count : 0));
    if (isAhead) {
      this.#missed(from, batch.header, now);
      return this.refusals.ignore('ahead');
    }
    this.#budgets.serve(origin, prices.signedUpdate * count, () => {});
    const before = this.#store.concurrentMerges;
    const verdict = this.#apply(from, batch.header, updates, now);
    // A liar can make an honest origin's values concurrent with its own.
    this.#chores.charge(prices.concurrentUpdate * (this.#store.concurrentMerges - before));
    return verdict;
  }

  /**
   * Merges a verified batch. The digest advances only if no earlier write is missing; otherwise the gap is requested.
   */
  #apply(from: NodeId, header: BatchHeader, updates: readonly Update[], now: Moment): GossipVerdict {
    const { low, high } = header;
    const origin = this.#members.interned(header.origin);
    this.#named.set(origin, Math.max(high, this.#named.get(origin) ?? 0));
    this.#clock.hear(origin, header.stamp, now.ms);
    if (!this.#clock.observe(header.stamp, now.unixMs)) this.counters.fastClocks++;
    const fair = updates.filter(({ key, generation, role }) => this.#mayWrite(origin, key, generation, role));
    for (const update of fair) this.#takeEntry(from, update.key, entryOf(origin, update), now);
    this.counters.updatesTaken += fair.length;
    this.counters.batchesTaken++;
    if (this.#store.streams.haveOf(origin, bootOf(high)) >= low - 1) {
      this.#store.streams.advance({ node: origin, counter: high });
      this.#antiEntropy.busyWriters.onBatch(header, now.ms);
    } else {
      this.#early.set(batchId(origin, high), true);
      this.#missed(from, header, now);
    }
    return fair.length === updates.length ? taken : this.refusals.reject('spoofed', origin);
  }

  /** Requests the missing writes before this batch from the peer that sent it. */
  #missed(from: NodeId, { origin, high }: BatchHeader, now: Moment): void {
    this.counters.gaps++;
    if (now.ms - (this.#neededMs.get(origin) ?? Number.NEGATIVE_INFINITY) >= needPauseMs) {
      this.#neededMs.set(origin, now.ms);
      const have = [{ node: origin, counter: this.#store.streams.haveOf(origin, bootOf(high)) }];
      this.#messages.push({ to: from, message: { type: 'need', have } });
      this.#antiEntropy.hurry(now.ms);
    }
  }

  /**
   * True if a dot in another node's vector is far beyond the known writes of the dot's node. Such a dot may be made up,
   * and would cover that node's real writes. If the dot is real, anti-entropy delivers the update later.
   */
  #isAhead({ node, counter }: { readonly node: NodeId; readonly counter: number }): boolean {
    if (node === this.#self) return counter > this.#counter;
    const latest = this.#store.streams.latestOf(node);
    if (latest === 0) return false;
    const place = bootOf(counter) === bootOf(latest) ? latest : counterOf(bootOf(counter), 0);
    return bootOf(counter) > bootOf(latest) + 1 || counter > place + gossipLimits.countersAhead;
  }

  // Anti-entropy.

  #takeDigest(from: NodeId, message: DigestMessage, now: Moment): GossipVerdict {
    this.#hearOwn(from, message.have, now);
    this.#store.noteDigest(from, message.have, now.ms);
    this.#resync.onDigest(from, message.have);
    this.#messages.push(...this.#antiEntropy.onDigest(from, message, now.ms));
    return taken;
  }

  /**
   * Compares a node's own report of its writes with this node's digest. If the digest is ahead, other nodes have
   * overstated those writes, and new writes would look old. Then the stream is reset and fetched again.
   */
  #hearOwn(from: NodeId, have: StreamDigest, now: Moment): void {
    const own = have.reduce((last, { node, counter }) => (node === from ? Math.max(last, counter) : last), 0);
    const named = Math.max(own, this.#named.get(from) ?? 0);
    if (own === 0) return;
    this.#named.set(from, named);
    if (this.#store.streams.haveOf(from, bootOf(named)) <= named) return;
    this.#store.streams.restart({ node: from, counter: named });
    this.#messages.push(this.#antiEntropy.ask(from));
    this.#antiEntropy.hurry(now.ms);
  }

  /**
   * The counter up to which a delta's range may advance this node's digest; 0 if the range is ignored. A sender is
   * believed about its own writes. About another writer, it is believed only as far as its entries mention that writer.
   * If the range goes beyond what a linked writer reports itself, the sender was misled, and the range is ignored.
   */
  #believed(from: NodeId, { node, upTo }: Range, mentioned: ReadonlyMap<NodeId, number>): number {
    if (from === node) {
      this.#named.set(node, Math.max(upTo, this.#named.get(node) ?? 0));
      return upTo;
    }
    const named = node === this.#self ? this.#counter : this.#antiEntropy.isLinked(node) ? this.#named.get(node) : undefined;
    return named !== undefined && upTo > named ? 0 : Math.min(upTo, mentioned.get(node) ?? 0);
  }

  /** Merges a peer's answer to a digest, and advances this node's digest by the ranges that continue it. */
  #takeDelta(from: NodeId, message: DeltaMessage, now: Moment): GossipVerdict {
    let repaired = 0;
    for (const [, { vector }] of message.entries) this.#chores.charge(prices.update + prices.dot * vector.length);
    for (const [key, entry] of message.entries) {
      const fair = this.#fairPart(key, entry);
      if (fair === undefined) this.counters.spoofed++;
      else if (this.#takeEntry(from, key, fair, now)) repaired++;
    }
    if (message.whole !== 0) this.#chores.charge(prices.key * this.#store.size);
    for (const key of goneFrom(from, this.#store, message, this.#members.has)) {
      this.#resync.onTaken(from, key, this.#store.get(key), undefined);
      this.#store.delete(key);
      this.#changed.add(key);
      repaired++;
    }
    this.counters.repaired += repaired;
    this.#chores.charge(prices.dot * message.ranges.length);
    const mentioned = latestIn(message.entries);
    const told = message.ranges.filter(({ node, after, upTo }) => this.#store.streams.haveOf(node, bootOf(upTo)) >= after);
    for (const range of told) {
      const counter = this.#believed(from, range, mentioned);
      if (counter > range.after) this.#store.streams.advance({ node: range.node, counter });
    }
    // The peer has sent all that it has in these ranges. Healing doesn't wait for more, even if a range was ignored.
    this.#resync.onTold(
      from,
      told.map(({ node, upTo }) => ({ node, counter: upTo })),
    );
    // With an overdrawn budget, this node would refuse the peer's answer. The next digest is due soon anyway.
    if (message.isPart && !this.#chores.isOverdrawn) this.#messages.push(this.#antiEntropy.askOn(from));
    return taken;
  }

  /**
   * Filters an entry from anti-entropy. Drops values whose writer has too many boots, or may not write this key; the
   * peer's log may be behind. Returns `undefined` if the vector covers writes that this node has never made.
   */
  #fairPart(key: string, entry: GossipEntry): GossipEntry | undefined {
    if (heldOf(entry.vector, this.#self) > this.#counter) return undefined;
    const fair = entry.siblings.filter(
      ({ dot, generation, role }) =>
        this.#mayWrite(dot.node, key, generation, role) && this.#store.streams.hasRoomFor(dot, gossipLimits.starts),
    );
    return fair.length === entry.siblings.length ? entry : { vector: entry.vector, siblings: fair };
  }

  #takeEntry(from: NodeId, key: string, entry: GossipEntry, now: Moment): boolean {
    const isApart = this.#resync.isApart(from);
    const before = isApart ? this.#store.get(key) : undefined;
    const came = this.#store.take(key, entry, now.ms);
    if (came === 'full') this.counters.full++;
    if (came !== 'changed') return false;
    if (isApart) this.#resync.onTaken(from, key, before, this.#store.get(key));
    this.#note(key, entry, now);
    return true;
  }

  #note(key: string, { siblings }: GossipEntry, now: Moment): void {
    this.#changed.add(key);
    const mayBeTombstone = siblings.some(({ value }) => value === undefined);
    if (mayBeTombstone) this.#collectAtMs = Math.min(this.#collectAtMs, now.ms + collectEveryMs);
  }

  /**
   * Records that a message has arrived. If this node has heard nothing for longer than tombstones live, it may have
   * missed removals. Then it discards all keys without a value of its own, so that it can't spread removed keys.
   */
  #hear(now: Moment): void {
    const isLongAgo = now.ms - this.#heardMs > gossipLimits.tombstoneMs;
    this.#heardMs = now.ms;
    if (!isLongAgo) return;
    for (const [key, { siblings }] of this.#store.entries()) {
      if (siblings.some(({ dot }) => dot.node === this.#self)) continue;
      this.#store.delete(key);
      this.#changed.add(key);
    }
    this.#store.streams.forget((node) => node === this.#self);
  }
}

const taken: GossipVerdict = { type: 'taken' };

/** The members according to this node's log. */
export class KnownMembers {
  /** The log index of the configuration. Messages carry it, because nodes of release 1.3.0 and earlier read it. */
  epoch = 0;
  #members: ReadonlyMap<NodeId, NodeId> = new Map();

  readonly has = (node: NodeId): boolean => this.#members.has(node);

  /**
   * Returns the stored string of a member's id. V8 compares that string by identity, but a decoded copy by its
   * characters.
   */
  interned(node: NodeId): NodeId {
    return this.#members.get(node) ?? node;
  }

  without(self: NodeId): NodeId[] {
    return [...this.#members.keys()].filter((member) => member !== self);
  }

  set(members: readonly NodeId[], epoch: number): void {
    this.#members = new Map(members.map((node) => [node, node]));
    this.epoch = epoch;
  }
}
