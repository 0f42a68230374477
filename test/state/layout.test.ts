import { expect } from 'chai';
import type { Layout } from '../../src/placement/layout.ts';
import { refusalOf } from '../../src/state/commands.ts';
import { forNewCluster } from '../../src/state/snapshot/snapshot.ts';
import { ClusterState } from '../../src/state/state.ts';

const six: Layout = { survive: 'region', voters: { a: 2, b: 2, c: 2 }, leaders: ['b'] };
const put = (layout: Layout, ifVersion?: number) => ({ op: 'PutLayout', layout, ifVersion }) as const;

function codeOf(state: ClusterState, command: ReturnType<typeof put>): string {
  const result = state.apply(state.index + 1, 0, { session: 0, seq: 0, acked: 0, idempotencyKey: undefined, command }, []);
  return result.ok ? 'ok' : result.failure.code;
}

describe('state: the layout', () => {
  it('is replaced only at its version, and only by one that keeps a majority', () => {
    const state = new ClusterState();

    const codes = [put(six, 0), put(six, 0), put({ ...six, voters: { a: 3, b: 3 } })].map((command) => codeOf(state, command));

    expect(codes).to.deep.equal(['ok', 'version_mismatch', 'invalid_argument']);
    expect(state.placement.layout).to.deep.equal({ value: six, version: 1 });
  });

  it('is in snapshots, but not in that of a new cluster, which has other members', () => {
    const state = new ClusterState();
    codeOf(state, put(six));

    expect(ClusterState.restore(state.snapshot()).placement.layout).to.deep.equal(state.placement.layout);
    expect(ClusterState.restore(forNewCluster(state.snapshot())).placement.layout).to.equal(undefined);
  });

  it('needs state version 5, and names of regions', () => {
    expect(refusalOf(put(six), 4)?.code).to.equal('upgrade_unfinished');
    expect(refusalOf(put({ ...six, leaders: ['1'] }), 5)?.code).to.equal('invalid_argument');
  });
});
