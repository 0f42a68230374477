import { expect } from 'chai';
import { QuorateError } from '../../../src/core/errors.ts';
import { BlockedSubmissions } from '../../../src/node/work/blocked-submissions.ts';
import { ClusterState } from '../../../src/state/state.ts';

describe('node: submissions that wait for room', () => {
  it('refuses tasks beyond the share of their token, until others have left', async () => {
    const parts = { state: () => new ClusterState(), clock: { unixMs: () => 0 }, timers: { after: () => () => {} } };
    const waits = new BlockedSubmissions(parts, 5);
    const client = new AbortController();
    const ask = (count: number, signal: AbortSignal, by = 'greedy'): Promise<unknown> =>
      waits
        .until({ queue: 'default', count, by, waitMs: 1000, signal })
        .catch((error: unknown) => (error instanceof QuorateError ? error.code : error));

    const first = [ask(2, client.signal), ask(2, client.signal), ask(2, client.signal, 'other')];
    client.abort();
    const next = new AbortController();
    const later = ask(3, next.signal);
    next.abort();

    expect(await Promise.all([...first, later])).to.deep.equal([undefined, 'overloaded', undefined, undefined]);
  });
});
