import { type AgentId, agentId, taskArgument } from '../../core/ids.ts';
import { repositoryAmong, repositoryCapability } from '../../core/source.ts';
import { withoutBuiltIn } from '../../core/steps.ts';
import { counted } from '../../core/text.ts';
import { dateAt } from '../../core/time.ts';
import type { Agent } from '../../registry/agent.ts';
import { distrusts } from '../avoidance.ts';
import { maxHeldNames } from '../limits.ts';
import type { Queue } from '../queues.ts';
import { type AgentRest, restAt } from '../resting.ts';
import { isDisputed, isSuspect, isWaiting, namedAgentOf, type Task } from '../task.ts';
import { servedSourceOf } from '../worker-kinds.ts';
import {
  breakersApply,
  holdsManyNames,
  holdsSuspect,
  isAble,
  isAgentClosed,
  isBackup,
  isBreakerInForce,
  isForOther,
  isMeantFor,
  mayWorkIn,
  servesQueue,
} from './agent.ts';
import { agreementGate } from './agreement.ts';
import { closedGates, type GateName, queueGates, taskGates } from './all.ts';
import { type GateReason, type GateTables, quoted, spanText } from './gate.ts';

export interface ClosedGate extends GateReason {
  readonly gate: GateName;
}

/** Agents that an explanation looks at. */
const maxLooked = 10_000;

/** The closed gates of the task itself and of its queue, with their reasons; none unless it waits. */
export function reasonsOf(tables: GateTables, task: Task, ts: number): readonly ClosedGate[] {
  if (!isWaiting(task.state)) return [];
  // A disputed race starts nothing more, so no pause or budget is in its way.
  if (isDisputed(task)) return [{ gate: agreementGate.name, ...agreementGate.why(tables, task, ts) }];
  const closed = closedGates(tables, task, undefined, ts);
  return [
    ...taskGates.filter(({ name }) => closed.includes(name)).map((gate) => ({ gate: gate.name, ...gate.why(tables, task, ts) })),
    ...queueReasonsOf(tables, tables.queues.of(task), ts),
  ];
}

export function queueReasonsOf({ tasks }: GateTables, queue: Queue, ts: number): readonly ClosedGate[] {
  const { held } = tasks.of(queue.name);
  return queueGates.filter((gate) => gate.room(queue, held, ts) < 1).map((gate) => ({ gate: gate.name, ...gate.why(queue, held, ts) }));
}

/**
 * The gate `agent`, if it is closed at every agent but the one to which the task was passed. Whether an agent asks for
 * work is known only to the leader.
 */
export function agentReasonOf(tables: GateTables, task: Task, ts: number): readonly ClosedGate[] {
  if (!isWaiting(task.state) || task.extras?.race !== undefined) return [];
  if (task.extras?.to !== undefined) return [{ gate: 'agent', ...addresseeReasonOf(tables, task, agentId(task.extras.to), ts) }];
  const missing = missingRepositoryOf(tables, task);
  if (missing !== undefined) {
    const detail = `${noWorkerText(missing)}, or one with --types ${task.type} if this task is no change`;
    return [{ gate: 'agent', detail, next: 'quorate agent run --help' }];
  }
  const counts = new Map<string, number>();
  const breakerApplies = tables.registry.broken > 0 && breakersApply(tables, task, ts);
  let able = 0;
  for (const id of tables.registry.able(task.requires, task.swarm)) {
    const agent = tables.registry.get(id);
    if (agent === undefined || ++able > maxLooked) return [];
    // A worker asks for work ahead only while its handlers are quick, so only a free slot counts.
    if (!isAgentClosed(tables, task, agent, ts, false, breakerApplies) && !distrusts(task, agent))
      return id === namedAgentOf(task)
        ? [{ gate: 'agent', detail: `was passed to ${id}, and waits until it claims such a task` }]
        : troubleOf(tables, task, ts);
    const why = hindranceOf(tables, task, agent, ts, breakerApplies);
    counts.set(why, (counts.get(why) ?? 0) + 1);
  }
  if (able === 0 && task.requires.includes('person'))
    return [{ gate: 'agent', detail: 'waits for the answer of a person', next: `quorate answer ${taskArgument(task.id)} TEXT` }];
  if (able === 0) {
    const detail = [returnText(task), lackText(tables, task)].filter(Boolean).join('; ');
    return [{ gate: 'agent', detail, next: 'quorate agent run --help' }];
  }
  const parts = [...counts].slice(0, 8).map(([why, count]) => `${count} ${why}`);
  return [{ gate: 'agent', detail: `${counted(able, 'agent')} can do it: ${parts.join(', ')}` }];
}

/** A free agent may never claim the task's type. So the fault of an agent that does claim it is still a reason. */
function troubleOf(tables: GateTables, task: Task, ts: number): readonly ClosedGate[] {
  const trouble = task.state === 'pending' ? (restingText(tables, task, ts) ?? returnText(task)) : undefined;
  if (trouble === undefined) return [];
  return [{ gate: 'agent', detail: `${trouble}; it goes to the next agent that claims tasks of the type ${task.type}` }];
}

/** Names an agent that could take the task, and rests after a task of its queue. */
function restingText(tables: GateTables, task: Task, ts: number): string | undefined {
  for (const agent of Iterator.from(tables.registry.restable()).take(maxLooked)) {
    const rest = restAt(tables, agent, ts);
    if (rest?.queue === task.queue && agent.state === 'up' && isAble(tables, task, agent))
      return `agent ${agent.id} rests ${restText(rest, ts)}`;
  }
  return undefined;
}

/** The reason with which the task's last agent gave it back. The task keeps it when that agent is gone. */
function returnText({ history }: Task): string | undefined {
  const { reason, note } = history.at(-1) ?? {};
  if (reason !== 'released' || note === undefined) return undefined;
  return `agent ${history.findLast(({ agent }) => agent !== undefined)?.agent} gave it back${quoted(': ', note)}`;
}

/** The repository whose stopped workers an unbound change waits for. A busy agent may have named the task's type. */
export function missingRepositoryOf(tables: GateTables, task: Task): string | undefined {
  if ((repositoryAmong(task.requires) ?? namedAgentOf(task)) !== undefined) return undefined;
  const source = servedSourceOf(tables, task);
  if (source === undefined || hasWorkerUp(tables, source.repository)) return undefined;
  const { registry } = tables;
  for (const id of registry.able(task.requires, task.swarm, { lookups: maxLooked })) if (registry.get(id)?.load !== 0) return undefined;
  return source.repository;
}

/** Why the one agent that may run the task has not taken it. */
function addresseeReasonOf(tables: GateTables, task: Task, id: AgentId, ts: number): GateReason {
  const agent = tables.registry.get(id);
  const start = `is for agent ${id} alone`;
  if (agent?.state !== 'up')
    return {
      detail: `${start}, and waits while that agent is away: it is ${agent?.state ?? 'not registered'}`,
      next: `quorate agent run --id ${id}`,
    };
  const lacks = task.requires.filter((name) => !agent.capabilities.includes(name));
  if (lacks.length > 0) return { detail: `${start}, which lacks ${lacks.join(' and ')}` };
  if (task.swarm !== undefined && !agent.swarms.includes(task.swarm))
    return { detail: `${start}, which is not in the swarm ${task.swarm}` };
  if (isAgentClosed(tables, task, agent, ts, false))
    return { detail: `${start}, which is up, but ${hindranceOf(tables, task, agent, ts, isBreakerInForce(tables, task, agent, ts))}` };
  return { detail: `${start}, and waits until that agent claims such a task` };
}

function hindranceOf(tables: GateTables, task: Task, agent: Agent, ts: number, breakerApplies: boolean): string {
  const trialTs = breakerApplies ? (agent.breaker?.trialTs ?? 0) : 0;
  if (!mayWorkIn(tables, task.swarm, agent)) return 'with a token for one swarm, and the task has none';
  if (isForOther(tables, task, agent, ts)) return `other than ${namedAgentOf(task)}, to which it was passed`;
  if (isBackup(tables, agent)) return 'as a backup';
  if (!servesQueue(agent, task.queue)) return `for other queues than ${task.queue}`;
  if (!isMeantFor(tables, task.requires, agent)) return 'with a model, which takes only tasks with --prompt, --fields or --requires MODEL';
  const rest = restAt(tables, agent, ts);
  if (rest !== undefined) return `resting ${restText(rest, ts)}`;
  if (trialTs > ts) return `with an open breaker for ${spanText(trialTs - ts)} more`;
  if (distrusts(task, agent)) return 'at which it has failed, and which it avoids while another is at work';
  if (holdsManyNames(tables, agent)) return `with tasks that name ${maxHeldNames} predecessors or more`;
  return isSuspect(task) && holdsSuspect(tables, agent) ? 'with another task that was lost twice' : 'full';
}

/** Returns for example `with account team until 2027-01-02T03:00:00Z (5 h more): "usage limit"`. */
export const restText = ({ untilTs, reason, account }: AgentRest, ts: number): string =>
  `${account === undefined ? '' : `with account ${account} `}until ${dateAt(untilTs).toISOString().replace(/\.\d+/, '')} (${spanText(untilTs - ts)} more)${quoted(': ', reason)}`;

const hasWorkerUp = ({ registry }: Pick<GateTables, 'registry'>, repository: string): boolean =>
  registry.able([repositoryCapability({ repository })], undefined).next().done !== true;

const noWorkerText = (repository: string): string =>
  `no worker of the repository ${repository} is up; start one with --worktree in its checkout`;

function lackText({ registry }: GateTables, { requires, swarm }: Task): string {
  const [away] = registry.query({ all: requires, any: [], none: [], swarm }, undefined);
  if (away !== undefined) return `no agent that can do it is up: ${away.id} is ${away.state}`;
  const repository = repositoryAmong(requires);
  if (repository !== undefined && !hasWorkerUp({ registry }, repository)) return noWorkerText(repository);
  const needs = [...requires, ...(swarm === undefined ? [] : [`the swarm ${swarm}`])];
  let closest: { id: string; lacks: readonly string[] } | undefined = undefined;
  let looked: number = 0;
  for (const id of registry.able([], undefined)) {
    const lacks = needs.filter(
      (need, at) => !(at < requires.length ? registry.satisfies(id, [need], undefined) : registry.satisfies(id, [], swarm)),
    );
    if (closest === undefined || lacks.length < closest.lacks.length) closest = { id, lacks };
    if ((looked += needs.length) > maxLooked) break;
  }
  if (closest === undefined) return 'no agent is up';
  // No user has asked for a built-in capability, so it is named only if nothing else is missing.
  const named = withoutBuiltIn(closest.lacks).length === 0 ? [needs, closest.lacks] : [needs, closest.lacks].map(withoutBuiltIn);
  const [all, missing] = named.map((names) => names.join(' and '));
  return `no agent has ${all}; closest: ${closest.id} lacks ${missing}`;
}
