import { taskId } from '../../../src/core/ids.ts';
import type { ClusterState } from '../../../src/state/state.ts';
import type { Rule } from '../../../src/tasks/rule.ts';
import { strategyNames } from '../../../src/tasks/strategies/all.ts';
import { isTerminal, type Task } from '../../../src/tasks/task.ts';
import { agentIdOf, agentCount } from './queue-agents.ts';
import type { CommandSender, ClientContext } from './client-context.ts';
import { nightSwarm } from './teamwork.ts';
import { job, providerQueue, queues } from './tenants.ts';

const quick = { leaseMs: 1000, backoff: { baseMs: 100, maxMs: 500 } };
export const usual = { task: quick, maxWaiting: 40, breaker: { failures: 3, openMs: 1000, trialMs: 400 }, dead: { keep: 3 } };

/**
 * The operator of the tenants' queues. It changes settings, rules and schedules while work runs. It approves, cancels
 * and retries tasks, drains and wakes agents, and moves seats.
 */
export function steer(context: ClientContext): void {
  context.every(100, () => createQueues(context));
  context.every(250, () => changeQueue(context));
  context.every(1500, () => context.send({ op: 'PutRoutes', rules: drawRules(context), ifVersion: undefined }));
  context.every(1000, () => putSchedule(context));
  context.every(2000, () => {
    if (context.isUpgraded) context.send({ op: 'PauseSchedule', schedule: 'pulse', paused: context.oneIn(4) });
  });
  context.every(150, () => steerTask(context));
  context.every(1000, () => steerAgent(context));
  context.every(10_000, () => context.blackout());
}

export function put(context: CommandSender, queue: string, settings: object, paused?: boolean): void {
  context.send({ op: 'PutQueue', queue, patch: JSON.stringify(settings), paused, who: undefined, reason: undefined });
}

function createQueues(context: ClientContext): void {
  const { state } = context;
  if (state === undefined) return;
  for (const queue of queues.filter((each) => !state.queues.has(each)))
    put(context, queue, { ...usual, requires: queue === 'blue' ? [nightSwarm] : [] });
  const calls = { task: { ...quick, maxAttempts: 50, backoff: { baseMs: 10, maxMs: 20 } }, maxWaiting: 12 };
  if (!state.queues.has(providerQueue)) put(context, providerQueue, { ...calls, breaker: { failures: 1000, openMs: 500, trialMs: 300 } });
}

export function changeQueue(context: CommandSender): void {
  const queue = context.pick(queues);
  if (context.state?.queues.has(queue) !== true) return;
  const some = (most: number): number => 1 + context.below(most);
  const orNone = <T>(value: T): T | null => (context.oneIn(2) ? value : null);
  const changes = [
    () => ({ strategy: context.pick(strategyNames), weight: some(4) }),
    () => ({ task: { priority: orNone(some(9)), maxAttempts: orNone(some(5)) } }),
    () => ({ maxRunning: orNone(some(3)) }),
    () => ({ rate: orNone({ count: some(8), perMs: 1000, burst: orNone(some(3)) }) }),
    () => ({ intake: orNone({ count: 2 + some(8), perMs: 1000, burst: orNone(some(4)) }) }),
    () => ({
      budget: orNone({ perMs: context.pick([2000, 2000, 5000]), units: { usd: { limit: some(6), reserve: orNone(some(4) / 4) } } }),
    }),
    () => ({ maxWaiting: context.pick([3, 10, 40]) }),
    () => ({ breaker: { failures: some(4), openMs: 200 + some(2000), trialMs: 100 + some(800) } }),
    () => ({ dead: { keep: context.below(4), forMs: orNone(some(5000)) } }),
    // The route of an earlier release would refuse these.
    () =>
      (context.state?.version ?? 0) < 6
        ? {}
        : { agingMs: orNone(context.below(3) * 500), task: { attemptTimeoutMs: orNone(300 + some(2000)) } },
  ];
  if (context.oneIn(20)) context.send({ op: 'DeleteQueue', queue });
  else put(context, queue, context.pick(changes)(), context.oneIn(2) ? context.oneIn(4) : undefined);
}

export function drawRules(context: CommandSender): readonly Rule[] {
  const to = (): Rule['to'] => (context.oneIn(2) ? context.pick(queues) : queues.map((queue) => ({ queue, weight: 1 + context.below(3) })));
  const conditions: readonly Rule['when'][] = [
    { tenant: 't0', type: 'job-a' },
    { tenant: { re: 't[12]' } },
    { tenant: 't*', type: { re: 'job-(b|c)' } },
  ];
  const first = conditions.filter(() => !context.oneIn(3));
  return [...first, { type: 'job-*' }].map((when, at) => ({ id: `r${at}`, when, to: to(), by: context.oneIn(2) ? 'tenant' : undefined }));
}

export function putSchedule(context: CommandSender): void {
  const { state } = context;
  if (state === undefined) return;
  const { op: _op, ...task } = job(taskId('dated'), { type: 'job-a', queue: queues[0] });
  context.send({
    op: 'PutSchedule',
    name: 'pulse',
    cron: '* * * * * *',
    tz: 'UTC',
    overlap: context.pick(['skip', 'queue']),
    missed: context.pick(['last', 'all', 'none']),
    tasks: [task],
    nextTs: 1000 * Math.ceil(state.ts / 1000),
  });
}

export function steerTask(context: CommandSender): void {
  const withOne = (task: Task | undefined, act: (task: Task) => void): void => (task === undefined ? undefined : act(task));
  const draw = context.below(12);
  if (draw < 5) withOne(context.recent('blocked'), (task) => openGate(context, task, context.oneIn(4) ? 'after' : 'approval', draw > 0));
  else if (draw < 8) withOne(context.recent('dead', 'cancelled', 'expired'), (task) => retryOrDismiss(context, task, draw === 7));
  else if (draw < 9) withOne(context.recent('dead'), ({ id }) => context.send({ op: 'PurgeTask', task: id }));
  else
    withOne(draw < 10 ? context.recent('pending', 'blocked') : context.recent('running'), ({ id }) =>
      context.send({ op: 'CancelTask', task: id }),
    );
}

/** A row of a batch can't be dismissed. */
function retryOrDismiss(context: CommandSender, failed: Task, mayDismiss: boolean): void {
  const { id: task, state, createdIndex, endedTs = 0, queue, swarm, extras } = failed;
  const isDismissed = mayDismiss && state === 'dead' && extras?.batch === undefined;
  context.send(isDismissed ? { op: 'SettleFailure', task, createdIndex, endedTs, queue, swarm, copies: [] } : { op: 'RetryTask', task });
}

function openGate(context: CommandSender, { id }: Task, gate: 'after' | 'approval', open: boolean): void {
  context.send({ op: 'OpenGate', task: id, gate, open, who: 'kim', reason: undefined });
}

function steerAgent(context: ClientContext): void {
  const agent = agentIdOf(context.below(agentCount));
  const { group, account } = context.state?.registry.get(agent) ?? {};
  if (account !== undefined) context.send({ op: 'WakeAgent', agent });
  if (group !== undefined && !context.oneIn(3)) context.send({ op: 'MoveSeat', group, to: agent, fence: undefined });
  else context.send({ op: 'DrainAgent', agent, ...(context.hasQueues && !context.oneIn(4) ? { withinMs: context.below(600) } : {}) });
}

/** Ends all waiting that only a person can end, and lifts the limits under which the rest would take minutes. */
export function unblockAll(context: ClientContext, { queues: all, schedules, tasks }: ClusterState): void {
  for (const schedule of schedules.keys()) context.send({ op: 'DeleteSchedule', schedule });
  for (const { name, pause, settings } of all.values())
    if ((pause ?? settings.rate ?? settings.budget) !== undefined) put(context, name, { rate: null, budget: null }, false);
  for (const task of tasks) {
    if (task.state !== 'blocked') continue;
    const { asked, waitsFor = [], afterFailure = 'wait' } = task.extras ?? {};
    const before = waitsFor.map((id) => tasks.get(id)?.state ?? 'blocked');
    if (asked !== undefined) openGate(context, task, 'approval', true);
    if (afterFailure === 'wait' && before.some((state) => isTerminal(state) && state !== 'succeeded'))
      openGate(context, task, 'after', true);
  }
}
