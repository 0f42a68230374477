import { expect } from 'chai';
import { nodeId } from '../../src/core/ids.ts';
import type { Layout } from '../../src/placement/layout.ts';
import { LeaderChoice, orderOfCandidates, type Outlook, type SeenVoter } from '../../src/placement/leader-choice.ts';

const layout: Layout = { survive: 'region', voters: { a: 1, b: 1, c: 1 }, leaders: ['a', 'b'] };
const a1 = nodeId('a1');
const b1 = nodeId('b1');
const c1 = nodeId('c1');

const voter = (name: string, more: Partial<SeenVoter> = {}): SeenVoter => ({
  nodeId: nodeId(name),
  labels: { region: name.slice(0, 1) },
  isHeard: true,
  score: 0,
  reach: 3,
  match: 100,
  ...more,
});
const last = (name: string): SeenVoter => voter(name, { labels: { region: name.slice(0, 1), lead: 'last' } });

/** The moves that b1 makes in 100 s, as `second target reason`. It leads, unless `at` says otherwise. */
function movesOf(at: (second: number) => Partial<Outlook>): readonly string[] {
  const choice = new LeaderChoice(b1, 1000);
  const usual = {
    layout,
    leader: b1,
    commitIndex: 100,
    voters: ['a1', 'b1', 'c1'].map((name) => voter(name)),
    isCalm: true,
    calmMs: 30_000,
  };
  return Array.from({ length: 400 }, (_, i) => i / 4).flatMap((second) => {
    const move = choice.advise({ ...usual, ...at(second) }, second * 1000);
    return move === undefined ? [] : `${second} ${move.to} ${move.reason}`;
  });
}

const withA = (more: Partial<SeenVoter>) => ({ voters: [voter('a1', more), voter('b1'), voter('c1')] });

describe('placement: the choice of the leader', () => {
  it('moves to the preferred region after 30 s of calm, and once a minute at most', () => {
    expect(movesOf(() => ({}))).to.deep.equal(['30 a1 preferred-region', '90 a1 preferred-region']);
  });

  it('hands over to one voter three times in three minutes, whatever labels and settings it has written', () => {
    expect(movesOf(() => ({ calmMs: 1000 }))).to.have.length(3);
    expect(movesOf(() => ({ voters: [voter('a1'), last('b1'), last('c1')] }))).to.have.length(3);
  });

  it('begins to wait again after trouble, and when a voter comes or goes', () => {
    expect(movesOf((second) => ({ isCalm: second !== 20 }))).to.deep.equal(['50 a1 preferred-region']);
    expect(movesOf((second) => withA({ isHeard: second >= 25 }))).to.deep.equal(['55 a1 preferred-region']);
  });

  it('waits a minute after a hand-over, but not after a lost leader', () => {
    const voters = [voter('a1'), voter('b1'), voter('c1', { isHeard: false })];

    expect(movesOf((second) => ({ leader: second < 10 ? c1 : b1 }))).to.deep.equal(['70 a1 preferred-region']);
    expect(movesOf((second) => ({ leader: second < 10 ? c1 : b1, voters }))[0]).to.equal('30 a1 preferred-region');
  });

  for (const [why, more] of [
    ['is behind', { match: 99 }],
    ['takes no entries', { match: undefined }],
    ['reaches fewer voters', { reach: 2 }],
    ['is slow', { score: 4 }],
    ['leads last', { labels: { region: 'a', lead: 'last' } }],
  ] as const)
    it(`passes over a preferred voter that ${why}`, () => {
      expect(movesOf(() => withA(more))).to.deep.equal([]);
    });

  it('leaves a leader that has been slow for 30 s, also for a worse region', () => {
    const voters = [voter('a1', { isHeard: false }), voter('b1', { score: 8 }), voter('c1')];

    expect(movesOf(() => ({ voters, isCalm: false }))[0]).to.equal('29 c1 slow');
    expect(movesOf(() => ({ voters, layout: undefined }))).to.deep.equal([]);
  });

  it('hands over from a node that leads last as soon as another has caught up', () => {
    const at = (second: number) => ({
      isCalm: false,
      layout: undefined,
      voters: [last('b1'), voter('c1', { match: second < 2 ? 1 : 100 })],
    });

    expect(movesOf(at).slice(0, 2)).to.deep.equal(['2 c1 leads-last', '7 c1 leads-last']);
  });

  it('lets voters stand in the order of the leaders, unless they are in one place', () => {
    const voters = [voter('c1'), last('a2'), voter('b1'), voter('a1'), voter('a3')];

    expect(orderOfCandidates(layout, voters, nodeId('a3'))).to.deep.equal([a1, b1, c1, 'a2']);
    expect(orderOfCandidates(layout, [voter('a1'), voter('a2')], undefined)).to.equal(undefined);
  });
});
