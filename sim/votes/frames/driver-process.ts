import type { MemberIndex } from '../../../src/byzantine/epoch.ts';
import { assert } from '../../../src/core/assert.ts';
import type { NodeId } from '../../../src/core/ids.ts';
import { silentLogger } from '../../../src/core/logger.ts';
import type { Random } from '../../../src/core/random.ts';
import { createAgreementKey, nodeHashes, verifySignature } from '../../../src/crypto/node.ts';
import { Budgets } from '../../../src/intake/budgets.ts';
import type { VoteChange } from '../../../src/storage/store.ts';
import { VoteEpochs } from '../../../src/voting/vote-epochs.ts';
import type { Voting } from '../../../src/voting/voting.ts';
import type { EventQueue } from '../../event-queue.ts';
import { hold } from '../../violation.ts';
import type { Opinion } from '../vote-plan.ts';
import type { Electorate } from './electorate.ts';
import type { VoteDisk } from './vote-disk.ts';

export interface DriverListener {
  send(process: DriverProcess, to: NodeId, frame: Uint8Array): void;
  /** Called when the process's disk has changed. */
  saved(process: DriverProcess): void;
  isReachable(process: DriverProcess, node: NodeId): boolean;
}

export interface DriverParts {
  readonly index: number;
  readonly member: MemberIndex;
  readonly electorate: Electorate;
  readonly opinion: Opinion | undefined;
  /** Offset of its wall clock, in milliseconds. */
  readonly aheadMs: number;
  readonly queue: EventQueue;
  readonly random: Random;
  readonly listener: DriverListener;
  readonly disk: VoteDisk;
}

const tickUs = 20_000;
const maxWriteUs = 2000;
const maxTurnUs = 200;
const maxReplayUs = 100_000;
const startUnixMs = 1_790_000_000_000;

/**
 * A node's production driver of votes, with real keys, encoding, frames and MACs, on a simulated disk, clock and
 * network.
 */
export class DriverProcess {
  readonly index: number;
  readonly member: MemberIndex;
  readonly nodeId: NodeId;
  readonly disk: VoteDisk;
  /** True if the node has lost its disk and knows it. */
  hasLostStore = false;
  readonly #parts: DriverParts;
  #epochs: VoteEpochs | undefined;
  /** Epoch that its log has reached, and below it the epoch that the running process has applied. */
  #logEpoch = 0;
  #epoch = 0;
  #starts = 0;
  #hasBooted = false;
  /** Writes in order; the first is in flight. */
  #writing: { readonly changes: readonly VoteChange[]; readonly done: (error: Error | undefined) => void }[] = [];
  /** Number of jobs that wait for their turn, and the list that collects jobs to run at once. */
  #waiting = 0;
  #atOnce: (() => void)[] | undefined;
  readonly #cast = new Set<string>();

  constructor(parts: DriverParts) {
    this.#parts = parts;
    this.index = parts.index;
    this.member = parts.member;
    this.disk = parts.disk;
    const member = parts.electorate.trust.configuration.members[parts.member];
    assert(member !== undefined, 'a process is a member');
    this.nodeId = member.nodeId;
  }

  get isRunning(): boolean {
    return this.#epochs !== undefined;
  }

  /** Undefined while the process is down or in no epoch. */
  get votes(): Voting | undefined {
    return this.#epochs?.current;
  }

  /** Its log reaches the beginning of an epoch. */
  enter(epoch: number): void {
    this.#logEpoch = Math.max(this.#logEpoch, epoch);
    if (!this.isRunning) return;
    this.#epoch = this.#logEpoch;
    this.#epochs?.follow();
  }

  start(): void {
    if (this.isRunning) return;
    this.#starts++;
    // A restarted node applies its log again, and may not be done yet.
    this.#epoch = this.#parts.random.below(this.#logEpoch + 1);
    this.#hasBooted = false;
    this.#waiting = 0;
    this.#cast.clear();
    const { electorate, queue, listener, aheadMs } = this.#parts;
    const clock = { monotonicMs: () => queue.nowUs / 1000, unixMs: () => startUnixMs + aheadMs + Math.floor(queue.nowUs / 1000) };
    // Jobs of an earlier life do nothing.
    const life = this.#starts;
    const later = (delayUs: number, job: () => void): void =>
      queue.after(delayUs, () => (!this.isRunning || this.#starts !== life ? undefined : job()));
    const configurationOf = (epoch: number) => electorate.configurationOf(epoch);
    this.#epochs = new VoteEpochs(
      {
        self: this.nodeId,
        autoApprove: [],
        mayBecomeVoter: () => true,
        learners: () => [],
        lostIn: () => [],
        current: () => ({ configuration: configurationOf(this.#epoch), from: this.#epoch }),
        configurationOf,
        isRejoining: () => this.hasLostStore,
        readmittedBy: () => 0,
        appliedIndex: () => 0,
        isBelowFloor: () => false,
        votes: {
          send: (to, frame) => listener.send(this, to, frame),
          budgets: new Budgets(clock),
          store: { saveVotes: (changes, done) => this.#save(changes, later, done) },
          clock,
          logger: silentLogger,
          hashes: nodeHashes,
          verify: verifySignature,
          sign: electorate.keyOf(this.member).sign,
          createKey: createAgreementKey,
          isReachable: (node) => listener.isReachable(this, node),
          defer: (job) => this.#defer(job, later),
          onNews() {},
          onFatal: (error) => {
            throw error;
          },
        },
      },
      this.disk.records,
    );
    const tick = (): void => {
      this.votes?.tick();
      later(tickUs, tick);
    };
    tick();
    later(this.#parts.random.below(maxReplayUs), () => this.enter(this.#logEpoch));
  }

  /** Ends the process. A write in flight may or may not have reached the disk. */
  crash(): void {
    const [underWay] = this.#writing.splice(0);
    if (underWay !== undefined && this.#parts.random.below(2) === 0) this.#written(underWay.changes);
    this.#epochs?.stop();
    this.#epochs = undefined;
  }

  receive(from: NodeId, frame: Uint8Array): void {
    this.votes?.onFrame(from, frame);
  }

  /** Delivers a frame that an honest node must reject, and checks at once that it did. */
  receiveBad(from: NodeId, frame: Uint8Array, why: string): void {
    const { votes } = this;
    if (votes === undefined) return;
    const before = votes.counters.framesRefused;
    const isLookedAt = this.#takeAtOnce(votes, from, frame);
    hold(
      !isLookedAt || votes.counters.framesRefused > before,
      'bad-frames-refused',
      () => `member ${this.member} accepted a frame that ${why}`,
    );
  }

  /** Delivers a frame twice. The node may act only on the first copy. */
  receiveTwice(from: NodeId, frame: Uint8Array): void {
    if (this.votes !== undefined) this.#takeAtOnce(this.votes, from, frame);
    this.receiveBad(from, frame, 'came before');
  }

  /**
   * Handles a frame synchronously. Returns false if the node has other jobs to do first; the frame is then handled with
   * them.
   */
  #takeAtOnce(votes: Voting, from: NodeId, frame: Uint8Array): boolean {
    const isIdle = this.#hasBooted && this.#writing.length === 0 && this.#waiting === 0;
    const jobs: (() => void)[] = [];
    if (isIdle) this.#atOnce = jobs;
    votes.onFrame(from, frame);
    this.#atOnce = undefined;
    for (const job of jobs) job();
    return isIdle;
  }

  /** Casts its ballot in the vote, once it has an opinion and knows the vote. */
  castBallots(id: string, options: readonly string[]): void {
    const { opinion, queue } = this.#parts;
    if (opinion === undefined || opinion.atMs * 1000 > queue.nowUs || this.#cast.has(id)) return;
    const option = options[(this.#starts === 1 ? opinion.choices : opinion.later)[0] ?? 0];
    if (option === undefined) return;
    this.votes?.cast(id, option, (answer) => {
      if (answer.ok || answer.failure.code === 'already_voted' || answer.failure.code === 'wrong_state') this.#cast.add(id);
    });
  }

  #defer(job: () => void, later: (delayUs: number, job: () => void) => void): void {
    if (this.#atOnce !== undefined) return void this.#atOnce.push(job);
    this.#waiting++;
    return later(this.#parts.random.below(maxTurnUs), () => {
      this.#waiting--;
      job();
    });
  }

  #save(changes: readonly VoteChange[], later: (delayUs: number, job: () => void) => void, done: (error: Error | undefined) => void): void {
    this.#writing.push({ changes, done });
    if (this.#writing.length === 1) this.#write(later);
  }

  /** Writes one after the other: the end of an epoch and the start of the next may ask for writes at the same time. */
  #write(later: (delayUs: number, job: () => void) => void): void {
    later(this.#parts.random.below(maxWriteUs), () => {
      const next = this.#writing.shift();
      this.#hasBooted = true;
      if (next === undefined) return;
      const isMore = this.#writing.length > 0;
      this.#written(next.changes);
      next.done(undefined);
      if (isMore) this.#write(later);
    });
  }

  #written(changes: readonly VoteChange[]): void {
    this.disk.write(changes);
    this.#parts.listener.saved(this);
  }
}
