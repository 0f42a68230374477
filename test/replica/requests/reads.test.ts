import { expect } from 'chai';
import { calmPlan } from '../../../sim/plan/plan.ts';
import { World } from '../../../sim/world/world.ts';
import { nodeId } from '../../../src/core/ids.ts';
import { LeaderQuestions } from '../../../src/replica/requests/leader-questions.ts';
import { Reads } from '../../../src/replica/requests/reads.ts';
import type { Question } from '../../../src/wire/questions.ts';
import { contextOf } from '../support.ts';

const first = 7 * 2 ** 20;
const clock = { monotonicMs: () => 0, unixMs: () => 0 };

function readsOf(...deadlines: number[]) {
  const reads = new Reads(first, clock);
  const answers: string[] = [];
  for (const deadlineMs of deadlines) reads.add(deadlineMs, (answer) => answers.push(answer.ok ? 'ok' : answer.failure.code));
  return { reads, answers };
}

describe('node: linearizable reads', () => {
  it('are answered once the index that they were given is applied', () => {
    const { reads, answers } = readsOf(5000, 5000);
    const context = reads.beginRound(0);

    reads.onReadState(context, 10);
    reads.onApplied(9);
    expect(answers).to.deep.equal([]);
    reads.onApplied(10);

    expect(answers).to.deep.equal(['ok', 'ok']);
  });

  it('prove an age from when their round first began, once its index is applied, by the clock that says more', () => {
    const now = { monotonicMs: 100, unixMs: 7100 };
    const reads = new Reads(first, { monotonicMs: () => now.monotonicMs, unixMs: () => now.unixMs });
    const ageAt = (monotonicMs: number, unixMs: number): number => (Object.assign(now, { monotonicMs, unixMs }), reads.ageMs);
    reads.add(5000, () => {});
    const context = reads.beginRound(100);
    reads.onTick(600, 500);
    reads.onReadState(context, 10);

    const unapplied = ageAt(700, 7700);
    reads.onApplied(10);

    expect([unapplied, ageAt(700, 7700), ageAt(700, 60_100), ageAt(800, 0)]).to.deep.equal([Infinity, 600, 53_000, 700]);
  });

  it('ignore an answer to the process that ran before', () => {
    const before = new Reads(3 * 2 ** 20, clock).beginRound(0);
    const { reads, answers } = readsOf(5000);
    reads.beginRound(0);

    reads.onReadState(before, 1);
    reads.onApplied(1);

    expect(answers).to.deep.equal([]);
  });

  it('accept an answer that comes after they were asked for again', () => {
    const { reads, answers } = readsOf(5000);
    const context = reads.beginRound(0);

    const again = reads.onTick(500, 500);
    reads.onReadState(context, 1);
    reads.onApplied(1);

    expect(again).to.deep.equal([context]);
    expect(answers).to.deep.equal(['ok']);
  });

  it('end in time although no leader answers', () => {
    const { reads, answers } = readsOf(1000, 5000);
    reads.beginRound(0);

    const again = [500, 1000, 5000].map((nowMs) => reads.onTick(nowMs, 500).length);

    expect(again).to.deep.equal([1, 1, 0]);
    expect(answers).to.deep.equal(['no_leader', 'no_leader']);
  });

  it('end in time although this this node applies nothing, as while it installs a snapshot', () => {
    const { reads, answers } = readsOf(1000, 5000);
    reads.onReadState(reads.beginRound(0), 10);

    reads.onTick(1000, 500);
    expect(answers).to.deep.equal(['unavailable']);
    reads.onApplied(10);

    expect(answers).to.deep.equal(['unavailable', 'ok']);
  });

  it('wait at a leader that has more rounds unanswered than it keeps, whose turns still end @slow', () => {
    const world = new World({ seed: 3, plan: { ...calmPlan, nodes: 3, founders: 3 } });
    const pass = (ms: number): void => world.runUntil(world.queue.nowUs + ms * 1000);
    const { network } = world;
    const send = network.send.bind(network);
    world.start();
    pass(3000);
    const { requests } = world.replica(world.leader ?? 0) ?? expect.fail('the leader runs');
    let lost = 0;
    let confirmed = 0;

    network.send = () => void expect(++lost, 'frames').to.be.below(10_000);
    for (let i = 0; i < 1200; i++) {
      requests.read('linearizable', undefined, ({ ok }) => void (confirmed += Number(ok)));
      pass(0.2);
    }
    network.send = send;
    pass(300);

    expect(confirmed).to.equal(1200);
  });
});

describe('node: questions to the leader', () => {
  const question: Question = { kind: 'transfer', from: nodeId('n1'), to: nodeId('n2') };

  it('are asked again by age and with growing pauses', () => {
    const questions = new LeaderQuestions(contextOf({ electionTimeoutMs: 1000 }), first);
    questions.ask(question, () => {}, 10_000);
    const asked: number[] = [];

    for (let nowMs = 0; nowMs < 8000; nowMs += 100) {
      questions.maintain(nowMs);
      if (questions.takeUnsent(nowMs).length > 0) asked.push(nowMs);
    }

    expect(asked).to.deep.equal([0, 1000, 3000, 7000]);
  });
});
