import { expect } from 'chai';
import { ClaimTurns, turnMs } from '../../../src/client/worker/claim-turns.ts';

describe('client: claims in several cells', () => {
  function turnsOf() {
    const clock = { ms: 0 };
    const turns = new ClaimTurns(2, { now: () => clock.ms, random: () => 0.5 }, () => {});
    return { clock, turns, next: () => [turns.next(0), turns.next(1)] };
  }

  it('asks the cells in turn from a random one, is idle when all are empty, and begins again after a task', () => {
    const { turns, next } = turnsOf();

    const seen = [next()];
    for (const [cell, tasks] of [
      [1, 0],
      [0, 0],
      [0, 1],
    ] as const) {
      turns.onAnswer(cell, tasks);
      seen.push(next());
    }

    expect(seen.map((each) => each.join(' '))).to.deep.equal(['hold ask', 'ask hold', 'open open', 'hold ask']);
  });

  it('waits longer for a cell whose tasks have come late, until that is empty', () => {
    const { clock, turns, next } = turnsOf();
    const afterTurn = (): string => {
      next();
      clock.ms += turnMs;
      return next().join(' ');
    };
    afterTurn();

    turns.onAnswer(1, 1);
    const patient = afterTurn();
    turns.onAnswer(1, 0);
    turns.onAnswer(0, 1);

    expect([patient, afterTurn()]).to.deep.equal(['hold ask', 'ask open']);
  });

  it('waits for a silent cell once, and gives it no turn until it answers', () => {
    const { clock, turns, next } = turnsOf();
    next();

    clock.ms = turnMs;
    const passed = next();
    turns.onAnswer(0, 1);

    expect([passed, next()].map((each) => each.join(' '))).to.deep.equal(['ask open', 'ask open']);
  });
});
