import { expect } from 'chai';
import { nodeId } from '../../../src/core/ids.ts';
import { Replica } from '../../../src/replica/replica.ts';
import { configurationOf } from '../../../src/raft/configuration.ts';
import type { RaftMessage } from '../../../src/raft/messages.ts';
import { emptyDisk, MemoryStore } from '../../../src/storage/memory-store.ts';
import type { SessionCommand } from '../../../src/state/commands.ts';
import { ClusterState } from '../../../src/state/state.ts';
import { encodeEntry, encodeSessionCommand } from '../../../src/wire/commands.ts';
import { encodeFrame } from '../../../src/wire/frames.ts';
import { encodeSnapshot } from '../../../src/wire/snapshot.ts';
import { surroundingsOf } from '../support.ts';

const [leader, self] = ['n1', 'n2'].map(nodeId) as [ReturnType<typeof nodeId>, ReturnType<typeof nodeId>];

/** A follower whose disk finishes a write, or a read of a chunk, when the test says so. */
class Follower {
  readonly #jobs: (() => void)[] = [];
  readonly #writes: (() => void)[] = [];
  readonly #reads: (() => void)[] = [];
  fatal: Error | undefined;
  isHeapFull = false;
  readonly replica: Replica;

  constructor() {
    const disk = new MemoryStore(emptyDisk, (job) => this.#writes.push(job));
    const store = {
      save: disk.save.bind(disk),
      saveSnapshot: disk.saveSnapshot.bind(disk),
      compact: disk.compact.bind(disk),
      readChunk: (...[index, chunk, done]: Parameters<MemoryStore['readChunk']>) =>
        void this.#reads.push(() => disk.readChunk(index, chunk, done)),
      readEntries: (...read: Parameters<MemoryStore['readEntries']>) => disk.readEntries(...read),
      logBytes: 0,
      close: () => disk.close(),
    };
    const { options, ports } = surroundingsOf({
      id: self,
      founding: configurationOf([leader, self]),
      store,
      defer: (job) => void this.#jobs.push(job),
      isHeapFull: () => this.isHeapFull,
      onFatal: (error) => {
        this.fatal = error;
      },
    });
    this.replica = new Replica(options, ports, disk.state, new ClusterState());
    this.work();
  }

  work(): void {
    for (let job = this.#jobs.shift(); job !== undefined; job = this.#jobs.shift()) job();
  }

  finishWrites(): void {
    for (const write of this.#writes.splice(0)) write();
    this.work();
  }

  /** Reads overtake writes in flight. */
  finishReads(): void {
    for (const read of this.#reads.splice(0)) {
      read();
      this.#writes.pop()?.();
    }
    this.work();
  }

  /** The leader sends its whole snapshot with this many keys, in chunks of this size that arrive together. */
  send(keys: number, chunkBytes = 1e6): void {
    const state = new ClusterState();
    for (let index = 1; index <= keys; index++) state.apply(index, 1, write(index), []);
    const all = [...encodeSnapshot(state.freeze().records, chunkBytes)];
    const snapshot = { index: keys, term: 1, configuration: configurationOf([leader, self]), chain: new Uint8Array(32) };
    for (const [chunk, data] of all.entries())
      this.#receive({ type: 'InstallSnapshot', term: 1, snapshot, chunk, chunks: all.length, data });
    this.work();
  }

  /** The leader sends the entry after `index`, which is committed already. */
  sendAfter(index: number): void {
    const data = encodeEntry(1, [encodeSessionCommand(write(index + 1))]);
    const entries = [{ term: 1, index: index + 1, count: 1, kind: 'command', data }] as const;
    this.#hear({ type: 'AppendEntries', term: 1, prevLogIndex: index, prevLogTerm: 1, leaderCommit: index + 1, entries });
  }

  #hear(message: RaftMessage): void {
    this.#receive(message);
    this.work();
  }

  #receive(message: RaftMessage): void {
    this.replica.onFrame(leader, encodeFrame(7, { kind: 'raft', unixMs: 0, messages: [message] }));
  }
}

const write = (index: number): SessionCommand => ({
  session: 0,
  seq: 0,
  acked: 0,
  idempotencyKey: undefined,
  command: { op: 'PutKey', key: `${index}`, value: '', ifVersion: undefined },
});

describe('node: two snapshots close together', () => {
  it('the first is abandoned when the second begins to be saved', () => {
    const follower = new Follower();
    follower.send(10);
    follower.finishWrites();
    expect(follower.replica.isInstalling).to.equal(true);

    follower.send(20);
    follower.finishReads();
    expect(follower.replica.appliedIndex, 'while the second is not durable').to.equal(0);
    follower.finishWrites();
    follower.finishReads();

    expect(follower.fatal).to.equal(undefined);
    expect(follower.replica.appliedIndex).to.equal(20);
  });
});

describe('node: a snapshot for which the heap has no room', () => {
  it('stops the replica once it is durable, with an error after which the daemon starts again', () => {
    const follower = new Follower();
    follower.isHeapFull = true;
    follower.send(10);
    follower.finishWrites();
    expect(follower.fatal).to.equal(undefined);

    follower.finishReads();

    expect(follower.fatal).to.have.property('code', 'heap_full');
  });
});

describe('node: a snapshot whose chunks arrive together', () => {
  it('is saved chunk by chunk, and none has to come again', () => {
    const follower = new Follower();

    follower.send(100, 200);
    for (let i = 0; i < 100; i++) follower.finishWrites();
    for (let i = 0; i < 100; i++) follower.finishReads();

    expect(follower.replica.appliedIndex).to.equal(100);
  });
});

describe('node: a snapshot that is read back when the leader is lost', () => {
  it('has the follower let others campaign first, because a leader serves only once it has the state', () => {
    const follower = new Follower();
    follower.send(10);
    follower.finishWrites();
    const pass = (ticks: number): void => {
      for (let i = 0; i < ticks; i++) {
        follower.replica.tick();
        follower.work();
      }
    };

    // Two election timeouts, in which any other voter campaigns.
    pass(99);
    expect(follower.replica.raft.role).to.equal('follower');

    pass(50);
    expect(follower.replica.raft.role, 'no one else has').to.equal('precandidate');
  });
});

describe('node: an entry that is committed while a snapshot is read back', () => {
  it('is applied after it, and its events are kept for watchers that come later', () => {
    const follower = new Follower();
    follower.send(10);
    follower.finishWrites();
    follower.sendAfter(10);
    follower.finishWrites();
    expect(follower.replica.appliedIndex).to.equal(0);

    follower.finishReads();

    expect(follower.replica.appliedIndex).to.equal(11);
    const events = follower.replica.events.after(0).map(({ kind, index }) => `${kind} ${index}`);
    expect(events).to.deep.equal(['gap 10', 'key 11']);
  });
});
