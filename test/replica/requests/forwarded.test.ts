import { expect } from 'chai';
import { nodeId } from '../../../src/core/ids.ts';
import { Pipeline } from '../../../src/replica/requests/pipeline.ts';
import { ClusterState } from '../../../src/state/state.ts';
import { encodeSessionCommand } from '../../../src/wire/commands.ts';
import { contextOf } from '../support.ts';

describe('replica: forwarded commands', () => {
  it('a leader takes none above the state version, because members of the old release would stop at it', () => {
    const command = { op: 'PutKey', key: 'k', value: '', ifVersion: undefined, ttlMs: 5000 } as const;
    const bytes = encodeSessionCommand({ session: 1, seq: 1, acked: 0, idempotencyKey: undefined, command });
    const isTakenAt = (version: number): boolean => {
      const context = contextOf({ applier: { state: new ClusterState({}, version), index: 0 } });
      Object.defineProperty(context.raft, 'role', { value: 'leader' });
      return new Pipeline(context).takeForwarded(nodeId('n2'), bytes);
    };

    expect([4, 5].map(isTakenAt)).to.deep.equal([false, true]);
  });
});
