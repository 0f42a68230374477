import type { GuardedAction } from '../../src/byzantine/certificates/guard.ts';
import { codeOf } from '../../src/core/errors.ts';
import type { NodeId } from '../../src/core/ids.ts';
import type { Random, SeededRandom } from '../../src/core/random.ts';
import type { PartitionState } from '../../src/partition/partition-state.ts';
import { isVoter, members } from '../../src/raft/configuration.ts';
import type { Position } from '../../src/raft/messages.ts';
import { isCertainLoss } from '../../src/raft/rejoin-state.ts';
import type { CertificateGuard } from '../../src/replica/guarded/certificate-guard.ts';
import type { Replica } from '../../src/replica/replica.ts';
import { runRoutine } from '../../src/storage/routine.ts';
import { nextBoot } from '../../src/storage/start-files.ts';
import type { RaftStore } from '../../src/storage/store.ts';
import type { Voting } from '../../src/voting/voting.ts';
import type { NodeApi } from '../clients/people.ts';
import type { EventQueue } from '../event-queue.ts';
import type { Observer } from '../invariants/observer.ts';
import { HistoryDisk } from '../storage/history-disk.ts';
import { DiskFailure, isDiskFailure, type OpenedDisk, type SimulatedDisk } from '../storage/simulated-disk.ts';
import type { Trace } from '../trace.ts';
import { hold } from '../violation.ts';
import type { Build } from './build.ts';
import type { noFaults } from './fault-counts.ts';
import { MachineClock } from './machine-clock.ts';
import { ofOtherVersion } from './network.ts';
import { NodeProcess, type NodeSettings, type ProcessParts } from './node-process.ts';
import type { OlderCopy } from './older-copy.ts';
import { Processor } from './processor.ts';

interface MachineParts {
  readonly index: number;
  readonly id: NodeId;
  readonly settings: NodeSettings;
  readonly earlier: Build | undefined;
  readonly disk: SimulatedDisk;
  readonly random: SeededRandom;
  readonly partitionRandom: () => SeededRandom;
  readonly gossipRandom: () => SeededRandom;
  /** Draws how a disk fails. */
  readonly crashRandom: Random;
  /**
   * Draws where a disk is damaged. Depends on the current time, so that a plan with one fault less still hits the same
   * places with the others.
   */
  readonly damageRandom: (how: 'flip' | 'rewrite') => SeededRandom;
}

/** Time after which a supervisor restarts a process that ended. */
const supervisorUs = 300_000;
/** Half the time of a write of the history. It is not drawn, so that the history leaves the log's times alone. */
const historyWriteUs = 150;
const unknownKey = 'corrupt';

/** The part of the world that a machine uses. */
export interface MachineWorld {
  readonly queue: EventQueue;
  readonly trace: Trace;
  readonly observer: Observer;
  readonly counts: ReturnType<typeof noFaults>;
  readonly machines: readonly Machine[];
  /** True once all faults have ended. */
  readonly isHealed: boolean;
  send(from: number, to: number, frame: Uint8Array): void;
  /** True unless the link is cut in a direction. */
  mayConnect(a: number, b: number): boolean;
  /** Draws the duration of a disk write that begins now. */
  drawWriteUs(bytes: number): number;
  drawSnapshotUs(): number;
  /** Returns the guard that verifies certificates for the node; a new one for each start. */
  guardOf(id: NodeId): CertificateGuard;
  approvalOf(id: NodeId, action: GuardedAction, mayAsk: boolean): string | undefined;
  /** Called when the running event concerns this node. */
  onTouched(index: number): void;
  /** Called when the node's process has ended. */
  onEnded(machine: Machine, isPowerLost: boolean): void;
}

/**
 * A simulated machine with its disk and clocks, the process that may be running on it, and all their faults. Jobs that
 * one life of the process scheduled do nothing in the next life.
 */
export class Machine {
  readonly index: number;
  readonly id: NodeId;
  readonly disk: SimulatedDisk;
  readonly historyDisk = new HistoryDisk();
  /** The newest state version that its program knows, from the next start on. */
  release: number;
  olderCopy: OlderCopy | undefined;
  readonly #parts: MachineParts;
  readonly #world: MachineWorld;
  readonly #clock: MachineClock;
  /** When the last frame from each node reached this machine, as far as a tick could know. */
  readonly #reachedUs = new Map<NodeId, number>();
  #process: NodeProcess | undefined;
  /** Exists from a start on, while the store is being opened too. */
  #processor: Processor | undefined;
  #steadySinceUs = 0;
  /** Virtual microseconds in a millisecond of its timer of ticks. */
  #usPerMs = 1000;
  /** Minimum duration of a write. */
  #slowUs = 0;
  /** True while the disk fails at every start. */
  #isFailing = false;
  /** Difference between the version of its program and that of the others. */
  #skew = 0;
  #isRewritten = false;
  /** The voters by the roster that the node has adopted with an empty volume. */
  #adoptedVoters: readonly NodeId[] = [];
  /** Set by an ambush: the number of frames that the node may still send, and the action that follows. */
  #allowance: { left: number; readonly spent: () => void } | undefined;

  constructor(parts: MachineParts, world: MachineWorld) {
    this.index = parts.index;
    this.id = parts.id;
    this.disk = parts.disk;
    this.release = parts.settings.release;
    this.#parts = parts;
    this.#world = world;
    this.#clock = new MachineClock(() => world.queue.nowUs);
    this.#setRate(0);
  }

  // Views.

  get process(): NodeProcess | undefined {
    return this.#process;
  }

  get replica(): Replica | undefined {
    return this.#process?.node.replica;
  }

  /** Undefined in a world without certificates, and while the node is in no epoch. */
  get votes(): Voting | undefined {
    return this.#process?.node.votes;
  }

  /** The partition state that the node reports of itself. Undefined in a world without the watch. */
  get standing(): PartitionState | undefined {
    return this.#parts.settings.isUnwatched ? undefined : this.#process?.node.partition.state;
  }

  /** The interface for clients in this life of the node. */
  get api(): NodeApi | undefined {
    return this.#process?.api;
  }

  get isUp(): boolean {
    return this.#process !== undefined;
  }

  get isPaused(): boolean {
    return this.#processor?.isPaused === true;
  }

  /** Start of the current run without a pause; Infinity during a pause. */
  get steadySinceUs(): number {
    return this.isPaused ? Infinity : this.#steadySinceUs;
  }

  /** True if its disk has lost no vote and no entry that the node ever acknowledged. */
  get isWhole(): boolean {
    return this.disk.durable.isWhole && this.olderCopy === undefined;
  }

  /** Last index and term of the log on its disk. */
  get end(): Position {
    const { lastIndex } = this.disk.durable;
    return { index: lastIndex, term: this.disk.termAt(lastIndex) ?? 0 };
  }

  /** True from the moment its log or state was tampered with until it is repaired. Clients avoid the node meanwhile. */
  get isRewritten(): boolean {
    return this.#isRewritten || this.olderCopy !== undefined;
  }

  /** True from `corruptState` until the node has replaced that state. */
  get hasCorruptState(): boolean {
    return this.replica?.state.keys.get(unknownKey) !== undefined;
  }

  /** True while it runs another version of the program. */
  get isSkewed(): boolean {
    return this.#skew !== 0;
  }

  /** True while it has a fault that lasts until it is repaired: a wrong wall clock, or a damaged log or state. */
  get isOff(): boolean {
    return this.#clock.aheadMs !== 0 || this.isRewritten;
  }

  // The process.

  start(): void {
    if (this.#processor !== undefined) return;
    const processor = new Processor(this.#world.queue, this.#parts.settings.work.jobUs, () => this.#world.onTouched(this.index));
    this.#processor = processor;
    this.#world.trace.event('start', this.index);
    const later = (job: () => void, bytes = 0): void => processor.after(this.#slowUs + this.#world.drawWriteUs(bytes), job);
    const soon = (job: () => void): void => processor.after(1, job);
    // A node whose disk fails stops, like the real process.
    const onFatal = (error: unknown): void => {
      const isDamage = codeOf(error) === 'damaged' && (this.disk.isRotten || this.#process?.node.startCount.isOlderCopy === true);
      if (!isDiskFailure(error) && !isDamage) throw error;
      if (isDamage && !this.disk.isRotten) this.olderCopy?.onDiscarded(this.#process);
      soon(() => this.#endAfterDiskFailure(isDamage || this.disk.isRotten));
    };
    const files = this.disk.files.openedBy(later);
    const begin = (opened: OpenedDisk): void =>
      runRoutine(nextBoot(files, this.#clock.unixMs()), (outcome) =>
        'value' in outcome ? this.#begin(opened, processor, { ...outcome.value, files, onFatal }) : onFatal(outcome.error),
      );
    this.disk.open({ later, soon }, begin, onFatal);
  }

  /** Runs the node once its disk is open. */
  #begin(opened: OpenedDisk, processor: Processor, start: Pick<ProcessParts, 'boot' | 'lastBoot' | 'files' | 'onFatal'>): void {
    const { queue, trace, observer, machines } = this.#world;
    const { index, id, settings, random, partitionRandom, gossipRandom } = this.#parts;
    const randoms = { replica: random, partition: partitionRandom(), gossip: gossipRandom(), store: { below: () => 0 } };
    this.#steadySinceUs = queue.nowUs;
    if (isCertainLoss(opened.state.hardState.rejoining)) this.olderCopy = undefined;
    if (opened.state.hardState.rejoining === 0) this.olderCopy?.onKept(id);
    delaySnapshots(opened.store, processor, () => this.#world.drawSnapshotUs());
    const process = new NodeProcess(
      {
        ...start,
        index,
        id,
        settings,
        clock: this.#clock,
        randomOf: (part) => randoms[part],
        historyEngine: this.historyDisk.openedBy({
          later: (job) => processor.after(Math.round(this.#slowUs / 2) + historyWriteUs, job),
          soon: (job) => processor.after(20, job),
        }),
        roster: this.disk.files.roster,
        onRoster: (roster) => {
          this.disk.files.roster = roster;
        },
        guard: this.#world.guardOf(id),
        trace,
        observer: this.olderCopy === undefined ? observer : undefined,
        coverage: observer.coverage,
        release: this.release,
        earlier: this.#parts.earlier,
        spend: (us) => processor.spend(us),
        after: (job, ms) => processor.after(Math.max(1, Math.round(ms * 1000)), job),
        everyTick: (ms, job) => {
          const periodUs = (): number => Math.round(ms * this.#usPerMs);
          // The nodes begin at different moments of a tick.
          const firstUs = this.#process === undefined ? random.below(Math.round(ms * 1000)) : periodUs();
          return processor.every(firstUs, periodUs, (lateUs) => job(lateUs / 1000));
        },
        onTick: () => {
          if (process.node.foundingObjection !== undefined) this.#askForMembers(process);
          if (process.connections.openCount < machines.length - 1) for (const peer of machines) this.#connect(peer);
        },
        send: (to, frame) => this.#send(to, frame),
        quietMs: (peer) => (this.#clock.nowUs - (this.#reachedUs.get(peer) ?? 0)) / 1000,
        approvalOf: (action, mayAsk) => this.#world.approvalOf(id, action, mayAsk),
        isVoter: (node) => this.#adoptedVoters.includes(node) || isVouchedFor(this.#world, this.replica, node),
        wasHistoryHarmed: () => this.historyDisk.wasHarmed,
        upIds: () => machines.filter(({ isUp }) => isUp).map((machine) => machine.id),
      },
      opened,
    );
    this.#process = process;
  }

  /** Like an empty founder of the chart, which asks the Service for the members. That leads to any ready node. */
  #askForMembers({ node }: NodeProcess): void {
    const isReady = (peer: Machine): boolean => !peer.isPaused && peer.process?.node.service.readiness().ok === true;
    const asked = this.#world.machines.find((peer) => this.#world.mayConnect(this.index, peer.index) && isReady(peer));
    if (asked?.process === undefined) return;
    const { roster } = asked.process.node.peers.answer('');
    this.#adoptedVoters = roster.members.flatMap(({ nodeId, voter }) => (voter ? nodeId : []));
    node.peers.adopt(roster);
  }

  /** Records in the trace how the node has changed. */
  tell(): void {
    this.#process?.tell();
  }

  // Frames.

  /** Opens a connection to the peer, if there is none and frames pass both ways. */
  #connect(peer: Machine): void {
    const here = this.#process;
    const there = peer.#process;
    if (here === undefined || there === undefined || peer === this || peer.isPaused || here.connections.isOpen(peer.id)) return;
    if (this.olderCopy?.mayMeet(here, there) === false || peer.olderCopy?.mayMeet(there, here) === false) return;
    if ((this.olderCopy ?? peer.olderCopy) !== undefined && this.#skew !== peer.#skew) return;
    if (!this.#world.mayConnect(this.index, peer.index) || [here.reach(), there.reach()].includes(false)) return;
    const mine = here.connections.open(peer.id);
    const theirs = there.connections.open(this.id);
    for (const frame of mine) peer.receive(this, this.#asReadBy(peer, frame));
    for (const frame of theirs) this.receive(peer, peer.#asReadBy(this, frame));
    this.olderCopy?.onGreeted(here);
    peer.olderCopy?.onGreeted(there);
  }

  #asReadBy(peer: Machine, frame: Uint8Array): Uint8Array {
    return this.#skew === peer.#skew ? frame : ofOtherVersion(frame);
  }

  #send(id: NodeId, frame: Uint8Array): void {
    const to = this.#world.machines.find((machine) => machine.id === id);
    const allowance = this.#allowance;
    // A frame for a member that has no machine yet is lost.
    if (to === undefined) return;
    this.#spendOn(frame);
    if (allowance === undefined) {
      this.#world.send(this.index, to.index, this.#asReadBy(to, frame));
    } else if (--allowance.left >= 0) {
      this.#world.send(this.index, to.index, frame);
    } else if (allowance.left === -1) {
      this.#world.queue.after(1, () => {
        if (this.#allowance !== allowance) return;
        this.#allowance = undefined;
        allowance.spent();
      });
    }
  }

  /** Handles a frame of another machine that has passed the network. */
  receive(from: Machine, frame: Uint8Array): void {
    const process = this.#process;
    if (process?.connections.hasMet(from.id) !== true) return;
    this.#world.trace.event('frame', this.index, from.index, frame.length);
    this.#processor?.notice(() => this.#reachedUs.set(from.id, this.#clock.nowUs));
    if (this.#processor?.isFull !== false) return;
    this.#processor.run(() => {
      this.#spendOn(frame);
      process.onFrame(from.id, frame);
    });
  }

  #spendOn(frame: Uint8Array): void {
    this.#processor?.spend(frame.length * this.#parts.settings.work.byteUs);
  }

  /** Called when a connection to the peer broke. */
  loseLink(peer: NodeId): void {
    const process = this.#process;
    if (process !== undefined) this.#processor?.run(() => process.connections.close(peer));
  }

  /** Lets this node send this many more frames. The next one is lost, and `spent` is called. */
  limitFrames(frames: number, spent: () => void): void {
    this.#allowance = { left: frames, spent };
  }

  // Faults of the process.

  /** Ends the process at once. With a power loss, each write in flight reaches the disk or not. */
  crash({ isPowerLost = true } = {}): void {
    if (this.#processor === undefined) return;
    const { counts, trace } = this.#world;
    counts.crashes++;
    trace.event('crash', this.index);
    counts.snapshots += this.replica?.counters.snapshotsTaken ?? 0;
    counts.installs += this.replica?.counters.snapshotsInstalled ?? 0;
    if (isPowerLost) this.disk.crash();
    else this.disk.kill();
    this.#process = undefined;
    this.#processor.end();
    this.#processor = undefined;
    this.#allowance = undefined;
    this.#world.onEnded(this, isPowerLost);
  }

  pause(): void {
    if (!this.isUp || this.isPaused) return;
    this.#world.counts.pauses++;
    this.#world.trace.event('pause', this.index);
    this.#processor?.pause();
  }

  resume(): void {
    if (!this.isPaused) return;
    const { queue, trace } = this.#world;
    trace.event('resume', this.index);
    this.#steadySinceUs = queue.nowUs;
    this.#processor?.resume();
  }

  /** Restarts the node as another version of the program, or as this one for 0. */
  restartAs(skew: number): void {
    this.crash();
    if (skew !== 0) this.#world.counts.skews++;
    this.#world.trace.event('skew', this.index, skew);
    this.#skew = skew;
    this.start();
  }

  /** Damages the state in memory: adds a key that is not in the log. */
  corruptState(): void {
    this.#world.counts.corruptStates++;
    this.replica?.state.keys.put(unknownKey, '', 0);
    this.#isRewritten = true;
    this.#world.trace.event('corrupt', this.index);
    this.#world.observer.rewritten(this.id);
  }

  /** Checks some time after `corruptState` that the node has replaced its state and serves again. */
  checkState(): void {
    if (!this.#isRewritten) return;
    const { state, requests } = this.replica ?? {};
    const isRepaired = state !== undefined && state.keys.get(unknownKey) === undefined && requests?.suspended === undefined;
    hold(isRepaired, 'corrupt-state-is-repaired', () => `${this.id} goes on from a state that is not the log's`);
    this.#repaired();
  }

  #repaired(): void {
    this.#isRewritten = false;
    this.#world.observer.repaired(this.id);
  }

  // Faults of the clocks.

  jumpClock(byMs: number): void {
    this.#world.trace.event('clock', this.index, byMs);
    this.#clock.aheadMs += byMs;
  }

  /** Makes timers run faster by this percentage. */
  drift(percent: number): void {
    this.#world.trace.event('drift', this.index, percent);
    this.#setRate(percent);
  }

  #setRate(percent: number): void {
    this.#clock.drift(percent);
    this.#usPerMs = 1000 / (1 + percent / 100);
  }

  // Faults of the disk.

  get isSlow(): boolean {
    return this.#slowUs > 0;
  }

  slowDisk(ms: number): void {
    this.#world.trace.event('disk', this.index, ms);
    this.#slowUs = ms * 1000;
  }

  /** Makes the next write fail, which stops the node. With `full` and `break`, later starts fail too. */
  failDisk(how: 'fail' | 'full' | 'break' = 'fail'): void {
    if (how !== 'fail') this.#isFailing = true;
    if (!this.isUp) return;
    this.#world.counts.diskFailures++;
    this.#world.trace.event('fail', this.index);
    const error = new DiskFailure(this.#parts.crashRandom.below(2) === 0 ? 'EIO' : 'ENOSPC');
    if (how === 'break') this.disk.breakAtNextWrite(error);
    else this.disk.failNextWrite(error);
  }

  /** Kills the node and makes its disk unreadable: no start succeeds until `repairDisk`. */
  failReads(): void {
    this.#isFailing = true;
    this.crash({ isPowerLost: false });
    this.disk.failReads(new DiskFailure('EIO'));
    this.start();
  }

  /** Ends `failDisk` and `failReads`, and starts the node. */
  repairDisk(): void {
    this.#isFailing = false;
    this.disk.failReads(undefined);
    this.start();
  }

  #endAfterDiskFailure(startsAgain: boolean): void {
    this.crash();
    const mustFail = (): boolean => this.#isFailing && !this.#world.isHealed;
    if (mustFail()) {
      this.#world.queue.after(supervisorUs, () => {
        if (!mustFail()) return;
        this.start();
        this.disk.failNextWrite(new DiskFailure('ENOSPC'));
      });
    }
    // The injected failure may hit only after all faults have ended.
    if (startsAgain || this.#world.isHealed) this.start();
  }

  /** Damages the disk: with `rot` while the node runs, otherwise after a crash. */
  damage(how: 'lose' | 'wipe' | 'blank' | 'revert' | 'flip' | 'spoil' | 'rot'): void {
    if (how !== 'rot') this.crash();
    const isLoss = how === 'lose' || how === 'wipe' || how === 'blank' || how === 'revert';
    if (isLoss) this.#world.counts.lostDisks++;
    else this.#world.counts.bitFlips++;
    this.#world.trace.event(isLoss ? 'lose' : 'flip', this.index);
    if (isLoss) this.historyDisk.wipe();
    this.disk[how](this.#parts.damageRandom('flip'));
  }

  /** Checks some time after `damage('rot')` that the node has found the damage and started again. */
  checkDisk(): void {
    hold(!this.disk.isRotten, 'damage-at-rest-is-found', () => `${this.id} has not noticed that an entry on its disk is damaged`);
  }

  /** Crashes the node, replaces a committed entry on its disk by another with valid checksums, and restarts it. */
  rewriteLog(): void {
    this.crash();
    this.#isRewritten = this.disk.rewrite(this.#parts.damageRandom('rewrite'));
    if (this.#isRewritten) {
      this.#world.counts.rewrittenLogs++;
      this.#world.trace.event('rewrite', this.index);
      this.#world.observer.rewritten(this.id);
    }
    this.start();
  }

  /** Checks some time after `rewriteLog` that all voters have detected it. */
  checkLog(): void {
    if (!this.#isRewritten) return;
    for (const { replica } of this.#world.machines) {
      if (replica === undefined || this.replica?.raft.configuration.voters.includes(replica.id) === false) continue;
      const { differing, isDiverged } = replica.divergence;
      const hasNoticed = replica === this.replica ? isDiverged : differing.includes(this.id) && !isDiverged;
      hold(hasNoticed, 'rewriting-is-noticed', () => `${replica.id} says of the log of ${this.id}: ${replica.divergence.detail}`);
    }
  }

  /** Empties the disk of a node whose log was rewritten, and restarts it. */
  repairLog(): void {
    if (!this.#isRewritten) return;
    this.damage('lose');
    this.#repaired();
    this.start();
  }

  /** Ends all its faults, except that it may be paused or down, and that its wall clock may be wrong. */
  mend(): void {
    this.#setRate(0);
    this.#slowUs = 0;
    if (this.#process !== undefined) this.#process.space.freeBytes = Infinity;
    this.#allowance = undefined;
    this.disk.failReads(undefined);
    if (this.#skew !== 0) this.restartAs(0);
    this.repairLog();
  }
}

/** Makes a node's own snapshots take longer. Meanwhile it applies entries, and may install a newer snapshot. */
function delaySnapshots(store: RaftStore, processor: Processor, drawUs: () => number): void {
  const save = store.saveSnapshot.bind(store);
  store.saveSnapshot = (...args) => {
    const delayUs = drawUs();
    if (delayUs === 0) save(...args);
    else processor.after(delayUs, () => save(...args));
  };
}

interface VouchingWorld {
  readonly machines: readonly { readonly id: NodeId; readonly replica: Replica | undefined }[];
  readonly observer: Observer;
  readonly isHealed: boolean;
}

const knowsVoter = (replica: Replica | undefined, node: NodeId): boolean =>
  replica !== undefined && isVoter(replica.raft.configuration, node);

/**
 * True if a voter that the asker knows confirms the node as a voter. If each of those has been removed or has lost its
 * log, an operator names a member once the faults are over, as with `start --join` (docs/operations.md).
 */
function isVouchedFor({ machines, observer, isHealed }: VouchingWorld, asker: Replica | undefined, node: NodeId): boolean {
  const known = machines.filter(({ id }) => knowsVoter(asker, id));
  if (known.some(({ replica }) => knowsVoter(replica, node))) return true;
  const newest = observer.agreed.newestConfigurations.at(-1);
  if (!isHealed || newest === undefined || !isVoter(newest, node)) return false;
  return known.every(({ id, replica }) => id === asker?.id || !members(newest).includes(id) || replica?.raft.status().lastIndex === 0);
}
