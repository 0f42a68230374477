import { agentId, type TaskId, taskId } from '../../src/core/ids.ts';
import type { CommandOf } from '../../src/state/commands.ts';
import { drawRules, putSchedule } from '../clients/work/steering.ts';
import { cooperate, crew, night } from '../clients/work/teamwork.ts';
import { job, queues } from '../clients/work/tenants.ts';
import type { Bench } from './bench.ts';
import { senderOf } from './record-steps.ts';

const skills = ['db', 'gpu', 'person'];

/** A registration of one of so many agents. */
export function drawAgent(bench: Bench, agents: number): CommandOf<'RegisterAgent'> {
  const group = bench.maybe(2, bench.pick(['peers', 'db']));
  const agent = agentId(`hand-${bench.below(agents)}`);
  return {
    op: 'RegisterAgent',
    agent,
    resumes: bench.maybe(3, bench.state.registry.get(agent)?.generation),
    queues: bench.maybe(5, [bench.pick(queues)]),
    account: bench.maybe(2, bench.pick(['team', 'team', 'solo'])),
    capabilities: ['job', ...skills.filter(() => bench.oneIn(2))],
    swarms: [crew, night].filter(() => bench.oneIn(2)),
    concurrency: 1 + bench.below(4),
    ahead: bench.maybe(2, 1 + bench.below(3)),
    weight: 1 + bench.below(3),
    labels: bench.maybe(3, { zone: 'a', rack: 'b' }) ?? {},
    ttlMs: 2000 + bench.below(1000),
    group,
    role: group === 'db' ? bench.pick(['primary', 'backup']) : undefined,
    soft: group === undefined ? bench.maybe(4, true) : undefined,
    node: 'n1',
  };
}

/** An agent is lost, drained or deregistered. */
export function endAgent(bench: Bench, agents: number): void {
  const agent = agentId(`hand-${bench.below(agents)}`);
  const generation = bench.state.registry.get(agent)?.generation ?? 0;
  if (bench.oneIn(2)) bench.send({ op: 'AgentsDown', agents: [{ agent, generation }] });
  else bench.send(bench.oneIn(2) ? { op: 'DrainAgent', agent, withinMs: 500 } : { op: 'DeregisterAgent', agent, generation });
}

/** An agent deals with its colleagues or with its group's seat, or is woken. */
export function actAsAgent(bench: Bench): void {
  const found = bench.one(bench.state.registry.all());
  if (found === undefined) return;
  const { id: agent, generation, group = '' } = found;
  const seat = bench.state.seats.get(group);
  if (bench.oneIn(12)) bench.send({ op: 'WakeAgent', agent });
  else if (seat === undefined) cooperate(bench, agent, generation);
  else if (bench.oneIn(3)) bench.send({ op: 'MoveSeat', group, to: agent, fence: undefined });
  else if (bench.oneIn(2)) bench.send({ op: 'NameHeirs', group, heirs: [{ agent, generation }] });
  else bench.send({ op: 'CheckpointSeat', group, fence: seat.fence, ...checkpointOf(bench) });
}

/** Sets the rules or the schedule, pauses that, or fires its next date. */
export function plan(bench: Bench): void {
  const [{ name = '', nextTs: atTs = Infinity } = {}] = bench.state.schedules.values();
  if (bench.oneIn(4)) bench.send({ op: 'PutRoutes', rules: drawRules(bench), ifVersion: undefined });
  else if (bench.oneIn(8)) bench.send({ op: 'PauseSchedule', schedule: name, paused: bench.oneIn(2) });
  else if (atTs > bench.ts || bench.oneIn(3)) putSchedule(bench);
  else bench.send({ op: 'FireSchedule', schedule: name, atTs, dateTs: atTs, nextTs: atTs + 1000 });
}

const checkpointOf = ({ state: { index } }: Bench) => ({ seq: index, digest: 'cd'.repeat(32), ref: `saved at ${index}` });

/** Submits up to three tasks. Each has each option once in `rarity` times, or less often. */
export function submit(bench: Bench, rarity: number): void {
  const tasks = Array.from({ length: 1 + bench.below(3) }, (_, at) => {
    const { op: _op, ...task } = drawTask(bench, taskId(`job-${bench.state.index}-${at}`), rarity);
    return task;
  });
  bench.send({ op: 'SubmitTasks', tasks }, senderOf(bench));
}

export function drawTask(bench: Bench, id: TaskId, rarity: number): CommandOf<'SubmitTask'> {
  const key = bench.maybe(rarity, bench.pick(['k1', 'k2']));
  const before = bench.oneIn(2 * rarity) ? bench.one(bench.state.tasks) : undefined;
  const after = [before, before && bench.maybe(2, bench.one(bench.state.tasks))].flatMap((task) => task?.id ?? []);
  return job(id, {
    type: bench.pick(['job-a', 'job-a', 'job-b']),
    queue: bench.maybe(rarity, bench.pick(queues)) ?? queues[0],
    requires: skills.filter(() => bench.oneIn(2 * rarity)),
    swarm: bench.maybe(2 * rarity, night),
    to: bench.maybe(2 * rarity, `hand-${bench.below(3)}`),
    priority: bench.maybe(2, bench.below(10)),
    maxAttempts: bench.maybe(2, 1 + bench.below(9)),
    delayMs: bench.maybe(rarity, bench.below(1000)),
    deadlineMs: bench.maybe(rarity, 1 + bench.below(3000)),
    attemptTimeoutMs: bench.maybe(2 * rarity, 100 + bench.below(2000)),
    approval: bench.maybe(4 * rarity, 'person'),
    ...(key !== undefined && { key, inOrder: bench.maybe(3, true) }),
    ...(before && { after, afterFailure: bench.pick(['wait', 'cancel', 'run']) }),
    ...bench.maybe(2 * rarity, {
      title: 'a job',
      labels: { tenant: 't1' },
      correlation: 'c1',
      baggage: 'a=b',
      traceparent,
      tracestate: 'v=1',
    }),
  });
}

const traceparent = `00-${'1'.repeat(32)}-${'2'.repeat(16)}-01`;

/** An agent works on a task, and mostly ends the attempt, in any way. If `isFailing`, it fails. */
export function work(bench: Bench, isFailing: boolean): void {
  const found = bench.one(bench.state.tasks.held());
  if (found === undefined) return;
  const held = { task: found.id, fence: found.fence };
  const usage = () => ({ [bench.pick(['usd', 'usd', 'USD'])]: bench.below(4) / 4 });
  if (found.state === 'assigned' && !bench.oneIn(4)) bench.send({ op: 'StartTask', ...held });
  if (bench.oneIn(4)) bench.send({ op: 'ReportUsage', ...held, usage: usage() });
  const end = { ...held, ...bench.maybe(2, { usage: usage() }) };
  const to = bench.pick(['db', `agent:hand-${bench.below(3)}`]);
  const rest = { reason: 'limit', forMs: bench.maybe(2, bench.below(3000)), scope: bench.maybe(3, 'agent' as const) };
  const draw = isFailing ? 0 : bench.below(10);
  if (draw < 2)
    bench.send({ op: 'FailTask', ...end, error: 'broken', stack: bench.maybe(2, 'at work'), retryable: isFailing || !bench.oneIn(4) });
  else if (draw < 4) bench.send({ op: 'ReleaseTask', ...end, ...bench.maybe(3, { to }), ...bench.maybe(3, { rest }) });
  else if (draw < 5) bench.send({ op: 'CheckpointTask', ...held, ...checkpointOf(bench) });
  else if (draw < 7) bench.send({ op: 'ExpireLeases', leases: [held] });
  // With 6, the result comes too late.
  if (draw >= 6) bench.send({ op: 'CompleteTask', ...end, result: '"done"' }, senderOf(bench));
}
