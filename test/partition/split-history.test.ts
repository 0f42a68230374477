import { expect } from 'chai';
import type { NodeId } from '../../src/core/ids.ts';
import { SplitHistory } from '../../src/partition/split-history.ts';
import { nodes } from './support.ts';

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

    history.persists('partial', 18_999);
    expect(history.open?.class).to.equal('node-loss');
    history.persists('partial', 19_000);

    expect(history.open).to.deep.include({ class: 'partial', sides: [[n1, n2, n3]] });
  });

  it('keeps the class of a lost node during a long heal, and when it is lost again', () => {
    const history = new SplitHistory(1);
    history.begin(0);
    history.classified('node-loss', [[n1, n2], [n3]], 400);
    history.classified('partial', [[n1, n2, n3]], 9000);

    history.persists('none', 30_000);
    history.classified('node-loss', [[n1, n2], [n3]], 31_000);
    history.persists('node-loss', 60_000);

    expect(history.open).to.deep.include({ class: 'node-loss', sides: [[n1, n2], [n3]] });
  });

  it('does not count the time in which all links worked towards the 10 s', () => {
    const history = new SplitHistory(1);
    history.begin(0);
    history.classified('node-loss', [[n1, n2], [n3]], 400);
    history.classified('partial', [[n1, n2, n3]], 9000);

    history.persists('none', 10_000);
    history.persists('partial', 30_000);

    expect(history.open).to.deep.include({ class: 'node-loss', sides: [[n1, n2], [n3]] });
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

  it('is bounded: 100 splits, 2000 happenings of each @slow', () => {
    const history = new SplitHistory(1);
    for (let i = 0; i < 120; i++) {
      history.begin(i);
      for (let k = 0; k < 2005; k++) history.note({ kind: 'commit', node: n1, index: k }, i);
      history.classified('partial', [[n1, n2, n3]], i);
      history.end(i);
    }
    expect(history.splits).to.have.length(100);
    expect(history.splits[0]?.id).to.equal('1-21');
    expect(history.splits[0]).to.include({ omitted: 5 });
    expect(history.splits[0]?.happenings).to.have.length(2000);
  });
});
