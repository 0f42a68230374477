import { expect } from 'chai';
import { Budgets } from '../../src/intake/budgets.ts';
import { Inbox } from '../../src/intake/inbox.ts';

describe('intake: a full inbox', () => {
  it('charges for the frames that it drops, so that a flood ends before the next turn', () => {
    const budgets = new Budgets<string>({ monotonicMs: () => 0 });
    const inbox = new Inbox(budgets, { framesDropped: 0 });

    for (let i = 0; i < 30_000; i++) inbox.put('liar', Uint8Array.of(1));

    expect([budgets.admits('liar'), budgets.admits('other')]).to.deep.equal([false, true]);
  });
});
