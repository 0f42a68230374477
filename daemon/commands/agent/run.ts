import { hash } from 'node:crypto';
import { hostname } from 'node:os';
import { basename } from 'node:path';
import { type Command, InvalidArgumentError, Option } from 'commander';
import type { CodingDriver } from '../../../src/coding/sandbox/coding-driver.ts';
import { isInstalled, presetDriver } from '../../../src/coding/tools/preset-driver.ts';
import type { PresetChoice } from '../../../src/coding/tools/preset-run.ts';
import { type PresetName, presetNames, presets } from '../../../src/coding/tools/presets.ts';
import { presetUnits } from '../../../src/coding/tools/run-cost.ts';
import type { Environment } from '../../../src/core/environment.ts';
import { isName, namePattern } from '../../../src/core/ids.ts';
import { commandCapability } from '../../../src/core/instructions.ts';
import { shellDriver } from '../../../src/executor/drivers/shell.ts';
import { type Format, formats, resultKinds, type ResultRules } from '../../../src/executor/execution/result.ts';
import { thisMachine } from '../../../src/process/machine.ts';
import { SecretValues } from '../../../src/process/secret-values.ts';
import { maxTags } from '../../../src/state/bounds.ts';
import { isTag, tagRule } from '../../../src/state/input-rules.ts';
import { amount } from '../../cli/amounts.ts';
import { durationFrom, list, pairs, wholeNumber, wholeNumbers } from '../../cli/arguments.ts';
import { clusterVariables } from '../../cli/cluster-variables.ts';
import type { Context } from '../../cli/context.ts';
import { forPeople, interrupted, usageError } from '../../cli/errors.ts';
import { example } from '../../cli/example.ts';
import { openOperatorSession, openSession, operatorFlag } from '../../cli/session.ts';
import { detachedVariable, DetachedWorker } from '../../machine/workers.ts';
import { openBallotSession } from '../vote/own-ballot.ts';
import { type ChangeFlags, changeOptionsOf, withChangeFlags } from './change-flags.ts';
import { CommandAccess, secretsOf } from './command-access.ts';
import { detachWorker } from './detached.ts';
import { Judge } from './judge.ts';
import { modelCapabilitiesOf, modelDriverOf, type ModelFlags, modelSlotsOf, withModelFlags } from './model-flags.ts';
import { type RegisterFlags, withRegistration } from './registration-flags.ts';
import { runCommands } from './worker.ts';

interface RunFlags extends RegisterFlags, ChangeFlags, ModelFlags {
  readonly id?: string;
  readonly detach?: boolean;
  readonly exec?: string;
  readonly preset?: PresetName;
  readonly budget?: PresetChoice['budget'];
  readonly judge?: string;
  readonly dataDir?: string;
  readonly result: ResultRules['kind'];
  readonly stdin?: Format;
  readonly stdout?: Format;
  readonly unavailableExit?: readonly number[];
  readonly types?: readonly string[];
  readonly queues?: readonly string[];
  readonly allowSpawn?: boolean;
  readonly stall?: number;
  readonly grace?: number;
  readonly patience?: number;
}

/** With the time to leave, it is less than the 10 s after which a container's worker may be killed. */
const defaultGraceMs = 6_500;
const defaultPatienceMs = 120_000;

/** For commander: one or more comma-separated names, and those of the same flag before it. */
const namesThat =
  (isValid: (name: string) => boolean, rule: string) =>
  (text: string, earlier: readonly string[] = []): string[] => {
    const names = list(text);
    if (names.length === 0 || !names.every(isValid)) throw new InvalidArgumentError(`Expected comma-separated names. Each ${rule}.`);
    return [...earlier, ...names];
  };

function misplacedRace(): never {
  throw new InvalidArgumentError(
    'It belongs to the task: `quorate task submit TYPE --race A,B`. Give each worker one of those --capabilities.',
  );
}

/** For commander: `usd=2,tokens=1M`. */
function attemptBudget(text: string): PresetChoice['budget'] {
  const limits = Object.entries(pairs(text)).map(([unit, limit]) => [unit.toLowerCase(), amount(limit)] as const);
  if (limits.some(([unit, limit]) => limit === 0 || !presetUnits.some((known) => known === unit)))
    throw new InvalidArgumentError('Expected usd or tokens above 0, such as usd=2,tokens=1M.');
  return Object.fromEntries(limits);
}

/** @throws CliError for flags that don't fit together, or a tool that is not installed. */
function driverOf(
  { exec, preset: name, budget, judge, stdin, unavailableExit = [] }: RunFlags,
  args: readonly string[],
  env: Environment,
): CodingDriver | undefined {
  if (name === undefined) {
    if (exec === undefined && judge === undefined) throw usageError('no command is given', 'set --exec, --preset, --model or --judge');
    if (args.length > 0) throw usageError(`${args.join(' ')} is for the tool of a --preset`, 'put the whole command of --exec in quotes');
    if (budget !== undefined)
      throw usageError('--budget needs --preset', 'give the queue a budget: quorate queue set NAME --budget usd=20');
    return exec === undefined ? undefined : shellDriver({ command: exec, stdin, unavailableExits: unavailableExit });
  }
  if (budget !== undefined && presets[name].reportsUsage === 'at-end')
    throw usageError(
      `${name} reports its usage only when it ends, so --budget can't stop it`,
      'give the task an --attempt-timeout, and its queue a budget',
    );
  if (!isInstalled(name, env))
    throw usageError(`there is no program ${name} on the PATH`, 'install it and sign in, or run another one with --exec');
  return presetDriver({ name, args, budget: budget ?? {} });
}

const withDriverFlags = (command: Command): Command =>
  command
    .optionsGroup('What it runs for a task:')
    .option(
      '--exec <command>',
      'shell command to run for each task: payload on stdin, result on stdout, QUORATE_FENCE and others as variables',
    )
    .addOption(
      new Option('--preset <tool>', 'coding agent to start for each task: the payload is its prompt, its answer the result')
        .choices(presetNames)
        .conflicts(['exec', 'stdin', 'unavailableExit']),
    )
    .addOption(
      new Option(
        '--stdin <format>',
        'text hands the command the --prompt of the task, or a payload that is a text, as it is (default: json)',
      ).choices(formats),
    )
    .addOption(
      new Option(
        '--stdout <format>',
        'text keeps the output as printed, json demands JSON (default: JSON if that keeps the value, else text)',
      ).choices(formats),
    )
    .option(
      '--unavailable-exit <codes>',
      'exit codes, such as 75, that give the task back without an attempt and let the agent and its account rest',
      wholeNumbers(1, 255),
    )
    .addOption(
      new Option(
        '--stall <duration>',
        'fail the attempt of a command or tool that prints nothing and changes no file for this time, such as 20m',
      )
        .argParser(durationFrom('1s', '7d'))
        .conflicts('model'),
    )
    .option('--allow-spawn', 'let commands submit tasks and open votes with `quorate step call`, `spawn` and `vote`')
    .option(
      '--budget <amounts>',
      'stop the tool and fail the task for good once all its runs together have used this much, such as usd=2,tokens=1M (claude and opencode)',
      attemptBudget,
    )
    .addOption(
      new Option('--result <kind>', 'if the output is over 256 KiB: all fails the task, tail keeps the end')
        .choices(resultKinds)
        .default('all'),
    );

export function addRun(agent: Command, context: Context): void {
  const run = agent
    .command('run')
    .description("run a worker: claim tasks and run a command, a coding agent or a model for each, or cast a node's ballots")
    .addHelpText('after', example(`quorate agent run --id worker-1 --capabilities resize --exec './resize.sh'`))
    .argument('[args...]', 'after --: more arguments for the tool of --preset')
    .optionsGroup('The agent:')
    .option(
      '--id <id>',
      'id of the agent (required, but TOOL-HOST-PID with --preset or --model, and TOOL-HOST-FOLDER with --worktree or --detach)',
    )
    .option('--detach', 'run in the background, and again after `quorate up`; see `agent logs` and `agent stop`');
  withRegistration(run)
    .addOption(
      new Option(
        '--patience <duration>',
        'longest outage that a running command outlasts; the tasks of a lost machine move a little later; --ttl wins (default 2m; 0s turns it off)',
      )
        .argParser(durationFrom('0s', '12h'))
        .conflicts('group'),
    )
    .optionsGroup('Which tasks it takes:')
    .option('--types <names>', 'take only tasks of these comma-separated types (default: all)', namesThat(isTag, tagRule))
    .option(
      '--queues <names>',
      'take only tasks of these comma-separated queues (default: all)',
      namesThat(isName, `must match ${namePattern.source}`),
    )
    .option(
      '--concurrency <n>',
      'tasks at once (default 4; 1 with --preset, whose runs share this folder without --worktree)',
      wholeNumber(1, 256),
    )
    .option(
      '--grace <duration>',
      'time for running tasks after SIGTERM or Ctrl-C; a second signal stops at once (default 6.5s)',
      durationFrom('0s', '7d'),
    );
  withChangeFlags(withModelFlags(withDriverFlags(run)))
    .addOption(new Option('--race <capabilities>').hideHelp().argParser(misplacedRace))
    .optionsGroup('Votes:')
    .option('--judge <command>', 'shell command to run for each vote of a capability opinion:KIND: vote on stdin, choice on stdout')
    .option(...operatorFlag)
    .action((args: readonly string[], flags: RunFlags, command: Command) => runAgent(args, flags, command, context));
}

/** With `--worktree` or `--detach` it outlasts a restart, so that a task comes back to its files. */
function defaultIdOf(
  { preset, model, baseUrl, worktree, detach, account, capabilities, types, queues, swarms, dir }: RunFlags,
  env: Environment,
): string | undefined {
  const isLasting = worktree === true || detach === true;
  const host = isLasting ? thisMachine(env).name : hostname();
  const tool =
    preset ??
    (model &&
      (model
        .replaceAll(/[^\w.-]+/g, '-')
        .slice(-32)
        .replace(/^[_.-]+/, '') ||
        'model'));
  const stem = `${tool ?? 'exec'}-${host.replaceAll(/\..*|[^\w-]/g, '')}`;
  if (!isLasting) return tool && `${stem}-${process.pid}`;
  const folder = process.cwd();
  // Two clones often have the same name, and one clone may serve two accounts or kinds of tasks.
  const digest = hash(
    'sha256',
    JSON.stringify([folder, account, capabilities, types, queues, swarms, ...[dir, model, baseUrl].filter((each) => each !== undefined)]),
  ).slice(0, 6);
  return `${stem}-${basename(folder)
    .replaceAll(/[^\w-]+/g, '-')
    .slice(0, 40)}-${digest}`;
}

async function runAgent(args: readonly string[], flags: RunFlags, command: Command, context: Context): Promise<void> {
  const { preset, judge: opinion, capabilities = [], types, queues, grace: graceMs = defaultGraceMs, allowSpawn: maySpawn = false } = flags;
  const changes = changeOptionsOf(flags);
  const detachedAs = context.env[detachedVariable];
  const { id = detachedAs ?? defaultIdOf(flags, context.env) } = flags;
  if (id === undefined) throw usageError('the agent has no id', 'set --id');
  // The operator's token casts ballots, and registers no agent where nodes ask for tokens.
  const session = openSession(command, context);
  const { settings, printer } = session;
  const worktree =
    changes?.sandbox === undefined ? changes : { ...changes, sandbox: { ...changes.sandbox, secrets: secretsOf(session, flags.dataDir) } };
  const { http } = opinion === undefined ? openOperatorSession(command, context) : await openBallotSession(command, context);
  const driver = modelDriverOf(flags, args, context.env) ?? driverOf(flags, args, context.env);
  if (opinion !== undefined && settings.endpoints.length > 1)
    throw usageError('--judge casts the ballots of one node', 'name one endpoint');
  if (opinion !== undefined && capabilities.length === 0)
    throw usageError('--judge has no kind of votes', 'set --capabilities opinion:KIND');
  if (worktree !== undefined && driver === undefined) throw usageError('--worktree has no command for its tasks', 'set --exec or --preset');
  if (flags.detach === true && detachedAs === undefined)
    return await detachWorker(
      id,
      [flags.exec, preset, opinion, flags.setup, flags.check].filter((each) => each !== undefined),
      session,
    );
  const detached = detachedAs === undefined ? undefined : new DetachedWorker(id, context.env);
  const secrets = new SecretValues(context.env);
  const log = (text: string): void => {
    // Further lines are indented, so that no output of a command passes for a line of the worker.
    for (const [at, line] of secrets.mask(text).split(/\r?\n/).entries()) printer.note(at === 0 ? line : `    ${line}`);
  };
  // Hides the tokens from the commands that the worker runs.
  const {
    QUORATE_TOKEN: _token,
    QUORATE_TOKEN_FILE: _file,
    QUORATE_JOIN_TOKEN: _join,
    QUORATE_JOIN_TOKEN_FILE: _joinFile,
    [detachedVariable]: _detachedAs,
    ...inherited
  } = context.env;
  const env = { ...inherited, ...clusterVariables(session, command.optsWithGlobals()) };
  const judge = opinion === undefined ? undefined : new Judge({ exec: opinion, capabilities, http, log, env, secrets });
  const { swarms, weight, ttl: ttlMs, role, group, account, concurrency = preset === undefined ? 4 : 1 } = flags;
  // `--race` names tools as capabilities.
  const implied = worktree === undefined || preset === undefined ? modelCapabilitiesOf(flags) : [preset];
  const all = [...new Set([...capabilities, ...implied])];
  const isCommand = flags.exec !== undefined && flags.stdin !== 'text' && worktree === undefined;
  if (isCommand && all.length < maxTags) all.push(commandCapability);
  const slots = modelSlotsOf(flags);
  const labels = { ...flags.labels, ...slots.labels };
  const agent = { id, capabilities: all, queues, concurrency, swarms, weight, ttlMs, role, group, account, ...slots, labels };
  // The backup of a group has to take over at once.
  const { patience: patienceMs = group === undefined && driver !== undefined ? defaultPatienceMs : 0 } = flags;
  const rules = { format: flags.stdout, kind: flags.result };
  // Any text that a coding tool reads may steer it, and setup and check run the code that it writes.
  const access = (preset ?? worktree) === undefined ? undefined : new CommandAccess(session, log);
  const options = { settings, agent, patienceMs, driver, worktree, rules, maySpawn, types, graceMs, judge, detached, access, secrets, log };
  await forPeople(runCommands({ ...options, stallMs: flags.stall, env: { ...env, ...access?.env } }, context));
  if (context.interrupt.reason === 'SIGINT') throw interrupted();
}
