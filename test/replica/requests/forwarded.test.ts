import { expect } from 'chai';
import { failure } from '../../../src/core/errors.ts';
import { nodeId, taskId } from '../../../src/core/ids.ts';
import { CommandPipeline } from '../../../src/replica/requests/command-pipeline.ts';
import type { Command } from '../../../src/state/commands.ts';
import { batchOfCalls } from '../../../src/state/joining.ts';
import { ClusterState } from '../../../src/state/state.ts';
import { floorVersion, newestVersion } from '../../../src/state/versions.ts';
import { encodeSessionCommand } from '../../../src/wire/commands.ts';
import { decodeFrame } from '../../../src/wire/frames.ts';
import { pack } from '../../../src/wire/pack.ts';
import { contextOf } from '../support.ts';

describe('replica: forwarded commands', () => {
  it('a leader takes no command below the floor', () => {
    const command = { op: 'PutKey', key: 'k', value: '', ifVersion: undefined } as const;
    const bytes = encodeSessionCommand({ session: 1, seq: 1, acked: 0, idempotencyKey: undefined, command });
    const isTakenAt = (version: number): boolean => {
      const context = contextOf({ applier: { state: new ClusterState({}, version), index: 2 } });
      Object.defineProperty(context.raft, 'role', { value: 'leader' });
      return new CommandPipeline(context).takeForwarded(nodeId('n2'), bytes);
    };

    expect([floorVersion - 1, floorVersion].map(isTakenAt)).to.deep.equal([false, true]);
  });

  it('nor one that adds data, once half of the reserve of disk or memory is used', () => {
    const command = { op: 'PutKey', key: 'k', value: '', ifVersion: undefined } as const;
    const bytes = encodeSessionCommand({ session: 1, seq: 1, acked: 0, idempotencyKey: undefined, command });
    const isTakenAt = (ofCluster: number): boolean => {
      const context = contextOf({
        applier: { state: new ClusterState(), index: 2 },
        room: { ofCluster },
        refusalOf: () => failure('overloaded', 'no room'),
      });
      Object.defineProperty(context.raft, 'role', { value: 'leader' });
      return new CommandPipeline(context).takeForwarded(nodeId('n2'), bytes);
    };

    expect([1, 2].map(isTakenAt)).to.deep.equal([true, false]);
  });

  it('nor a later state version, which the old release cannot even read', () => {
    const context = contextOf({ applier: { state: new ClusterState({}, floorVersion), index: 2 } });
    Object.defineProperty(context.raft, 'role', { value: 'leader' });
    const command = { op: 'SetStateVersion', version: newestVersion } as const;
    const bytes = encodeSessionCommand({ session: 1, seq: 1, acked: 0, idempotencyKey: undefined, command });

    expect(new CommandPipeline(context).takeForwarded(nodeId('n2'), bytes)).to.equal(false);
  });

  const tasks = Array.from({ length: 4000 }, () => ({ task: taskId('t'), fence: 2 ** 40 }));
  const numbered = (command: Command, seq: number) => ({ session: 1, seq, acked: 0, idempotencyKey: undefined, command });

  for (const [slow, most] of [
    [{ op: 'ReceiveTasks', tasks }, 6],
    [{ op: 'PutRoutes', rules: [], ifVersion: undefined }, 1],
  ] as const)
    it(`few of ${slow.op} enter the log at once, and the writes of other nodes overtake the rest`, () => {
      const applier = { state: new ClusterState(), index: 2, expect: () => {} };
      const context = contextOf({ applier });
      let index = 2;
      Object.defineProperty(context.raft, 'role', { value: 'leader' });
      context.raft.propose = (_, count?: number) => ({ ok: true, index: (index += count ?? 1), term: 1 });
      const pipeline = new CommandPipeline(context);
      const forward = (from: string, command: Command, count: number): void => {
        for (let seq = 1; seq <= count; seq++) pipeline.takeForwarded(nodeId(from), encodeSessionCommand(numbered(command, seq)));
      };
      const flush = () => pipeline.flush(context.id).flatMap(({ commands }) => commands.map(({ op }) => op));

      forward('n2', slow, 15);
      const first = flush();
      forward('n3', { op: 'PutKey', key: 'k', value: '', ifVersion: undefined }, 200);
      Object.assign(context.applier, { index });

      expect([first.length, flush().indexOf(slow.op)]).to.deep.equal([most, 200]);
    });

  it('they also overtake slow commands that come one by one', () => {
    const applier = { state: new ClusterState(), index: 2, expect: () => {} };
    const context = contextOf({ applier });
    let index = 2;
    Object.defineProperty(context.raft, 'role', { value: 'leader' });
    context.raft.propose = (_, count?: number) => ({ ok: true, index: (index += count ?? 1), term: 1 });
    const pipeline = new CommandPipeline(context);
    const forward = (from: string, command: Command) => pipeline.takeForwarded(nodeId(from), encodeSessionCommand(numbered(command, 1)));

    for (let i = 0; i < 400; i++) forward('n3', { op: 'PutKey', key: 'k', value: '', ifVersion: undefined });
    for (let round = 0; round < 2; round++) {
      forward('n2', { op: 'PutRoutes', rules: [], ifVersion: undefined });
      pipeline.flush(context.id);
      Object.assign(context.applier, { index });
    }

    expect(index).to.equal(2 + 402);
  });

  it('a follower holds back what its leader would have no time to decode, and lets small writes pass', () => {
    const frames: Uint8Array[] = [];
    const follower = new CommandPipeline(contextOf({ send: (_to, frame) => frames.push(frame) }));
    const context = contextOf({ applier: { state: new ClusterState(), index: 2 } });
    Object.defineProperty(context.raft, 'role', { value: 'leader' });
    const leader = new CommandPipeline(context);

    for (let seq = 1; seq <= 40; seq++) {
      const command = numbered({ op: 'ReceiveTasks', tasks }, seq);
      follower.submitEncoded(command, encodeSessionCommand(command), 5000, () => {});
      follower.flush(nodeId('n2'));
      follower.onApplied(command, { ok: false, index: seq, failure: failure('not_found', 'no task') });
    }

    const small = { ...numbered({ op: 'PutKey', key: 'k', value: '', ifVersion: undefined }, 1), session: 2 };
    for (const command of [numbered({ op: 'ReceiveTasks', tasks }, 41), small]) {
      follower.submitEncoded(command, encodeSessionCommand(command), 5000, () => {});
      follower.flush(nodeId('n2'));
    }

    const commands = frames
      .map((bytes) => decodeFrame(7, bytes))
      .flatMap((frame) => (typeof frame !== 'string' && frame.kind === 'forward' ? frame.commands : []));
    expect(commands.length).to.be.above(10);
    expect(commands.at(-1)).to.have.length(encodeSessionCommand(small).length);
    expect(commands.filter((bytes) => !leader.takeForwarded(nodeId('n3'), bytes))).to.have.length(0);
  });

  it('a text that all commands of a batch share is as free as any other', () => {
    const context = contextOf({ applier: { state: new ClusterState(), index: 2 } });
    Object.defineProperty(context.raft, 'role', { value: 'leader' });
    const leader = new CommandPipeline(context);
    const value = 'x'.repeat(10_000);
    const calls = ['a', 'b'].map((key) => ({
      command: { op: 'PutKey', key, value, ifVersion: undefined } as const,
      idempotencyKey: undefined,
    }));
    const bytes = encodeSessionCommand(numbered(batchOfCalls(calls), 1));

    const taken = Array.from({ length: 150 }).filter(() => leader.takeForwarded(nodeId('n2'), bytes));

    expect(taken).to.have.length(150);
  });

  it('few that are slow to decode, and all that have long texts', () => {
    const takenOf = (...fields: readonly unknown[]): number => {
      const context = contextOf({ applier: { state: new ClusterState(), index: 2 } });
      Object.defineProperty(context.raft, 'role', { value: 'leader' });
      const pipeline = new CommandPipeline(context);
      const bytes = pack([1, 1, 0, ...fields]);
      return Array.from({ length: 50 }).filter(() => pipeline.takeForwarded(nodeId('n2'), bytes)).length;
    };
    const rules = `[{"id":[${'[],'.repeat(20_000)}0],"id":"a","when":{},"to":"default"}]`;

    expect(takenOf([null, 'token', Array.from({ length: 60_000 }, () => [])], 2, 'k', '', null)).to.be.within(10, 20);
    expect(takenOf(null, 44, rules, null)).to.be.within(10, 20);
    expect(takenOf(null, 2, 'k', '\u6587'.repeat(12_000), null)).to.equal(50);
  });
});
