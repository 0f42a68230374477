import * as z from 'zod';
import { queueAnswer, queueDeletionAnswer } from '../../../src/contract/answers/queues.ts';
import { pickFields } from '../../../src/contract/lenient.ts';
import { counted } from '../../../src/core/text.ts';
import { allDeadTasks } from '../../../src/tasks/limits.ts';
import { closedGateSchema } from '../../cli/answers/tasks.ts';
import { durationText } from '../../cli/arguments.ts';
import { type Fact, factLines, gateLines, pairsText } from '../../cli/facts.ts';

const text = z.string();
const number = z.number();

export const queueSchema = pickFields(
  queueAnswer,
  'name',
  'weight',
  'strategy',
  'weights',
  'requires',
  'swarm',
  'task',
  'maxWaiting',
  'warnAt',
  'maxRunning',
  'rate',
  'intake',
  'budget',
  'breaker',
  'dead',
  'keepMs',
  'agingMs',
  'history',
  'warnings',
  'spent',
  'periodEndsAt',
  'waiting',
  'running',
  'tasks',
  'level',
  'closed',
)
  .extend({
    weights: z.record(text, number),
    budget: z.record(text, z.union([number, z.object({ limit: number, reserve: number })])).optional(),
    closed: z.array(closedGateSchema),
  })
  .loose();
type Queue = z.infer<typeof queueSchema>;
type Rate = NonNullable<Queue['rate']>;

/** Returns for example `2/s`, as the flag takes it. */
const rateText = (rate: Rate): string => `${rate.count}/${durationText(rate.perMs).replace(/^1(?=\D)/, '')}`;

const accountsOf = ({ budget = {}, spent = {} }: Queue) =>
  Object.entries(budget).flatMap(([unit, terms]) =>
    typeof terms === 'number'
      ? []
      : [{ used: `${Object.hasOwn(spent, unit) ? spent[unit] : 0} of ${terms.limit} ${unit}`, reserve: terms.reserve }],
  );

const runningText = ({ running, maxRunning }: Queue): string => `${running}${maxRunning === undefined ? '' : ` of ${maxRunning}`}`;

export const queueHead = ['QUEUE', 'WAITING', 'RUNNING', 'DEAD', 'RATE', 'SPENT', 'STRATEGY', 'CLOSED GATES'] as const;
export const queueRow = (queue: Queue): readonly string[] => [
  queue.name,
  `${queue.waiting}${queue.level === 'normal' ? '' : ` (${queue.level})`}`,
  runningText(queue),
  String(queue.tasks['dead'] ?? 0),
  queue.rate === undefined ? '-' : rateText(queue.rate),
  accountsOf(queue)
    .map(({ used }) => used)
    .join(', ') || '-',
  queue.strategy,
  queue.closed.map(({ gate }) => gate).join(',') || '-',
];

/** Describes a queue: its tasks, its settings and its closed gates. */
export function queueText(queue: Queue): string {
  const { name, rate, intake, strategy, task, breaker, dead, level, periodEndsAt, keepMs, agingMs, warnings = [] } = queue;
  const limit = (given: Rate | undefined): string | undefined => given && `${rateText(given)}, burst ${given.burst}`;
  const perMs = queue.budget?.['perMs'];
  const backoff = `${durationText(task.backoff.baseMs)},${task.backoff.factor},${durationText(task.backoff.maxMs)}`;
  const timeout = task.attemptTimeoutMs === undefined ? '' : `, attempt timeout ${durationText(task.attemptTimeoutMs)}`;
  const states = Object.entries(queue.tasks).map(([state, tasks]) => `${tasks} ${state}`);
  const facts: readonly Fact[] = [
    ['queue', name],
    ['tasks', states.join(', ') || 'none'],
    ['waiting', `${queue.waiting} of ${queue.maxWaiting}${level === 'normal' ? '' : ` (${level})`}, warns at ${queue.warnAt}`],
    ['running', runningText(queue)],
    ['rate', limit(rate)],
    ['intake', limit(intake)],
    ...accountsOf(queue).map(({ used, reserve }): Fact => ['budget', `spent ${used}; each start reserves ${reserve}`]),
    ['period', typeof perMs === 'number' ? `${durationText(perMs)}; the next begins at ${periodEndsAt}` : undefined],
    ['weight', String(queue.weight)],
    ['strategy', strategy === 'load-aware' ? `${strategy}, ${pairsText(queue.weights)}` : strategy],
    ['requires', queue.requires.join(',')],
    ['swarm', queue.swarm],
    [
      'defaults',
      `priority ${task.priority}, ${counted(task.maxAttempts, 'attempt')}, lease ${durationText(task.leaseMs)}, backoff ${backoff}${timeout}`,
    ],
    [
      'breaker',
      `${counted(breaker.failures, 'failure')}, open ${durationText(breaker.openMs)}, a trial each ${durationText(breaker.trialMs)}`,
    ],
    ['history', queue.history],
    ['aging', agingMs === 0 ? 'never' : durationText(agingMs)],
    ['ended', `kept for ${durationText(keepMs)}`],
    ['dead', `keeps ${dead.keep === allDeadTasks ? 'all' : dead.keep} for ${durationText(dead.forMs)}`],
    ...warnings.map((warning): Fact => ['warning', warning]),
  ];
  return [...factLines(facts), ...gateLines(queue.closed)].join('\n');
}

export function deletionText(name: string, answer: unknown): string {
  const { dead } = pickFields(queueDeletionAnswer, 'dead').parse(answer);
  if (dead === undefined) return `queue ${name} deleted`;
  const more = dead.count > dead.newest.length ? ` and ${dead.count - dead.newest.length} more` : '';
  return [
    `queue ${name} deleted; it leaves ${counted(dead.count, 'dead task')}: ${dead.newest.join(', ')}${more}`,
    `to retry dead tasks, create their queue again: quorate queue set ${name}`,
  ].join('\n');
}
