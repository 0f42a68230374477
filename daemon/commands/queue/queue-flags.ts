import { type Command, InvalidArgumentError } from 'commander';
import { messageOf } from '../../../src/core/errors.ts';
import { isObject } from '../../../src/core/object-of.ts';
import { wholeIn } from '../../../src/core/quantities.ts';
import { allDeadTasks } from '../../../src/tasks/limits.ts';
import { amounts, share } from '../../cli/amounts.ts';
import { durationFrom, durationMs, keyword, list, wholeNumber } from '../../cli/arguments.ts';
import { usageError } from '../../cli/errors.ts';
import { attemptTimeout, backoff } from '../task/task-flags.ts';

/** For commander: `2/s` or `100/10m`. */
function rate(text: string): { readonly count: number; readonly perMs: number } {
  const [, number = '', period = ''] = /^(.+?)(?:\/| per )\s*(.*[a-z])\s*$/i.exec(text) ?? [];
  const count = wholeIn(number) ?? 0;
  const perMs = durationMs(period) ?? durationMs(`1${period}`);
  if (count < 1 || perMs === undefined) throw new InvalidArgumentError('Expected a rate such as 2/s, 100/10m or 500/d.');
  return { count, perMs };
}

const positive = wholeNumber(1, 1_000_000);
const days = durationFrom('1ms', '400d');
const upToHour = durationFrom('1ms', '1h');
const strategies = 'round-robin, weighted, least-connections, least-used, load-aware, adaptive, learned or q-learning';

/** A flag, the place of its value in the body of the request, its help and its parser. */
type Setting = readonly [flag: string, path: string, help: string, parse: (text: string) => unknown];

/** The settings by their heading in the help. */
const groups: Readonly<Record<string, readonly Setting[]>> = {
  'Rates and bounds:': [
    ['rate <rate>', 'rate', 'limit on starts, such as 2/s or 100/10m', rate],
    ['burst <n>', 'rate.burst', "starts at once within --rate (default: a tenth of a second's worth)", positive],
    ['intake <rate>', 'intake', 'limit on submissions, in the same form', rate],
    ['intake-burst <n>', 'intake.burst', 'submissions at once within --intake (default: its count)', positive],
    ['max-running <n>', 'maxRunning', 'limit on the tasks that agents hold', wholeNumber(1, 100_000)],
    ['max-waiting <n>', 'maxWaiting', 'waiting tasks from which on submissions are rejected (default 100000)', positive],
    ['warn-at <fraction>', 'warnAt', 'share of --max-waiting from which on events warn (default 0.8)', share],
  ],
  'Budget:': [
    [
      'budget <amounts>',
      'budget',
      'limits for all its tasks together, such as usd=20,tokens=5M; at a limit no task starts, and running tasks go on',
      amounts((limit) => ({ limit })),
    ],
    ['reserve <amounts>', 'budget', 'set aside for each start (default: a twentieth of the limit)', amounts((reserve) => ({ reserve }))],
    ['per <duration>', 'budget.perMs', 'period of the budget, counted in UTC (default: it is never refilled)', days],
  ],
  'Scheduling:': [
    ['weight <n>', 'weight', 'share of the agents relative to other queues (default 1)', wholeNumber(1, 1000)],
    ['strategy <name>', 'strategy', `chooses the agent: ${strategies} (default least-used)`, keyword],
    ['weights <pairs>', 'weights', 'factors of load-aware (default load=0.5,latency=0.3,failures=0.2)', amounts(Number, share)],
    [
      'aging <duration>',
      'agingMs',
      'time in which an overtaken task gains 1 priority; 0 for never (default 30s)',
      durationFrom('0', '400d'),
    ],
    ['requires <capabilities>', 'requires', 'comma-separated capabilities that all its tasks require', list],
    ['swarm <swarm>', 'swarm', 'swarm of all its tasks', String],
  ],
  'Defaults of its tasks:': [
    ['priority <n>', 'task.priority', 'default of its tasks (default 0)', wholeNumber(0, 9)],
    ['max-attempts <n>', 'task.maxAttempts', 'default of its tasks (default 3)', wholeNumber(1, 1000)],
    ['lease <duration>', 'task.leaseMs', 'default of its tasks (default 10s)', durationFrom('100ms', '1d')],
    ['attempt-timeout <duration>', 'task.attemptTimeoutMs', 'default of its tasks (default none)', attemptTimeout],
    ['backoff <times>', 'task.backoff', 'default of its tasks: first delay, factor, maximum (default 1s,2,1m)', backoff],
  ],
  'Circuit breakers:': [
    ['breaker-failures <n>', 'breaker.failures', "failures in a row that open an agent's breaker (default 5)", wholeNumber(1, 1000)],
    ['breaker-open <duration>', 'breaker.openMs', 'time in which that agent gets nothing (default 30s)', upToHour],
    ['breaker-trial <duration>', 'breaker.trialMs', 'time between trials after that, and in an outage (default 10s)', upToHour],
  ],
  'Ended tasks:': [
    ['keep <duration>', 'keepMs', 'time for which ended tasks are kept, other than dead ones (default 7d)', durationFrom('0', '400d')],
    ['history <which>', 'history', 'ended tasks that the history keeps: all, failures or none (default all)', keyword],
    ['dead-keep <n>', 'dead.keep', 'keep only so many dead tasks, and remove the oldest (default: all stay)', wholeNumber(0, allDeadTasks)],
    ['dead-for <duration>', 'dead.forMs', 'time for which they are kept (default 7d)', durationFrom('0', '400d')],
  ],
};

const settings = Object.values(groups).flat();

const nameOf = ([flag]: Setting): string => flag.replace(/ .*/, '');

/** For commander: names of flags, as the places of their values. */
const unsetPaths = (text: string): string[] =>
  list(text).map((name) => {
    const [, flag, unit] = /^(budget|reserve)\.(.+)$/.exec(name) ?? [];
    if (unit !== undefined) return flag === 'budget' ? `budget.${unit}` : `budget.${unit}.reserve`;
    const path = settings.find((setting) => nameOf(setting) === keyword(name) && nameOf(setting) !== 'reserve')?.[1];
    if (path === undefined) throw new InvalidArgumentError('Expected names of flags, such as rate,max-running,budget.usd,reserve.usd.');
    return path;
  });

/** Adds a flag for each setting of a queue, and `--unset`. */
export function withSettings(command: Command): Command {
  for (const [heading, group] of Object.entries(groups))
    for (const [flag, , help, parse] of group) command.optionsGroup(heading).option(`--${flag}`, help, parse);
  return command
    .optionsGroup('Back to the defaults:')
    .option('--unset <flags>', 'give settings their defaults again, such as rate,max-running,budget.usd', unsetPaths);
}

/** The changes that the flags of `withSettings` name, as the body of a request. @throws CliError if they contradict. */
export function changesOf(command: Command): unknown {
  const given = command.opts<{ readonly unset?: readonly string[] } & Readonly<Record<string, unknown>>>();
  const values = settings.flatMap((setting) => {
    const value = given[nameOf(setting).replaceAll(/-(.)/g, (_, letter: string) => letter.toUpperCase())];
    return value === undefined ? [] : [nested(setting[1], value)];
  });
  return [...values, ...(given.unset ?? []).map((path) => nested(path, null))].reduce((all, one) => mergedSettings(all, one, ''), {});
}

/** Rethrows an error. If the node misses the part of a setting that another one depends on, it names their flags. */
export function namingFlags(error: unknown): never {
  const [, limit] = /^(rate|intake): count is missing/.exec(messageOf(error)) ?? [];
  if (limit !== undefined) throw usageError(`a burst needs a rate, and the queue has no ${limit}`, `add --${limit}`);
  const [, unit] = /^budget: units: "(.*)": limit is missing/.exec(messageOf(error)) ?? [];
  throw unit === undefined
    ? error
    : usageError(`a reserve needs a limit, and the queue has none for ${unit}`, `add --budget ${unit}=LIMIT`);
}

const nested = (path: string, value: unknown): unknown => path.split('.').reduceRight((inner, name) => ({ [name]: inner }), value);

function mergedSettings(first: unknown, second: unknown, name: string): unknown {
  if (first === undefined || first === second) return second;
  if (!isObject(first) || !isObject(second)) throw usageError(`--unset and another flag both change ${name}`, 'run two commands');
  const fields = new Map<string, unknown>(Object.entries(first));
  for (const [field, value] of Object.entries(second)) fields.set(field, mergedSettings(fields.get(field), value, field));
  return Object.fromEntries(fields);
}
