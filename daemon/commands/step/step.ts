import { writeFile } from 'node:fs/promises';
import { connect } from 'node:net';
import type { Command } from 'commander';
import * as z from 'zod';
import { defined } from '../../../src/core/assert.ts';
import { messageOf } from '../../../src/core/errors.ts';
import { stepLimits } from '../../../src/core/steps.ts';
import { amounts } from '../../cli/amounts.ts';
import { duration, durationFrom, durationMs, list, unitRemarks, wholeNumber, wholeNumbers } from '../../cli/arguments.ts';
import type { Context } from '../../cli/context.ts';
import { CliError, exitCodes, usageError } from '../../cli/errors.ts';
import { example } from '../../cli/example.ts';
import { jsonItems } from '../../cli/json-items.ts';
import { noteTo } from '../../cli/output.ts';
import { exactTextOf, jsonOf, jsonOrText, textOf } from '../../cli/payload.ts';
import type { GlobalFlags } from '../../cli/settings.ts';
import { isRejection, withVoteTerms } from '../vote/terms.ts';
import { runStepCommand, type StepCommand } from './step-command.ts';
import { type ChildBody, childSchema, replySchema, type StepCall, StepLink, stdoutOfValue } from '../../../src/executor/steps/step-link.ts';
import { drainStdin, hasNoStdin } from './step-stdin.ts';

/** `step`. */
export function addStepCommands(program: Command, context: Context): void {
  const step = program.command('step').description('in a command of `agent run`: save steps, wait, and start other tasks');
  addSaving(step, context);
  addWaits(step, context);
  addVote(step, context);
  addChildren(step, context);
}

interface RunFlags {
  readonly fatalExit?: readonly number[];
  readonly attempts?: number;
  readonly backoff?: number;
  readonly attemptTimeout?: number;
}

function addSaving(step: Command, context: Context): void {
  step
    .command('run')
    .description('run a command unless its step is saved, and print its stdout; a failure ends the attempt')
    .argument('<name>')
    .argument('<command...>', 'after --; it gets an idempotency key in QUORATE_STEP_KEY, and its attempt in QUORATE_STEP_ATTEMPT')
    .option(
      '--fatal-exit <codes>',
      'exit codes that are saved as a failure: each run then gets exit code 1, and goes on',
      wholeNumbers(1, 255),
    )
    .option(
      '--attempts <n>',
      'how often the command may fail; the last failure is saved, as with --fatal-exit',
      wholeNumber(1, stepLimits.attempts),
    )
    .option('--backoff <duration>', 'the pause after the first failure, which then doubles (default: 1s)', duration)
    .option(
      '--attempt-timeout <duration>',
      'kill the command after this time, which counts as one of its --attempts',
      durationFrom('1ms', '365d'),
    )
    .addHelpText('after', example('quorate step run fetch -- curl -f https://example.com'))
    .action(async (name: string, words: readonly string[], flags: RunFlags, command: Command) => {
      const { fatalExit: fatalExits = [], backoff, attemptTimeout: timeoutMs } = flags;
      const attempts = flags.attempts ?? (timeoutMs === undefined ? undefined : 1);
      if (command.optsWithGlobals<GlobalFlags>().timeout !== undefined)
        throw usageError("--timeout doesn't limit the command of a step", 'use --attempt-timeout');
      const value = await askWorker({ is: 'run', name, attempts, backoff }, context, {
        words,
        fatalExits,
        attempts: attempts ?? 1,
        timeoutMs,
      });
      return context.outBytes(stdoutOfValue(value));
    });
  step
    .command('spend')
    .description("add to the attempt's usage, for budgets; call it in the command of a step")
    .argument('<amounts>', 'such as usd=0.02,tokens=900', amounts(Number))
    .addHelpText('after', example('quorate step spend usd=0.02'))
    .action((spent: Record<string, number>) => printAnswer({ is: 'spend', amounts: spent }, context));
  step
    .command('save')
    .description("replace the task's checkpoint")
    .argument('<value>', 'text or JSON, @file, or - for stdin')
    .option('--stay', 'the task prefers this agent for its next run')
    .addHelpText('after', example(`quorate step save '{"page": 7}'`))
    .action(async (text: string, { stay = false }: { readonly stay?: boolean }) =>
      printAnswer({ is: 'save', value: checkpointOf(await textOf(text, context)), stay }, context),
    );
  step
    .command('saved')
    .description('print the checkpoint, if there is one')
    .addHelpText('after', example('quorate step saved'))
    .action(() => printAnswer({ is: 'saved' }, context));
}

function addWaits(step: Command, context: Context): void {
  step
    .command('sleep')
    .description('end this run, and start the next one after a time')
    .argument('<name>')
    .argument('<duration>')
    .addHelpText('after', example('quorate step sleep cool-off 1h'))
    .action((name: string, time: string) => {
      for (const remark of unitRemarks(time)) noteTo(context, remark);
      return printAnswer({ is: 'sleep', name, ms: msOf(time) }, context);
    });
  step
    .command('wait')
    .description('wait for a signal, and print its name and value as JSON; after --timeout, print nothing')
    .argument('<name>')
    .argument('[signals...]', "their names (default: the step's)")
    .addHelpText('after', example('quorate step wait parcel packed lost --timeout 3d'))
    .action((name: string, given: readonly string[], _flags: unknown, command: Command) => {
      const { timeout } = command.optsWithGlobals<GlobalFlags>();
      const signals = given.length === 0 ? [name] : given.flatMap((each) => list(each));
      return printAnswer({ is: 'wait', name, signals, ms: timeout === undefined ? undefined : msOf(timeout) }, context);
    });
  step
    .command('ask')
    .description("wait for a person's answer, and print it")
    .argument('<name>')
    .argument('<question>')
    .addHelpText('after', example(`quorate step ask help 'Where is the parcel?'`))
    .action((name: string, question: string) => printAnswer({ is: 'ask', name, question }, context));
}

interface VoteFlags {
  readonly payload?: string;
  readonly genesis?: string;
  readonly chain?: string;
  readonly cert?: string;
}

const decisionSchema = z.object({ state: z.string(), outcome: z.string(), certificate: z.looseObject({ options: z.array(z.string()) }) });

function addVote(step: Command, context: Context): void {
  const vote = step
    .command('vote')
    .description("hold a vote, and print its outcome; exit code 7 unless the voters approve; needs the worker's --allow-spawn")
    .argument('<name>')
    .argument('<subject>');
  withVoteTerms(vote, '1d')
    .option('--genesis <file>', "verify the certificate by the cluster's genesis.json, from a source you trust")
    .option('--chain <file>', 'with --genesis: the chain of epochs, once the voters have changed')
    .option('--cert <file>', 'write the certificate to this file')
    .addHelpText('after', example(`quorate step vote 'roll back?' cart --kind roll-back --open-for 1h`))
    .action(async (name: string, subject: string, { payload, genesis, chain, cert, ...terms }: VoteFlags) => {
      const texts = {
        payload: payload === undefined ? undefined : await exactTextOf(payload, context),
        genesis: genesis === undefined ? undefined : await exactTextOf(`@${genesis}`, context),
        chain: chain === undefined ? undefined : await exactTextOf(`@${chain}`, context),
      };
      const { state, outcome, certificate } = decisionSchema.parse(
        await askWorker({ is: 'vote', name, vote: { subject, ...terms, ...texts } }, context),
      );
      if (cert !== undefined)
        await writeFile(cert, `${JSON.stringify(certificate, undefined, 2)}\n`).catch((cause: unknown) => {
          throw new CliError(exitCodes.error, `${cert} can't be written: ${messageOf(cause)}`, undefined, { cause });
        });
      context.out(`${outcome}\n`);
      if (state !== 'decided' || isRejection(outcome, certificate.options))
        throw new CliError(exitCodes.denied, `the voters did not approve: the outcome is ${outcome}`);
    });
}

function addChildren(step: Command, context: Context): void {
  step
    .command('call')
    .description("submit a child, wait for it, and print its result; exit code 1 if it fails; needs the worker's --allow-spawn")
    .argument('<name>')
    .argument('<type>', 'or the whole task as JSON with the fields of HTTP, such as requires')
    .argument('[payload]', 'text or JSON, @file, or - for stdin')
    .addHelpText('after', example(`quorate step call logs read-logs '{"service": "cart"}'`))
    .action(async (name: string, type: string, text: string | undefined) => {
      const task = type.trimStart().startsWith('{') ? onlyChildIn(type, 'call') : { type };
      const given = text === undefined ? {} : { payload: jsonOrText(await textOf(text, context)) };
      await printAnswer({ is: 'call', name, task: { ...task, ...given } }, context);
    });
  step
    .command('spawn')
    .description("submit children, and print their ids; needs the worker's --allow-spawn")
    .argument('<name>')
    .argument('<tasks>', 'a list or lines of JSON with the fields of HTTP, @file, or - for stdin')
    .option('--detached', 'they outlive this task')
    .addHelpText('after', example(`quorate step spawn mails '[{"type": "receipt"}, {"type": "survey"}]'`))
    .action(async (name: string, text: string, { detached = false }: { readonly detached?: boolean }) => {
      const ids = await askWorker({ is: 'spawn', name, tasks: childrenIn(await textOf(text, context)), detached }, context);
      for (const id of z.array(z.string()).parse(ids)) context.out(`${id}\n`);
    });
  step
    .command('on-cancel')
    .description("save a task that the cluster submits if this task is cancelled or expires; needs the worker's --allow-spawn")
    .argument('<name>')
    .argument('<task>', 'JSON with the fields of HTTP, @file, or - for stdin; null withdraws the task of this name')
    .addHelpText('after', example(`quorate step on-cancel undo '{"type": "unbook", "payload": "B7"}'`))
    .action(async (name: string, text: string) => {
      const task = text === 'null' ? null : onlyChildIn(await textOf(text, context), 'on-cancel');
      await askWorker({ is: 'on-cancel', name, task }, context);
    });
  step
    .command('join')
    .description('wait for the children of spawns, and print their ends as JSON')
    .argument('<name>')
    .argument('<spawns...>')
    .option('--first', 'take the first success, and cancel the others')
    .addHelpText('after', example('quorate step join sent mails'))
    .action((name: string, spawns: readonly string[], { first = false }: { readonly first?: boolean }) =>
      printAnswer({ is: 'join', name, spawns: spawns.flatMap((each) => list(each)), first }, context),
    );
}

/** An object or a list is saved as JSON. Other text, such as `1.10` or an ETag in quotes, prints as it was given. */
function checkpointOf(text: string): unknown {
  const value = jsonOrText(text);
  if (typeof value === 'string') return text;
  return (typeof value === 'object' && value !== null) || String(value) === text.trim() ? value : text;
}

function msOf(time: string): number {
  const ms = durationMs(time);
  if (ms === undefined) throw usageError(`${time} is no duration`, 'write for example 90s or 3d');
  return ms;
}

const childrenIn = (text: string): ChildBody[] =>
  Array.from(jsonItems(text, 'the list of tasks'), ({ place, value }) => {
    const { data } = childSchema.safeParse(jsonOf(value, `task ${place}`));
    if (data === undefined) throw usageError(`task ${place} has no type`, 'write for example {"type": "receipt"}');
    return data;
  });

function onlyChildIn(text: string, verb: string): ChildBody {
  const [task, other] = childrenIn(text);
  if (task === undefined || other !== undefined) throw usageError(`${verb} takes one task`, 'call it once for each task');
  return task;
}

/** Prints a text as it is, and other values as JSON. */
async function printAnswer(call: StepCall, context: Context): Promise<void> {
  const value = await askWorker(call, context);
  if (value === undefined) return;
  const text = typeof value === 'string' ? value : JSON.stringify(value);
  context.out(text.endsWith('\n') ? text : `${text}\n`);
}

/** Returns the value of a call. Runs the command if the worker asks for that. @throws CliError */
async function askWorker(call: StepCall, context: Context, command?: StepCommand): Promise<unknown> {
  const { QUORATE_STEP_SOCKET: path, QUORATE_STEP_KEY: within, QUORATE_FENCE: fence } = context.env;
  if (path === undefined || path === '')
    throw fence === undefined
      ? usageError(
          'QUORATE_STEP_SOCKET is not set: steps work only in the command of a task',
          'start this script with `quorate agent run --exec`',
        )
      : usageError('the worker has set no QUORATE_STEP_SOCKET', 'upgrade it, and check that it can write in its TMPDIR');
  const socket = connect({ path, signal: context.interrupt });
  const link = new StepLink(socket);
  const read = () =>
    link.read(replySchema).catch((error: unknown) => {
      if (context.interrupt.aborted) throw new CliError(exitCodes.interrupted, 'this run of the task ends here');
      throw new CliError(exitCodes.conflict, `this attempt has ended, or its worker can't be reached: ${messageOf(error)}`);
    });
  try {
    link.send({ call, within, isBackground: hasNoStdin() });
    let reply = await read();
    while (reply.is === 'run') {
      link.send(await runStepCommand(defined(command, 'only a step with a command is run'), reply, context));
      reply = await read();
    }
    if (reply.hasDrained === true) drainStdin();
    if (reply.is === 'value') return reply.value;
    throw new CliError(reply.is === 'forbidden' ? exitCodes.denied : exitCodes.error, reply.why);
  } finally {
    socket.destroy();
  }
}
