import { expect } from 'chai';
import { BootCounters, isLost, lostRecord } from '../../src/voting/boot-counters.ts';
import { TurnChanges } from '../../src/voting/turn.ts';
import { bootChange, type BootRecord } from '../../src/voting/vote-records.ts';
import { Electorate } from '../support/votes/electorate.ts';

describe('votes: forgotten proposals', () => {
  it('include votes on the members only as far as release 0.1.0 has forgotten them, also after a restart', () => {
    const electorate = new Electorate(4);
    const { configuration } = electorate;
    const start = (before: BootRecord) => new BootCounters(before, { configuration, from: 0, hasLostStore: false }, 0, new TurnChanges());
    const proposal = (kind: string, proposerSeq: number) => electorate.proposal({ proposer: 3, kind, proposerSeq }).proposal;
    const upgraded = start({ boot: 1, generation: 1, epoch: configuration.epoch, mayVote: true, forgotten: [0, 0, 0, 5] });

    upgraded.forget(proposal('deploy', 9));
    const boot = start(upgraded.record);

    const asked = [proposal('evict', 5), proposal('evict', 6), proposal('deploy', 6)];
    expect(asked.map((each) => boot.mayHaveForgotten(each))).to.deep.equal([true, false, true]);
  });
});

describe("votes: a node's record of its starts", () => {
  const electorate = new Electorate(4);
  const earlier: BootRecord = { boot: 7, generation: 20, epoch: 0, mayVote: true, forgotten: [1, 2, 3, 4] };
  const start = (
    before: BootRecord | undefined,
    { epoch = 0, from = 0, hasLostStore = false, unixMs = 0 } = {},
    turnChanges = new TurnChanges(),
  ) => new BootCounters(before, { configuration: { ...electorate.configuration, epoch }, from, hasLostStore }, unixMs, turnChanges);
  const numbersOf = ({ number, generation }: BootCounters) => [number, generation];
  const proposal = (changes = {}) => electorate.proposal({ proposer: 2, proposerSeq: 1, ...changes }).proposal;

  it('counts starts and keys on, and by the clock after a lost disk', () => {
    const boots = [start(undefined), start(earlier), start(undefined, { unixMs: 50_999 }), start(earlier, { unixMs: 15_000 })];

    expect(boots.map(numbersOf)).to.deep.equal([
      [1, 1],
      [8, 21],
      [50, 50],
      [15, 21],
    ]);
  });

  it('gives each new key a higher generation, at least that of the clock, and stores it', () => {
    const turnChanges = new TurnChanges();
    const boot = start(earlier, {}, turnChanges);

    expect([boot.nextGeneration(0), boot.nextGeneration(90_000), boot.generation]).to.deep.equal([22, 90, 90]);
    expect(turnChanges.take().changes.at(-1)).to.deep.equal(bootChange(boot.record));
  });

  it('keeps what it has forgotten within an epoch, and nothing of that in the next', () => {
    const boots = [start(earlier), start(earlier, { epoch: 1 }), start({ ...earlier, forgotten: [] }), start(undefined)];

    expect(boots.map((boot) => boot.forgottenOf({ proposer: 2 }))).to.deep.equal([3, 0, 0, 0]);
    for (const kind of ['deploy', 'evict'])
      expect(boots.map((boot) => boot.mayHaveForgotten(proposal({ kind })))).to.deep.equal([true, false, false, false]);
  });

  it('forgets up to the highest number of one proposer, and no proposal of another epoch', () => {
    const boot = start(earlier);

    for (const changes of [{ proposerSeq: 9 }, { proposerSeq: 5 }, { proposerSeq: 50, epoch: 1 }]) boot.forget(proposal(changes));

    expect(boot.record.forgotten).to.deep.equal([1, 2, 9, 4]);
  });

  it('lets a node that lost its disk vote only in an epoch that began after its readmission', () => {
    const boot = start(undefined, { hasLostStore: true });
    const lost = [boot.isLost, boot.mayVote];

    boot.recovered(40);
    boot.recovered(90);

    expect([...lost, boot.isLost]).to.deep.equal([true, false, false]);
    expect([{}, { epoch: 1, from: 40 }, { epoch: 1, from: 41 }].map((next) => start(boot.record, next).mayVote)).to.deep.equal([
      false,
      false,
      true,
    ]);
  });

  it('lets that node vote in any later epoch, once this one has lasted up to the readmission', () => {
    const boot = start({ ...earlier, mayVote: false, lostUntil: 40 });

    const mayVoteNext = [39, 40].map((index) => (boot.lastsUpTo(index), start(boot.record, { epoch: 1 }).mayVote));

    expect(mayVoteNext).to.deep.equal([false, true]);
  });

  it('writes nothing as the log grows, unless the node had lost its disk', () => {
    const turnChanges = new TurnChanges();
    const boot = start(earlier, {}, turnChanges);
    turnChanges.take();

    boot.lastsUpTo(100);
    boot.recovered(100);

    expect(turnChanges.take().changes).to.deep.equal([]);
  });

  it('begins like that of a new node, but without a vote, if the node has no record and knows of the loss', () => {
    const boot = start(lostRecord);

    expect([...numbersOf(boot), boot.mayVote, boot.isLost, isLost(undefined)]).to.deep.equal([1, 1, false, true, false]);
  });
});
