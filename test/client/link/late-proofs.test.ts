import { expect } from 'chai';
import { withoutLateProofs } from '../../../src/client/link/http.ts';

describe('client: proofs among events', () => {
  it("don't count if they have waited in a buffer", async () => {
    let nowMs = 0;
    async function* events() {
      for (nowMs of [5, 2005, 17_000, 17_001, 17_002, 18_500])
        yield { id: `${nowMs}`, event: nowMs === 17_001 ? 'key' : 'current', data: {} };
    }
    const passed = [];

    for await (const { id } of withoutLateProofs(events(), { now: () => nowMs })) passed.push(id);

    expect(passed).to.deep.equal(['5', '2005', '17001', '18500']);
  });
});
