import { expect } from 'chai';
import { TurnScheduler } from '../../src/replica/turn-scheduler.ts';

function counted() {
  const seen = { turns: 0, deferred: 0 };
  const clock = { monotonicMs: () => 0, unixMs: () => 0 };
  const turns = new TurnScheduler(
    { clock, defer: () => seen.deferred++, onFatal: ({ message }) => expect.fail(message) },
    () => seen.turns++,
  );
  return { turns, seen };
}

describe('replica: turns', () => {
  it('takes a turn at once, unless one was asked for', () => {
    const { turns, seen } = counted();

    turns.runNow();
    turns.request();
    turns.runNow();

    expect(seen).to.deep.equal({ turns: 1, deferred: 1 });
  });

  it('neither begins nor schedules a turn during a write', () => {
    const { turns, seen } = counted();
    turns.beginSave();

    turns.request();
    turns.runNow();

    expect(seen).to.deep.equal({ turns: 0, deferred: 0 });
  });
});
