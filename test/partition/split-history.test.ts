import { expect } from 'chai';
import type { NodeId } from '../../src/core/ids.ts';
import { SplitHistory } from '../../src/partition/split-history.ts';
import type { SplitClass } from '../../src/partition/classify.ts';
import { emptyPart, type HealReport } from '../../src/partition/heal/heal-report.ts';
import { nodes, advert } from '../support/partition.ts';

const [n1, n2, n3] = nodes(3) as [NodeId, NodeId, NodeId];

describe('partition: the record of splits', () => {
  it('records a split from the first lost link to its report', () => {
    const history = new SplitHistory(7);
    history.note({ kind: 'commit', node: n1, index: 1 }, 900);
    history.begin(1000);
    history.note({ kind: 'edge', node: n1, peer: n3, heard: false }, 1000);
    history.classified('node-loss', [[n1, n2], [n3]], 1400);
    history.classified('complete', [[n1], [n2, n3]], 1900);
    history.classified('partial', [[n1, n2, n3]], 2000);
    history.end(3000);
    history.note({ kind: 'commit', node: n1, index: 2 }, 3100);

    expect(history.splits).to.deep.equal([
      {
        id: '7-1',
        startMs: 1000,
        detectedMs: 400,
        class: 'complete',
        sides: [[n1], [n2, n3]],
        endMs: 3000,
        before: undefined,
        writesPausedMs: 0,
        report: undefined,
        happenings: [{ kind: 'edge', node: n1, peer: n3, heard: false, atMs: 1000 }],
        omitted: 0,
      },
    ]);
  });

  it('keeps the class and the sides of a lost node whose links come back one by one', () => {
    const history = new SplitHistory(1);
    history.begin(0);
    history.classified('node-loss', [[n1, n2], [n3]], 400);

    history.classified('simplex', [[n1, n2, n3]], 9000);
    history.classified('partial', [[n1, n2, n3]], 9400);

    expect(history.open).to.deep.include({ class: 'node-loss', sides: [[n1, n2], [n3]] });
  });

  it('takes the new class if a lost node has been back for 10 s without all of its links', () => {
    const history = new SplitHistory(1);
    history.begin(0);
    history.classified('node-loss', [[n1, n2], [n3]], 400);
    history.classified('partial', [[n1, n2, n3]], 9000);

    history.classified('partial', [[n1, n2, n3]], 18_999);
    expect(history.open?.class).to.equal('node-loss');
    history.classified('partial', [[n1, n2, n3]], 19_000);

    expect(history.open).to.deep.include({ class: 'partial', sides: [[n1, n2, n3]] });
  });

  it('keeps the class of a lost node during a long heal, and when it is lost again', () => {
    const history = new SplitHistory(1);
    history.begin(0);
    history.classified('node-loss', [[n1, n2], [n3]], 400);
    history.classified('partial', [[n1, n2, n3]], 9000);

    history.unclassified();
    history.classified('node-loss', [[n1, n2], [n3]], 31_000);
    history.classified('node-loss', [[n1, n2], [n3]], 60_000);

    expect(history.open).to.deep.include({ class: 'node-loss', sides: [[n1, n2], [n3]] });
  });

  it('does not count the time in which all links worked towards the 10 s', () => {
    const history = new SplitHistory(1);
    history.begin(0);
    history.classified('node-loss', [[n1, n2], [n3]], 400);
    history.classified('partial', [[n1, n2, n3]], 9000);

    history.unclassified();
    history.classified('partial', [[n1, n2, n3]], 30_000);

    expect(history.open).to.deep.include({ class: 'node-loss', sides: [[n1, n2], [n3]] });
  });

  it('takes the class and the sides of a lost node whose links were missed one by one', () => {
    const history = new SplitHistory(1);
    history.begin(0);

    history.classified('partial', [[n1, n2, n3]], 400);
    history.classified('partial', [[n1, n2, n3]], 2000);
    history.classified('node-loss', [[n1, n2], [n3]], 2400);

    expect(history.open).to.deep.include({ class: 'node-loss', sides: [[n1, n2], [n3]] });
  });

  it('keeps the sides that have lasted longest, until more sides have lasted for 10 s', () => {
    const history = new SplitHistory(1);
    history.begin(0);
    for (const atMs of [400, 60_000]) history.classified('node-loss', [[n1, n2], [n3]], atMs);

    for (const atMs of [61_000, 70_999]) history.classified('node-loss', [[n1], [n2], [n3]], atMs);
    expect(history.open?.sides).to.have.length(2);
    history.classified('node-loss', [[n1], [n2], [n3]], 71_000);

    expect(history.open?.sides).to.have.length(3);
  });

  it('keeps no record of a refuted suspicion', () => {
    const history = new SplitHistory(1);
    history.begin(0);
    history.dismiss();
    expect(history.splits).to.deep.equal([]);
    history.begin(5);
    history.classified('partial', [[n1, n2, n3]], 10);
    history.dismiss();
    expect(history.splits).to.have.length(1);
  });

  it('is bounded: 100 splits, 2000 happenings of each', () => {
    const history = new SplitHistory(1);
    for (let i = 0; i < 120; i++) {
      history.begin(i);
      for (let k = 0; k < (i === 20 ? 2005 : 1); k++) history.note({ kind: 'commit', node: n1, index: k }, i);
      history.classified('partial', [[n1, n2, n3]], i);
      history.end(i);
    }
    expect(history.splits).to.have.length(100);
    expect(history.splits[0]?.id).to.equal('1-21');
    expect(history.splits[0]).to.include({ omitted: 5 });
    expect(history.splits[0]?.happenings).to.have.length(2000);
  });
});

const reportOf = (fields: Partial<HealReport>): HealReport => ({
  ...emptyPart,
  id: '9-1',
  start: 0,
  detectedMs: 0,
  healedMs: 3000,
  class: 'none',
  sides: [],
  leaderBefore: n1,
  leaderAfter: n1,
  termBefore: 1,
  termAfter: 1,
  reElected: false,
  durationMs: 200,
  notes: [],
  ...fields,
});

function withLostNode(): SplitHistory {
  const history = new SplitHistory(1);
  history.begin(0);
  history.classified('node-loss', [[n1, n2], [n3]], 400);
  return history;
}

describe('partition: a record and its report', () => {
  it("takes the leader's class and sides", () => {
    const history = withLostNode();
    const told = reportOf({ class: 'simplex', sides: [[n3], [n1, n2]] });

    expect(history.reported(told, 3000)).to.equal(told);

    expect(history.splits[0]).to.deep.include({ class: 'simplex', sides: told.sides, endMs: 3000, report: told });
    expect([history.open, history.unreported]).to.deep.equal([undefined, undefined]);
  });

  it('names the earlier leader if this node has seen the split begin before the leader did', () => {
    const history = withLostNode();
    history.beganBy({ leadership: { leader: n2, term: 5 }, pausedMs: 0 }, n1);
    history.beganBy({ leadership: { leader: n3, term: 4 }, pausedMs: 0 }, n1);

    const kept = history.reported(reportOf({ termBefore: 5, termAfter: 5 }), 3000);

    expect(kept).to.include({ leaderBefore: n3, termBefore: 4, leaderAfter: n1, termAfter: 5, reElected: true });
  });

  it('gives its own class and sides to the report of a leader that saw no split', () => {
    const history = withLostNode();

    const kept = history.reported(reportOf({}), 3000);

    expect(kept).to.deep.include({ class: 'node-loss', sides: [[n1, n2], [n3]], detectedMs: 400, durationMs: 200 });
    expect(history.splits[0]).to.include({ class: 'node-loss', report: kept });
  });

  it('keeps nothing of a loss that never had a class, and passes on only a report that has one', () => {
    const told = [reportOf({}), reportOf({ class: 'partial' })];

    const kept = told.map((report) => {
      const history = new SplitHistory(1);
      history.begin(0);
      return [history.reported(report, 500), history.splits.length, history.open];
    });

    expect(kept).to.deep.equal([
      [undefined, 0, undefined],
      [told[1], 0, undefined],
    ]);
  });

  it('adds a report to a record that it has closed within the last ten seconds', () => {
    const hasReport = (afterMs: number): boolean => {
      const history = withLostNode();
      history.end(3000);
      expect(history.unreported?.id).to.equal('1-1');
      history.reported(reportOf({ class: 'node-loss' }), 3000 + afterMs);
      expect(history.splits[0]?.endMs).to.equal(3000);
      return history.splits[0]?.report !== undefined;
    };

    expect([10_000, 10_001].map(hasReport)).to.deep.equal([true, false]);
  });

  it('lists a split only once it has a class, and numbers only those', () => {
    const history = new SplitHistory(1);
    history.begin(0);
    expect(history.splits).to.deep.equal([]);
    history.dismiss();
    expect(history.open).to.equal(undefined);
    history.classified('partial', [[n1, n2, n3]], 5);

    history.begin(10);
    history.classified('partial', [[n1, n2, n3]], 20);
    history.dismiss();

    expect(history.splits.map(({ id }) => id)).to.deep.equal(['1-1']);
    expect(history.open?.id).to.equal('1-1');
  });

  it('takes a worse class', () => {
    const history = new SplitHistory(1);
    history.begin(0);
    const sides = [[n1, n2], [n3]];
    let milder: SplitClass = 'none';

    for (const kind of ['node-loss', 'partial', 'simplex', 'complete', 'flapping'] as const) {
      history.classified(kind, sides, 10);
      history.classified(milder, sides, 10);
      expect(history.open?.class).to.equal(kind);
      milder = kind;
    }
  });

  it('calls a split one-way if the lost node has sent adverts meanwhile, and has nothing to heal', () => {
    const classAfter = (seq: number, more: Parameters<typeof advert>[3], kind: 'node-loss' | 'complete' | 'flapping' = 'node-loss') => {
      const history = withLostNode();
      history.classified(kind, [[n1, n2], [n3]], 500);
      history.onReturn(advert(n3, seq, [n1, n2, n3], more), advert(n3, 10, [n1, n2, n3]));
      return history.open?.class;
    };

    expect([classAfter(13, {}), classAfter(13, {}, 'complete'), classAfter(13, {}, 'flapping')]).to.deep.equal([
      'simplex',
      'simplex',
      'flapping',
    ]);
    expect(classAfter(12, {}), 'it was paused').to.equal('node-loss');
    expect(classAfter(13, { boot: 2 }), 'it has restarted').to.equal('node-loss');
    expect(classAfter(13, { healing: true }), 'it has lost links too').to.equal('node-loss');
  });

  it('forgets the views of a split with the next one', () => {
    const history = withLostNode();
    history.end(2000);

    history.begin(30_000);
    history.classified('partial', [[n1, n2, n3]], 30_400);

    expect(history.splits.map((split) => split.class)).to.deep.equal(['node-loss', 'partial']);
  });

  it('keeps its main view among many others', () => {
    const history = withLostNode();
    history.classified('node-loss', [[n1, n2], [n3]], 5000);

    for (const node of nodes(50)) history.classified('node-loss', [[n1], [node]], 6000);

    expect(history.open?.sides).to.deep.equal([[n1, n2], [n3]]);
  });

  it('notes each link that an advert has lost or regained', () => {
    const history = withLostNode();

    history.noteEdges(advert(n1, 1, [n1, n2]), [n1, n2], 500);
    history.noteEdges(advert(n1, 2, [n1, n3]), [n1, n2], 600);

    expect(history.open?.happenings).to.deep.equal([
      { kind: 'edge', node: n1, peer: n2, heard: false, atMs: 600 },
      { kind: 'edge', node: n1, peer: n3, heard: true, atMs: 600 },
    ]);
  });
});
