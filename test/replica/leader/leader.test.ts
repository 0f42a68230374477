import { expect } from 'chai';
import { agentId, nodeId, taskId } from '../../../src/core/ids.ts';
import { Raft } from '../../../src/raft/raft.ts';
import { Replica } from '../../../src/replica/replica.ts';
import type { Command } from '../../../src/state/commands.ts';
import { ClusterState } from '../../../src/state/state.ts';
import { newestVersion } from '../../../src/state/versions.ts';
import { emptyDisk, MemoryStore } from '../../../src/storage/memory-store.ts';
import { decodeEntry } from '../../../src/wire/commands.ts';
import { decodeFrame, encodeFrame } from '../../../src/wire/frames.ts';
import type { Reply } from '../../../src/wire/questions.ts';
import { registration, submission } from '../../support/state/log.ts';
import { surroundingsOf } from '../support.ts';

describe('replica: the leader', () => {
  it('assigns no task while there is no room for results, and goes on afterwards', () => {
    const jobs: (() => void)[] = [];
    const disk = new MemoryStore(emptyDisk, (job) => job());
    let shortage = 2;
    const { options, ports } = surroundingsOf({ store: disk, defer: (job) => void jobs.push(job), memoryShortage: () => shortage });
    const leader = new Replica(options, ports, disk.state, new ClusterState());
    const stateAfter = (ticks: number): string | undefined => {
      for (let i = 0; i < ticks; i++) {
        leader.tick();
        while (jobs.length > 0) jobs.shift()?.();
      }
      return leader.state.tasks.get(taskId('t1'))?.state;
    };
    stateAfter(300);
    for (const command of [registration(), submission()]) leader.requests.submit(command, undefined, undefined, () => {});
    stateAfter(1);
    const { generation = 0 } = leader.state.registry.get(agentId('a1')) ?? {};
    leader.requests.claim({ agent: agentId('a1'), generation, max: 1, waitMs: 30_000, types: undefined }, () => {});

    expect(stateAfter(20)).to.equal('pending');
    shortage = 1;
    expect(stateAfter(20)).to.equal('assigned');
  });

  it('gives a node that is no member any more nothing to deliver', () => {
    const jobs: (() => void)[] = [];
    const disk = new MemoryStore(emptyDisk, (job) => job());
    const { options, ports } = surroundingsOf({ store: disk, defer: (job) => void jobs.push(job) });
    const leader = new Replica(options, ports, disk.state, new ClusterState());
    const agent = agentId('a1');
    const removed = nodeId('n2');
    const tick = (times = 1): void => {
      for (let i = 0; i < times; i++) {
        leader.heard(removed);
        leader.tick();
        while (jobs.length > 0) jobs.shift()?.();
      }
    };
    const submit = (command: Command): void => leader.requests.submit(command, undefined, undefined, () => {});
    tick(300);
    submit(registration());
    tick();
    const { generation = 0 } = leader.state.registry.get(agent) ?? {};
    const { appliedIndex: applied } = leader;
    const question = { kind: 'claim', agent, generation, slots: 1, types: undefined, waitMs: 60_000, applied } as const;
    leader.onFrame(removed, encodeFrame(7, { kind: 'ask', questions: [{ id: 1, question }] }));
    submit(submission());
    tick();

    expect(leader.state.tasks.get(taskId('t1'))?.state).to.equal('pending');
  });

  it('renews the lease of a task that arrives while the state version rises', () => {
    const jobs: (() => void)[] = [];
    let nowMs = 0;
    const disk = new MemoryStore(emptyDisk, (job) => void jobs.push(job));
    const clock = { monotonicMs: () => nowMs, unixMs: () => 1e12 + nowMs };
    const { options, ports } = surroundingsOf({ store: disk, clock, defer: (job) => void jobs.push(job) });
    const leader = new Replica(options, ports, disk.state, new ClusterState({}, newestVersion - 1));
    const pass = (ms: number): void => {
      for (const endMs = nowMs + ms; nowMs < endMs; nowMs += 25) {
        leader.tick();
        while (jobs.length > 0) jobs.shift()?.();
      }
    };
    const submit = (command: Command): void => leader.requests.submit(command, undefined, undefined, () => {});
    const task = () => leader.state.tasks.get(taskId('t1'));
    pass(7500);
    for (const command of [registration({ ttlMs: 60_000 }), submission({ leaseMs: 2000 })]) submit(command);
    pass(100);
    const agent = agentId('a1');
    const { generation = 0 } = leader.state.registry.get(agent) ?? {};
    leader.requests.claim({ agent, generation, max: 1, waitMs: 1000, types: undefined }, () => {});
    pass(1500);
    const { raft } = leader;
    if (!(raft instanceof Raft)) expect.fail('the replica shows its own Raft');
    const propose = raft.propose.bind(raft);
    raft.propose = (data, count) => {
      const isRaising = decodeEntry(data)?.commands.some((sent) => 'command' in sent && sent.command.op === 'SetStateVersion') === true;
      if (isRaising) submit({ op: 'ReceiveTasks', tasks: [{ task: taskId('t1'), fence: task()?.fence ?? 0 }] });
      return propose(data, count);
    };

    leader.requests.upgrade({ without: [] }, undefined, () => {});
    pass(1700);

    expect([leader.state.version, task()?.state, task()?.via]).to.deep.equal([newestVersion, 'assigned', undefined]);
  });

  it('answers a question once it has applied what the asking node may have applied @slow', () => {
    const jobs: (() => void)[] = [];
    const replies: Reply[] = [];
    const disk = new MemoryStore(emptyDisk, (job) => job());
    const { options, ports } = surroundingsOf({
      store: disk,
      defer: (job) => void jobs.push(job),
      send(_to, bytes) {
        const frame = decodeFrame(7, bytes);
        if (typeof frame !== 'string' && frame.kind === 'reply') replies.push(...frame.replies.map(({ reply }) => reply));
      },
    });
    const leader = new Replica(options, ports, disk.state, new ClusterState());
    const work = (isOver = (): boolean => false): void => {
      while (jobs.length > 0 && !isOver()) jobs.shift()?.();
    };
    const submit = (command: Parameters<Replica['requests']['submit']>[0]): void =>
      leader.requests.submit(command, undefined, undefined, () => {});
    submit({ op: 'PutKey', key: 'first', value: '', ifVersion: undefined });
    for (let i = 0; i < 300 && leader.appliedIndex < 3; i++) {
      leader.tick();
      work();
    }
    const before = leader.appliedIndex;

    for (let i = 0; i < 12_000; i++) submit({ op: 'PutKey', key: `${i}`, value: '', ifVersion: undefined });
    submit(registration());
    work(() => leader.appliedIndex > before);
    const question = { kind: 'beat', agent: agentId('a1'), generation: before + 12_001, report: {} } as const;
    leader.onFrame(nodeId('n2'), encodeFrame(7, { kind: 'ask', questions: [{ id: 1, question }] }));
    work();

    expect(replies.map(({ kind }) => kind)).to.deep.equal(['beat']);
  });
});
