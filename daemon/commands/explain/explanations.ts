import { agreedText } from '../../../src/contract/agreement.ts';
import { leadersText } from '../../../src/contract/split-words.ts';
import { clockText, conflictText, outcomeText } from '../../../src/contract/vector-clocks.ts';
import { taskArgument } from '../../../src/core/ids.ts';
import { outlastsTtl, patientLeaseMs } from '../../../src/core/patient-lease.ts';
import { shownAttempt } from '../../../src/core/steps.ts';
import { counted } from '../../../src/core/text.ts';
import type { AgentAnswer, GroupAnswer } from '../../cli/answers/agents.ts';
import { type PartitionAnswer, pauseText, type SplitAnswer } from '../../cli/answers/partition.ts';
import type { Status } from '../../cli/answers/status.ts';
import type { TaskAnswer } from '../../cli/answers/tasks.ts';
import { gateLines } from '../../cli/facts.ts';
import { fieldText, visible } from '../../cli/output.ts';
import { quoted } from '../../cli/suggestions.ts';
import { largePacketsHint, mayDropLargePackets } from '../../doctor/large-packets.ts';
import type { LostStores } from '../../doctor/member-view.ts';

/** An explanation: one sentence, and the reasons for it. */
export interface Explanation {
  readonly verdict: string;
  readonly reasons: readonly string[];
}

export const explanationText = ({ verdict, reasons }: Explanation): string =>
  [verdict, ...reasons.map((reason) => `  ${reason}`)].join('\n');

export const ms = (time: number): string =>
  time < 10_000 ? `${Math.round(time)} ms` : time < 600_000 ? `${(time / 1000).toFixed(1)} s` : `${Math.round(time / 60_000)} min`;

/** Returns for example `3 agents` or `1 agent`. */

export const listed = (names: readonly string[]): string => (names.length === 0 ? 'no one' : names.join(', '));

/** The status for people: an agent that rests is not available to them. */
export const statusOf = ({ status, rest }: AgentAnswer): string => (status === 'available' && rest !== undefined ? 'resting' : status);

export const restText = ({ until, reason, account }: NonNullable<AgentAnswer['rest']>): string =>
  `until ${until.replace(/\.\d+/, '')}${account === undefined ? '' : `, like all of account ${visible(account)}`}: ${visible(reason)}`;

/** Explains the status of an agent with its evidence and its tasks. */
export function explainAgent(agent: AgentAnswer, held: readonly TaskAnswer[], group?: GroupAnswer): Explanation {
  const { id, status, node, capabilities, breaker, role, queues } = agent;
  const isHindered =
    agent.rest !== undefined || breaker?.state === 'open' || (role !== undefined && group !== undefined && group.holder !== id);
  return {
    verdict: `agent ${id} is ${statusOf(agent)}`,
    reasons: [
      ...(status === 'suspect' || status === 'down' ? [accusation(agent)] : []),
      lastHeard(agent),
      ...(status === 'available' && isHindered ? [] : [meaning(agent)]),
      ...(held.length === 0 ? [] : patienceOf(agent, 'each running task without a shorter lease of its own')),
      ...restOf(agent),
      ...(queues === undefined ? [] : [`it gets only tasks of the queues ${queues.join(', ')}`]),
      ...breakerOf(agent),
      ...(group === undefined ? [] : [seatOf(agent, group)]),
      `registered at ${node ?? 'no node'}, generation ${agent.generation}, for ${capabilities.join(', ') || 'tasks that require nothing'}`,
      held.length === 0 ? 'it holds no task' : `it holds ${counted(held.length, 'task')}:`,
      ...held.map((task) => `  ${task.id}, ${task.state}, attempt ${task.attempt}, fence ${task.fence ?? '-'}`),
      ...clocksOf(agent),
      ...learnedOf(agent),
    ],
  };
}

function restOf({ id, rest, account }: AgentAnswer): string[] {
  if (rest === undefined) return account === undefined ? [] : [`it shares the usage limit of account ${visible(account)}`];
  const wake = `\`quorate agent wake ${id}\``;
  return [
    `it gets no task ${restText(rest)}`,
    rest.account === undefined
      ? `${wake} or a restart of its worker ends the rest at once`
      : `each agent of the account starts at a time of its own; ${wake} ends the rest of all at once`,
  ];
}

function breakerOf({ breaker }: AgentAnswer): string[] {
  if (breaker === undefined) return [];
  const meanings: Readonly<Record<string, string>> = {
    open: `it gets no task until ${breaker.trialAt}, unless most agents that could take the task have an open one`,
    'half-open': 'it gets one task as a trial, and a success closes the breaker',
    ignored: "most agents for such tasks have an open one, so the fault is taken to be the tasks'",
  };
  const state = `its breaker is ${breaker.state}, after ${counted(breaker.failures, 'failure')} in a row`;
  return [[state, meanings[breaker.state]].filter(Boolean).join(': ')];
}

function seatOf({ id, role }: AgentAnswer, { name, holder, fence }: GroupAnswer): string {
  if (holder === id) return `it holds the seat of group ${name}, fence ${fence}`;
  const seat = `the seat of group ${name} is ${holder === null ? 'vacant' : `held by ${holder}`}`;
  return role === undefined ? seat : `${seat}, and only the holder gets tasks; \`quorate group move ${quoted(name)} --to ${id}\` moves it`;
}

function clocksOf({ clocks = [] }: AgentAnswer): string[] {
  const lines = clocks.flatMap(({ name, clock, writes }) => {
    const value = writes[0]?.value ?? undefined;
    const state = `  ${value === undefined ? `${name} is removed` : fieldText(name, value)}  ${clockText(clock)}`;
    return writes.length > 1 ? [state, `    ${outcomeText(writes)}`] : [state];
  });
  return lines.length === 0 ? [] : ['its published values, each with its vector clock:', ...lines.map((line) => visible(line))];
}

const learnedOf = ({ learned = [] }: AgentAnswer): string[] => [
  ...(learned.length === 0 ? [] : ['learned cost of its attempts, where 1 is the mean of all agents and less is better:']),
  ...learned.map(
    ({ type, factor, attempts }) => `  ${type}: ${factor.toFixed(2)}, from ${counted(Math.round(attempts), 'recent attempt')}`,
  ),
];

function accusation({ status, evidence, holdMs }: AgentAnswer): string {
  if (evidence === undefined) return 'the log marks it down; this node does not know why: it started later, or installed a snapshot';
  const { noticedBy, measure, silenceMs, boundMs, patience, ageMs } = evidence;
  const who = noticedBy ?? 'a leader';
  if (measure === 'log') {
    if (holdMs !== undefined)
      return `it was marked down ${ms(ageMs)} ago: its watchdog has reported a crash, or ${who} has found it silent`;
    const own = silenceMs === null ? 'this node never heard from it' : `this node had not heard from it for ${ms(silenceMs)} then`;
    return `${who} marked it down as the leader, ${ms(ageMs)} ago; ${own}; it must send a heartbeat every ${ms(boundMs)}`;
  }
  if (measure === 'socket_closed') return `${who} lost its connection ${ms(ageMs)} ago and has not heard from it since`;
  const bound = `more than ${ms(boundMs)}${status === 'suspect' ? ', 1.25 of its heartbeats' : ', two of its heartbeats'}`;
  const stretched = patience === null || patience === 1 ? '' : `, times ${patience} because ${who} is slow itself`;
  const when = status === 'down' ? `; that was ${ms(ageMs)} ago` : '';
  return `${who} ${silenceMs === null ? 'never heard from it' : `had not heard from it for ${ms(silenceMs)} while listening`}: ${bound}${stretched}${when}`;
}

function lastHeard({ lastSeenMs, heardBy }: AgentAnswer): string {
  if (typeof lastSeenMs !== 'number') return 'this node has heard nothing of it since its start';
  // Without a node, the sign comes from the log, such as a registration.
  return `last heartbeat ${ms(lastSeenMs)} ago, ${typeof heardBy === 'string' ? `received by ${heardBy}` : 'according to the log'}`;
}

function meaning({ status, drainEndsAt, holdMs }: AgentAnswer): string {
  switch (status) {
    case 'suspect':
      if (holdMs !== undefined) return 'it gets no new tasks while it is silent';
      return 'it keeps its tasks until the leader marks it down, after two heartbeats';
    case 'down':
      return 'its tasks were requeued; it must register again';
    case 'draining':
      return `it gets no more tasks${drainEndsAt === undefined ? '' : `; those that it still holds at ${drainEndsAt} move to others`}`;
    case 'busy':
      return 'it reports so, or has reached its concurrency';
    default:
      return 'it gets tasks when it claims them';
  }
}

/** Agents that have what a pending task requires; if there are none, the others. */
export interface Agents {
  readonly able: readonly AgentAnswer[];
  readonly others: readonly AgentAnswer[];
  /** The agent that holds the task. */
  readonly holder?: AgentAnswer | undefined;
}

/** Explains the state of a task: its agent and fence, or what it waits for. */
export function explainTask(task: TaskAnswer, agents: Agents, nowMs: number): Explanation {
  const { id, type, state, maxAttempts, queue = 'default' } = task;
  return {
    verdict: `task ${id} (${type}) is ${state}`,
    reasons: [
      ...gateLines(task.waitsFor),
      ...(task.waitsFor?.some(({ gate }) => gate !== 'agent') === true ? [] : because(task, agents, nowMs)),
      ...winnerOf(task),
      ...silenceOf(agents.holder),
      ...leaseOf(task, agents.holder),
      ...placeInLine(task),
      ...successorsOf(task),
      `attempt ${shownAttempt(task)}${maxAttempts === undefined ? '' : ` of ${maxAttempts + (task.attemptsBefore ?? 0)}`}, priority ${task.priority}${queue === 'default' ? '' : `, queue ${queue}`}`,
      ...historyOf(task),
    ],
  };
}

function winnerOf(task: TaskAnswer): string[] {
  if (task.agreed !== undefined) return [`it has the answer of ${agreedText(task)}`];
  return task.winner === undefined ? [] : [`its runner ${task.winner} has won the race`];
}

function leaseOf({ state, leaseMs }: TaskAnswer, holder: AgentAnswer | undefined): string[] {
  if (holder?.holdMs === undefined || state === 'assigned' || leaseMs === undefined) return [];
  if (patientLeaseMs(holder, leaseMs) === undefined)
    return [`the task has a lease of its own, so it moves after ${ms(leaseMs)} without a renewal`];
  return patienceOf(holder, 'the task', state === 'cancelling' ? 'ends' : undefined);
}

/** Says when the tasks of a patient agent move. */
function patienceOf(
  { id, status, holdMs, ttlMs, lastSeenMs }: AgentAnswer,
  tasks: string,
  fate = outlastsTtl({ holdMs, ttlMs }) ? 'moves to the next agent that asks' : 'moves',
): string[] {
  if (holdMs === undefined) return [];
  if (status !== 'suspect' || typeof lastSeenMs !== 'number') return [`${id} is patient: after ${ms(holdMs)} of silence, ${tasks} ${fate}`];
  const when = lastSeenMs < holdMs ? `in about ${ms(holdMs - lastSeenMs)}` : 'from now on';
  return [`${id} is patient and has been silent for ${ms(lastSeenMs)}: ${when}, ${tasks} ${fate}`];
}

function silenceOf(holder: AgentAnswer | undefined): string[] {
  if (holder?.soft !== true) return [];
  const silence = typeof holder.lastSeenMs === 'number' ? ` and has been silent for ${ms(holder.lastSeenMs)}` : '';
  return [`${holder.id} is soft${silence}: once its lease is over, the task goes to the next agent that asks`];
}

/** The node counts no further. */
const maxBehind = 1000;

function placeInLine({ behind = 0 }: TaskAnswer): string[] {
  if (behind === 0) return [];
  return [`it is behind ${behind < maxBehind ? '' : 'at least '}${counted(behind, 'task')} of its kind`];
}

const successorsOf = ({ id, blocks }: TaskAnswer): string[] =>
  blocks === undefined ? [] : [`it blocks ${few(blocks)}; see \`quorate task tree ${taskArgument(id)}\``];

/** Returns a line for each state that the task has been in, for example `  at index 7 running (worker-1)`. */
export const historyOf = ({ history = [] }: TaskAnswer): string[] =>
  history.map(({ index, state, agent, reason, by, note }) => {
    const told = (value: unknown, before: string, after = ''): string => (typeof value === 'string' ? `${before}${value}${after}` : '');
    return `  at index ${index} ${state}${told(agent, ' (', ')')}${told(reason, ': ')}${told(note && visible(note), ' (', ')')}${told(by, ', with token ')}`;
  });

function because(task: TaskAnswer, agents: Agents, nowMs: number): string[] {
  const { state, agent, fence, error, notBeforeAt } = task;
  if (task.archived === true)
    return [
      `it ended at ${task.endedAt}, and only the history has it; \`quorate task rerun ${taskArgument(task.id)}\` submits a copy`,
      ...lastError(error),
    ];
  const waitMs = notBeforeAt === undefined ? 0 : Date.parse(notBeforeAt) - nowMs;
  const holder = `${agent ?? 'no agent'} holds it with fence ${fence ?? '-'}`;
  switch (state) {
    case 'pending':
      return waiting(task, agents, waitMs);
    case 'assigned':
      return [`${holder} and has not reported that it began`];
    case 'running':
      return [`${holder}; results with any other fence are rejected`];
    case 'cancelling':
      return [`${holder} and is told to stop`];
    case 'retry_wait':
      return [`it failed and waits for its next attempt${waitMs > 0 ? `, in ${ms(waitMs)}` : ''}`, ...lastError(error)];
    case 'dead':
      return [
        `${endOf(task)}; \`quorate task retry ${taskArgument(task.runnerOf ?? task.id)}\` requeues it`,
        ...lastError(error),
        ...causesOf(task),
      ];
    case 'expired':
      return ['its deadline has passed'];
    case 'cancelled':
      return [...cancellationOf(task), ...lastError(error)];
    default:
      return lastError(error);
  }
}

function cancellationOf({ id, history, parent }: TaskAnswer): string[] {
  const { reason, note } = history?.at(-1) ?? {};
  if (history?.slice(-2).some((step) => step.reason === 'race_lost') === true) return [`another child of ${parent} has won the race`];
  if (reason === 'rejected') return [`a person rejected it; \`quorate task retry ${taskArgument(id)}\` asks again`];
  if (reason !== 'predecessor_failed') return [];
  return [`its predecessor ${note} failed, and it was to be cancelled then; retry ${note} first, and then ${id}`];
}

const lossReasons = new Map<unknown, string>([
  ['lease_expired', 'the lease expired without a sign of life'],
  ['agent_down', 'the agent was silent for too long'],
  ['agent_gone', 'the agent was deregistered'],
  ['agent_replaced', 'another process registered the agent'],
  ['released', 'the agent returned the task'],
  ['undelivered', 'the task may not have reached the agent'],
]);

/** A lost attempt has no error, and any error of the task is that of an earlier one. */
function endOf({ history, race }: TaskAnswer): string {
  if (race !== undefined) return 'its race has no winner';
  const loss = lossReasons.get(history?.at(-1)?.reason);
  if (loss === undefined) return 'all attempts failed, or the last error was not retryable';
  return `its last attempt was lost, perhaps after it had effects: ${loss}`;
}

const causesOf = ({ stack = '' }: TaskAnswer): string[] => stack.split('\n').filter((line) => line.startsWith('Caused by: '));

const lastError = (error: unknown): string[] => (typeof error === 'string' ? [`the last error: ${error}`] : []);

/** Explains why no agent has a pending task yet, with the agents that could take it. */
function waiting(
  { type, requires, swarm, to, queue = 'default', waitsFor = [] }: TaskAnswer,
  { able, others }: Agents,
  waitMs: number,
): string[] {
  // The closed gate has said all that there is to say.
  if (to !== undefined) return [];
  if (waitsFor.length > 0 && able.length === 0 && (others.length === 0 || requires.includes('person'))) return [];
  const wanted = `an agent${requires.length === 0 ? '' : ` with ${requires.join(', ')}`}${typeof swarm === 'string' ? ` of the swarm ${swarm}` : ''}`;
  if (able.length === 0) return [`it needs ${wanted}, and none is registered`, ...offers(others, swarm)];
  const statuses = [...new Set(able.map(statusOf))].toSorted();
  return [
    `it needs ${wanted}; registered:`,
    ...statuses.map((status) => `  ${status}: ${few(able.filter((agent) => statusOf(agent) === status).map(nameWithLoad))}`),
    // The gate has no word of these while some other agent is free, which may never claim this type.
    ...(waitsFor.length > 0 ? [] : able.flatMap((agent) => hindranceOf(agent, queue)).slice(0, 8)),
    // An available agent may be a backup, or have an open breaker. Then the closed gate has said so.
    ...(waitsFor.length > 0 && statuses.includes('available')
      ? []
      : [waitMs > 0 ? `its delay ends in ${ms(waitMs)}` : nextChance(type, statuses)]),
  ];
}

function hindranceOf({ id, queues, rest, breaker }: AgentAnswer, queue: string): string[] {
  if (queues?.includes(queue) === false) return [`${id} serves only the queues ${few(queues)}`];
  if (rest !== undefined) return [`${id} rests ${restText(rest)}`];
  return breaker?.state === 'open' ? [`${id} has an open breaker until ${breaker.trialAt}`] : [];
}

/** Shows what the registered agents offer, because a name may be misspelt. */
function offers(agents: readonly AgentAnswer[], swarm: unknown): string[] {
  if (agents.length === 0) return ['no agent is registered at all: `quorate agent run` starts one'];
  const distinct = (names: readonly string[]): string => few([...new Set(names)].toSorted());
  return [
    `the registered agents have: ${distinct(agents.flatMap(({ capabilities }) => capabilities))}`,
    ...(typeof swarm === 'string' ? [`their swarms: ${distinct(agents.flatMap(({ swarms }) => swarms))}`] : []),
  ];
}

/** Returns for example `builder-1 (4 of 4 tasks)`. */
const nameWithLoad = ({ id, status, load, concurrency }: AgentAnswer): string =>
  status === 'busy' && typeof load === 'number' ? `${id} (${load} of ${counted(concurrency, 'task')})` : id;

export const few = (names: readonly string[]): string =>
  names.length === 0 ? 'none' : `${names.slice(0, 8).join(', ')}${names.length <= 8 ? '' : ` and ${names.length - 8} more`}`;

function nextChance(type: string, statuses: readonly string[]): string {
  if (statuses.includes('available'))
    return `the next agent that claims tasks of type ${type} gets it; for that, it needs a running worker with a handler for them`;
  if (statuses.includes('busy')) return 'it waits until a busy agent has finished a task';
  if (statuses.includes('resting')) return 'it waits until an agent has rested, which costs it no attempt';
  if (statuses.includes('suspect')) return 'it waits for the next heartbeat of a suspect agent';
  return 'none of them takes new tasks: `quorate agent run` starts another one';
}

/** Explains who leads, or why there is no leader, as the asked node knows it. */
export function explainLeader(
  { name, term, leader, members, removed }: Status,
  { rows, raftOk, preferredLeaders }: PartitionAnswer,
  lost?: LostStores,
): Explanation {
  if (removed)
    return {
      verdict: `${name} was removed from the cluster, and can't know who leads`,
      reasons: [`ask a member, with --endpoints ${members.map(({ http }) => quoted(http)).join(',')}`, `stop ${name}`],
    };
  const voters = members.filter(({ voter }) => voter).map((member) => member.name);
  const majority = Math.floor(voters.length / 2) + 1;
  const hearing = (node: string): readonly string[] => {
    const hears = rows.find((row) => row.node === node)?.hears ?? [];
    return voters.filter((voter) => voter === node || hears.includes(voter));
  };
  const heardBy = (node: string): string => {
    if (rows.find((row) => row.node === node)?.fresh !== true) return `it is not known here which voters ${node} hears now`;
    const heard = hearing(node);
    return `${node} hears ${heard.length} of ${counted(voters.length, 'voter')} (${listed(heard)}); a majority is ${majority}`;
  };
  const lead = members.find(({ nodeId }) => nodeId === leader?.nodeId)?.name;
  if (lead === undefined) {
    return {
      verdict: `${name} knows of no leader in term ${term}`,
      reasons: [
        ...(lost === undefined ? [] : [lost.detail, lost.next]),
        ...(!raftOk
          ? ['no reachable node has a majority: no leader can be elected']
          : lost?.isFinal === true
            ? []
            : ['this side can elect a leader: an election is in progress']),
        heardBy(name),
        ...said(rows, undefined),
      ],
    };
  }
  const [preferred] = preferredLeaders;
  return {
    verdict: `${lead} leads in term ${term}`,
    reasons: [
      heardBy(lead),
      ...said(rows, lead),
      ...(preferred === undefined || preferred === lead
        ? []
        : [`${preferred} is better connected; ${lead} should transfer leadership to it`]),
    ],
  };
}

/** Lists which leader each node follows. Omits nodes that were never heard. */
function said(rows: PartitionAnswer['rows'], lead: string | undefined): string[] {
  const known = rows.flatMap(({ ageMs, ...row }) => (ageMs === undefined ? [] : [{ ...row, ageMs }]));
  const follow = known.filter(({ leader, fresh }) => fresh && lead !== undefined && leader === lead);
  const others = known.filter((row) => !follow.includes(row));
  return [
    ...(follow.length === 0 ? [] : [`${listed(follow.map(({ node }) => node))} ${follow.length === 1 ? 'says' : 'say'} that it leads`]),
    ...others.map(({ node, fresh, leader, term, ageMs }) =>
      fresh
        ? `${node} knows ${leader ?? 'no leader'} in term ${term}, as it said ${ms(ageMs)} ago`
        : `it is not known here which leader ${node} follows; its last row came ${ms(ageMs)} ago`,
    ),
  ];
}

type MatrixRow = PartitionAnswer['rows'][number];

/** Explains which links are down, by which measurement, and whether the asked node has a quorum. */
export function explainPartition(seen: PartitionAnswer, past: readonly SplitAnswer[]): Explanation {
  const { node, state, class: kind, degraded, sides, rows, oneWay } = seen;
  const what = kind === 'none' ? 'sees no split' : `sees a split, ${kind}: ${sides.map((side) => side.join(' ')).join(' | ')}`;
  const own = rows.find((row) => row.node === node);
  return {
    verdict: `${node}: ${state}${degraded ? ', degraded' : ''}; it ${what}`,
    reasons: [
      mayDo(seen),
      ...rows.filter((row) => row.node !== node && row.link !== 'up').map((row) => ownLoss(node, row)),
      ...rows.filter((row) => row.node !== node).flatMap((row) => othersLoss(row, rows)),
      ...oneWay.map(({ from, to }) => `${from} → ${to} works, ${to} → ${from} does not`),
      ...(mayDropLargePackets(kind) ? [largePacketsHint] : []),
      ...(own !== undefined && own.score > 0
        ? [`${node} is slow itself; it waits up to ${own.score + 1} times as long before it suspects others`]
        : []),
      ...lastSplit(past),
    ],
  };
}

function mayDo({ node, state, sides, raftOk }: PartitionAnswer): string {
  switch (state) {
    case 'minority':
      return `${node} has no quorum: it rejects writes and linearizable reads (no_quorum) and answers reads with --consistency local`;
    case 'no_quorum':
      return 'no side has a majority: all nodes reject writes and linearizable reads until links or nodes are back';
    case 'majority':
      return `${listed(sides.find((side) => side.includes(node)) ?? [node])} have a majority and accept writes`;
    case 'suspect':
      return `a recent change is not classified yet; ${raftOk ? 'this side can elect a leader' : 'this side can elect no leader'}`;
    case 'healing':
      return `all links are back and the nodes catch up; ${node} accepts writes`;
    default:
      return `${node} accepts writes`;
  }
}

function ownLoss(node: string, { node: peer, link, evidence, reachedByOthers }: MatrixRow): string {
  const others = reachedByOthers ? '; others reach it, so the link is down, not the node' : '';
  const lost = `${node} ${link === 'suspect' ? 'may not hear' : 'does not hear'} ${peer}`;
  return evidence === undefined ? `${lost}${others}` : `${lost}: ${measured(evidence)}${others}`;
}

function measured({ accuser, measure, value, bound, silenceMs, score }: NonNullable<MatrixRow['evidence']>): string {
  const slow = score === 0 ? '' : `, extended because the observer was slow itself (health ${score} of 8)`;
  if (measure === 'phi') return `phi ${value.toFixed(1)} after ${ms(silenceMs)} of silence; the limit is ${bound}${slow}`;
  const silent = `silent for ${ms(silenceMs)}`;
  if (measure === 'silence' && silenceMs < bound) return 'its frames arrive again, but a link that flaps counts as down for 10 s';
  if (measure === 'silence') return `${silent}; the limit is ${ms(bound)}${slow}`;
  if (measure === 'probe') return `${silent}; it answered neither direct nor indirect probes within ${ms(bound)}${slow}`;
  if (measure === 'told') return value > 1 ? `${accuser} suspected it first, and ${value - 1} more agreed` : `${accuser} says so`;
  if (measure === 'connection') return `${silent}; its connection closed`;
  return measure;
}

/** Describes which nodes another node says it doesn't hear. */
function othersLoss({ node, ageMs, fresh, hears }: MatrixRow, rows: readonly MatrixRow[]): string[] {
  if (ageMs === undefined || !fresh) return [`it is not known here which nodes ${node} reaches`];
  const missed = rows.filter((row) => row.node !== node && !hears.includes(row.node)).map((row) => row.node);
  return missed.length === 0 ? [] : [`${node} does not hear ${listed(missed)}, as it said ${ms(ageMs)} ago`];
}

function lastSplit(past: readonly SplitAnswer[]): string[] {
  const last = past.at(-1);
  if (last === undefined) return [];
  const { id, class: kind, startMs, endMs, report } = last;
  const lasted = endMs === null ? 'is not over' : `lasted ${ms(endMs - startMs)}`;
  const healed = report === null ? '' : `, healed in ${ms(report.durationMs)}`;
  return [`${counted(past.length, 'split')} on record; the last, ${id} (${kind}), ${lasted}${healed}`];
}

/** Explains a past split: its sides, the first lost links, and its healing. */
export function explainSplit(split: SplitAnswer, mended: (report: NonNullable<SplitAnswer['report']>) => string): Explanation {
  const { id, class: kind, sides, startMs, detectedMs, endMs, happenings, report } = split;
  const losses = happenings.filter(({ heard, node, peer }) => heard === false && node !== undefined && peer !== undefined);
  return {
    verdict: `split ${id}, ${kind}: ${sides.map((side) => side.join(' ')).join(' | ')}`,
    reasons: [
      `began ${new Date(startMs).toISOString()}, ${endMs === null ? 'is not over' : `lasted ${ms(endMs - startMs)}`}${detectedMs === null ? '' : `, detected after ${ms(detectedMs)}`}`,
      ...losses.map(({ node = '', peer = '', atMs }) => `after ${ms(atMs - startMs)} it was known here that ${node} did not hear ${peer}`),
      ...((split.writesPausedMs ?? 0) > 0 ? [`writes paused for ${pauseText(split)}`] : []),
      ...(report === null ? [] : [leadersText(report)]),
      report === null ? 'there is no heal report' : `healed in ${ms(report.durationMs)}: ${mended(report)}`,
      ...(report?.gossip.conflicts ?? []).map((conflict) => visible(conflictText(conflict))),
    ],
  };
}
