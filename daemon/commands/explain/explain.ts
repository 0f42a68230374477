import type { Command } from 'commander';
import { pageWith } from '../../../src/contract/lenient.ts';
import { cellOf } from '../../../src/core/cell.ts';
import { counted } from '../../../src/core/text.ts';
import { lockBounds } from '../../../src/state/bounds.ts';
import { type AgentAnswer, agentSchema, groupSchema } from '../../cli/answers/agents.ts';
import { type LockAnswer, lockPath, lockSchema } from '../../cli/answers/locks.ts';
import { historySchema, mendedText, partitionSchema } from '../../cli/answers/partition.ts';
import { membersSchema, statusSchema } from '../../cli/answers/status.ts';
import { type TaskAnswer, taskSchema } from '../../cli/answers/tasks.ts';
import type { Context } from '../../cli/context.ts';
import { CliError, exitCodes } from '../../cli/errors.ts';
import { example } from '../../cli/example.ts';
import { ApiError } from '../../cli/http.ts';
import { checkInside } from '../../cli/member-names.ts';
import { visible } from '../../cli/output.ts';
import { readRegistry } from '../../cli/registry-reads.ts';
import { openSession, type Session, wayTo } from '../../cli/session.ts';
import { onTask } from '../../cli/short-ids.ts';
import { lostStores, viewsOf } from '../../doctor/member-view.ts';
import { memberNamed } from '../member.ts';
import {
  explainAgent,
  explainLeader,
  explainPartition,
  explainSplit,
  explainTask,
  type Explanation,
  explanationText,
  ms,
} from './explanations.ts';

const agentStatuses = ['available', 'busy', 'suspect', 'draining', 'down'];
const heldStates = ['assigned', 'running', 'cancelling'];
/** Maximum number of items that are read. */
const limit = 1000;

/** `explain …`: explains a state with the evidence of the node that was asked. */
export function addExplainCommands(program: Command, context: Context): void {
  const explain = program.command('explain').description('explain the state of an agent, a task, a lock, the leader or a partition');
  const session = (command: Command): Session => openSession(command, context);

  explain
    .command('agent')
    .description('explain the status of an agent: evidence, breaker, seat, and tasks it holds')
    .argument('<id>')
    .addHelpText('after', example('quorate explain agent worker-1'))
    .action(async (id: string, _flags: unknown, command: Command) => readRegistry(session(command), (reading) => showAgent(reading, id)));
  explain
    .command('task')
    .description('explain the state of a task: its agent, or its closed gates with the commands that help')
    .argument('<id>')
    .addHelpText('after', example('quorate explain task 7f3c'))
    .action(onTask(context, (id, opened) => showTask(opened, id)));
  explain
    .command('lock')
    .description('explain the state of a lock: its holders, its waiters, and when it passes on')
    .argument('<name>')
    .addHelpText('after', example('quorate explain lock deploy'))
    .action(async (name: string, _flags: unknown, command: Command) => showLock(session(command), name));
  explain
    .command('leader')
    .description('show the leader, or explain why there is none')
    .argument('[id]', 'name or id of the member whose view is wanted (default: the node at --endpoints)')
    .addHelpText('after', example('quorate explain leader'))
    .action(async (id: string | undefined, _flags: unknown, command: Command) => showLeader(session(command), id));
  explain
    .command('partition')
    .description('explain which links are down and whether this side has a quorum, or a past split')
    .argument('[id]', 'id of a past split, see `quorate partition history`')
    .addHelpText('after', example('quorate explain partition'))
    .action(async (id: string | undefined, _flags: unknown, command: Command) => showPartition(session(command), id));
}

/** Prints an explanation. As JSON, it includes the API's answers that it is based on. */
function show({ printer }: Session, explanation: Explanation, from: Readonly<Record<string, unknown>>): void {
  printer.value({ ...explanation, ...from }, () => explanationText(explanation));
}

async function showAgent(session: Session, id: string): Promise<void> {
  const { http, settings } = session;
  const { consistency } = settings;
  const answer = await http.request('GET', `/v1/agents/${encodeURIComponent(id)}`, { query: { consistency } });
  const agent = await witnessed(agentSchema.parse(answer), session);
  // Asks for these states alone: the agent may have ended thousands of tasks before.
  const tasksIn = async (state: string): Promise<readonly TaskAnswer[]> =>
    pageWith(taskSchema).parse(await http.request('GET', '/v1/tasks', { query: { agent: id, state, limit, consistency } })).items;
  const held = (await Promise.all(heldStates.map(tasksIn))).flat();
  // The group may be gone by now.
  const groupNamed = (name: string): Promise<unknown> =>
    http.request('GET', `/v1/groups/${encodeURIComponent(name)}`, { query: { consistency } }).catch((error: unknown) => {
      if (!(error instanceof CliError) || error.exitCode !== exitCodes.notFound) throw error;
    });
  const group = groupSchema.optional().parse(agent.group === undefined ? undefined : await groupNamed(agent.group));
  show(session, explainAgent(agent, held, group), { agent, holds: held, group });
}

/** If the asked node knows a status only from the log, asks the node that noticed it for its measurement. */
async function witnessed(agent: AgentAnswer, session: Session): Promise<AgentAnswer> {
  const { http } = session;
  if (agent.evidence?.measure !== 'log') return agent;
  const { items } = membersSchema.parse(await http.request('GET', '/v1/members'));
  const witness = items.find(({ name }) => name === agent.evidence?.noticedBy);
  if (witness === undefined) return agent;
  try {
    const path = `/v1/agents/${encodeURIComponent(agent.id)}`;
    const { generation, evidence } = agentSchema.parse(
      await wayTo(witness, session)
        .at(witness.http, 1_000)
        .request('GET', path, { query: { consistency: 'local' } }),
    );
    return generation === agent.generation && evidence?.measure === 'silence' ? { ...agent, evidence } : agent;
  } catch {
    return agent;
  }
}

async function showTask(session: Session, id: string): Promise<void> {
  const { http, settings } = session;
  const { consistency } = settings;
  const answer = await http.request('GET', `/v1/tasks/${encodeURIComponent(id)}`, { query: { consistency } });
  const task = taskSchema.parse(answer);
  // A page for each status: thousands of agents that are down may come before the only one that is available.
  const agentsWith = async (query: { readonly all?: string | undefined; readonly swarm?: string | undefined }): Promise<AgentAnswer[]> => {
    const pages = agentStatuses.map(async (status) =>
      pageWith(agentSchema).parse(await http.request('GET', '/v1/agents', { query: { ...query, status, limit, consistency } })),
    );
    return (await Promise.all(pages)).flatMap(({ items }) => items);
  };
  const isPending = task.state === 'pending';
  const able = isPending ? await agentsWith({ all: task.requires.join(',') || undefined, swarm: task.swarm ?? undefined }) : [];
  const others = isPending && able.length === 0 ? await agentsWith({}) : [];
  const agentNamed = async (name: string): Promise<AgentAnswer> =>
    agentSchema.parse(await http.request('GET', `/v1/agents/${encodeURIComponent(name)}`, { query: { consistency } }));
  const isHeld = task.state === 'assigned' || task.state === 'running';
  // The agent may be gone by now, or hidden from this token.
  const holder = isHeld && typeof task.agent === 'string' ? await agentNamed(task.agent).catch(() => undefined) : undefined;
  const explanation = explainTask(task, { able, others, holder }, Date.now());
  const elsewhere = await onlyElsewhere(id, able, session);
  show(session, { ...explanation, reasons: [...elsewhere, ...explanation.reasons] }, { task: answer, able });
}

/** Says so if all agents that could take a task are registered in other cells. */
async function onlyElsewhere(id: string, able: readonly AgentAnswer[], { http }: Session): Promise<readonly string[]> {
  const up = able.filter(({ status, cells }) => status !== 'down' && cells !== undefined);
  if (up.length === 0) return [];
  const cell = cellOf(id, statusSchema.parse(await http.request('GET', '/v1/status')).cell?.of ?? 1);
  if (up.some(({ cells = [] }) => cells.includes(cell))) return [];
  const cells = [...new Set(up.flatMap((agent) => agent.cells ?? []))].join(', ');
  return [
    `it is in cell ${cell}, and only cell ${cells} has a capable agent: register one at a node of cell ${cell}, or use \`quorate agent run\``,
  ];
}

async function showLock(session: Session, name: string): Promise<void> {
  const query = { consistency: session.settings.consistency };
  const answer = await session.http.request('GET', lockPath(name), { query });
  show(session, explainLock(lockSchema.parse(answer), Date.now()), { lock: answer });
}

async function memberAt(session: Session, id: string): Promise<Session['http']> {
  const { members } = statusSchema.parse(await session.http.request('GET', '/v1/status'));
  const member = memberNamed(members, id);
  await checkInside(members);
  const http = wayTo(member, session).at(member.http, session.settings.timeoutMs);
  await http.request('GET', '/v1/status').catch((cause: unknown) => {
    if (!(cause instanceof ApiError) || cause.status !== 0) throw cause;
    const advice = 'start it, or leave out the name for the view of another node';
    throw new CliError(exitCodes.unavailable, `${member.name} doesn't answer at ${member.http}`, advice, { cause });
  });
  return http;
}

async function showLeader(session: Session, id: string | undefined): Promise<void> {
  const http = id === undefined ? session.http : await memberAt(session, id);
  const answer = await http.request('GET', '/v1/status');
  const status = statusSchema.parse(answer);
  const partition = await http.request('GET', '/v1/partition');
  const lost = lostStores(status, await viewsOf(status, session));
  show(session, explainLeader(status, partitionSchema.parse(partition), lost), { status: answer, partition });
}

async function showPartition(session: Session, id: string | undefined): Promise<void> {
  const { items } = historySchema.parse(await session.http.request('GET', '/v1/partition/history'));
  if (id === undefined) {
    const partition = await session.http.request('GET', '/v1/partition');
    return show(session, explainPartition(partitionSchema.parse(partition), items), { partition });
  }
  const split = items.find((one) => one.id === id);
  if (split === undefined) throw new CliError(exitCodes.notFound, `this node knows no split ${id}`, 'see `quorate partition history`');
  return show(session, explainSplit(split, mendedText), { split });
}

type Client = LockAnswer['waiters'][number];

/** Explains who holds a lock, who waits for it, and when it passes on. */
function explainLock({ name, slots = 1, holders, waiters }: LockAnswer, nowMs: number): Explanation {
  if (holders.length === 0) return { verdict: `lock ${name} is free`, reasons: [] };
  const ageOf = ({ since }: Client): string => ms(Math.max(0, nowMs - Date.parse(since)));
  const use = slots === 1 ? 'is held' : `has ${holders.length} of its ${slots} slots held`;
  return {
    verdict: `lock ${name} ${use}, with ${counted(waiters.length, 'waiter')}`,
    reasons: [
      ...holders.flatMap((holder) => [
        holder.ended === undefined
          ? `${nameOf(holder)} has held it for ${ageOf(holder)}, under fence ${holder.fence}${valueOf(holder)}`
          : `${nameOf(holder)} got it ${ageOf(holder)} ago, under fence ${holder.fence}, and ${holder.ended === 'broken' ? 'an administrator has broken it' : 'has ended'}`,
        `  its slot passes on ${passingOf(holder)}`,
      ]),
      ...waiters.map((waiter, at) => `${nameOf(waiter)} has waited for ${ageOf(waiter)}, at place ${at + 1}${valueOf(waiter)}`),
    ],
  };
}

function passingOf({ ended, keptUntil, ttlMs }: LockAnswer['holders'][number]): string {
  if (ended === 'broken') return `when it has stopped, or ${ms(lockBounds.graceMs)} after the break`;
  if (ended === 'kept') return `at ${keptUntil}, because of --hold`;
  const least = keptUntil === undefined ? '' : `, but not before ${keptUntil}`;
  return `when it releases the lock, or ${ms(ttlMs)} after its last renewal${least}`;
}

const nameOf = ({ owner = 'a client without a name', token }: Client): string =>
  `${visible(owner)}${token === undefined ? '' : ` (token ${token})`}`;

const valueOf = ({ value }: Client): string => (value === undefined || value === '' ? '' : `, with the value ${visible(value)}`);
