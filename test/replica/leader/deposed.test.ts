import { expect } from 'chai';
import { calmPlan } from '../../../sim/plan/plan.ts';
import { World } from '../../../sim/world/world.ts';
import { defined } from '../../../src/core/assert.ts';
import type { Answer } from '../../../src/core/errors.ts';
import { nodeId } from '../../../src/core/ids.ts';
import { decodeFrame, encodeFrame } from '../../../src/wire/frames.ts';
import type { Question } from '../../../src/wire/questions.ts';
import { a1, registration } from '../../support/state/log.ts';

const changeOf = (type: 'add-learner' | 'remove'): Question => ({
  kind: 'members',
  change: { transition: 'auto', changes: [{ type, node: nodeId('n4') }], context: '' },
});

describe('replica: a leader that was frozen while its successor went on @slow', () => {
  it('tells no agent that it is unknown, and no operator that a change is made', () => {
    const world = new World({ seed: 3, plan: { ...calmPlan, nodes: 4, founders: 3 } });
    const pass = (ms: number): void => world.runUntil(world.queue.nowUs + ms * 1000);
    const replicas = () => [0, 1, 2].flatMap((i) => world.replica(i) ?? []);
    // The test reports a claim that is not open, which an invariant forbids.
    world.observer.keepOnly([]);
    world.noteFault(Infinity);
    world.start();
    pass(3000);
    const frozen = defined(world.leader, 'one node leads');
    const old = defined(world.replica(frozen), 'it is up');
    world.machine(frozen).pause();
    for (const other of [0, 1, 2, 3]) world.network.cut(other, frozen);
    pass(4000);
    const next = defined(
      replicas().find((replica) => replica !== old && replica.isServing),
      'another node leads',
    );
    next.requests.submit(registration(), undefined, 5000, () => {});
    next.requests.ask(changeOf('add-learner'), 5000, () => {});
    pass(200);
    const { generation } = defined(next.state.registry.get(a1), 'the agent is registered');
    const codes: string[] = [];
    const note = (answer: Answer<unknown>): void => void codes.push(answer.ok ? 'ok' : answer.failure.code);

    world.machine(frozen).resume();
    old.requests.ask({ kind: 'beat', agent: a1, generation, report: {} }, 500, note);
    old.requests.ask({ kind: 'claim', agent: a1, generation, slots: 1, types: undefined, waitMs: 0, applied: 0 }, 500, note);
    old.requests.ask(changeOf('remove'), 500, note);
    old.requests.ask({ kind: 'transfer', from: next.id, to: old.id }, 500, note);
    pass(1000);

    expect(next.raft.configuration.learners).to.deep.equal(['n4']);
    expect(codes).to.deep.equal(['no_quorum', 'no_quorum', 'outcome_unknown', 'outcome_unknown']);
  });

  // It may campaign in the same turn. Its next term would then confirm an answer from its old state.
  it('answers no question that it reads after a frame of a later term, in the same turn', () => {
    const world = new World({ seed: 3, plan: { ...calmPlan, nodes: 3, founders: 3 } });
    const pass = (ms: number): void => world.runUntil(world.queue.nowUs + ms * 1000);
    world.observer.keepOnly([]);
    world.noteFault(Infinity);
    world.start();
    pass(3000);
    const frozen = world.machine(defined(world.leader, 'one node leads'));
    const old = defined(frozen.replica, 'it is up');
    old.requests.submit(registration(), undefined, 5000, () => {});
    pass(200);
    const { generation } = defined(old.state.registry.get(a1), 'the agent is registered');
    frozen.pause();
    pass(3000);
    const next = defined(
      world.machines.find((each) => each !== frozen && each.replica?.isServing),
      'another node leads',
    );
    const sent = new Set<string>();
    world.network.send = (from, _to, bytes) => {
      const frame = decodeFrame(7, bytes);
      if (from === frozen.index && typeof frame !== 'string') sent.add(frame.kind);
    };

    frozen.receive(
      next,
      encodeFrame(7, { kind: 'ask', questions: [{ id: 1, question: { kind: 'beat', agent: a1, generation, report: {} } }] }),
    );
    frozen.resume();
    pass(100);

    expect([...sent])
      .to.include('raft')
      .and.not.include('reply');
  });
});

describe('replica: a leader that is lost before it has answered', () => {
  it('leaves it to its successor to tell a voter that it is demoted as it asked @slow', () => {
    const world = new World({ seed: 3, plan: { ...calmPlan, nodes: 3, founders: 3 } });
    const pass = (ms: number): void => world.runUntil(world.queue.nowUs + ms * 1000);
    const { network } = world;
    const send = network.send.bind(network);
    world.noteFault(Infinity);
    world.start();
    pass(3000);
    const leader = defined(world.leader, 'one node leads');
    const asker = defined(world.replica((leader + 1) % 3), 'it is up');
    const change = { transition: 'auto', changes: [{ type: 'add-learner', node: asker.id }], context: '' } as const;
    const codes: string[] = [];

    network.send = (from, to, bytes) => {
      const frame = decodeFrame(7, bytes);
      if (typeof frame === 'string' || frame.kind !== 'reply') send(from, to, bytes);
    };
    asker.requests.ask({ kind: 'members', change }, 10_000, (answer) => codes.push(answer.ok ? 'ok' : answer.failure.code));
    pass(300);
    network.send = send;
    world.replica(leader)?.resign();
    pass(5000);

    expect(asker.raft.configuration.learners).to.deep.equal([asker.id]);
    expect(codes).to.deep.equal(['ok']);
  });
});
