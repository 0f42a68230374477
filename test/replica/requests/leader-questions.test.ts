import { expect } from 'chai';
import { calmPlan } from '../../../sim/plan/plan.ts';
import { World } from '../../../sim/world/world.ts';
import { agentId, nodeId, taskId } from '../../../src/core/ids.ts';
import { priceOf, prices } from '../../../src/intake/budgets.ts';
import { readFrame } from '../../../src/replica/read-frame.ts';
import { LeaderQuestions } from '../../../src/replica/requests/leader-questions.ts';
import { decodeFrame } from '../../../src/wire/frames.ts';
import { maxFrameBytes } from '../../../src/wire/limits.ts';
import type { Question } from '../../../src/wire/questions.ts';
import { Log, registration, tokenCreation } from '../../support/state/log.ts';
import { contextOf } from '../support.ts';

const n1 = nodeId('n1');
const n2 = nodeId('n2');

function idsIn(bytes: Uint8Array): readonly number[] {
  const frame = decodeFrame(7, bytes);
  if (typeof frame === 'string') throw new Error(`${frame} frame`);
  return frame.kind === 'ask' ? frame.questions.map(({ id }) => id) : frame.kind === 'reply' ? frame.replies.map(({ id }) => id) : [];
}

describe('node: questions to the leader @slow', () => {
  it('takes a reply only from the node that it has asked', () => {
    const questions = new LeaderQuestions(contextOf({ send: () => {} }), 1);
    const replies: unknown[] = [];
    const claim = { agent: agentId('a'), generation: 1, slots: 1, types: undefined, waitMs: 0, applied: 0 };
    questions.ask({ kind: 'claim', ...claim }, (reply) => replies.push(reply));
    questions.flush(n2, 0);

    questions.onReply(nodeId('n3'), 1, { kind: 'claim', index: 3 });
    questions.onReply(n2, 1, { kind: 'claim', index: 2 });

    expect(replies).to.deep.equal([{ kind: 'claim', index: 2 }]);
  });

  it('each frame has room for its questions, however many agents claim work of many types', () => {
    const types = Array.from({ length: 64 }, () => '\u6587'.repeat(128));
    const question: Question = {
      kind: 'claim',
      agent: agentId('a'),
      generation: 1,
      slots: 1,
      types,
      waitMs: 0,
      applied: 0,
    };
    const frames: Uint8Array[] = [];
    const questions = new LeaderQuestions(contextOf({ send: (_to, frame) => frames.push(frame) }), 1);

    for (let i = 0; i < 1000; i++) questions.ask(question, () => {});
    questions.flush(n2, 0);

    expect(frames.flatMap(idsIn)).to.deep.equal(Array.from({ length: 1000 }, (_, i) => i + 1));
    for (const { length } of frames) expect(length).to.be.lessThan(maxFrameBytes);
  });

  for (const length of [2, 128])
    it(`each frame has room for slots by type, also if a claim takes all types and the others name ${length} characters each`, () => {
      const byType = new Map([undefined, ...Array.from({ length: 64 }, (_, i) => `${i}`.padEnd(length, 'x'))].map((type) => [type, 1]));
      const claim = { agent: agentId('a'), generation: 1, slots: 2, types: undefined, byType, waitMs: 0, applied: 0 };
      const frames: Uint8Array[] = [];
      const questions = new LeaderQuestions(contextOf({ send: (_to, frame) => frames.push(frame) }), 1);

      for (let i = 0; i < 3000; i++) questions.ask({ kind: 'claim', ...claim }, () => {});
      questions.flush(n2, 0);

      for (const frame of frames) expect(frame.length).to.be.lessThan(maxFrameBytes);
      expect(frames.flatMap(idsIn)).to.have.length.above(1200);
    });

  const large: readonly Question[] = [
    { kind: 'members', change: { transition: 'auto', changes: [{ type: 'remove', node: n1 }], context: 'A'.repeat(60_000) } },
    { kind: 'upgrade', knows: 5, holds: false, finish: true, without: Array.from({ length: 64 }, () => nodeId('n'.repeat(52))) },
  ];
  for (const question of large)
    it(`each frame has room for large questions of the kind ${question.kind}`, () => {
      const frames: Uint8Array[] = [];
      const questions = new LeaderQuestions(contextOf({ send: (_to, frame) => frames.push(frame) }), 1);

      for (let i = 0; i < 3000; i++) questions.ask(question, () => {});
      questions.flush(n2, 0);

      for (const frame of frames) expect(frame.length).to.be.lessThan(maxFrameBytes);
      expect(frames.flatMap(idsIn)).to.have.length.above(200);
    });

  it('one client can neither spend all that the leader does for this node, nor delay the questions of others', () => {
    let nowMs = 0;
    const frames: Uint8Array[] = [];
    const clock = { monotonicMs: () => nowMs, unixMs: () => 1e12 + nowMs };
    const questions = new LeaderQuestions(contextOf({ clock, send: (_to, frame) => frames.push(frame) }), 1);
    const leader = contextOf({ clock });
    const flood: Question = { kind: 'taskBeat', task: taskId('t'), fence: 1, progress: undefined };
    const asked = new Set<number>();

    for (let i = 0; i < 16_000; i++) questions.ask(flood, () => {});
    questions.ask({ kind: 'transfer', from: n1, to: n2 }, () => {});
    for (; nowMs < 3000; nowMs += 100) {
      questions.flush(n2, nowMs);
      for (const frame of frames.splice(0))
        leader.budgets.serve(n1, priceOf(frame), () => {
          const read = readFrame(leader, n1, frame);
          if (read?.kind === 'ask') for (const { id } of read.questions) asked.add(id);
        });
      expect(leader.budgets.admits(n1), `the leader takes other frames of this node at ${nowMs} ms`).to.equal(true);
      if (nowMs === 0) expect(asked.has(16_001), 'the question of another client').to.equal(true);
    }

    expect(asked.size).to.equal(16_001);
  });

  it("a liar's requests for another leader spend its budget, and those of an honest node's clients don't", () => {
    const frames: Uint8Array[] = [];
    const questions = new LeaderQuestions(contextOf({ send: (_to, frame) => frames.push(frame) }), 1);
    const leader = contextOf();
    for (let i = 0; i < 1000; i++) questions.ask({ kind: 'transfer', from: n1, to: n2 }, () => {});
    questions.flush(n2, 0);
    const hasBudgetAfter = (sent: readonly Uint8Array[]): boolean => {
      for (const frame of sent) leader.budgets.serve(n1, priceOf(frame), () => readFrame(leader, n1, frame));
      return leader.budgets.admits(n1);
    };

    expect([hasBudgetAfter(frames), hasBudgetAfter([...frames, ...frames])]).to.deep.equal([true, false]);
  });

  it('nor can it with the heartbeats of an agent that holds many tasks', () => {
    const log = new Log();
    const frames: Uint8Array[] = [];
    const agent = agentId('a1');
    log.must(registration());
    Object.assign(log.state.registry.get(agent) ?? {}, { load: 2000 });
    const questions = new LeaderQuestions(contextOf({ applier: log, send: (_to, frame) => frames.push(frame) }), 1);

    for (let i = 0; i < 5000; i++) questions.ask({ kind: 'beat', agent, generation: log.index, report: {} }, () => {});
    questions.flush(n2, 0);

    expect(frames.flatMap(idsIn).length * (prices.item + 2000 * prices.heldTask)).to.be.within(50_000, 63_000);
  });

  it('a token that floods a node with renewals neither shuts out nor delays those of another', () => {
    const frames: Uint8Array[] = [];
    const questions = new LeaderQuestions(contextOf({ send: (_to, frame) => frames.push(frame) }), 1);
    const renewal: Question = { kind: 'ttl', key: 'k'.repeat(1000), renews: true };
    let taken = 12_000;
    let isRefused = false;

    for (let i = 0; i < 12_000; i++) questions.ask(renewal, () => void taken--, undefined, 'flood');
    questions.ask(renewal, () => void (isRefused = true), undefined, 'shop');
    questions.flush(n2, 0);

    expect(taken).to.be.below(12_000);
    expect(isRefused).to.equal(false);
    expect(frames.flatMap(idsIn).slice(0, 20)).to.include(taken + 1);
  });

  it("the claims of one token's many agents neither shut out nor delay those of another token's", () => {
    const log = new Log();
    const frames: Uint8Array[] = [];
    log.must({ op: 'SetStateVersion', version: 2 });
    for (const [i, token] of ['flood', 'shop'].entries()) log.must(tokenCreation({ token, hash: String(i).repeat(64), scopes: ['work'] }));
    const types = Array.from({ length: 64 }, () => 't'.repeat(128));
    const claimOf = (by: string, name: string): Question => {
      expect(log.applyBy(by, registration({ agent: agentId(name) })).ok).to.equal(true);
      return { kind: 'claim', agent: agentId(name), generation: log.index, slots: 1, types, waitMs: 0, applied: 0 };
    };
    const flood = Array.from({ length: 1000 }, (_, i) => claimOf('flood', `f${i}`));
    const own = claimOf('shop', 'shop');
    const questions = new LeaderQuestions(contextOf({ applier: log, send: (_to, frame) => frames.push(frame) }), 1);
    let taken = 9000;
    let refused = 0;

    for (let i = 0; i < 9; i++) for (const claim of flood) questions.ask(claim, () => void taken--);
    for (let i = 0; i < 100; i++) questions.ask(own, () => void refused++);
    questions.flush(n2, 0);

    expect(taken).to.be.below(9000);
    expect(refused).to.equal(0);
    expect(frames.flatMap(idsIn).slice(0, 20)).to.include(taken + 1);
  });

  it('says that a change may still be made if a leader was asked for it, and that there was no leader otherwise', () => {
    const questions = new LeaderQuestions(contextOf({}), 1);
    const codes: (string | undefined)[] = [];
    const remove = (): void =>
      questions.ask({ kind: 'members', change: { transition: 'auto', changes: [{ type: 'remove', node: n2 }], context: '' } }, (reply) =>
        codes.push(reply.kind === 'failure' ? reply.failure.code : reply.kind),
      );

    remove();
    questions.maintain(5000);
    remove();
    questions.flush(n2, 0);
    questions.maintain(5000);
    remove();
    questions.flush(n2, 0);
    questions.failAll('no_quorum', 'this node is alone');

    expect(codes).to.deep.equal(['no_leader', 'outcome_unknown', 'outcome_unknown']);
  });

  it('heartbeats of agents are refused once there has been no leader for two election timeouts', () => {
    const context = contextOf({ electionTimeoutMs: 1000 });
    const questions = new LeaderQuestions(context, 1);
    const codes: (string | undefined)[] = [];
    const ask = (question: Question): void =>
      questions.ask(question, (reply) => codes.push(`${question.kind} ${reply.kind === 'failure' ? reply.failure.code : reply.kind}`));
    ask({ kind: 'beat', agent: agentId('a'), generation: 1, report: {} });
    ask({ kind: 'taskBeat', task: taskId('t'), fence: 1, progress: undefined });
    ask({ kind: 'transfer', from: n1, to: n2 });

    questions.maintain(2000);
    expect(codes).to.deep.equal([]);
    questions.maintain(2100);
    expect(codes).to.deep.equal(['beat no_leader', 'taskBeat no_leader']);
  });

  it('so has each frame of replies, however many tasks an agent holds', () => {
    const frames: Uint8Array[] = [];
    const { outbox } = contextOf({ send: (_to, frame) => frames.push(frame) });
    const cancelled = Array.from({ length: 10_000 }, (_, i) => taskId(`${'t'.repeat(120)}${i}`));

    for (let id = 0; id < 10; id++) outbox.reply(n1, id, { kind: 'beat', ttlMs: 1000, cancelled });
    outbox.flushReplies();

    expect(frames.flatMap(idsIn)).to.have.length(10);
    for (const { length } of frames) expect(length).to.be.lessThan(maxFrameBytes);
  });

  it('wait for the next leader also at the node that led until now, whose state is fresh', () => {
    const second = 1_000_000;
    const world = new World({ seed: 7, plan: { ...calmPlan, nodes: 3, founders: 3 } });
    const { network } = world;
    const send = network.send.bind(network);
    world.start();
    world.runUntil(20 * second);
    const before = world.replica(world.leader ?? 0);
    const codes: string[] = [];

    network.send = () => {};
    before?.resign();
    world.runUntil(20.1 * second);
    before?.requests.ask({ kind: 'beat', agent: agentId('a'), generation: 1, report: {} }, undefined, (answer) =>
      codes.push(answer.ok ? 'ok' : answer.failure.code),
    );
    before?.requests.read('local', undefined, (answer) => expect(answer).to.have.nested.property('value.ageMs').that.is.lessThan(1000));
    world.runUntil(20.3 * second);
    network.send = send;
    world.runUntil(23 * second);

    expect(codes, 'the next leader has answered').to.deep.equal(['unknown_agent']);
  });
});
