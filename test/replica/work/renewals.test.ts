import { expect } from 'chai';
import { calmPlan } from '../../../sim/plan/plan.ts';
import { World } from '../../../sim/world/world.ts';
import { defined } from '../../../src/core/assert.ts';
import { a1, a2, registration, submission, t1 } from '../../support/state/log.ts';

function cluster() {
  const world = new World({ seed: 3, plan: { ...calmPlan, nodes: 3, founders: 3 } });
  const pass = (ms: number): void => world.runUntil(world.queue.nowUs + ms * 1000);
  world.start();
  pass(3000);
  const replicas = [0, 1, 2].flatMap((i) => world.replica(i) ?? []);
  const leader = defined(
    replicas.find(({ isServing }) => isServing),
    'one node leads',
  );
  return { world, pass, replicas, leader };
}

/** A cluster with one assigned task. `answers` says which of its renewals have succeeded. */
function assigned(timeoutMs = 1000) {
  const { world, pass, leader } = cluster();
  for (const command of [registration(), submission()]) leader.requests.submit(command, undefined, 5000, () => {});
  pass(200);
  const generation = leader.state.registry.get(a1)?.generation ?? 0;
  leader.requests.claim({ agent: a1, generation, max: 1, waitMs: 1000, types: undefined }, () => {});
  pass(200);
  const fence = leader.state.tasks.get(t1)?.fence ?? 0;
  const answers: boolean[] = [];
  const renew = (): void =>
    leader.requests.ask({ kind: 'taskBeat', task: t1, fence, progress: undefined }, timeoutMs, ({ ok }) => void answers.push(ok));
  return { world, pass, leader, answers, renew };
}

describe('replica: renewals of leases @slow', () => {
  it('are not acknowledged by a leader that no majority confirms, because it may have a successor', () => {
    const { world, pass, answers, renew } = assigned();

    renew();
    pass(200);
    world.network.send = () => {};
    renew();
    pass(1500);

    expect(answers).to.deep.equal([true, false]);
  });

  it('need no round trip after the write that starts their task', () => {
    const { world, pass, leader, answers, renew } = assigned();

    renew();
    const untilUs = world.queue.nowUs + 200_000;
    while (leader.state.tasks.get(t1)?.state !== 'running' && world.step(untilUs));
    world.network.send = () => {};
    pass(1500);

    expect(answers).to.deep.equal([true]);
  });

  it('are not confirmed by the commit of a start that was sent before them', () => {
    const { world, pass, leader, answers, renew } = assigned();
    const send = world.network.send.bind(world.network);
    const late: Parameters<typeof send>[] = [];
    world.network.send = (...frame) => (world.replica(frame[0]) === leader ? send(...frame) : void late.push(frame));
    renew();
    pass(200);

    world.network.send = () => {};
    renew();
    pass(50);
    for (const frame of late) send(...frame);
    pass(1500);

    expect(leader.state.tasks.get(t1)?.state).to.equal('running');
    expect(answers).to.deep.equal([true, false]);
  });

  it('are asked again at the leader itself, if it had no room for them', () => {
    const { pass, leader, answers, renew } = assigned(3000);
    renew();
    pass(200);

    for (let i = 0; i < 65_536; i++) leader.requests.read('linearizable', 5000, () => {});
    renew();
    pass(3500);

    expect(answers).to.deep.equal([true, true]);
  });
});

describe("replica: heartbeats of a group's member @slow", () => {
  it('get no answer from a leader without a majority, because a backup may inherit the seat by it', () => {
    const { world, pass, replicas, leader } = cluster();
    world.noteFault(Infinity);
    for (const agent of [a2, a1]) leader.requests.submit(registration({ agent, group: 'g' }), undefined, 5000, () => {});
    pass(200);
    const generation = leader.state.registry.get(a1)?.generation ?? 0;
    const answered: boolean[] = [];

    for (const other of [0, 1, 2]) world.network.cut(other, replicas.indexOf(leader));
    leader.requests.ask({ kind: 'beat', agent: a1, generation, report: {} }, 1000, ({ ok }) => answered.push(ok));
    pass(1500);

    expect([leader.state.seats.get('g')?.holder, answered]).to.deep.equal([a2, [false]]);
  });

  it('get no answer that it holds the seat from a leader that was frozen while its successor took the seat away', () => {
    const { world, pass, replicas, leader } = cluster();
    world.noteFault(Infinity);
    leader.requests.submit(registration({ group: 'g', ttlMs: 2000 }), undefined, 5000, () => {});
    pass(200);
    const frozen = replicas.indexOf(leader);
    const generation = leader.state.registry.get(a1)?.generation ?? 0;
    const holders: unknown[] = [];
    const beat = (): void =>
      leader.requests.ask({ kind: 'beat', agent: a1, generation, report: {} }, 1000, (answer) => {
        holders.push(answer.ok ? answer.value.seat?.holder : undefined);
      });

    beat();
    pass(200);
    world.machine(frozen).pause();
    for (const other of [0, 1, 2]) world.network.cut(other, frozen);
    pass(8000);
    expect(replicas.filter(({ state }) => state.seats.get('g')?.holder === a1)).to.have.length(1);
    world.machine(frozen).resume();
    beat();
    pass(1500);

    expect(holders).to.deep.equal([a1, undefined]);
  });
});
