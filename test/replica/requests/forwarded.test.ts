import { expect } from 'chai';
import { failure } from '../../../src/core/errors.ts';
import { nodeId } from '../../../src/core/ids.ts';
import { Pipeline } from '../../../src/replica/requests/pipeline.ts';
import { ClusterState } from '../../../src/state/state.ts';
import { encodeSessionCommand } from '../../../src/wire/commands.ts';
import { pack } from '../../../src/wire/pack.ts';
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

  it('nor one with a later field that is null, because they count the fields', () => {
    const isTakenAt = (version: number, ...fields: readonly unknown[]): boolean => {
      const context = contextOf({ applier: { state: new ClusterState({}, version), index: 0 } });
      Object.defineProperty(context.raft, 'role', { value: 'leader' });
      return new Pipeline(context).takeForwarded(nodeId('n2'), pack([1, 1, 0, null, 2, 'k', '', ...fields]));
    };

    expect([isTakenAt(4, null), isTakenAt(4, null, null), isTakenAt(5, null, null)]).to.deep.equal([true, false, true]);
  });

  it('nor one that adds data, once half of the reserve of disk or memory is used', () => {
    const command = { op: 'PutKey', key: 'k', value: '', ifVersion: undefined } as const;
    const bytes = encodeSessionCommand({ session: 1, seq: 1, acked: 0, idempotencyKey: undefined, command });
    const isTakenAt = (ofCluster: number): boolean => {
      const context = contextOf({ room: { ofCluster }, refusalOf: () => failure('overloaded', 'no room') });
      Object.defineProperty(context.raft, 'role', { value: 'leader' });
      return new Pipeline(context).takeForwarded(nodeId('n2'), bytes);
    };

    expect([1, 2].map(isTakenAt)).to.deep.equal([true, false]);
  });

  it('nor a later state version, which the old release cannot even read', () => {
    const context = contextOf({ applier: { state: new ClusterState({}, 4), index: 0 } });
    Object.defineProperty(context.raft, 'role', { value: 'leader' });
    const command = { op: 'SetStateVersion', version: 5 } as const;
    const bytes = encodeSessionCommand({ session: 1, seq: 1, acked: 0, idempotencyKey: undefined, command });

    expect(new Pipeline(context).takeForwarded(nodeId('n2'), bytes)).to.equal(false);
  });

  it('few that are slow to decode, and all that have long texts', () => {
    const takenOf = (...fields: readonly unknown[]): number => {
      const context = contextOf({ applier: { state: new ClusterState({}, 5), index: 0 } });
      Object.defineProperty(context.raft, 'role', { value: 'leader' });
      const [pipeline, bytes] = [new Pipeline(context), pack([1, 1, 0, ...fields])];
      return Array.from({ length: 50 }).filter(() => pipeline.takeForwarded(nodeId('n2'), bytes)).length;
    };
    const rules = `[{"id":[${'[],'.repeat(20_000)}0],"id":"a","when":{},"to":"default"}]`;

    expect(takenOf([null, 'token', Array.from({ length: 60_000 }, () => [])], 2, 'k', '', null)).to.be.within(10, 20);
    expect(takenOf(null, 44, rules, null)).to.be.within(10, 20);
    expect(takenOf(null, 2, 'k', '\u6587'.repeat(60_000), null)).to.equal(50);
  });
});
