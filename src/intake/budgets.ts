import type { Clock } from '../core/time.ts';
import { type BucketLimits, TokenBucket } from '../core/token-bucket.ts';

/**
 * Prices of what a member can make this node do, in microseconds. They are constants and no measurements, so that a
 * simulation charges the same. What honest members do rarely costs more than the time that it takes.
 */
export const prices = {
  /** To receive a frame, and each KiB of it. */
  frame: 10,
  kibibyte: 1,
  /** A frame of the partition watch: to look at the node's whole situation, and often to answer. */
  watched: 40,
  /** A KiB of small values instead, such as numbers, the ids of nodes and the items of a proposal. */
  listedKibibyte: 20,
  /** To decode a value of msgpack. A frame can have one in each byte. */
  value: 0.15,
  /** A KiB of an answer: to read, encode, authenticate and encrypt it. */
  answeredKibibyte: 40,
  /** One of many things in a frame: a message of Raft, a question, an unknown agent. */
  item: 10,
  /** To decode a record of a vote. */
  record: 3,
  /** A KiB of records of votes, one of which is malformed. */
  malformedKibibyte: 60,
  /** A record whose vote is unknown: to measure and keep it, and each request for its proposal. */
  earlyRecord: 20,
  /** Such a record, a forwarded command or the opening of a session, if its sender has no room left, in addition. */
  surplus: 100,
  /** A request for another leader, which honest members send only for a person or before they stop. */
  transfer: 2000,
  /** An agent that was heard: to note it and tell the others. */
  agent: 1,
  /** A broadcast: each agent of its swarm, and each KiB that its message takes once it is parsed. */
  recipient: 0.1,
  parsedKibibyte: 4,
  /** Each task that an agent holds, to find the cancelled ones for its heartbeat. */
  heldTask: 0.03,
  /** A forwarded command that opens a session, also if it has to wait. */
  opening: 25,
  /** A command that can have no effect, but is written to all disks. */
  idleCommand: 5000,
  signature: 62,
  /** To compare what a member has of all gossip with what is here. Honest ones ask for that some ten times a second. */
  comparison: 500,
  /** To decode a digest or a request of gossip, also if it then gets no answer. */
  gossipQuestion: 300,
  /** A value of gossip: to read and merge it, or to answer with it. */
  update: 3,
  /** A value that its writer has signed: to merge it, to act on it, and to pass it on. */
  signedUpdate: 14,
  /** The same value if it is concurrent with that of another writer, in addition. */
  concurrentUpdate: 200,
  /** Each key here, to find those that a peer and this node don't have alike. */
  key: 0.4,
  /** Each node in the version vector of such a value. */
  dot: 1,
  /** A member's new key for votes: signatures, a key agreement and a look at every open vote. */
  voteKey: 40_000,
  /** Something that no honest member sends. */
  wrong: 6250,
} as const;

/** Budget of a member for each second: an eighth of a core. */
const memberPerSecond = 125_000;

/** Time after which any purse is full again, and so the same as a new one. */
const refillMs = 2000;
/** Number of purses below which none is forgotten. */
const minPurses = 1024;

interface Purse {
  readonly bucket: TokenBucket;
  blamedMs: number;
}

/**
 * Limits what each sender can cost this node in a second. Once a sender has spent its budget, what it sends is refused
 * until time has refilled it. Others notice nothing. It may spend a second's worth at once. What it sent last may cost
 * more than it had left: it then owes the rest, up to a second's worth.
 */
export class Budgets<Sender> {
  readonly #clock: Pick<Clock, 'monotonicMs'>;
  readonly #limits: BucketLimits;
  readonly #onRefused: (sender: Sender) => void;
  readonly #purses = new Map<Sender, Purse>();
  #sweepAt = minPurses;
  /** The purse of the sender that is being served. */
  #payer: Purse | undefined;

  /** @param onRefused called each time that a sender is refused. */
  constructor(clock: Pick<Clock, 'monotonicMs'>, perSecond = memberPerSecond, onRefused: (sender: Sender) => void = () => {}) {
    this.#clock = clock;
    this.#limits = { perSecond, burst: perSecond, maxDebt: perSecond };
    this.#onRefused = onRefused;
  }

  /** Further budgets of half the size, for work that third parties can cause. A refusal there has no consequences. */
  aside(): Budgets<Sender> {
    return new Budgets(this.#clock, this.#limits.perSecond / 2);
  }

  /** True if the sender has something left; otherwise it is refused. */
  admits(sender: Sender): boolean {
    return this.#admits(sender, this.#purseOf(sender));
  }

  #admits(sender: Sender, purse: Purse): boolean {
    const isAdmitted = purse.bucket.tokens > 0;
    if (!isAdmitted) this.#onRefused(sender);
    return isAdmitted;
  }

  /** Does a job for a sender, which pays all that is charged meanwhile. Returns false if it has nothing left. */
  serve(sender: Sender, price: number, job: () => void): boolean {
    const purse = this.#purseOf(sender);
    if (!this.#admits(sender, purse)) return false;
    const before = this.#payer;
    this.#payer = purse;
    this.charge(price);
    job();
    this.#payer = before;
    return true;
  }

  /** Charges a sender for what has arrived, even if it has nothing left. Then it is refused, and this returns false. */
  receive(sender: Sender, price: number): boolean {
    const purse = this.#purseOf(sender);
    const isAdmitted = this.#admits(sender, purse);
    purse.bucket.spend(price);
    return isAdmitted;
  }

  /** True if the sender that is being served has nothing left, so that the rest of what it sent isn't worth a look. */
  get isOverdrawn(): boolean {
    return this.#payer !== undefined && this.#payer.bucket.tokens <= 0;
  }

  /** Charges the sender that is being served, if any. */
  charge(price: number): void {
    this.#payer?.bucket.spend(price);
  }

  /**
   * Charges the sender that is being served for something that no honest member sends. Returns true for the first in a
   * second, the only one to log.
   */
  blame(): boolean {
    this.charge(prices.wrong);
    const purse = this.#payer;
    if (purse === undefined || purse.bucket.refilledMs - purse.blamedMs < 1000) return false;
    purse.blamedMs = purse.bucket.refilledMs;
    return true;
  }

  /**
   * Charges the sender that is being served only if it can pay; otherwise returns false. A large price must leave a
   * reserve: a liar can make an honest member ask for large answers, and that member's other frames must get through.
   */
  afford(price: number): boolean {
    const reserve = Math.min(4 * price, this.#limits.perSecond / 2);
    if (this.#payer !== undefined && this.#payer.bucket.tokens < price + reserve) return false;
    this.charge(price);
    return true;
  }

  /** Makes the sender that is being served pay for each check of a signature. */
  paid<Signed extends readonly unknown[]>(verify: (...signed: Signed) => boolean): (...signed: Signed) => boolean {
    return (...signed) => {
      this.charge(prices.signature);
      return verify(...signed);
    };
  }

  /** Senders may be ever new, such as tokens that live for minutes. */
  #sweep(nowMs: number): void {
    for (const [sender, { bucket }] of this.#purses) if (nowMs - bucket.refilledMs >= refillMs) this.#purses.delete(sender);
    this.#sweepAt = Math.max(minPurses, 2 * this.#purses.size);
  }

  #purseOf(sender: Sender): Purse {
    const nowMs = this.#clock.monotonicMs();
    const purse = this.#purses.get(sender);
    if (purse === undefined) {
      if (this.#purses.size >= this.#sweepAt) this.#sweep(nowMs);
      const full = { bucket: new TokenBucket(this.#limits, nowMs), blamedMs: -Infinity };
      this.#purses.set(sender, full);
      return full;
    }
    purse.bucket.refill(nowMs);
    return purse;
  }
}

/** The price of receiving a frame. */
export const priceOf = (frame: Uint8Array, kibibyte: number = prices.kibibyte): number => prices.frame + (kibibyte * frame.length) / 1024;

/** The price of checking a certificate of this length. It may have a signature in every 64 bytes, and 257 in all. */
export const priceOfCertificate = (length: number): number => prices.signature * Math.min(257, length / 64);
