import { agentId, type TaskId, taskId } from '../../src/core/ids.ts';
import type { CommandOf } from '../../src/state/commands.ts';
import { drawRules, putSchedule } from '../clients/work/queue-operator.ts';
import { cooperate, crewSwarm, nightSwarm } from '../clients/work/teamwork.ts';
import { job, queues } from '../clients/work/tenants.ts';
import type { StateDriver } from './state-driver.ts';
import { senderOf } from './record-steps.ts';

const skills = ['db', 'gpu', 'person'];

/** A registration of one of so many agents. */
export function drawAgent(driver: StateDriver, agents: number): CommandOf<'RegisterAgent'> {
  const group = driver.maybe(2, driver.pick(['peers', 'db']));
  const agent = agentId(`hand-${driver.below(agents)}`);
  return {
    op: 'RegisterAgent',
    agent,
    resumes: driver.maybe(3, driver.state.registry.get(agent)?.generation),
    queues: driver.maybe(5, [driver.pick(queues)]),
    account: driver.maybe(2, driver.pick(['team', 'team', 'solo'])),
    capabilities: ['job', ...skills.filter(() => driver.oneIn(2))],
    swarms: [crewSwarm, nightSwarm].filter(() => driver.oneIn(2)),
    concurrency: 1 + driver.below(4),
    ahead: driver.maybe(2, 1 + driver.below(3)),
    weight: 1 + driver.below(3),
    labels: driver.maybe(3, { zone: 'a', rack: 'b' }) ?? {},
    ttlMs: 2000 + driver.below(1000),
    group,
    role: group === 'db' ? driver.pick(['primary', 'backup']) : undefined,
    soft: group === undefined ? driver.maybe(4, true) : undefined,
    node: 'n1',
  };
}

/** An agent is lost, drained or deregistered. */
export function endAgent(driver: StateDriver, agents: number): void {
  const agent = agentId(`hand-${driver.below(agents)}`);
  const generation = driver.state.registry.get(agent)?.generation ?? 0;
  if (driver.oneIn(2)) driver.send({ op: 'AgentsDown', agents: [{ agent, generation }] });
  else driver.send(driver.oneIn(2) ? { op: 'DrainAgent', agent, withinMs: 500 } : { op: 'DeregisterAgent', agent, generation });
}

/** An agent deals with other agents or with its group's seat, or is woken. */
export function actAsAgent(driver: StateDriver): void {
  const found = driver.one(driver.state.registry.all());
  if (found === undefined) return;
  const { id: agent, generation, group = '' } = found;
  const seat = driver.state.seats.get(group);
  if (driver.oneIn(12)) driver.send({ op: 'WakeAgent', agent });
  else if (seat === undefined) cooperate(driver, agent, generation);
  else if (driver.oneIn(3)) driver.send({ op: 'MoveSeat', group, to: agent, fence: undefined });
  else if (driver.oneIn(2)) driver.send({ op: 'NameHeirs', group, heirs: [{ agent, generation }] });
  else driver.send({ op: 'CheckpointSeat', group, fence: seat.fence, ...checkpointOf(driver) });
}

/** Sets the rules or the schedule, pauses that, or fires its next date. */
export function plan(driver: StateDriver): void {
  const [{ name = '', nextTs: atTs = Infinity } = {}] = driver.state.schedules.values();
  if (driver.oneIn(4)) driver.send({ op: 'PutRoutes', rules: drawRules(driver), ifVersion: undefined });
  else if (driver.oneIn(8)) driver.send({ op: 'PauseSchedule', schedule: name, paused: driver.oneIn(2) });
  else if (atTs > driver.ts || driver.oneIn(3)) putSchedule(driver);
  else driver.send({ op: 'FireSchedule', schedule: name, atTs, dateTs: atTs, nextTs: atTs + 1000 });
}

const checkpointOf = ({ state: { index } }: StateDriver) => ({ seq: index, digest: 'cd'.repeat(32), ref: `saved at ${index}` });

/** Submits up to three tasks. Each has each option once in `rarity` times, or less often. */
export function submit(driver: StateDriver, rarity: number): void {
  const tasks = Array.from({ length: 1 + driver.below(3) }, (_, at) => {
    const { op: _op, ...task } = drawTask(driver, taskId(`job-${driver.state.index}-${at}`), rarity);
    return task;
  });
  driver.send({ op: 'SubmitTasks', tasks }, senderOf(driver));
}

export function drawTask(driver: StateDriver, id: TaskId, rarity: number): CommandOf<'SubmitTask'> {
  const key = driver.maybe(rarity, driver.pick(['k1', 'k2']));
  const before = driver.oneIn(2 * rarity) ? driver.one(driver.state.tasks) : undefined;
  const after = [before, before && driver.maybe(2, driver.one(driver.state.tasks))].flatMap((task) => task?.id ?? []);
  return job(id, {
    type: driver.pick(['job-a', 'job-a', 'job-b']),
    queue: driver.maybe(rarity, driver.pick(queues)) ?? queues[0],
    requires: skills.filter(() => driver.oneIn(2 * rarity)),
    swarm: driver.maybe(2 * rarity, nightSwarm),
    to: driver.maybe(2 * rarity, `hand-${driver.below(3)}`),
    priority: driver.maybe(2, driver.below(10)),
    maxAttempts: driver.maybe(2, 1 + driver.below(9)),
    delayMs: driver.maybe(rarity, driver.below(1000)),
    deadlineMs: driver.maybe(rarity, 1 + driver.below(3000)),
    attemptTimeoutMs: driver.maybe(2 * rarity, 100 + driver.below(2000)),
    approval: driver.maybe(4 * rarity, 'person'),
    ...(key !== undefined && { key, inOrder: driver.maybe(3, true) }),
    ...(before && { after, afterFailure: driver.pick(['wait', 'cancel', 'run']) }),
    ...driver.maybe(2 * rarity, {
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
export function work(driver: StateDriver, isFailing: boolean): void {
  const found = driver.one(driver.state.tasks.held());
  if (found === undefined) return;
  const held = { task: found.id, fence: found.fence };
  const usage = () => ({ [driver.pick(['usd', 'usd', 'USD'])]: driver.below(4) / 4 });
  if (found.state === 'assigned' && !driver.oneIn(4)) driver.send({ op: 'StartTask', ...held });
  if (driver.oneIn(4)) driver.send({ op: 'ReportUsage', ...held, usage: usage() });
  const end = { ...held, ...driver.maybe(2, { usage: usage() }) };
  const to = driver.pick(['db', `agent:hand-${driver.below(3)}`]);
  const rest = { reason: 'limit', forMs: driver.maybe(2, driver.below(3000)), scope: driver.maybe(3, 'agent' as const) };
  const draw = isFailing ? 0 : driver.below(10);
  if (draw < 2)
    driver.send({ op: 'FailTask', ...end, error: 'broken', stack: driver.maybe(2, 'at work'), retryable: isFailing || !driver.oneIn(4) });
  else if (draw < 4) driver.send({ op: 'ReleaseTask', ...end, ...driver.maybe(3, { to }), ...driver.maybe(3, { rest }) });
  else if (draw < 5) driver.send({ op: 'CheckpointTask', ...held, ...checkpointOf(driver) });
  else if (draw < 7) driver.send({ op: 'ExpireLeases', leases: [held] });
  // With 6, the result comes too late.
  if (draw >= 6) driver.send({ op: 'CompleteTask', ...end, result: '"done"' }, senderOf(driver));
}
