import { expect } from 'chai';
import { nodeId } from '../../../src/core/ids.ts';
import { DecodeBudget } from '../../../src/replica/requests/decode-budget.ts';
import type { SessionCommand } from '../../../src/state/commands.ts';
import { encodeSessionCommand } from '../../../src/wire/commands.ts';
import { Node } from './piped-node.ts';

function thousandWrites(valueOf: (at: number) => string, textLength = 0): SessionCommand {
  const commands = Array.from(
    { length: 1000 },
    (_, at) => ({ op: 'PutKey', key: `${at}`, value: valueOf(at), ifVersion: undefined }) as const,
  );
  return { session: 1, seq: 1, acked: 0, idempotencyKey: undefined, command: { op: 'Batch', commands, textLength } };
}

describe('replica: the price of a batch', () => {
  it("takes a client's room by the text of all its commands, and gives it back", () => {
    const { pipeline } = new Node();
    const sent = thousandWrites(() => 'v'.repeat(1000), 1_000_000);
    const bytes = encodeSessionCommand(sent);
    const fill = (): number => {
      pipeline.failAll('unavailable', 'to begin again');
      for (let seq = 1; seq <= 100; seq++) pipeline.submitEncoded({ ...sent, seq }, bytes, 5000, () => {});
      return pipeline.size;
    };

    expect(fill()).to.be.within(50, 64).and.to.equal(fill());
  });

  it("takes a follower's budget by its commands, and not by their texts", () => {
    const decodeBudget = new DecodeBudget({ monotonicMs: () => 0, unixMs: () => 0 });
    const sent = thousandWrites((at) => `${at}`.padEnd(200));
    const bytes = encodeSessionCommand(sent);

    const paid = Array.from({ length: 200 }, () => decodeBudget.pay(nodeId('n1'), { sent, bytes }));

    expect(paid.indexOf(false)).to.be.within(100, 150);
  });
});
