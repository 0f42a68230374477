import { hostname } from 'node:os';
import { type Command, InvalidArgumentError, Option } from 'commander';
import { pairs, wholeNumber } from '../../cli/arguments.ts';
import type { Context } from '../../cli/context.ts';
import { forPeople, interrupted, usageError } from '../../cli/errors.ts';
import { openOperatorSession, openSession, operatorFlag } from '../../cli/session.ts';
import type { Environment } from '../../cli/settings.ts';
import { amount } from '../queue/queue-flags.ts';
import { checkInstalled, type PresetChoice, presetUnits } from './preset-run.ts';
import { type PresetName, presetNames } from './presets.ts';
import { type RegisterFlags, withRegistration } from './registration-flags.ts';
import { type ResultKind, resultKinds } from './subprocess.ts';
import { Judge, runCommands } from './worker.ts';

interface RunFlags extends RegisterFlags {
  readonly id?: string;
  readonly exec?: string;
  readonly preset?: PresetName;
  readonly budget?: PresetChoice['budget'];
  readonly judge?: string;
  readonly dataDir?: string;
  readonly result: ResultKind;
}

/** For commander: `usd=2,tokens=1M`. */
function attemptBudget(text: string): PresetChoice['budget'] {
  const limits = Object.entries(pairs(text)).map(([unit, limit]) => [unit, amount(limit)] as const);
  if (limits.some(([unit, limit]) => limit === 0 || !presetUnits.some((known) => known === unit)))
    throw new InvalidArgumentError('Expected usd or tokens above 0, such as usd=2,tokens=1M.');
  return Object.fromEntries(limits);
}

/** @throws CliError for flags that don't fit together, or a tool that is not installed. */
function execOf({ exec, preset: name, budget, judge }: RunFlags, args: readonly string[], env: Environment) {
  if (name === undefined) {
    if (exec === undefined && judge === undefined) throw usageError('no command is given', 'set --exec, --preset or --judge');
    if (args.length > 0) throw usageError(`${args.join(' ')} is for the tool of a --preset`, 'put the whole command of --exec in quotes');
    if (budget !== undefined)
      throw usageError('--budget needs --preset', 'give the queue a budget: quorate queue set NAME --budget usd=20');
    return exec;
  }
  if (budget !== undefined && (name === 'codex' || name === 'gemini'))
    throw usageError(
      `${name} reports its usage only when it ends, so --budget can't stop it`,
      'give the task a --deadline, and its queue a budget',
    );
  checkInstalled(name, env);
  return { name, args, budget: budget ?? {} };
}

export function addRun(agent: Command, context: Context): void {
  const run = agent
    .command('run')
    .description("run a worker: claim tasks and run a command or a coding agent for each, or cast a node's ballots")
    .argument('[args...]', 'after --: more arguments for the tool of --preset')
    .option('--id <id>', 'id of the agent (required; with --preset the default is TOOL-HOST-PID)');
  withRegistration(run)
    .option(
      '--exec <command>',
      'shell command to run for each task: payload on stdin, result on stdout, QUORATE_FENCE and others as variables',
    )
    .addOption(
      new Option('--preset <tool>', 'coding agent to start for each task: the payload is its prompt, its answer the result')
        .choices(presetNames)
        .conflicts('exec'),
    )
    .option('--budget <amounts>', 'stop claude or opencode when one attempt has used this much, such as usd=2,tokens=1M', attemptBudget)
    .option('--judge <command>', 'shell command to run for each vote of a capability opinion:KIND: vote on stdin, choice on stdout')
    .addOption(
      new Option('--result <kind>', 'if the output is over 256 KiB: all fails the task, tail keeps the end')
        .choices(resultKinds)
        .default('all'),
    )
    .option('--concurrency <n>', 'tasks at once (default 4; 1 with --preset, whose runs share this folder)', wholeNumber(1, 256))
    .option(...operatorFlag)
    .action(async (args: readonly string[], flags: RunFlags, command: Command) => {
      const { exec: _exec, budget: _budget, dataDir: _dataDir, preset, judge: opinion, ttl: ttlMs, result, ...registration } = flags;
      const { id = preset && `${preset}-${hostname().replaceAll(/\..*|[^\w-]/g, '')}-${process.pid}` } = flags;
      if (id === undefined) throw usageError('the agent has no id', 'set --id');
      // The operator's token casts ballots, and registers no agent where nodes ask for tokens.
      const { settings, printer } = openSession(command, context);
      const { http } = openOperatorSession(command, context);
      const exec = execOf(flags, args, context.env);
      if (opinion !== undefined && settings.endpoints.length > 1)
        throw usageError('--judge casts the ballots of one node', 'name one endpoint');
      const log = (text: string): void => printer.note(text);
      // Hides the tokens from the commands that the worker runs.
      const {
        QUORATE_TOKEN: _token,
        QUORATE_TOKEN_FILE: _file,
        QUORATE_JOIN_TOKEN: _join,
        QUORATE_JOIN_TOKEN_FILE: _joinFile,
        ...env
      } = context.env;
      const judge = opinion === undefined ? undefined : new Judge({ exec: opinion, capabilities: flags.capabilities, http, log, env });
      const registered = { concurrency: preset === undefined ? 4 : 1, ...registration, id, ...(ttlMs === undefined ? {} : { ttlMs }) };
      await forPeople(runCommands({ settings, agent: registered, exec, result, judge, env, log }, context.interrupt));
      if (context.interrupt.reason === 'SIGINT') throw interrupted();
    });
}
