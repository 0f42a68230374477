import { expect } from 'chai';
import { nodeId } from '../../../src/core/ids.ts';
import { CandidateRotation } from '../../../src/replica/liars/candidate-rotation.ts';

const n1 = nodeId('n1');
const n2 = nodeId('n2');
const n3 = nodeId('n3');
const n4 = nodeId('n4');
const voters = [n1, n2, n3, n4];
/** Their round has eight turns, of which two are free. */
const six = [...voters, nodeId('n5'), nodeId('n6')];
const turnMs = 8000;

/** Both clocks, if no one sets them. */
const timeOf = (unixMs: number) => ({ unixMs, monotonicMs: unixMs });

/** The only voter that may stand six minutes after 1970, in this term after term 1. */
const candidateOf = (term: number, given: { readonly leader?: typeof n1; readonly voters?: typeof voters } = {}) =>
  new CandidateRotation(1000, 1).candidate({
    raft: { term, leader: given.leader },
    voters: given.voters ?? voters,
    ...timeOf(48 * turnMs),
  });

describe('replica: voters that stand in turn', () => {
  it('begins after five terms without a leader, if the cluster tolerates a liar', () => {
    expect(candidateOf(5)).to.equal(undefined);
    expect(candidateOf(6)).to.equal(n1);
    expect(candidateOf(6, { leader: n2 })).to.equal(undefined);
    expect(candidateOf(6, { voters: [n1, n2, n3] })).to.equal(undefined);
  });

  it('counts no terms as failed up to one of which F+1 voters have committed an entry', () => {
    const rotation = new CandidateRotation(1000, 1);
    const candidateAfter = (from: typeof n1, committed: number, term = 9) => {
      rotation.onCommitted(from, committed, voters);
      return rotation.candidate({ raft: { term, leader: undefined }, voters, ...timeOf(0) });
    };

    rotation.onCommitted(n2, 1000, [n1, n2, n3]);
    for (const from of [n2, n2, nodeId('learner')]) expect(candidateAfter(from, 1000)).to.equal(n1);
    expect(candidateAfter(n3, 8)).to.equal(undefined);
    expect(candidateAfter(n2, 0, 12)).to.equal(undefined);
    expect(candidateAfter(n2, 1000, 13)).to.equal(n1);
  });

  it('gives each voter a turn of eight election timeouts, until there is a leader', () => {
    const rotation = new CandidateRotation(1000, 1);
    const candidateAt = (unixMs: number) => rotation.candidate({ raft: { term: 9, leader: undefined }, voters, ...timeOf(unixMs) });

    expect([0, 1, 1.9, 2, 4, 5].map((turn) => candidateAt(turn * turnMs))).to.deep.equal([n1, n2, n2, n3, n4, n1]);
    rotation.onLed(8);
    expect(candidateAt(0)).to.equal(undefined);
  });

  it('lets all stand in every fourth turn, on which voters agree also if one has missed a change of the voters', () => {
    const freeTurns = (known: typeof voters) => {
      const rotation = new CandidateRotation(1000, 1);
      const candidateAt = (turn: number) =>
        rotation.candidate({ raft: { term: 9, leader: undefined }, voters: known, ...timeOf(turn * turnMs) });
      return [0, 1, 2, 3, 4, 5, 6, 7, 8].filter((turn) => candidateAt(turn) === undefined);
    };

    expect([voters, [nodeId('n0'), ...voters]].map(freeTurns)).to.deep.equal([
      [3, 7],
      [3, 7],
    ]);
  });

  it('gives each voter a turn within any two rounds, and within three one that does not follow a free turn', () => {
    for (let size = 4; size <= 10; size++) {
      const all = Array.from({ length: size }, (_, place) => nodeId(`n${place}`));
      const candidateAt = (turn: number) =>
        new CandidateRotation(1000, 1).candidate({ raft: { term: 9, leader: undefined }, voters: all, ...timeOf(turn * turnMs) });
      for (let first = 0; first < 60; first++) {
        const turns = (rounds: number) => Array.from({ length: Math.floor((4 * rounds * size) / 3) }, (_, at) => first + at);

        expect(turns(2).map(candidateAt)).to.include.members(all);
        expect(turns(3).flatMap((turn) => (turn % 4 === 0 ? [] : candidateAt(turn)))).to.include.members(all);
      }
    }
  });

  it('lets all stand after two rounds without a leader, because clocks may differ, and then begins again', () => {
    const rotation = new CandidateRotation(1000, 1);
    const isFreeAt = (round: number) =>
      rotation.candidate({ raft: { term: 9, leader: undefined }, voters: six, ...timeOf((100 + 8 * round) * turnMs) }) === undefined;

    expect([0, 1.8, 2, 3.8, 4].map(isFreeAt)).to.deep.equal([false, false, true, true, false]);
  });

  it('stays in its phase when the clock is set', () => {
    const rotation = new CandidateRotation(1000, 1);
    const isFreeAt = (round: number, monotonicMs: number) =>
      rotation.candidate({ raft: { term: 9, leader: undefined }, voters: six, unixMs: (100 + 8 * round) * turnMs, monotonicMs }) ===
      undefined;

    expect([0, 3, 1000, -3].map(isFreeAt)).to.deep.equal([false, false, false, false]);
  });

  it('brings voters into phase that began to stand in turn at different times', () => {
    const isInTurn = (began: number) => {
      const rotation = new CandidateRotation(1000, 1);
      const at = (round: number) =>
        rotation.candidate({ raft: { term: 9, leader: undefined }, voters: six, ...timeOf(8 * round * turnMs) });
      at(began);
      return (round: number) => at(round) !== undefined;
    };
    const early = isInTurn(0);
    const late = isInTurn(2);

    expect([2, 3, 4, 5, 6, 7].filter((round) => early(round) && late(round))).to.deep.equal([6, 7]);
  });

  it('lets a candidate take a later term from each voter once in each half of a turn', () => {
    const rotation = new CandidateRotation(1000, 1);

    const taken = [0, 0.4, 0.5, 0.4, 0.9, 1].filter((turn) => rotation.mayCorrect(n2, turn * turnMs));

    expect(taken).to.deep.equal([0, 0.5, 1]);
    expect(rotation.mayCorrect(n3, 0.9 * turnMs)).to.equal(true);
  });
});
