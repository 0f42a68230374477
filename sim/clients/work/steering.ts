import { taskId } from '../../../src/core/ids.ts';
import type { ClusterState } from '../../../src/state/state.ts';
import type { Rule } from '../../../src/tasks/rule.ts';
import { strategyNames } from '../../../src/tasks/strategies/all.ts';
import { isTerminal, type Task } from '../../../src/tasks/task.ts';
import { handOf, hands } from './hands.ts';
import type { Desk, Office } from './office.ts';
import { night } from './teamwork.ts';
import { job, providerQueue, queues } from './tenants.ts';

const quick = { leaseMs: 1000, backoff: { baseMs: 100, maxMs: 500 } };
export const usual = { task: quick, maxWaiting: 40, breaker: { failures: 3, openMs: 1000, trialMs: 400 }, dead: { keep: 3 } };

/**
 * The operator of the tenants' queues. It changes settings, rules and schedules while work runs. It approves, cancels
 * and retries tasks, drains and wakes agents, and moves seats.
 */
export function steer(office: Office): void {
  office.every(100, () => createQueues(office));
  office.every(250, () => changeQueue(office));
  office.every(1500, () => office.send({ op: 'PutRoutes', rules: drawRules(office), ifVersion: undefined }));
  office.every(1000, () => putSchedule(office));
  office.every(2000, () => {
    if (office.isUpgraded) office.send({ op: 'PauseSchedule', schedule: 'pulse', paused: office.oneIn(4) });
  });
  office.every(150, () => steerTask(office));
  office.every(1000, () => steerAgent(office));
  office.every(10_000, () => office.blackout());
}

export function put(office: Desk, queue: string, settings: object, paused?: boolean): void {
  office.send({ op: 'PutQueue', queue, patch: JSON.stringify(settings), paused, who: undefined, reason: undefined });
}

function createQueues(office: Office): void {
  const { state } = office;
  if (state === undefined || state.version < 3) return;
  for (const queue of queues.filter((each) => !state.queues.has(each)))
    put(office, queue, { ...usual, requires: queue === 'blue' ? [night] : [] });
  const calls = { task: { ...quick, maxAttempts: 50, backoff: { baseMs: 10, maxMs: 20 } }, maxWaiting: 12 };
  if (!state.queues.has(providerQueue)) put(office, providerQueue, { ...calls, breaker: { failures: 1000, openMs: 500, trialMs: 300 } });
}

export function changeQueue(office: Desk): void {
  const queue = office.pick(queues);
  if (office.state?.queues.has(queue) !== true) return;
  const some = (most: number): number => 1 + office.below(most);
  const orNone = <T>(value: T): T | null => (office.oneIn(2) ? value : null);
  const changes = [
    () => ({ strategy: office.pick(strategyNames), weight: some(4) }),
    () => ({ task: { priority: orNone(some(9)), maxAttempts: orNone(some(5)) } }),
    () => ({ maxRunning: orNone(some(3)) }),
    () => ({ rate: orNone({ count: some(8), perMs: 1000, burst: orNone(some(3)) }) }),
    () => ({ intake: orNone({ count: 2 + some(8), perMs: 1000, burst: orNone(some(4)) }) }),
    () => ({
      budget: orNone({ perMs: office.pick([2000, 2000, 5000]), units: { usd: { limit: some(6), reserve: orNone(some(4) / 4) } } }),
    }),
    () => ({ maxWaiting: office.pick([3, 10, 40]) }),
    () => ({ breaker: { failures: some(4), openMs: 200 + some(2000), trialMs: 100 + some(800) } }),
    () => ({ dead: { keep: office.below(4), forMs: orNone(some(5000)) } }),
    // The route of an earlier release would refuse these.
    () =>
      (office.state?.version ?? 0) < 6
        ? {}
        : { agingMs: orNone(office.below(3) * 500), task: { attemptTimeoutMs: orNone(300 + some(2000)) } },
  ];
  if (office.oneIn(20)) office.send({ op: 'DeleteQueue', queue });
  else put(office, queue, office.pick(changes)(), office.oneIn(2) ? office.oneIn(4) : undefined);
}

export function drawRules(office: Desk): readonly Rule[] {
  const to = (): Rule['to'] => (office.oneIn(2) ? office.pick(queues) : queues.map((queue) => ({ queue, weight: 1 + office.below(3) })));
  const conditions: readonly Rule['when'][] = [
    { tenant: 't0', type: 'job-a' },
    { tenant: { re: 't[12]' } },
    { tenant: 't*', type: { re: 'job-(b|c)' } },
  ];
  const first = conditions.filter(() => !office.oneIn(3));
  return [...first, { type: 'job-*' }].map((when, at) => ({ id: `r${at}`, when, to: to(), by: office.oneIn(2) ? 'tenant' : undefined }));
}

export function putSchedule(office: Desk): void {
  const { state } = office;
  if (state === undefined) return;
  const { op: _op, ...task } = job(taskId('dated'), { type: 'job-a', queue: queues[0] });
  office.send({
    op: 'PutSchedule',
    name: 'pulse',
    cron: '* * * * * *',
    tz: 'UTC',
    overlap: office.pick(['skip', 'queue']),
    missed: office.pick(['last', 'all', 'none']),
    tasks: [task],
    nextTs: 1000 * Math.ceil(state.ts / 1000),
  });
}

export function steerTask(office: Desk): void {
  const withOne = (task: Task | undefined, act: (task: Task) => void): void => (task === undefined ? undefined : act(task));
  const draw = office.below(12);
  if (draw < 5) withOne(office.recent('blocked'), (task) => openGate(office, task, office.oneIn(4) ? 'after' : 'approval', draw > 0));
  else if (draw < 8) withOne(office.recent('dead', 'cancelled', 'expired'), ({ id }) => office.send({ op: 'RetryTask', task: id }));
  else if (draw < 9) withOne(office.recent('dead'), ({ id }) => office.send({ op: 'PurgeTask', task: id }));
  else
    withOne(draw < 10 ? office.recent('pending', 'blocked') : office.recent('running'), ({ id }) =>
      office.send({ op: 'CancelTask', task: id }),
    );
}

function openGate(office: Desk, { id }: Task, gate: 'after' | 'approval', open: boolean): void {
  office.send({ op: 'OpenGate', task: id, gate, open, who: 'kim', reason: undefined });
}

function steerAgent(office: Office): void {
  const agent = handOf(office.below(hands));
  const { group, account } = office.state?.registry.get(agent) ?? {};
  if (account !== undefined) office.send({ op: 'WakeAgent', agent });
  if (group !== undefined && !office.oneIn(3)) office.send({ op: 'MoveSeat', group, to: agent, fence: undefined });
  else office.send({ op: 'DrainAgent', agent, ...(office.hasQueues && !office.oneIn(4) ? { withinMs: office.below(600) } : {}) });
}

/** Ends all waiting that only a person can end, and lifts the limits under which the rest would take minutes. */
export function windUp(office: Office, { queues: all, schedules, tasks }: ClusterState): void {
  for (const schedule of schedules.keys()) office.send({ op: 'DeleteSchedule', schedule });
  for (const { name, pause, settings } of all.values())
    if ((pause ?? settings.rate ?? settings.budget) !== undefined) put(office, name, { rate: null, budget: null }, false);
  for (const task of tasks) {
    if (task.state !== 'blocked') continue;
    const { asked, waitsFor = [], afterFailure = 'wait' } = task.extras ?? {};
    const before = waitsFor.map((id) => tasks.get(id)?.state ?? 'blocked');
    if (asked !== undefined) openGate(office, task, 'approval', true);
    if (afterFailure === 'wait' && before.some((state) => isTerminal(state) && state !== 'succeeded'))
      openGate(office, task, 'after', true);
  }
}
