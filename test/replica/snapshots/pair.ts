import { type NodeId, nodeId } from '../../../src/core/ids.ts';
import { configurationOf } from '../../../src/raft/configuration.ts';
import type { ReplicaOptions } from '../../../src/replica/replica-options.ts';
import { Replica } from '../../../src/replica/replica.ts';
import { ClusterState } from '../../../src/state/state.ts';
import { emptyDisk, MemoryStore } from '../../../src/storage/memory-store.ts';
import { damaged, StorageError } from '../../../src/storage/storage-error.ts';
import type { RaftStore } from '../../../src/storage/store.ts';
import { surroundingsOf } from '../support.ts';

export const voter = nodeId('n1');
export const learner = nodeId('n2');

/** A disk that may lose the snapshot and the log which it has. */
class RottingStore extends MemoryStore {
  isRotten = false;
  isLogRotten = false;
  isFull = false;
  entryReads = 0;

  override saveSnapshot(...save: Parameters<RaftStore['saveSnapshot']>): void {
    const [, , done] = save;
    if (this.isFull) return done(new StorageError('full', 'no space is left'));
    this.isRotten = false;
    return super.saveSnapshot(...save);
  }

  override readEntries(...read: Parameters<RaftStore['readEntries']>): void {
    const [, done] = read;
    this.entryReads++;
    if (this.isLogRotten) done(damaged('here', 'an entry is changed'), []);
    else super.readEntries(...read);
  }

  override readChunk(...read: Parameters<RaftStore['readChunk']>): void {
    const [, , done] = read;
    if (this.isRotten) done(damaged('here', 'chunk 0 of the snapshot is changed'), undefined, undefined);
    else super.readChunk(...read);
  }
}

/** A cluster's only voter, and a learner that joins later. */
export class Pair {
  readonly #jobs: (() => void)[] = [];
  readonly #lagging: (() => void)[] = [];
  readonly #replicas = new Map<NodeId, Replica>();
  readonly disk = new RottingStore(emptyDisk, (job) => void this.#jobs.push(job));
  readonly fatal: Error[] = [];
  readonly damage: Error[] = [];
  /** Whether both disks are almost full. */
  isDiskShort = false;
  /** Whether only the learner's is. */
  isLearnerShort = false;
  /** Speed of the link to the learner. */
  bytesPerMs = Infinity;
  /** Time for which the learner's deferred jobs wait. */
  learnerLagMs = 0;
  #freeMs = 0;
  #flights: { readonly atMs: number; readonly arrive: () => void }[] = [];
  #nowMs = 0;
  readonly #sizes: Pick<ReplicaOptions, 'snapshotBytes' | 'chunkBytes'>;

  /** By default, a snapshot leaves no entry in the log. */
  constructor({ snapshotBytes = 1, chunkBytes = 1e6 } = {}) {
    this.#sizes = { snapshotBytes, chunkBytes };
  }

  start(id: NodeId, store: MemoryStore): Replica {
    const { options, ports } = surroundingsOf({
      id,
      founding: configurationOf([voter], [learner]),
      store,
      ...this.#sizes,
      clock: { monotonicMs: () => this.#nowMs, unixMs: () => 1e12 + this.#nowMs },
      diskShortage: () => Number(this.isDiskShort || (this.isLearnerShort && id === learner)),
      send: (to, frame) => {
        const own = frame.slice();
        const arrive = (): void => this.#replicas.get(to)?.onFrame(id, own);
        if (to === voter) return arrive();
        this.#freeMs = Math.max(this.#freeMs, this.#nowMs) + own.length / this.bytesPerMs;
        return void this.#flights.push({ atMs: this.#freeMs, arrive });
      },
      defer: (job) => void (id === learner && this.learnerLagMs > 0 ? this.#lagging : this.#jobs).push(job),
      onFatal: (error) => void this.fatal.push(error),
    });
    const onDamage = (error: Error): void => void this.damage.push(error);
    const replica = new Replica(options, { ...ports, onDamage }, store.state, new ClusterState());
    this.#replicas.set(id, replica);
    return replica;
  }

  startLearner(): Replica {
    return this.start(learner, new MemoryStore(emptyDisk, (job) => void this.#jobs.push(job)));
  }

  pass(ms: number): void {
    for (const endMs = this.#nowMs + ms; this.#nowMs < endMs; this.#nowMs += 10) {
      for (const replica of this.#replicas.values()) replica.tick();
      while (this.#flights[0] !== undefined && this.#flights[0].atMs <= this.#nowMs) this.#flights.shift()?.arrive();
      if (this.learnerLagMs === 0 || this.#nowMs % this.learnerLagMs === 0) this.#jobs.push(...this.#lagging.splice(0));
      for (let job = this.#jobs.shift(); job !== undefined; job = this.#jobs.shift()) job();
    }
  }
}
