import { type Command, InvalidArgumentError, Option } from 'commander';
import { raceBounds } from '../../../src/state/bounds.ts';
import { amounts } from '../../cli/amounts.ts';
import { durationFrom, durationMs, list, pairs, wholeNumber } from '../../cli/arguments.ts';
import type { Context } from '../../cli/context.ts';
import { jsonOf, textOf } from '../../cli/payload.ts';
import { type Reader } from '../../cli/user-file.ts';
import { instructionFieldsOf, type PromptFlags, withPromptFlags } from './prompt-flags.ts';

/** The flags that aren't sent as they are. All others have the names of their fields. */
export interface TaskFlags extends PromptFlags {
  readonly payload?: string;
  readonly lease?: number;
  readonly deadline?: number;
  readonly attemptTimeout?: number;
  readonly delay?: number;
}

/** For commander: the first delay, the factor and the maximum delay. */
export function backoff(text: string): { readonly baseMs: number; readonly factor: number; readonly maxMs: number } {
  const [base = '', factor = '2', most = '1m', ...rest] = text.split(',');
  const baseMs = durationMs(base);
  const maxMs = durationMs(most);
  if (baseMs === undefined || maxMs === undefined || !(Number(factor) >= 1 && Number(factor) <= 100) || rest.length > 0)
    throw new InvalidArgumentError('Expected FIRST,FACTOR,MAXIMUM such as 1s,2,1m; the factor is 1 to 100.');
  return { baseMs, factor: Number(factor), maxMs };
}

/** For commander. */
export const attemptTimeout = durationFrom('100ms', '365d');

/** Adds the flags that describe a task, for `task submit` and `schedule set`. */
export const withTaskFlags = (command: Command): Command =>
  withPromptFlags(command)
    .optionsGroup('The task:')
    .option('--payload <json>', 'JSON as text, @file, or - for stdin')
    .option('--title <text>', 'a line about it for people')
    .option('--queue <name>', 'its queue (default: that of the first rule that fits, or default)')
    .option('--labels <pairs>', 'comma-separated name=value pairs, by which rules choose the queue', pairs)
    .optionsGroup('Who runs it:')
    .option('--requires <capabilities>', 'comma-separated capabilities that the agent must have', list)
    .option('--swarm <swarm>', 'swarm whose agents may take it')
    .option('--to <agent>', 'id of the only agent that may run it; the task waits while that agent is away')
    .option('--race <capabilities>', 'give it to one agent of each, such as claude,codex; the first success wins', list)
    .option(
      '--agree <n>',
      'with --race: succeed once so many agents give equal answers; ask more only if needed, and at last a person',
      wholeNumber(raceBounds.minRunners, raceBounds.maxRunners),
    )
    .option(
      '--agree-on <fields>',
      'comma-separated fields that must be equal (default: all of --fields but free text, or the whole answer)',
      list,
    )
    .optionsGroup('When it starts:')
    .option(
      '--priority <n>',
      "0 to 9, highest first; an overtaken task gains by its queue's --aging (default: the queue's, or 0)",
      wholeNumber(0, 9),
    )
    .addOption(new Option('--approval <by>', 'start only after `quorate approve`').choices(['person', 'vote']))
    .option('--key <key>', 'of the tasks of a queue with this key, one runs at a time')
    .option('--in-order', 'also wait for all older tasks with its key')
    .option('--delay <duration>', 'wait this long before the first attempt', durationFrom('0', '365d'))
    .optionsGroup('Retries and limits:')
    .option('--max-attempts <n>', "failed attempts until the task is dead (default: the queue's, or 3)", wholeNumber(1, 1000))
    .option('--backoff <times>', "delay between attempts: first, factor, maximum (default: the queue's, or 1s,2,1m)", backoff)
    .option(
      '--lease <duration>',
      "requeue the task after this long without a heartbeat of its agent (default: the queue's, or 10s)",
      durationFrom('100ms', '1d'),
    )
    .option(
      '--attempt-timeout <duration>',
      "fail and stop an attempt that runs for this long (default: the queue's, or none)",
      attemptTimeout,
    )
    .option('--deadline <duration>', 'expire the task this long after its submission', durationFrom('1ms', '365d'))
    .option(
      '--budget <amounts>',
      'limit for all attempts of the task and its descendants, such as usd=5; at the limit, further attempts and steps wait for `quorate task budget`',
      amounts(Number),
    )
    .optionsGroup('Tracing:')
    .option('--correlation <id>', 'stays with the task and its events; `task list` finds it')
    .option('--traceparent <header>', 'W3C trace context: the span under which its trace hangs')
    .option('--tracestate <header>', "W3C trace context: the vendors' state of that trace, which its agent and its spans get")
    .option('--baggage <header>', 'W3C baggage, as name=value,name=value, which its agent and its spans get');

/** The trace context of this process as headers, so that the tasks which an agent submits hang under its attempt. */
export const traceHeaders = ({ env }: Pick<Context, 'env'>): Record<string, string> =>
  Object.fromEntries(
    ['traceparent', 'tracestate', 'baggage'].flatMap((name) => {
      const value = env[name.toUpperCase()] ?? '';
      return /^[ -~]{1,8192}$/.test(value) ? [[name, value]] : [];
    }),
  );

/** The fields of a task, as HTTP has them. */
export async function taskFieldsOf(
  {
    payload,
    prompt,
    fields,
    schema,
    lease: leaseMs,
    deadline: deadlineMs,
    attemptTimeout: attemptTimeoutMs,
    delay: delayMs,
    ...rest
  }: TaskFlags,
  context: Reader,
): Promise<object> {
  const given = payload === undefined ? {} : { payload: jsonOf(await textOf(payload, context), '--payload') };
  return {
    ...rest,
    leaseMs,
    deadlineMs,
    attemptTimeoutMs,
    delayMs,
    ...given,
    ...(await instructionFieldsOf({ prompt, fields, schema }, context)),
  };
}
