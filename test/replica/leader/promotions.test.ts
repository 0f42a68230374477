import { expect } from 'chai';
import type { GuardedAction } from '../../../src/byzantine/certificates/guard.ts';
import { silentLogger } from '../../../src/core/logger.ts';
import { nodeHashes } from '../../../src/crypto/node.ts';
import { Promotions } from '../../../src/replica/leader/promotions.ts';
import { adding } from '../../support/votes/changes.ts';
import { VoteNetwork } from '../../support/votes/vote-network.ts';

const action = adding(5);
const other = adding(6);
const minuteMs = 60_000;

/** Members that vote, and the actions that each takes as leader. */
class Leaders {
  readonly network = new VoteNetwork(4);
  mayAsk = true;
  isNeeded = false;
  #nowMs = 0;
  readonly #promotions = [0, 1].map(
    (member) =>
      new Promotions({
        votes: () => this.network.votes(member),
        hashes: nodeHashes,
        clock: { monotonicMs: () => this.#nowMs, unixMs: () => 0 },
        logger: silentLogger,
      }),
  );

  /** Advances the time while the member leads and wants these actions. */
  lead(member: number, ms: number, ...wanted: readonly GuardedAction[]): readonly (string | undefined)[] {
    const stepMs = Math.max(100, ms / 100);
    let approvals: readonly (string | undefined)[] = [];
    for (const endMs = this.#nowMs + ms; this.#nowMs < endMs; this.#nowMs += stepMs) {
      approvals = wanted.map((each) => this.#promotions[member]?.approvalOf(each, this.mayAsk, this.isNeeded));
      this.network.settle();
    }
    return approvals;
  }

  get open() {
    return this.network
      .votes(2)
      .list(100)
      .filter(({ state }) => state === 'open');
  }

  vote(choices: readonly string[]): void {
    const [{ id } = { id: '' }] = this.open;
    for (const [member, choice] of choices.entries()) this.network.cast(member, id, choice);
    this.network.settle();
    this.network.pass(200);
  }
}

describe('node: votes that a leader opens', () => {
  it('one, about exactly the change, whose certificate is the answer from then on', () => {
    const leaders = new Leaders();

    const before = leaders.lead(0, 1000, action);
    const { open } = leaders;
    leaders.vote(['approve', 'approve', 'approve']);
    const [certificate] = leaders.lead(0, 1000, action);

    expect(before).to.deep.equal([undefined]);
    expect(open).to.have.length(1);
    expect(open[0]).to.include({ kind: 'membership', subject: 'epoch:1', timeoutMs: 10 * minuteMs });
    expect(
      Buffer.from(certificate ?? '', 'base64')
        .subarray(0, 4)
        .toString(),
    ).to.equal('QCRT');
    expect(leaders.open).to.deep.equal([]);
  });

  it('also beside a vote on the same change that nobody can approve', () => {
    const leaders = new Leaders();
    leaders.network.begin(1, { ...action, payload: new TextEncoder().encode(action.payload), options: ['yes', 'no'], timeoutMs: minuteMs });
    leaders.network.settle();

    leaders.lead(0, 1000, action);

    expect(leaders.open).to.have.length(2);
  });

  for (const obstacle of ['a rejection', 'an open vote', 'a repair'])
    it(`one for a needed change, after ${obstacle} has held it up for some seconds`, () => {
      const leaders = new Leaders();
      leaders.mayAsk = obstacle !== 'a repair';
      leaders.lead(1, 1000, action);
      if (obstacle === 'a rejection') leaders.vote(['reject', 'reject', 'reject']);
      const before = leaders.open.length;
      leaders.isNeeded = true;

      const opened = [10_000, 10_000, 5 * minuteMs].map((ms) => (leaders.lead(0, ms, action), leaders.open.length - before));

      expect(opened).to.deep.equal([0, 1, 1]);
    });

  it('the next leader finds it, open or certified, and asks for no other', () => {
    const leaders = new Leaders();
    leaders.lead(0, 1000, action);

    leaders.lead(1, 10 * minuteMs, action);
    const { open } = leaders;
    leaders.vote(['approve', 'approve', 'approve']);
    const [certificate] = leaders.lead(1, 1000, action);

    expect(open).to.have.length(1);
    expect(certificate).to.be.a('string');
  });

  it('again after a pause that doubles when no option won, whichever node leads', () => {
    const leaders = new Leaders();
    const split = ['approve', 'approve', 'reject', 'reject'];
    const pauses: boolean[] = [];
    leaders.lead(0, 1000, action);

    leaders.vote(split);
    for (const [leader, ms] of [
      [0, 0.9 * minuteMs],
      [0, 0.2 * minuteMs],
    ] as const)
      pauses.push(leaders.lead(leader, ms, action) && leaders.open.length === 1);
    leaders.vote(split);
    for (const ms of [1.9 * minuteMs, 0.2 * minuteMs]) pauses.push(leaders.lead(1, ms, action) && leaders.open.length === 1);

    expect(pauses).to.deep.equal([false, true, false, true]);
  });

  it('not again when the members said no', () => {
    const leaders = new Leaders();
    leaders.lead(0, 1000, action);

    leaders.vote(['reject', 'reject', 'reject']);
    leaders.lead(0, 120 * minuteMs, action);

    expect(leaders.open).to.deep.equal([]);
  });

  it('one at a time; another when that has ended', () => {
    const leaders = new Leaders();

    leaders.lead(0, 1000, action, other);
    const first = leaders.open.length;
    leaders.vote(['reject', 'reject', 'reject']);
    leaders.lead(0, 1000, action, other);

    expect(first).to.equal(1);
    expect(leaders.open).to.have.length(1);
    expect(Buffer.from(leaders.open[0]?.payload ?? []).toString()).to.equal(other.payload);
  });

  it('soon again when too few members were at hand', () => {
    const leaders = new Leaders();
    leaders.network.cutOff(1, 2, 3);
    leaders.lead(0, 1000, action);

    leaders.network.heal();
    leaders.network.pass(1000);
    leaders.lead(0, 2000, action);

    expect(leaders.open).to.have.length(1);
  });
});
