import { expect } from 'chai';
import { taskId } from '../../src/core/ids.ts';
import { TaskMaker } from '../../src/state/task-maker.ts';
import { KeyLines } from '../../src/tasks/key-lines.ts';
import { newQueue } from '../../src/tasks/queues.ts';
import { schedule } from '../../src/tasks/scheduler.ts';
import type { StoredTask } from '../../src/tasks/stored-task.ts';
import { textHash } from '../../src/tasks/text-hash.ts';
import { a1 } from '../support/state/log.ts';
import { work, WorkLog } from '../support/state/work-log.ts';

const taskOf = (index: number, kinds: number, key = 'k'): StoredTask =>
  new TaskMaker({ index, ts: 0 }).make(work(`t${index}`, { key, type: `${1000 + (index % kinds)}` }), newQueue('default'));

describe('the line of a key @slow', () => {
  it('offers the first ready task of the first 64 kinds, however tasks come and go', () => {
    const offered = new Set<StoredTask>();
    const ready = new Set<StoredTask>();
    const lines = new KeyLines({ add: (task) => void offered.add(task), remove: (task) => void offered.delete(task) });
    const tasks = Array.from({ length: 180 }, (_, k) => taskOf(k, 90));
    const holder = taskOf(999, 1);
    for (let step = 0; step < 1500; step++) {
      const task = tasks[textHash(`${step}`) % tasks.length] ?? holder;
      if (!ready.delete(task)) ready.add(task);
      lines.setReady(task, ready.has(task));
      const isHeld = step % 100 >= 95;
      if (step % 100 === 95 || step % 100 === 0) lines.setHeld(holder, isHeld);
      if (step % 100 < 5 && offered.size === 0) continue;
      lines.offerFreed();
      const firsts = new Map(tasks.toReversed().flatMap((each) => (ready.has(each) ? [[each.type, each.id] as const] : [])));
      const expected = [...firsts.keys()].toSorted().slice(0, isHeld ? 0 : 64);
      expect(
        [...offered]
          .map(({ id }) => id)
          .toSorted()
          .join(),
      ).to.equal(
        expected
          .map((type) => `${firsts.get(type)}`)
          .toSorted()
          .join(),
      );
    }
  });

  it('is offered when the lanes are read, and only some keys at a time, if many kinds wait for it', () => {
    let offered = 0;
    const lines = new KeyLines({ add: () => offered++, remove: () => offered-- });
    const holders = Array.from({ length: 50 }, (_, k) => taskOf(k, 1, `k${k}`));
    for (const holder of holders) lines.setHeld(holder, true);
    for (let k = 0; k < 50 * 64; k++) lines.setReady(taskOf(100 + k, 64, `k${k >> 6}`), true);

    const counts = [() => holders.map((holder) => lines.setHeld(holder, false)), () => lines.offerFreed(), () => lines.offerFreed()].map(
      (step) => {
        step();
        return offered / 64;
      },
    );

    expect(counts).to.deep.equal([0, 32, 50]);
  });

  it('costs the scheduler a limited number of skips while its assignment is in flight, and hides no plain task', () => {
    const log = new WorkLog();
    for (let k = 0; k < 320 * 64; k++) log.submit(`t${k}`, { key: `k${k >> 6}`, type: `y${k % 64}` });
    log.submit('plain');
    const inFlight = new Map(Array.from({ length: 320 }, (_, k) => [taskId(`t${64 * k}`), a1]));
    let seen = 0;
    const has = inFlight.has.bind(inFlight);
    inFlight.has = (id) => ++seen > 0 && has(id);

    const chosen = schedule(log.state, new Map([[a1, { slots: 10, types: undefined }]]), log.ts, inFlight, 10);

    expect(chosen.map(({ task }) => task)).to.deep.equal(['plain']);
    expect(seen).to.be.below(17_000);
  });

  it('compares a task with few others when it is added', () => {
    const lines = new KeyLines({ add: () => {}, remove: () => {} });
    let reads = 0;
    for (let k = 500; k > 0; k--) {
      const task = taskOf(k, 1000);
      const { signature } = task;
      Object.defineProperty(task, 'signature', { get: () => (++reads > 0 ? signature : '') });
      lines.setLive(task, true);
      lines.setReady(task, true);
    }
    expect(reads / 500).to.be.below(100);
  });
});
