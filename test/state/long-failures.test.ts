import { expect } from 'chai';
import type { CommandResult } from '../../src/state/results.ts';
import { ClusterState } from '../../src/state/state.ts';

describe('state: a failure that quotes a long key', () => {
  it('is told in full, but kept without its texts while the sessions have very many results', () => {
    const state = new ClusterState();
    const session = state.sessions.open('n'.repeat(32), 1, 0, undefined);
    const key = 'k'.repeat(1024);
    const command = { op: 'TransactKeys', changes: [{ key, value: undefined, delete: true, ifVersion: 1 }] } as const;
    const send = (seq: number): CommandResult =>
      state.apply(state.index + 2, 0, { session, seq, acked: 0, idempotencyKey: undefined, command }, []);
    const told = (result: CommandResult): unknown => result.ok || [result.failure.code, result.failure.data];
    for (let seq = 1; seq <= 16_384; seq++) send(seq);

    expect(told(send(16_385))).to.deep.equal(['version_mismatch', { key, version: 0 }]);
    expect(told(send(16_385))).to.deep.equal(['version_mismatch', { version: 0 }]);
    expect(told(send(16_384))).to.deep.equal(['version_mismatch', { key, version: 0 }]);
  });
});
