import { isDisputed, isFailure, isTerminal, isWaiting, logbookOf, type Task } from '../../../src/tasks/task.ts';
import { changeQueue, put } from '../../clients/work/queue-operator.ts';
import { queues } from '../../clients/work/tenants.ts';
import type { Shares } from '../state-driver.ts';
import { actAsAgent, plan } from '../work-steps.ts';
import type { Feature } from './features.ts';
import type { Mix } from './mix.ts';
import { signals } from './writes.ts';

const hasSteps = (task: Task): boolean => logbookOf(task).steps.length > 0;

/** The orders of people: the feature of each, its share, the tasks that suit it, and the order itself. */
const orders: readonly (readonly [Feature, number, (task: Task) => boolean, (mix: Mix, task: Task) => void])[] = [
  ['cancellations', 2, ({ state }) => !isTerminal(state), cancel],
  ['cancellations', 1, (task) => logbookOf(task).isSuspended, cancel],
  ['retries', 5, ({ state }) => isFailure(state), retry],
  ['rewinds', 2, (task) => isWaiting(task.state) && hasSteps(task), rewind],
  ['waits', 3, (task) => logbookOf(task).waits[0]?.kind === 'signal' || task.state === 'running', signal],
  ['task budgets', 3, ({ extras }) => extras?.charged !== undefined, changeBudget],
  [
    'approvals',
    4,
    ({ state, extras }) => state === 'blocked' && extras?.asked !== undefined,
    (mix, task) => openGate(mix, task, 'approval'),
  ],
  ['predecessors', 1, ({ state }) => state === 'blocked', (mix, task) => openGate(mix, task, 'after')],
  ['agreement', 2, isDisputed, pick],
  ['retention', 1, ({ state }) => isFailure(state), remove],
];

/** Makes the queues. Returns what people do with tasks and queues. */
export function peopleShares(mix: Mix): Shares {
  const settings = {
    task: { backoff: { baseMs: 100, maxMs: 300 } },
    breaker: { failures: mix.has('seats') ? 3 : 1000, openMs: 500, trialMs: 200 },
    ...mix.option('retention', { keepMs: 300 * mix.below(4) }, 2),
    ...mix.option('retention', { dead: { keep: mix.below(3), forMs: 1 + 500 * mix.below(4) } }, 2),
    ...mix.option('revivals', { keepMs: 0, dead: { keep: 0 } }, 2),
    ...mix.option('queue limits', { maxRunning: 1 + mix.below(2) }, 2),
    ...mix.maybe(6, { maxWaiting: 2 + mix.below(3) }),
  };
  const putQueue = (queue: string): void => put(mix, queue, settings, false);
  for (const queue of queues.slice(0, 2)) putQueue(queue);
  const ofTasks: Shares = orders.map(([feature, share, suits, give]) => [
    mix.share(feature, share),
    () => {
      const task = mix.target(suits);
      if (task !== undefined) give(mix, task);
    },
  ]);
  return [
    ...ofTasks,
    [mix.share('queue limits', 3), () => (mix.oneIn(3) ? putQueue(mix.pick(queues.slice(0, 2))) : changeQueue(mix))],
    [mix.share('timeouts', 1), () => put(mix, queues[0], { task: { attemptTimeoutMs: mix.pick([300, 2000, null]) } })],
    [mix.share('schedules', 3), () => plan(mix)],
    [mix.share('seats', 1), () => actAsAgent(mix)],
  ];
}

const drawStep = (mix: Mix, task: Task): string => mix.maybe(12, 'none') ?? mix.one(logbookOf(task).steps)?.name ?? 'none';

function retry(mix: Mix, task: Task): void {
  const isRewound = hasSteps(task) && mix.oneIn(2) && (mix.has('rewinds') || mix.has('clean-ups'));
  mix.send({ op: 'RetryTask', task: task.id, from: isRewound ? drawStep(mix, task) : undefined });
}

function rewind(mix: Mix, task: Task): void {
  mix.send({ op: 'RewindTask', task: task.id, from: drawStep(mix, task) });
}

function cancel(mix: Mix, task: Task): void {
  mix.send({ op: 'CancelTask', task: task.id });
  if (task.state === 'cancelling' && mix.oneIn(2)) mix.send({ op: 'CancelAck', task: task.id, fence: task.fence });
  // Before a `Tick` has passed the end on.
  if (mix.option('retries', true, 3) === true) retry(mix, task);
}

/** Signals come early, late, and just with the timeout. */
function signal(mix: Mix, task: Task): void {
  mix.ts = Math.max(mix.ts, mix.maybe(2, logbookOf(task).waits[0]?.untilTs) ?? 0);
  mix.send({ op: 'SignalTask', task: task.id, name: mix.pick(signals), value: `${mix.state.index}` });
}

/** Mostly raises a limit above what is spent. */
function changeBudget(mix: Mix, { id, extras }: Task): void {
  const unit = mix.pick(['usd', 'usd', 'tokens']);
  mix.send({ op: 'PutTaskBudget', task: id, budget: { [unit]: (extras?.charged?.get(unit) ?? 0) / 1e6 + mix.below(5) / 2 } });
}

function openGate(mix: Mix, { id }: Task, gate: 'after' | 'approval'): void {
  mix.send({ op: 'OpenGate', task: id, gate, open: !mix.oneIn(6), who: 'kim', reason: undefined });
}

function pick(mix: Mix, { id, extras }: Task): void {
  mix.send({ op: 'PickAnswer', task: id, runner: mix.one(extras?.runners ?? []) ?? id, who: 'kim' });
}

/** The erasure of a success would take a result from the retry that needs it. */
function remove(mix: Mix, { id, state }: Task): void {
  mix.send(state === 'succeeded' || mix.oneIn(2) ? { op: 'PurgeTask', task: id } : { op: 'EraseTasks', ids: [{ task: id }] });
}
