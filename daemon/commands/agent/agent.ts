import { hostname } from 'node:os';
import { type Command, InvalidArgumentError, Option } from 'commander';
import { agentSchema, pageOf, registeredSchema } from '../../cli/answers.ts';
import { durationFrom, formerly, list, type PageFlags, pairs, wholeNumber, withPages } from '../../cli/arguments.ts';
import type { Context } from '../../cli/context.ts';
import { forPeople, interrupted, usageError } from '../../cli/errors.ts';
import { openOperatorSession, openSession, operatorFlag, type Session } from '../../cli/session.ts';
import type { Environment } from '../../cli/settings.ts';
import { addWatch } from '../events.ts';
import { amount } from '../queue/queue-flags.ts';
import { drain, withinFlag } from './drain.ts';
import { addMailboxCommand, addMessageCommand } from './messages.ts';
import { checkInstalled, type PresetChoice, presetUnits } from './preset-run.ts';
import { type PresetName, presetNames } from './presets.ts';
import { type ResultKind, resultKinds } from './subprocess.ts';
import { Judge, runCommands } from './worker.ts';

const pathOf = (id: string): string => `/v1/agents/${encodeURIComponent(id)}`;

interface RegisterFlags {
  readonly capabilities: readonly string[];
  readonly swarms?: readonly string[];
  readonly concurrency?: number;
  readonly weight?: number;
  readonly ttl?: number;
  readonly role?: 'primary' | 'backup';
  readonly group?: string;
}

interface AllRegisterFlags extends RegisterFlags {
  readonly labels?: Readonly<Record<string, string>>;
}

interface RegistrationFlags {
  readonly generation?: number;
}

export interface AgentFilter extends PageFlags {
  readonly all?: string;
  readonly any?: string;
  readonly none?: string;
  readonly swarm?: string;
  readonly status?: string;
}

/** `agent register`, `list`, `get`, `query`, `heartbeat`, `drain`, `deregister`, `watch`, `run`, and messages. */
export function addAgentCommands(program: Command, context: Context): void {
  const agent = program.command('agent').description('register, find and run agents');
  addRegistration(agent, context);
  addQueries(agent, context);
  addMessageCommand(agent, context, 'agent');
  addMailboxCommand(agent, context);
  addRun(agent, context);
}

const withRegistration = (command: Command): Command =>
  formerly(
    command
      .requiredOption('--capabilities <names>', 'comma-separated capabilities, which tasks may require', list)
      .option('--swarms <names>', 'comma-separated swarms to join', list)
      .option('--weight <n>', 'share of the work under the strategy weighted (default 1)', wholeNumber(1, 1_000_000))
      .option('--ttl <duration>', 'mark the agent down after this long without a heartbeat (default 10s)', durationFrom('1s', '5m'))
      .option('--group <name>', 'group to join; one member at a time holds its seat')
      .addOption(
        new Option('--role <role>', "get tasks only while holding the group's seat, which goes to a primary first").choices([
          'primary',
          'backup',
        ]),
      ),
    { 'ttl-ms': 'ttl' },
  );

const onlyRegistration = 'only if this is still its latest registration (default: in any case)';

function addRegistration(agent: Command, context: Context): void {
  const register = agent.command('register').description('register an agent').argument('<id>');
  withRegistration(register)
    .option('--concurrency <n>', 'tasks at once (default 1)', wholeNumber(1, 10_000))
    .option('--labels <pairs>', 'comma-separated name=value pairs', pairs)
    .action(async (id: string, { ttl: ttlMs, ...registration }: AllRegisterFlags, command: Command) => {
      const { http, printer } = openSession(command, context);
      const answer = await http.request('PUT', pathOf(id), { body: { ...registration, ttlMs } });
      const { generation, heartbeatMs } = registeredSchema.parse(answer);
      printer.value(answer, () => `agent ${id} registered, generation ${generation}; send a heartbeat every ${heartbeatMs} ms`);
    });

  agent
    .command('heartbeat')
    .description('send a heartbeat for an agent')
    .argument('<id>')
    .option('--generation <n>', 'generation of its registration (default: the latest)', wholeNumber(0, Number.MAX_SAFE_INTEGER))
    .action(async (id: string, flags: RegistrationFlags, command: Command) => {
      const { http, printer } = openSession(command, context);
      const generation = flags.generation ?? agentSchema.parse(await http.request('GET', pathOf(id))).generation;
      const answer = await http.request('POST', `${pathOf(id)}/heartbeat`, { body: { generation }, isRepeatable: true });
      printer.value(answer, () => `heartbeat of agent ${id} sent`);
    });

  agent
    .command('drain')
    .description('assign no more tasks to an agent until it registers again; it finishes those it has')
    .argument('<id>')
    .option('--generation <n>', onlyRegistration, wholeNumber(0, Number.MAX_SAFE_INTEGER))
    .option(...withinFlag)
    .action(async (id: string, { generation, within: withinMs }: RegistrationFlags & { readonly within?: number }, command: Command) => {
      const text = (): string => `agent ${id} gets no more tasks until it registers again`;
      await drain({ path: `${pathOf(id)}/drain`, body: { generation, withinMs }, agent: id, text }, openSession(command, context));
    });

  agent
    .command('deregister')
    .description('remove an agent and requeue its tasks')
    .argument('<id>')
    .option('--generation <n>', onlyRegistration, wholeNumber(0, Number.MAX_SAFE_INTEGER))
    .action(async (id: string, { generation }: RegistrationFlags, command: Command) => {
      const { http, printer } = openSession(command, context);
      const answer = await http.request('DELETE', pathOf(id), { query: { generation } });
      printer.value(answer ?? {}, () => `agent ${id} deregistered`);
    });
}

function addQueries(agent: Command, context: Context): void {
  agent
    .command('get')
    .description('show an agent')
    .argument('<id>')
    .action(async (id: string, _flags: unknown, command: Command) => {
      const session = openSession(command, context);
      const answer = await session.http.request('GET', pathOf(id), { query: { consistency: session.settings.consistency } });
      showAgents(session, answer, [answer]);
    });
  for (const [name, description] of [
    ['list', 'list agents'],
    ['query', 'find agents by capability'],
  ] as const) {
    withAgentFilter(agent.command(name).description(description))
      .option('--swarm <swarm>', 'only agents of this swarm')
      .action(async (filter: AgentFilter, command: Command) => listAgents(openSession(command, context), filter));
  }
  addWatch(agent, context, 'agent');
}

export const withAgentFilter = (command: Command): Command =>
  withPages(command)
    .option('--all <names>', 'comma-separated capabilities that agents must all have')
    .option('--any <names>', 'comma-separated capabilities of which agents must have one')
    .option('--none <names>', 'comma-separated capabilities that agents must not have')
    .option('--status <status>', 'only agents that are available, busy, draining, suspect or down');

export async function listAgents(session: Session, filter: AgentFilter): Promise<void> {
  const answer = await session.http.request('GET', '/v1/agents', { query: { ...filter, consistency: session.settings.consistency } });
  const page = pageOf(agentSchema).parse(answer);
  showAgents(session, answer, page.items);
  session.printer.more(page.cursor);
}

function showAgents({ printer }: Session, whole: unknown, items: readonly unknown[]): void {
  printer.rows(whole, items, ['AGENT', 'STATUS', 'NODE', 'LOAD', 'CAPABILITIES', 'SWARMS', 'SEEN'], (item) => {
    const one = agentSchema.parse(item);
    const where = typeof one.heardBy === 'string' ? ` at ${one.heardBy}` : '';
    const seen = typeof one.lastSeenMs === 'number' ? `${(one.lastSeenMs / 1000).toFixed(1)}s ago${where}` : '-';
    return [one.id, one.status, one.node ?? '-', String(one.load ?? '-'), one.capabilities.join(','), one.swarms.join(',') || '-', seen];
  });
}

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

function addRun(agent: Command, context: Context): void {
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
