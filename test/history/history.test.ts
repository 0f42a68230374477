import { expect } from 'chai';
import { nodeId, taskId } from '../../src/core/ids.ts';
import { deleting, historyKey } from '../../src/history/keys.ts';
import { Archive, Keeper } from './support.ts';

const n1 = nodeId('n1');
const n2 = nodeId('n2');

/** A node that has written so many ends. */
function written(count: number, options?: ConstructorParameters<typeof Keeper>[2]) {
  const archive = new Archive();
  const node = new Keeper(archive, n1, options);
  const ids = archive.end(count);
  archive.pass();
  node.gets = 0;
  return { archive, node, ids, log: archive.log };
}

describe('history: reads', () => {
  it('has no database before the first record', () => {
    const { node } = written(0);

    expect(node.list()).to.deep.equal({ ids: [], gaps: [], cursor: undefined });
    expect(node.disk.contents).to.deep.equal([]);
  });

  it('sees records that are not written yet', () => {
    const { archive, node, ids } = written(30);

    const later = archive.end(2);

    expect(node.list().ids).to.deep.equal([...ids, ...later]);
    expect(node.has('t31')).to.equal(true);
    expect(node.hasOnDisk('t31')).to.equal(false);
  });

  it('reads one block for an id and none for an unknown one, also after a start', () => {
    const { archive, node: before } = written(100);
    const node = new Keeper(archive, n1, { disk: before.disk });
    archive.pass();
    node.gets = 0;

    expect(['t0', 't50', 't99', 't100'].map((id) => node.has(id))).to.deep.equal([true, true, true, false]);
    expect(node.gets).to.equal(3);
  });

  it('skips the blocks without the state, queue or time that is asked for', () => {
    const { archive, node, log } = written(100);
    log.must({ op: 'PutQueue', queue: 'rare', patch: '{}', paused: undefined, who: undefined, reason: undefined });
    const rare = archive.end(1, 'rare');
    archive.pass();
    node.gets = 0;

    expect([{ queue: 'rare' }, { since: log.ts }, { state: ['dead'] as const }].map((scan) => node.list(scan).ids)).to.deep.equal([
      rare,
      rare,
      [],
    ]);
    expect(node.gets).to.equal(2);
  });

  it('joins records that come one by one into few blocks', () => {
    const { archive, node } = written(0, { blockBytes: 100_000, checkMs: Infinity });
    for (let i = 0; i < 24; i++) {
      archive.end(1);
      archive.pass();
    }
    node.gets = 0;

    expect(node.list().ids).to.have.length(24);
    expect(node.gets).to.equal(2);
  });

  it('ends a page that has examined too much with a cursor', () => {
    const { node } = written(100);

    const { ids, cursor } = node.list({ search: 'T99', maxExamined: 100 });

    expect(ids).to.deep.equal([]);
    expect(cursor).to.be.within(1, 30);
    expect(node.list({ search: 'T99', cursor }).ids).to.deep.equal(['t99']);
  });

  it('marks an end whose retry is many blocks later', () => {
    const { archive, node, log } = written(50);
    log.must({ op: 'RetryTask', task: taskId('t7') });
    log.must({ op: 'CancelTask', task: taskId('t7') });
    archive.deliver();
    archive.pass();

    expect(node.list({ prefix: 't7' }).ids).to.deep.equal(['t7*', 't7']);
  });
});

describe('history: gaps', () => {
  it('reports a lost block with its times, and copies it from a peer', () => {
    const { archive, node, ids, log } = written(40);
    const { history: peer } = new Keeper(archive, n2);
    archive.pass();
    archive.running.delete(n2);
    node.engine.write([deleting(historyKey('summaries', 1))], () => {});
    archive.pass();

    const { ids: left, gaps } = node.list();
    const { from = 0, to = 0, lastTs } = gaps[0] ?? {};
    archive.running.set(n2, peer);
    archive.pass();

    expect(left).to.deep.equal(ids.toSpliced(from, to - from));
    expect(lastTs).to.equal(log.ts - 1000 * (40 - to));
    expect(node.list()).to.deep.include({ ids, gaps: [] });
  });

  it('finds a lost block without a read', () => {
    const { archive, node } = written(40, { checkMs: 5000 });
    node.engine.write([deleting(historyKey('large', 1))], () => {});

    archive.pass(5000);

    expect(node.history.status().gaps).to.have.length(1);
  });

  it('loses nothing with a part of its index, and makes that again', () => {
    const { archive, node, ids } = written(50);
    node.engine.write([deleting(historyKey('index', 0, 1))], () => {});

    expect(ids.filter((id) => node.has(id))).to.deep.equal(ids);
    node.gets = 0;
    expect(ids.filter((id) => node.has(`${id}x`))).to.deep.equal([]);
    expect(node.gets).to.equal(0);
    expect(archive.finish(node.history.coverage()).gaps).to.deep.equal([]);
  });

  it('drops records as a gap while its disk is short and too many wait', () => {
    const { archive, node } = written(1, { maxWaitingBytes: 2000 });
    node.space.isShort = true;

    archive.end(20);
    archive.pass();

    const { ids, gaps } = node.list();
    expect(node.hasOnDisk('t1')).to.equal(false);
    expect(gaps).to.containSubset([{ from: ids.length, to: 21 }]);
  });

  it('uses no database of another cluster', () => {
    const { archive, node } = written(20);

    const other = new Keeper(archive, n1, { disk: node.disk, clusterId: 'other' });

    expect(other.list()).to.deep.nested.include({ ids: [], 'gaps[0].from': 0, 'gaps[0].to': 20 });
  });

  it('uses no database of another log', () => {
    const archive = new Archive();
    const node = new Keeper(archive, n1, { disk: written(20).node.disk });
    archive.log.later(60_000);

    const ids = archive.end(3);
    archive.pass();

    expect(node.list({ since: archive.log.ts - 3000 })).to.deep.include({ ids, gaps: [] });
  });

  it('names the voter that needs a leaving node, until it has copied the records', () => {
    const { archive, node } = written(200, { copiedBytesPerSecond: 20_000 });
    const { history } = new Keeper(archive, n2);
    const dependent = () => archive.finish(node.history.dependentOn(n1, n1, [n2]));

    expect(dependent()).to.equal(n2);
    expect(archive.finish(history.holderOf([{ from: 0, to: 1 }]))).to.equal(n1);
    archive.pass(5000);
    expect(dependent()).to.equal(undefined);
  });
});

describe('history: retention and erasure', () => {
  it('keeps the newest records within its quota, and says that it has cut', () => {
    const { node, ids } = written(200, { maxBytes: 10_000 });

    const listed = node.list();
    const { bytes, cutTs, largestQueue } = node.history.status();

    expect(listed).to.deep.include({ ids: ids.slice(-listed.ids.length), gaps: [] });
    expect(bytes).to.be.within(5000, 10_000);
    expect([typeof cutTs, largestQueue, node.hasOnDisk('t0')]).to.deep.equal(['number', 'default', false]);
  });

  for (const [whose, first, second] of [
    ['its own', 1e6, 10_000],
    ["its peer's", 10_000, 1e6],
  ] as const)
    it(`has no gap on a new disk where ${whose} quota has cut`, () => {
      const { archive, ids } = written(200, { maxBytes: first });
      const node = new Keeper(archive, n2, { maxBytes: second });

      archive.pass();

      const listed = node.list();
      expect(listed.ids.length).to.be.within(30, 100);
      expect(listed).to.deep.include({ ids: ids.slice(-listed.ids.length), gaps: [] });
    });

  it('yields to the log, but for its newest records', () => {
    const { archive, node } = written(200, { sparedBytes: 10_000 });

    Object.assign(node.space, { freeBytes: 1_500_000, neededBytes: 1_000_000 });
    archive.pass(10_000);

    expect(node.history.status().bytes).to.be.within(7000, 10_000);
  });

  it("hides old records by the clock, and deletes them by the log's time", () => {
    const { archive, node, ids, log } = written(30, { overdueMs: 0 });

    log.later(log.state.history.keepMs - 5000);
    archive.pass();
    expect(node.list().ids).to.deep.equal(ids.slice(-5));
    expect(node.hasOnDisk('t0')).to.equal(true);

    log.tick();
    archive.pass();
    expect(ids.filter((id) => node.hasOnDisk(id))).to.deep.equal(ids.slice(-5));
    expect(node.history.status()).to.deep.include({ cutTs: undefined, gaps: [] });
  });

  it('removes erased records from its disk, also if it was down at the time', () => {
    const { archive, node: before, ids, log } = written(50);
    log.must({ op: 'EraseTasks', ids: ids.slice(10, 40).map((id) => ({ task: taskId(id) })) });
    log.must({ op: 'PutHistory', keepMs: undefined, floorTs: log.ts - 47_000 });
    const node = new Keeper(archive, n1, { disk: before.disk });

    archive.pass();

    const left = [...ids.slice(3, 10), ...ids.slice(40)];
    expect(node.list()).to.deep.include({ ids: left, gaps: [] });
    expect(ids.filter((id) => node.hasOnDisk(id))).to.deep.equal(left);
    expect(node.history.status().isErasing).to.equal(false);
  });
});
