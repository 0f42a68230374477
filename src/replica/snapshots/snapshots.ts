import { NodeBackoff } from '../../core/backoff.ts';
import { failure } from '../../core/errors.ts';
import type { LogIndex, NodeId } from '../../core/ids.ts';
import { prices } from '../../intake/budgets.ts';
import type { Entry, SnapshotMeta } from '../../raft/messages.ts';
import type { EntryRead, SnapshotSend } from '../../raft/ready.ts';
import type { SnapshotRecord } from '../../state/snapshot/snapshot-fields.ts';
import { bytesOfState } from '../../state/state-bytes.ts';
import { ClusterState } from '../../state/state.ts';
import { StorageError } from '../../storage/storage-error.ts';
import type { RaftStore, StoredState } from '../../storage/store.ts';
import type { StateLimits } from '../../tasks/limits.ts';
import type { Reply } from '../../wire/questions.ts';
import { decodeSnapshot, encodeSnapshot } from '../../wire/snapshot.ts';
import type { LogChain } from '../audit/log-chain.ts';
import type { Context } from '../context.ts';

/** The node must start again. It then reads only the leader's snapshot, which is durable. */
class NoRoomForTwoStates extends Error {
  readonly code = 'heap_full';

  constructor() {
    super("the heap has no room for the leader's state beside this node's own");
  }
}

/** Records decoded at a time: a few milliseconds. */
const recordsPerSlice = 500;
// The log is compacted when it is as long as the state, but at this size or this share of a larger state. A start reads
// all of it into memory, and takes longer to apply it than to read a snapshot of the same size.
const maxLogBytes = 64 * 1024 * 1024;
const maxLogShare = 1 / 4;
/**
 * A log of small commands is compacted sooner. This many take a second or two to apply at a start. A large state allows
 * one command per so many bytes.
 */
const maxCommands = 500_000;
const bytesPerCommand = 512;
/** Whether the log should be compacted. `bytes` and `commands` count what follows a snapshot of `stateBytes`. */
export function isLong(
  { bytes, commands }: { readonly bytes: number; readonly commands: number },
  { snapshotBytes, stateBytes }: { readonly snapshotBytes: number; readonly stateBytes: number },
): boolean {
  const allowedBytes = Math.max(snapshotBytes, Math.min(stateBytes, maxLogBytes), maxLogShare * stateBytes);
  return bytes >= allowedBytes || commands >= Math.max(maxCommands, stateBytes / bytesPerCommand);
}

interface Weight {
  /** The most memory that the state has taken since the newest snapshot, and what it took at `atMs`. */
  readonly most: number;
  readonly now: number;
  readonly atMs: number;
}

const weightOf = (state: ClusterState): Weight => ({ most: bytesOfState(state), now: Infinity, atMs: -Infinity });

/** Pause between snapshots of a node whose disk is almost full. */
const shortPauseMs = 10_000;
/**
 * While the newest snapshot is read, or the log is needed, the next one waits until the log exceeds its limits by this
 * factor.
 */
const patience = 4;
/** Share of `snapshotBytes` that is kept of the log, for followers that are a little behind. */
const keptShare = 0.25;
/** Pause between two looks at the size of the state. */
const weighMs = 1000;
/** Longest time for which a request for a fresh snapshot lets others read the newest one. */
const maxDeferMs = 60_000;
/** Limit of requests that wait for a fresh snapshot. */
const maxWaiting = 64;

/**
 * Restores the state machine from a snapshot's chunks, or creates a new one if there are none. @throws RangeError if
 * they are malformed.
 */
export const restoreState = (chunks: readonly Uint8Array[], limits?: Partial<StateLimits>): ClusterState =>
  chunks.length === 0 ? new ClusterState(limits) : ClusterState.restore(decodeSnapshot(chunks), limits);

/**
 * Takes, sends and installs a replica's snapshots piece by piece, so that a state of any size never delays a heartbeat.
 *
 * Taking: the state is frozen within a few milliseconds. The store writes one chunk after another between its other
 * writes, and the log is compacted once all chunks are durable.
 *
 * Sending: Raft says which chunk a follower gets next, one at a time for each.
 *
 * Installing: once the last chunk is durable, Raft continues from the snapshot at once. The state is read back in
 * slices, and entries committed meanwhile wait (`Applier.hold`).
 */
export class SnapshotKeeper {
  readonly #context: Context;
  readonly #log: LogChain;
  #newest: SnapshotMeta | undefined;
  #isTaking = false;
  #consideredIndex: LogIndex = 0;
  #isWrong = false;
  /** Size of the newest snapshot in bytes. */
  #size = 0;
  #weight: Weight = { most: 0, now: 0, atMs: -Infinity };
  #takenMs = -Infinity;
  /** Set after a full disk. */
  #pausedUntilMs = -Infinity;
  /** When a chunk of the newest snapshot was last read. */
  #readMs = -Infinity;
  /** Nodes for which a chunk is being read. */
  readonly #givingTo = new Set<NodeId>();
  /** A member causes new snapshots ever more rarely. An honest one needs one for each repair. */
  readonly #asked = new NodeBackoff(1000, 600_000);
  /** Identifies the installation in progress. */
  #installing: object | undefined;
  /** Requests for a fresh snapshot, oldest first. */
  #waiting: { readonly index: LogIndex; readonly sinceMs: number; readonly done: (meta: SnapshotMeta | undefined) => void }[] = [];

  constructor(context: Context, log: LogChain, newest: StoredState['snapshot']) {
    this.#context = context;
    this.#log = log;
    if (newest !== undefined) this.#become(newest.meta, newest.chunks, context.applier.state);
  }

  /** Size of the newest snapshot. */
  get stateBytes(): number {
    return this.#size;
  }

  get isInstalling(): boolean {
    return this.#installing !== undefined;
  }

  get #isDiskShort(): boolean {
    return (this.#context.diskShortage?.() ?? 0) > 0;
  }

  get #needsRoom(): boolean {
    return this.#isDiskShort && this.#context.clock.monotonicMs() - this.#takenMs >= shortPauseMs;
  }

  /** True if entries were applied since `maybeTake`. Its other reasons can wait for a heartbeat. */
  get hasNews(): boolean {
    return this.#context.applier.index !== this.#consideredIndex;
  }

  /** Takes a snapshot if the log has grown enough, or if a request waits for one. */
  maybeTake(): void {
    const { store, applier, clock } = this.#context;
    this.#consideredIndex = applier.index;
    if (this.#isTaking || applier.isStopped || applier.index === 0 || clock.monotonicMs() < this.#pausedUntilMs) return;
    if (applier.isUpToDate ? this.#isWanted || this.#isDue(store.logBytes) : this.#isUrgent && !applier.hasChangeWaiting) this.#take();
  }

  /**
   * Whether a snapshot can't wait for the end of the backlog. Applying comes first, as after a start, but the backlog
   * of a slow follower lasts as long as the load.
   */
  get #isUrgent(): boolean {
    const { store, applier, snapshotBytes } = this.#context;
    if (this.#isWanted) return true;
    const bytes = store.logBytes - applier.waitingBytes;
    if (this.#commands > 0 && (this.#isWrong || (bytes >= snapshotBytes / patience && this.#needsRoom))) return true;
    return this.#isOverdue(bytes);
  }

  /** Whether a request waits for a newer snapshot, and no one still reads the newest one. */
  get #isWanted(): boolean {
    // No snapshot can serve a request for a later index.
    const oldest = this.#waiting.find(({ index }) => index <= this.#context.applier.index);
    if (oldest === undefined || this.#context.applier.index <= (this.#newest?.index ?? 0)) return false;
    return !this.#isRead || this.#context.clock.monotonicMs() - oldest.sinceMs >= maxDeferMs;
  }

  get #isRead(): boolean {
    const { clock, electionTimeoutMs } = this.#context;
    return clock.monotonicMs() - this.#readMs < electionTimeoutMs;
  }

  /**
   * Calls back with a durable snapshot of `index` or later, or with undefined if too many requests wait or the disk is
   * full. The caller then reads the chunks from the store.
   */
  fresh(index: LogIndex, done: (meta: SnapshotMeta | undefined) => void): void {
    if (this.#newest !== undefined && this.#newest.index >= index) {
      this.#noteRead();
      return done(this.#newest);
    }
    if (this.#waiting.length >= maxWaiting) return done(undefined);
    this.#waiting.push({ index, sinceMs: this.#context.clock.monotonicMs(), done });
    return this.maybeTake();
  }

  /**
   * Replaces a snapshot that is damaged on the disk by another one. A restart would lose the state, of which this node
   * may have the last copy. Returns false for other errors, and for a snapshot that is not in memory yet.
   */
  replaceDamaged(index: LogIndex, error: Error | undefined): boolean {
    const { applier, turns, logger } = this.#context;
    if (!(error instanceof StorageError) || error.code !== 'damaged' || applier.index < index) return false;
    if (this.#newest?.index !== index) return true;
    logger.error({ err: error }, 'the snapshot is damaged, and this node takes another one: check the disk');
    this.#newest = undefined;
    this.renew();
    turns.run(() => this.maybeTake());
    return true;
  }

  /** Reads a chunk of the newest snapshot for a client. */
  readChunk(index: LogIndex, chunk: number, done: Parameters<RaftStore['readChunk']>[2]): void {
    this.#noteRead();
    this.#context.store.readChunk(index, chunk, (error, data, chunks) => {
      this.replaceDamaged(index, error);
      done(error, data, chunks);
    });
  }

  /**
   * Notes that a chunk of the newest snapshot was read. The next snapshot waits a little, so that the reader can
   * finish.
   */
  #noteRead(): void {
    this.#readMs = this.#context.clock.monotonicMs();
  }

  /**
   * Returns a chunk of a snapshot of `index` or later, for a node that replaces its state with this one's. Ignores
   * further questions of a node while it reads a chunk for it, because an answer is much larger than a question.
   */
  give(to: NodeId, { index, chunk }: { readonly index: LogIndex; readonly chunk: number }, respond: (reply: Reply) => void): void {
    const { budgets, chunkBytes, clock, raft } = this.#context;
    if (this.#givingTo.has(to) || !budgets.afford((prices.answeredKibibyte * chunkBytes) / 1024)) return undefined;
    this.#givingTo.add(to);
    const answer = (reply: Reply): void => {
      this.#givingTo.delete(to);
      respond(reply);
    };
    const none: Reply = { kind: 'failure', failure: failure('unavailable', 'this snapshot is not available now; try again later') };
    // It could keep its place permanently. A node that goes back to an earlier release asks for the next index.
    if (index > raft.status().lastIndex + 1) return answer(none);
    if (index > (this.#newest?.index ?? 0) && !this.#asked.allows(to, clock.monotonicMs(), 0)) return answer(none);
    return this.fresh(index, (meta) => {
      if (meta === undefined) return answer(none);
      return this.#readChunk(meta.index, chunk, (data, chunks) =>
        answer(data === undefined || chunks === undefined ? none : { kind: 'state', index: meta.index, chunk, chunks, data }),
      );
    });
  }

  /** Makes a new snapshot due with the next entry, because the newest one holds a wrong state. */
  renew(): void {
    this.#isWrong = true;
  }

  /**
   * Takes a snapshot while the applier is stopped. Returns true once one of its index is durable. No change of the
   * members may wait to be applied, because the snapshot names those that Raft uses.
   */
  takeStopped(): boolean {
    const { applier, clock } = this.#context;
    if (this.#newest?.index === applier.index) return true;
    if (!this.#isTaking && clock.monotonicMs() >= this.#pausedUntilMs) this.#take();
    return false;
  }

  stop(): void {
    this.#refuseWaiting();
  }

  #refuseWaiting(): void {
    for (const { done } of this.#waiting.splice(0)) done(undefined);
  }

  /** Sends a follower a chunk, in a frame of its own. */
  send(asked: SnapshotSend): void {
    const { raft, outbox, turns } = this.#context;
    const { to, term, snapshot, chunk } = asked;
    this.#noteRead();
    this.#readChunk(snapshot.index, chunk, (data, chunks) => {
      // The snapshot was replaced by a newer one. The leader restarts with that.
      if (data === undefined || chunks === undefined) return raft.reportSnapshot(asked, undefined);
      outbox.raft(to, { type: 'InstallSnapshot', term, snapshot, chunk, chunks, data });
      outbox.flush();
      raft.reportSnapshot(asked, { bytes: data.length, chunks });
      // There may be room for another one.
      return turns.request();
    });
  }

  /**
   * Reads entries for a follower that is behind the log's tail. If the disk has lost them, the state in memory may be
   * their last copy. The follower then gets a snapshot of it.
   */
  readEntries(read: EntryRead): void {
    const { raft, store, turns, logger } = this.#context;
    const report = (entries: readonly Entry[]): void => {
      raft.reportEntries(read.to, entries);
      turns.request();
    };
    store.readEntries(read, (error, entries) =>
      turns.run(() => {
        if (error === undefined) return report(entries);
        logger.error({ err: error }, "the log can't be read, and a follower gets a snapshot instead: check the disk");
        if (error instanceof StorageError && error.code === 'damaged') this.#context.onDamage?.(error);
        return this.fresh(read.upTo, (meta) => {
          if (meta !== undefined) raft.compact(read.upTo, 0);
          report([]);
        });
      }),
    );
  }

  /**
   * Called when the last chunk of a leader's snapshot is being saved. Cancels an earlier installation, which would
   * otherwise resume the applier too early.
   */
  expect(): void {
    this.#installing = {};
  }

  /**
   * Reads the state back once the last chunk is durable, and passes it to `done`. Aborted when a newer snapshot
   * arrives.
   */
  install(meta: SnapshotMeta, chunks: number, done: (state: ClusterState) => void): void {
    const job = {};
    this.#installing = job;
    const state = ClusterState.restoring(this.#context.applier.state.limits);
    let chunk = 0;
    const next = (): void => {
      if (chunk < chunks) return this.#readChunk(meta.index, chunk, onChunk);
      this.#installing = undefined;
      const installed = state.finish();
      this.#become(meta, chunks, installed);
      this.#context.counters.snapshotsInstalled++;
      done(installed);
      return this.#answer();
    };
    const onChunk = (data: Uint8Array | undefined): void => {
      // The store has replaced it with a newer snapshot, which this node is about to install.
      if (this.#installing !== job || data === undefined) return;
      chunk++;
      takeSome(decodeSnapshot([data]));
    };
    const takeSome = (records: Generator<SnapshotRecord, void, undefined>): void => {
      if (this.#installing !== job) return;
      if (this.#context.isHeapFull?.() === true) throw new NoRoomForTwoStates();
      for (let taken = 0; taken < recordsPerSlice; taken++) {
        const record = records.next();
        if (record.done === true) return next();
        state.take(record.value);
      }
      this.#context.turns.defer(() => takeSome(records));
    };
    next();
  }

  /** The size is estimated from the number of chunks, for a snapshot that was not written by this process. */
  #become(meta: SnapshotMeta, chunks: number, state: ClusterState): void {
    this.#newest = meta;
    this.#size = chunks * this.#context.chunkBytes;
    this.#weight = weightOf(state);
  }

  /** True if half of a large state was deleted. A follower would get all of it, and may have no room for that. */
  get #hasShrunk(): boolean {
    const { applier, clock, snapshotBytes, store } = this.#context;
    if (this.#size + store.logBytes < snapshotBytes / patience) return false;
    const atMs = clock.monotonicMs();
    if (atMs >= this.#weight.atMs + weighMs) {
      const now = bytesOfState(applier.state);
      this.#weight = { most: Math.max(now, this.#weight.most), now, atMs };
    }
    return this.#weight.now < this.#weight.most / 2 && this.#weight.most >= snapshotBytes / patience;
  }

  #isDue(bytes: number): boolean {
    const { snapshotBytes } = this.#context;
    const commands = this.#commands;
    // Another snapshot of the same state would not shorten a log that is long because it can't be committed.
    if (commands === 0) return false;
    if (this.#isWrong) return true;
    // A reader would have to start again, so it may finish while the log is short.
    const mayReplace = !this.#isRead || bytes >= snapshotBytes / patience;
    if (mayReplace && this.#needsRoom) return true;
    if (this.#hasShrunk && !this.#isRead && !this.#isLogNeeded(bytes)) return true;
    if (!isLong({ bytes, commands }, { snapshotBytes, stateBytes: this.#size })) return false;
    return this.#isOverdue(bytes) || !(this.#isRead || this.#isLogNeeded(bytes));
  }

  #isOverdue(bytes: number): boolean {
    const bounds = { snapshotBytes: this.#context.snapshotBytes, stateBytes: this.#size };
    return this.#commands > 0 && isLong({ bytes: bytes / patience, commands: this.#commands / patience }, bounds);
  }

  /** Commands that were applied after the newest snapshot. */
  get #commands(): number {
    return this.#context.applier.index - (this.#newest?.index ?? 0);
  }

  /**
   * True if a member that is heard lacks more of the log than would be kept. After this snapshot it would need the next
   * one, and so on, for as long as clients write.
   */
  #isLogNeeded(bytes: number): boolean {
    const { raft, links, clock, snapshotBytes } = this.#context;
    const { progress, firstIndex, lastIndex } = raft.status();
    const kept = (lastIndex - firstIndex) * ((snapshotBytes * keptShare) / bytes);
    const nowMs = clock.monotonicMs();
    return [...progress].some(([member, { match }]) => lastIndex - match > kept && links.isReachable(member, nowMs));
  }

  #take(): void {
    const { applier, raft, turns, chunkBytes, clock, logger } = this.#context;
    const wasWrong = this.#isWrong;
    this.#isTaking = true;
    this.#isWrong = false;
    this.#takenMs = clock.monotonicMs();
    const { index, term } = applier;
    const meta: SnapshotMeta = { index, term, configuration: raft.configuration, chain: this.#log.head.chain };
    const frozen = applier.state.freeze();
    const weight = weightOf(applier.state);
    let bytes = 0;
    const measured = function* (): Generator<Uint8Array> {
      for (const chunk of encodeSnapshot(frozen.records, chunkBytes)) {
        bytes += chunk.length;
        yield chunk;
      }
    };
    this.#save(meta, measured(), (error) => {
      frozen.release();
      turns.run(() => {
        if (error instanceof StorageError && error.code === 'full') {
          this.#isTaking = false;
          this.#isWrong ||= wasWrong;
          this.#pausedUntilMs = clock.monotonicMs() + shortPauseMs;
          // Another node may have room.
          this.#refuseWaiting();
          return logger.warn({ err: error }, `no room for a snapshot: trying again in ${shortPauseMs / 1000} s`);
        }
        if (error !== undefined) throw error;
        this.#size = bytes;
        this.#weight = weight;
        this.#cutLog(meta);
      });
    });
  }

  /** A start applies only the log after the snapshot. So the history's records up to it must be durable first. */
  #save(...job: Parameters<RaftStore['saveSnapshot']>): void {
    const { history, store, turns } = this.#context;
    this.#context.onSnapshotTaken?.(job[0]);
    if (history === undefined) store.saveSnapshot(...job);
    else history.whenFlushed(() => turns.run(() => store.saveSnapshot(...job)));
  }

  #cutLog(meta: SnapshotMeta): void {
    const { raft, store, turns, counters, snapshotBytes, logger } = this.#context;
    counters.snapshotsTaken++;
    // A newer snapshot may have arrived from the leader meanwhile.
    if (meta.index < raft.status().firstIndex - 1) {
      this.#isTaking = false;
      return this.#answer();
    }
    raft.snapshotTaken(meta);
    this.#newest = meta;
    const gone = raft.compact(meta.index, this.#isDiskShort ? 0 : snapshotBytes * keptShare);
    logger.info({ index: meta.index, bytes: this.#size, logFrom: gone.index + 1 }, 'snapshot taken');
    store.compact(gone.index, gone.term, (error) =>
      turns.run(() => {
        if (error !== undefined) throw error;
        this.#isTaking = false;
        this.#answer();
      }),
    );
    return undefined;
  }

  #answer(): void {
    const newest = this.#newest;
    const waiting = this.#waiting;
    this.#waiting = waiting.filter(({ index }) => newest === undefined || index > newest.index);
    for (const { index, done } of waiting) if (newest !== undefined && index <= newest.index) this.fresh(index, done);
    if (this.#waiting.length > 0) this.maybeTake();
  }

  #readChunk(index: LogIndex, chunk: number, done: (data: Uint8Array | undefined, chunks: number | undefined) => void): void {
    this.#context.store.readChunk(index, chunk, (error, data, chunks) =>
      this.#context.turns.run(() => {
        if (error !== undefined && !this.replaceDamaged(index, error)) throw error;
        done(data, chunks);
      }),
    );
  }
}
