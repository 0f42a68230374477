import { expect } from 'chai';
import type { Entry } from '../../src/raft/messages.ts';
import { Applier } from '../../src/replica/applier.ts';
import { GuardedLog } from '../../src/replica/guarded/guarded-log.ts';
import { ClusterState } from '../../src/state/state.ts';
import type { StateEvent } from '../../src/tasks/events.ts';
import { encodeEntry, encodeSessionCommand } from '../../src/wire/commands.ts';
import { contextOf } from './support.ts';

const command = (key: string): Uint8Array =>
  encodeSessionCommand({
    session: 0,
    seq: 0,
    acked: 0,
    idempotencyKey: undefined,
    command: { op: 'PutKey', key, value: '', ifVersion: undefined },
  });

/** An applier and its output. Deferred jobs wait until `runNext`. */
class Bench {
  readonly jobs: (() => void)[] = [];
  readonly inForce: number[] = [];
  readonly reached: number[] = [];
  readonly entries: number[] = [];
  readonly events: StateEvent[] = [];
  /** How long each entry takes to apply. */
  entryMs = 0;
  readonly #context = contextOf({
    clock: { monotonicMs: () => this.entryMs * this.entries.length, unixMs: () => 1e12 },
    defer: (job) => this.jobs.push(job),
    onConfiguration: (index) => this.inForce.push(index),
  });
  readonly applier = new Applier(
    { ...this.#context, guarded: new GuardedLog(this.#context) },
    {
      onCommand() {},
      onGuarded() {},
      onConfiguration: (index) => this.reached.push(index),
      onEntry: ({ index }) => this.entries.push(index),
      onApplied: (events) => this.events.push(...events),
    },
    new ClusterState(),
    { index: 0, term: 0 },
  );
  #index = 0;

  /** The next entry of the log. */
  entry(kind: Entry['kind'], count: number): Entry {
    const data =
      kind === 'command'
        ? encodeEntry(
            1,
            Array.from({ length: count }, (_, i) => command(`${this.#index}.${i}`)),
          )
        : new Uint8Array();
    this.#index += count;
    return { term: 1, index: this.#index, count, kind, data };
  }

  runNext(): void {
    this.jobs.shift()?.();
  }
}

describe('node: applier', () => {
  it('ends a slice after 20 ms, however few commands it had', () => {
    const bench = new Bench();
    bench.entryMs = 8;

    bench.applier.take(Array.from({ length: 10 }, () => bench.entry('command', 1)));

    expect(bench.applier.index).to.equal(3);
    bench.runNext();
    expect(bench.applier.index).to.equal(6);
  });

  it('applies what is committed at once, and a great deal of it in slices', () => {
    const bench = new Bench();

    bench.applier.take([bench.entry('command', 10)]);
    expect([bench.applier.index, bench.applier.isUpToDate, bench.jobs.length]).to.deep.equal([10, true, 0]);
    bench.applier.take(Array.from({ length: 10 }, () => bench.entry('command', 400)));

    expect([bench.applier.index, bench.applier.isUpToDate]).to.deep.equal([1210, false]);
    bench.runNext();
    expect(bench.applier.index).to.equal(2410);
    while (bench.jobs.length > 0) bench.runNext();
    expect([bench.applier.index, bench.applier.isUpToDate]).to.deep.equal([4010, true]);
    expect(bench.events.length).to.equal(4010);
    expect(bench.applier.state.keys.size).to.equal(4010);
  });

  it('counts the changes that a command makes, not only the commands', () => {
    const bench = new Bench();
    const changes = Array.from({ length: 128 }, (_, i) => ({ key: `k${i}`, value: '', delete: false, ifVersion: undefined }));
    const transaction = { session: 0, seq: 0, acked: 0, idempotencyKey: undefined, command: { op: 'TransactKeys', changes } } as const;
    const data = encodeEntry(1, [encodeSessionCommand(transaction)]);

    bench.applier.take(Array.from({ length: 10 }, (_, i) => ({ term: 1, index: i + 1, count: 1, kind: 'command', data })));

    expect(bench.applier.index).to.equal(8);
    bench.runNext();
    expect(bench.applier.index).to.equal(10);
  });

  it('keeps the order when more is committed while some waits', () => {
    const bench = new Bench();

    bench.applier.take([bench.entry('command', 1000), bench.entry('command', 1000)]);
    bench.applier.take([bench.entry('command', 1)]);
    while (bench.jobs.length > 0) bench.runNext();

    expect(bench.entries).to.deep.equal([1000, 2000, 2001]);
  });

  it('puts a configuration in force at once, though the entries before it wait: an election must not use an older one', () => {
    const bench = new Bench();

    bench.applier.take([bench.entry('command', 1000), bench.entry('command', 1000), bench.entry('configuration', 1)]);

    expect([bench.inForce, bench.reached]).to.deep.equal([[2001], []]);
    while (bench.jobs.length > 0) bench.runNext();
    expect([bench.inForce, bench.reached]).to.deep.equal([[2001], [2001]]);
  });

  it('waits for a snapshot that takes the place of the state, then goes on after it', () => {
    const bench = new Bench();
    bench.applier.take([bench.entry('command', 1000), bench.entry('command', 1000)]);
    const covered = bench.entry('command', 500);

    bench.applier.hold();
    bench.applier.take([bench.entry('command', 5)]);
    while (bench.jobs.length > 0) bench.runNext();
    expect(bench.applier.index).to.equal(1000);
    const installed = new ClusterState();
    let replacedAt = 0;
    bench.applier.replace(installed, { index: covered.index, term: 1 }, () => (replacedAt = bench.applier.index));

    expect([replacedAt, bench.applier.index]).to.deep.equal([2500, 2505]);
    expect(bench.applier.state).to.equal(installed);
    expect(installed.keys.size).to.equal(5);
  });

  it('goes on after a snapshot although it was to stop at an index of the state before', () => {
    const bench = new Bench();
    const covered = bench.entry('command', 500);

    bench.applier.hold();
    bench.applier.stopAt(0);
    bench.applier.take([bench.entry('command', 5)]);
    bench.applier.replace(new ClusterState(), { index: covered.index, term: 1 }, () => {});

    expect(bench.applier.index).to.equal(505);
  });

  it('stops at an index, and goes on from there with another state', () => {
    const bench = new Bench();
    const first = bench.entry('command', 1000);
    const second = bench.entry('command', 1000);

    bench.applier.stopAt(0);
    bench.applier.take([first]);
    const before = bench.applier.index;
    bench.applier.stopAt(first.index);
    bench.applier.take([second, bench.entry('command', 5)]);
    const between = [bench.applier.index, bench.jobs.length];
    const another = new ClusterState();
    bench.applier.exchange(another);
    while (bench.jobs.length > 0) bench.runNext();

    expect([before, between]).to.deep.equal([0, [1000, 0]]);
    expect([bench.applier.index, bench.applier.state, another.keys.size]).to.deep.equal([2005, another, 1005]);
  });
});
