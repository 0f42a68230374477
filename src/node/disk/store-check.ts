import type { LogIndex, NodeId } from '../../core/ids.ts';
import type { Logger } from '../../core/logger.ts';
import type { Random } from '../../core/random.ts';
import type { Clock, Timers } from '../../core/time.ts';
import type { Raft } from '../../raft/raft.ts';
import type { Divergence } from '../../replica/audit/divergence.ts';
import type { HeardPeers } from '../../replica/heard-peers.ts';
import type { SnapshotKeeper } from '../../replica/snapshots/snapshots.ts';
import { StorageError } from '../../storage/storage-error.ts';
import type { Checkable } from '../../storage/store.ts';

interface StoreCheckParts {
  readonly store: Checkable;
  readonly replica: {
    readonly id: NodeId;
    readonly raft: Pick<Raft, 'configuration' | 'commitIndex'>;
    readonly divergence: Pick<Divergence, 'hasTold'>;
    readonly heardPeers: Pick<HeardPeers, 'isReachable'>;
    readonly snapshots: Pick<SnapshotKeeper, 'replaceDamaged'>;
  };
  readonly everyMs: number;
  readonly clock: Clock;
  readonly timers: Timers;
  readonly random: Random;
  readonly logger: Logger;
  /** The node must stop. After damage it starts again, because opening the store repairs it. */
  readonly onFatal: (error: Error) => void;
}

/** Bytes checked at once: a millisecond or two. With the pause between them, a check reads 1 MB a second. */
const sliceBytes = 256 * 1024;
const pauseMs = 250;
/** Time until the next look whether the cluster can spare a node with a damaged store. */
const retryMs = 250;
/** Looks between the starts of two nodes that waited for the same third one: 10 s. The first is gone by then. */
const looksApart = 40;
/** With fewer voters, the others are no majority. They could neither elect a leader nor repair this node. */
const minVoters = 3;

/**
 * Checks a running node's store from time to time. A node reads its store only when it starts. So old damage would come
 * to light when the data is needed, perhaps on the day when another disk fails.
 *
 * A damaged snapshot is replaced from memory. After other damage the node starts again, because opening the store
 * repairs it. It waits until it hears all other voters, there are at least two, and they have the whole log.
 */
export class StoreCheck {
  readonly #parts: StoreCheckParts;
  #cancel: () => void = () => {};
  #isStopped = false;
  #sinceBytes = 0;
  #damage: string | undefined;

  constructor(parts: StoreCheckParts) {
    this.#parts = parts;
  }

  /** The damage that was found, until the node starts again. */
  get damage(): string | undefined {
    return this.#damage;
  }

  /** The first check comes at a random time, so that the nodes of a cluster don't check at the same time. */
  start(): void {
    const { everyMs, random } = this.#parts;
    this.#after(everyMs - random.below(Math.ceil(everyMs / 2)), () => this.#begin());
  }

  stop(): void {
    this.#isStopped = true;
    this.#cancel();
  }

  #begin(): void {
    const { store, onFatal } = this.#parts;
    store.touch((error) => {
      if (this.#isStopped) return;
      if (error === undefined) this.#check();
      else onFatal(error);
    });
  }

  #check(): void {
    const { store, replica, everyMs, logger } = this.#parts;
    const pace = (bytes: number, goOn: () => void): void => {
      if (this.#damage !== undefined) return undefined;
      this.#sinceBytes += bytes;
      if (this.#sinceBytes < sliceBytes) return goOn();
      this.#sinceBytes = 0;
      return this.#after(pauseMs, goOn);
    };
    store.check(pace, (error, snapshot) => {
      if (this.#isStopped || this.#damage !== undefined) return;
      const isReplaced = error !== undefined && snapshot !== undefined && replica.snapshots.replaceDamaged(snapshot, error);
      if (!isReplaced && error instanceof StorageError && error.code === 'damaged') return this.onDamage(error);
      if (error === undefined) logger.info({}, 'checked the store: no damage');
      else if (!isReplaced) logger.warn({ err: error.cause ?? error }, 'could not check the store');
      this.#after(everyMs, () => this.#begin());
    });
  }

  /** Handles damage that a check or another read has found. */
  onDamage(error: Error): void {
    if (this.#damage !== undefined) return;
    this.#cancel();
    this.#damage = error.cause instanceof Error ? error.cause.message : error.message;
    this.#parts.logger.error(
      { err: error },
      'the store is damaged; this node starts again once it hears all other voters, at least two, which repair it',
    );
    this.#startAgain(error, this.#parts.replica.raft.commitIndex, 0);
  }

  /**
   * Starts again once the others have the log up to `goal`. Until then this node's memory may be the last copy.
   * `looks`: how often they must have had it before.
   */
  #startAgain(error: Error, goal: LogIndex, looks: number): void {
    const { replica, clock, onFatal } = this.#parts;
    const { id, raft, heardPeers, divergence } = replica;
    const { voters } = raft.configuration;
    const isHeard = voters.length >= minVoters && voters.every((voter) => heardPeers.isReachable(voter, clock.monotonicMs()));
    const areWhole = isHeard && voters.every((voter) => voter === id || divergence.hasTold(voter, goal));
    if (areWhole && looks === 0) return onFatal(error);
    // Another damaged node may wait for the same voter. If both started at once, what only they had would be lost.
    const left = isHeard ? looks - Number(areWhole) : looksApart * Math.max(0, voters.indexOf(id));
    return this.#after(retryMs, () => this.#startAgain(error, areWhole ? raft.commitIndex : goal, left));
  }

  #after(ms: number, job: () => void): void {
    if (!this.#isStopped) this.#cancel = this.#parts.timers.after(ms, job);
  }
}
