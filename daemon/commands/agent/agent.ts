import { type Command, InvalidArgumentError } from 'commander';
import { pageWith } from '../../../src/contract/lenient.ts';
import { spanText } from '../../../src/tasks/gates/gate.ts';
import { agentSchema, registeredSchema } from '../../cli/answers/agents.ts';
import { keyword, type PageFlags, wholeNumber, withPages } from '../../cli/arguments.ts';
import type { Context } from '../../cli/context.ts';
import { example } from '../../cli/example.ts';
import { ownKnowledgeNote, readRegistry } from '../../cli/registry-reads.ts';
import { openSession, type Session } from '../../cli/session.ts';
import { addWatch } from '../events.ts';
import { restText, statusOf } from '../explain/explanations.ts';
import { addDetachedCommands } from './detached.ts';
import { drain, withinFlag } from './drain.ts';
import { addHeartbeat } from './heartbeat.ts';
import { addMailboxCommand, addMessageCommand } from './messages.ts';
import { type RegisterFlags, withRegistration } from './registration-flags.ts';
import { addRun } from './run.ts';

const pathOf = (id: string): string => `/v1/agents/${encodeURIComponent(id)}`;

interface RegistrationFlags {
  readonly generation?: number;
}

export interface AgentFilter extends PageFlags {
  readonly all?: string;
  readonly any?: string;
  readonly none?: string;
  readonly swarm?: string;
  readonly status?: string;
  readonly where?: readonly string[];
}

/** `agent register`, `list`, `get`, `query`, `heartbeat`, `drain`, `deregister`, `wake`, `watch`, `run`, messages. */
export function addAgentCommands(program: Command, context: Context): void {
  const agent = program.command('agent').description('register, find and run agents');
  addRegistration(agent, context);
  addWake(agent, context);
  addQueries(agent, context);
  addMessageCommand(agent, context, 'agent', "quorate agent message reviewer-1 'main is green again' --task fix-7");
  addMailboxCommand(agent, context);
  addRun(agent, context);
  addDetachedCommands(agent, context);
}

const onlyRegistration = 'only if this is still its latest registration (default: in any case)';

function addRegistration(agent: Command, context: Context): void {
  const register = agent
    .command('register')
    .description('register an agent')
    .addHelpText('after', example('quorate agent register worker-1 --capabilities gpu,resize --ttl 30s'))
    .argument('<id>');
  withRegistration(register)
    .option('--concurrency <n>', 'tasks at once (default 1)', wholeNumber(1, 10_000))
    .action(async (id: string, { ttl: ttlMs, ...registration }: RegisterFlags, command: Command) => {
      const { http, printer } = openSession(command, context);
      const answer = await http.request('PUT', pathOf(id), { body: { capabilities: [], ...registration, ttlMs } });
      const { generation, heartbeatMs } = registeredSchema.parse(answer);
      printer.value(answer, () => `agent ${id} registered, generation ${generation}; send a heartbeat every ${heartbeatMs} ms`);
    });

  addHeartbeat(agent, context);

  agent
    .command('drain')
    .description('assign no more tasks to an agent until it registers again; it finishes those it has')
    .argument('<id>')
    .option('--generation <n>', onlyRegistration, wholeNumber(0, Number.MAX_SAFE_INTEGER))
    .option(...withinFlag)
    .addHelpText('after', example('quorate agent drain worker-1 --within 30s'))
    .action(async (id: string, { generation, within: withinMs }: RegistrationFlags & { readonly within?: number }, command: Command) => {
      const text = (): string => `agent ${id} gets no more tasks until it registers again`;
      await drain({ path: `${pathOf(id)}/drain`, body: { generation, withinMs }, agent: id, text }, openSession(command, context));
    });

  agent
    .command('deregister')
    .description('remove an agent and requeue its tasks')
    .argument('<id>')
    .option('--generation <n>', onlyRegistration, wholeNumber(0, Number.MAX_SAFE_INTEGER))
    .addHelpText('after', example('quorate agent deregister worker-1'))
    .action(async (id: string, { generation }: RegistrationFlags, command: Command) => {
      const { http, printer } = openSession(command, context);
      const answer = await http.request('DELETE', pathOf(id), { query: { generation } });
      printer.value(answer ?? {}, () => `agent ${id} deregistered`);
    });
}

function addWake(agent: Command, context: Context): void {
  agent
    .command('wake')
    .description('end the rest of an agent, and that of its whole account')
    .argument('<id>')
    .addHelpText('after', example('quorate agent wake worker-1'))
    .action(async (id: string, _flags: unknown, command: Command) => {
      const { http, printer } = openSession(command, context);
      const answer = await http.request('POST', `${pathOf(id)}/wake`);
      printer.value(answer, () => `agent ${id} and any others of its account no longer rest`);
    });
}

function addQueries(agent: Command, context: Context): void {
  agent
    .command('get')
    .description('show an agent')
    .argument('<id>')
    .addHelpText('after', example('quorate agent get worker-1'))
    .action((id: string, _flags: unknown, command: Command) =>
      readRegistry(openSession(command, context), async (session) => {
        const answer = await session.http.request('GET', pathOf(id), { query: { consistency: session.settings.consistency } });
        showAgents(session, answer, [answer]);
      }),
    );
  for (const [name, description, commandLine] of [
    ['list', 'list agents', 'quorate agent list --status down'],
    ['query', 'find agents by capability, label or value', 'quorate agent query --all gpu --none slow --where zone=eu'],
  ] as const) {
    withAgentFilter(agent.command(name).description(description))
      .option('--swarm <swarm>', 'only agents of this swarm')
      .addHelpText('after', example(commandLine))
      .action(async (filter: AgentFilter, command: Command) => listAgents(openSession(command, context), filter));
  }
  addWatch(agent, context, 'agent', 'quorate agent watch worker-1');
}

/** For commander: one condition, and those of the same flag before it. */
function condition(text: string, earlier: readonly string[] = []): readonly string[] {
  if (text.indexOf('=') < 1) throw new InvalidArgumentError('Expected NAME=VALUE.');
  return [...earlier, text];
}

export const withAgentFilter = (command: Command): Command =>
  withPages(command)
    .option('--all <names>', 'comma-separated capabilities that agents must all have')
    .option('--any <names>', 'comma-separated capabilities of which agents must have one')
    .option('--none <names>', 'comma-separated capabilities that agents must not have')
    .option('--where <name=value>', 'a label or a published value that agents must have (repeatable)', condition)
    .option('--status <status>', 'only agents that are available, busy, draining, suspect or down', keyword);

export const listAgents = (session: Session, filter: AgentFilter): Promise<void> =>
  readRegistry(session, (reading) => showPage(reading, filter));

async function showPage(session: Session, filter: AgentFilter): Promise<void> {
  const { consistency } = session.settings;
  const answer = await session.http.request('GET', '/v1/agents', {
    query: { ...filter, consistency },
    onAnswer: ({ rawHeaders }) => {
      if (consistency === undefined && rawHeaders?.['quorate-consistency'] === 'local') session.printer.note(ownKnowledgeNote);
    },
  });
  const page = pageWith(agentSchema).parse(answer);
  showAgents(session, answer, page.items);
  session.printer.more(page.cursor);
}

/** Without the labels that Quorate sets itself. */
const pairsText = (pairs: Readonly<Record<string, string>> = {}): string =>
  Object.entries(pairs)
    .filter(([name]) => !name.startsWith('quorate.'))
    .map((pair) => pair.join('='))
    .join(',');

function showAgents({ printer }: Session, whole: unknown, items: readonly unknown[]): void {
  const hasAccounts = items.some((item) => agentSchema.parse(item).account !== undefined);
  const hasRests = items.some((item) => agentSchema.parse(item).rest !== undefined);
  const pairs = (['labels', 'values'] as const).filter((field) => items.some((item) => pairsText(agentSchema.parse(item)[field]) !== ''));
  printer.rows(
    whole,
    items,
    [
      'AGENT',
      'STATUS',
      'NODE',
      'LOAD',
      'CAPABILITIES',
      'SWARMS',
      'SEEN',
      ...(hasAccounts ? ['ACCOUNT'] : []),
      ...(hasRests ? ['RESTS'] : []),
      ...pairs.map((field) => field.toUpperCase()),
    ],
    (item) => {
      const one = agentSchema.parse(item);
      const where = typeof one.heardBy === 'string' ? ` at ${one.heardBy}` : '';
      const seen = typeof one.lastSeenMs === 'number' ? `${ageText(one.lastSeenMs)} ago${where}` : '-';
      const rest = hasRests ? [one.rest === undefined ? '-' : restText(one.rest)] : [];
      return [
        one.id,
        statusOf(one),
        one.node ?? '-',
        String(one.load ?? '-'),
        one.capabilities.join(','),
        one.swarms.join(',') || '-',
        seen,
        ...(hasAccounts ? [one.account ?? '-'] : []),
        ...rest,
        ...pairs.map((field) => pairsText(one[field]) || '-'),
      ];
    },
  );
}

const ageText = (ms: number): string => (ms < 120_000 ? `${(ms / 1000).toFixed(1)}s` : spanText(ms));
