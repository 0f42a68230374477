import { expect } from 'chai';
import { contradictionIn, inView, isNewer, regressionOf, withVote } from '../../../src/byzantine/agreement/statement.ts';
import { statement, vote, x, y } from '../../support/votes/byzantine.ts';

describe('byzantine: statements', () => {
  it('freezes the votes of a view when it is left', () => {
    const voted = withVote(withVote(statement(), 0, x), 1, x);

    const left = inView(voted, 3);

    expect(left).to.include({ view: 3, viewChange: 3, proposed: undefined });
    expect(left.frozen).to.deep.equal([vote(0, x), vote(0, x), undefined, undefined]);
    expect(left.current).to.deep.equal([undefined, undefined, undefined, undefined]);
  });

  it('remembers the last vote for another value, of the first two phases', () => {
    const first = inView(statement({ current: [x, x, x, x] }), 1);

    const second = inView({ ...first, current: [y, y, y, y] }, 2);

    expect(second.frozen).to.deep.equal([vote(1, y), vote(1, y), vote(1, y), vote(1, y)]);
    expect(second.previous).to.deep.equal([vote(0, x), vote(0, x)]);
  });

  it('keeps the older vote for another value when the same value is voted for again', () => {
    const two = inView({ ...inView(statement({ current: [x, x, undefined, undefined] }), 1), current: [y, y, undefined, undefined] }, 2);

    const three = inView({ ...two, current: [y, undefined, undefined, undefined] }, 3);

    expect(three.frozen.slice(0, 2)).to.deep.equal([vote(2, y), vote(1, y)]);
    expect(three.previous).to.deep.equal([vote(0, x), vote(0, x)]);
  });

  it('keeps asking for a higher view than the one it enters', () => {
    expect(inView(statement({ viewChange: 7 }), 5).viewChange).to.equal(7);
  });

  it('is ordered by boot, then by revision', () => {
    expect(isNewer({ boot: 1, revision: 0 }, undefined)).to.equal(true);
    expect(isNewer({ boot: 1, revision: 2 }, { boot: 1, revision: 1 })).to.equal(true);
    expect(isNewer({ boot: 2, revision: 0 }, { boot: 1, revision: 9 })).to.equal(true);
    expect(isNewer({ boot: 1, revision: 1 }, { boot: 1, revision: 1 })).to.equal(false);
    expect(isNewer({ boot: 1, revision: 9 }, { boot: 2, revision: 0 })).to.equal(false);
  });
});

describe('byzantine: statements that no honest member makes', () => {
  const none = undefined;
  const table = [
    ['it requests a view below its own', statement({ view: 2, viewChange: 1 })],
    ['a frozen vote is not older than its view', statement({ view: 2, frozen: [none, none, none, vote(2, x)] })],
    ['a previous vote is not older than the frozen vote', statement({ view: 2, previous: [vote(0, x), none] })],
    [
      'a previous vote is not older than the frozen vote',
      statement({ view: 3, frozen: [vote(1, x), none, none, none], previous: [vote(1, y), none] }),
    ],
    [
      'a previous vote has the same value as the frozen vote',
      statement({ view: 3, frozen: [none, vote(1, x), none, none], previous: [none, vote(0, x)] }),
    ],
    ['it proposes a value but is not the leader', statement({ view: 2, proposed: x })],
  ] as const;
  for (const [why, made] of table) it(why, () => expect(contradictionIn(made, false)).to.equal(why));

  it('proposing in view 0', () => {
    expect(contradictionIn(statement({ proposed: x }), true)).to.equal('it proposes a value but is not the leader');
  });

  it('an honest one passes, also when it proposes as the leader', () => {
    const made = statement({
      view: 3,
      frozen: [vote(2, y), vote(1, y), vote(0, x), none],
      previous: [vote(0, x), none],
      current: [y, none, none, none],
      proposed: y,
    });

    expect(contradictionIn(made, true)).to.equal(undefined);
  });

  const before = statement({
    view: 2,
    viewChange: 3,
    frozen: [vote(1, y), none, none, none],
    previous: [vote(0, x), none],
    current: [y, none, none, none],
    proposed: y,
    decided: y,
  });
  const regressions = [
    ['its view went backwards', { ...before, view: 1 }],
    ['its view went backwards', { ...before, viewChange: 2 }],
    ['a decision changed', { ...before, decided: none }],
    ['a decision changed', { ...before, decided: x }],
    ['a proposal changed', { ...before, proposed: x }],
    ['a vote changed', { ...before, current: [x, none, none, none] }],
    ['a vote changed', { ...before, current: [none, none, none, none] }],
    ['a frozen vote changed', { ...before, frozen: [vote(1, y), vote(1, y), none, none] }],
    ['a previous vote was lost', { ...before, previous: [none, none] }],
    ['a vote was lost', { ...inView(before, 3), frozen: [vote(1, y), none, none, none] }],
    ['a vote was lost', { ...inView(before, 3), frozen: [vote(2, x), none, none, none] }],
    ['a previous vote was lost', { ...inView(before, 3), previous: [none, none] }],
  ] as const;
  for (const [why, after] of regressions) {
    it(`taking back: ${why}`, () => expect(regressionOf(before, after)).to.equal(why));
  }

  it('going on is no taking back', () => {
    expect(regressionOf(before, before)).to.equal(undefined);
    expect(regressionOf(before, withVote(before, 1, y))).to.equal(undefined);
    expect(regressionOf(before, inView(before, 9))).to.equal(undefined);
    const later = inView(withVote(inView(before, 3), 0, x), 5);
    expect(regressionOf(before, later)).to.equal(undefined);
  });
});

describe('byzantine: what a member may take back, phase by phase', () => {
  const at = <T>(phase: number, item: T) =>
    [0, 1, 2, 3].map((each) => (each === phase ? item : undefined)) as [T | undefined, T | undefined, T | undefined, T | undefined];

  for (const phase of [0, 1, 2, 3])
    it(`is no vote of phase ${phase + 1}, in its view or later`, () => {
      const voted = statement({ view: 2, current: at(phase, x), frozen: at(phase, vote(1, y)) });
      const later = (kept?: ReturnType<typeof vote>) => statement({ view: 5, frozen: at(phase, kept) });

      expect([vote(2, x), vote(3, y), vote(2, y), vote(1, x), undefined].map((kept) => regressionOf(voted, later(kept)))).to.deep.equal([
        undefined,
        undefined,
        ...Array.from({ length: 3 }, () => 'a vote was lost'),
      ]);
      expect(regressionOf(voted, { ...voted, current: at(phase, y) })).to.equal('a vote changed');
      expect(regressionOf(voted, { ...voted, frozen: at(phase, vote(1, x)) })).to.equal('a frozen vote changed');
      expect(regressionOf(voted, inView(voted, 3))).to.equal(undefined);
      expect(regressionOf(statement({ view: 2, frozen: voted.frozen }), voted)).to.equal(undefined);
    });

  for (const phase of [0, 1])
    it(`is no previous vote of phase ${phase + 1}, which only a later view may replace`, () => {
      const said = (view: number, kept?: ReturnType<typeof vote>) =>
        statement({ view, previous: [at(phase, kept)[0], at(phase, kept)[1]] });
      const isHonest = (after: ReturnType<typeof said>): boolean => regressionOf(said(4, vote(1, x)), after) === undefined;

      expect([said(4, vote(1, x)), said(5, vote(2, y)), said(4, vote(2, y)), said(5)].map(isHonest)).to.deep.equal([
        true,
        true,
        false,
        false,
      ]);
    });

  it('is no previous vote of one phase, when the other gets one', () => {
    const before = statement({ view: 3, frozen: [vote(2, x), vote(2, x), undefined, undefined], previous: [vote(0, y), vote(1, y)] });

    expect([0, 1].map((phase) => inView({ ...before, current: at(phase, y) }, 4).previous)).to.deep.equal([
      [vote(2, x), vote(1, y)],
      [vote(0, y), vote(2, x)],
    ]);
  });

  it('is no request for a view, no decision, and no proposal within its view', () => {
    const before = statement({ view: 1, viewChange: 3, proposed: x, decided: x });
    const changes = [{}, { view: 2, proposed: undefined }, { viewChange: 2 }, { view: 0 }, { decided: y }, { proposed: y }];

    expect(changes.map((fields) => regressionOf(before, { ...before, ...fields }) === undefined)).to.deep.equal([
      true,
      true,
      false,
      false,
      false,
      false,
    ]);
    expect(regressionOf(statement({ view: 1 }), before)).to.equal(undefined);
  });
});
