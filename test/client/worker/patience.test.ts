import { expect } from 'chai';
import { holdMsOf } from '../../../src/client/worker/patience.ts';
import { outlastsTtl } from '../../../src/core/patient-lease.ts';
import { defaultTtlMs } from '../../../src/state/bounds.ts';

describe('client: the patience of a worker', () => {
  it('keeps its agent from being marked down, however short it is', () => {
    for (const patienceMs of [1, 1000, 2000, 120_000]) {
      const holdMs = holdMsOf({ id: 'w', capabilities: [] }, patienceMs);

      expect(outlastsTtl({ holdMs, ttlMs: defaultTtlMs }), `${patienceMs} ms`).to.equal(true);
    }
  });
});
