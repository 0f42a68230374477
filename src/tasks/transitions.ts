import type { AgentId, NodeId } from '../core/ids.ts';
import { merged } from '../core/merged.ts';
import { versionWith } from '../core/state-rules.ts';
import type { Agent } from '../registry/agent.ts';
import { countFailure, countSuccess, countTrial } from './breakers.ts';
import type { EndedAttempt, StateEvent } from './events.ts';
import { queueGates } from './gates/all.ts';
import { earlierExclusionMs, maxExcluded, maxPurgesPerEnd, maxReturns } from './limits.ts';
import { unnamed } from './passing.ts';
import { deadDueTs, tooMany } from './retention.ts';
import { signatureWith } from './signature.ts';
import { emitQueue, type TaskMachine } from './task-machine.ts';
import { byCreation, extended, hasBegun, historyItem, isHeld, isWaiting, namedAgentOf, type StoredTask, type TaskState } from './task.ts';
import { settleUsage } from './usage.ts';

type Changes = Partial<Omit<StoredTask, 'id' | 'createdIndex' | 'queue' | 'state' | 'history'>>;

/** Reasons for the end of an attempt that count against its agent. */
const failures: ReadonlySet<unknown> = new Set(['failed', 'attempts_exhausted', 'lease_expired', 'agent_down', 'agent_replaced']);

/**
 * Moves a task to another state. All changes of state go through here, so that the agents' load, the counts of the
 * gates and the events stay consistent.
 */
export function become(
  machine: TaskMachine,
  task: StoredTask,
  state: TaskState,
  changes: Changes,
  reason: string | undefined,
  note?: string,
): void {
  const from = task.agent;
  const wasHeld = isHeld(task.state);
  const wasWaiting = isWaiting(task.state);
  const ran = wasHeld && !isHeld(state) ? endAttempt(machine, task, state, changes, reason) : undefined;
  const agent = 'agent' in changes ? changes.agent : task.agent;
  // A task that is cancelled on its way to the agent is still on its way.
  const via = state === 'cancelling' ? task.via : undefined;
  const assignedTs = isHeld(state) ? task.assignedTs : undefined;
  const history = extended(task.history, historyItem(machine, state, agent, reason, note));
  machine.tasks.move(task, { via, assignedTs, ...changes, state, history });
  if (wasHeld && from !== undefined && !isHeld(state)) machine.registry.changeLoad(from, -1);
  if (!wasHeld && agent !== undefined && isHeld(state)) machine.registry.changeLoad(agent, 1);
  emitTask(machine, task, reason, ran);
  if (wasWaiting !== isWaiting(state)) noteFill(machine, task.queue);
}

/** Gives a task whose gates are open to an agent, and counts the start. */
export function assign(machine: TaskMachine, task: StoredTask, agent: Agent, fence: number, via: NodeId | undefined): void {
  const { version, queues, ts } = machine;
  if (task.extras?.usage !== undefined) machine.tasks.move(task, { extras: { ...task.extras, usage: undefined } });
  const assignedTs = version < versionWith.measuredAttempts ? undefined : ts;
  become(
    machine,
    task,
    'assigned',
    { agent: agent.id, generation: agent.generation, via, fence, attempt: task.attempt + 1, assignedTs },
    undefined,
  );
  const queue = queues.of(task);
  for (const gate of queueGates) gate.onAssigned?.(queue, ts);
  countTrial(machine, task);
}

/** Counts the end of an attempt for budget, breaker and outage, while the task still has its agent. */
function endAttempt(
  machine: TaskMachine,
  task: StoredTask,
  next: TaskState,
  changes: Changes,
  reason: string | undefined,
): EndedAttempt | undefined {
  if (machine.version < versionWith.measuredAttempts || task.agent === undefined) return undefined;
  const isAnswered = next === 'succeeded' || reason === 'failed' || reason === 'attempts_exhausted' || reason === 'not_retryable';
  const isBegun = isAnswered || hasBegun(task);
  if (isBegun) settleUsage(machine, task);
  const hasFailed = task.state !== 'cancelling' && failures.has(reason);
  if (hasFailed) countFailure(machine, task, changes.error ?? reason ?? '', !isAnswered);
  else if (next === 'succeeded') countSuccess(machine, task);
  const outcome = next === 'succeeded' ? 'success' : hasFailed && isBegun ? 'failure' : 'other';
  const ran = { agent: task.agent, ms: machine.ts - (task.assignedTs ?? machine.ts), outcome } as const;
  const amounts = task.extras?.usage?.amounts;
  if (amounts === undefined || amounts.size === 0) return ran;
  return { ...ran, usage: Object.fromEntries([...amounts].map(([unit, millionths]) => [unit, millionths / 1e6])) };
}

/** Tells watchers when a queue fills up or has room again. It stays at a level until it is a tenth below its bound. */
export function noteFill(machine: TaskMachine, name: string): void {
  const queue = machine.queues.get(name);
  if (machine.version < versionWith.queues || queue === undefined) return;
  const { maxWaiting, warnAt } = queue.settings;
  const fill = machine.tasks.of(name).waiting / maxWaiting;
  const isWarning = fill >= warnAt || (queue.level !== 'normal' && fill > 0 && fill + 0.1 >= warnAt - 1e-9);
  const level = fill >= (queue.level === 'full' ? 0.9 : 1) ? 'full' : isWarning ? 'warning' : 'normal';
  if (level !== queue.level) emitQueue(machine, name, (queue.level = level));
}

/** Ends a task. It keeps its last agent, so that one can see which agent ended it. */
export function end(
  machine: TaskMachine,
  task: StoredTask,
  state: 'succeeded' | 'dead' | 'cancelled' | 'expired',
  changes: Changes,
  reason: string | undefined,
  note?: string,
): void {
  become(machine, task, state, merged(changes, { endedTs: machine.ts }), reason, note);
  const { dead } = machine.tasks.of(task.queue);
  if (state === 'dead' && dead.first !== undefined && deadDueTs(machine, task.queue, dead) === 0) purge(machine, dead.first);
  purgeExcess(machine, machine.version < versionWith.backlogForTicks ? Infinity : maxPurgesPerEnd);
}

/** Removes the oldest finished tasks while there are too many, up to a limit. */
export function purgeExcess(machine: TaskMachine, limit: number): void {
  for (let purged = 0; purged < limit; purged++) {
    const first = tooMany(machine);
    if (first === undefined) return;
    purge(machine, first);
  }
}

/** Removes a finished task, and remembers its id for a while. */
export function purge(machine: TaskMachine, task: StoredTask): void {
  machine.tasks.purge(task, machine.ts);
  if (task.state === 'dead' && machine.version >= versionWith.queues) emitQueue(machine, task.queue, 'dropped', task.id);
  while (machine.tasks.purgedIds().size > machine.limits.maxPurgedIds) machine.tasks.forgetPurged();
}

/** Ends a task that is being cancelled, once its agent no longer works on it. */
export function endCancelling(machine: TaskMachine, task: StoredTask, reason: string): void {
  end(machine, task, task.cancelReason === 'deadline' ? 'expired' : 'cancelled', {}, reason);
}

/**
 * Takes a held task from an agent that is believed lost. The attempt counts if the agent had begun. Otherwise a task
 * that crashes its agents would never end.
 */
export function lose(
  machine: TaskMachine,
  task: StoredTask,
  reason: 'lease_expired' | 'agent_down' | 'agent_gone' | 'agent_replaced',
): void {
  if (task.state === 'cancelling') return endCancelling(machine, task, reason);
  if (namedAgentOf(task) !== undefined) machine.tasks.move(task, unnamed(task, machine.version));
  if (reason === 'lease_expired' && isDrainOver(machine, task)) return giveBack(machine, task, { isSpared: true, charge: 0 }, 'drained');
  // It has not arrived. If it crashed its agent on the way, its node has said so (`RequeueTasks`).
  if (machine.version >= versionWith.freeReturns && task.via !== undefined && (reason === 'agent_replaced' || reason === 'agent_gone'))
    return giveBack(machine, task, { isSpared: true, charge: 0 }, reason);
  if (machine.version >= versionWith.breakers && task.state === 'running') {
    const extras = { ...task.extras, losses: (task.extras?.losses ?? 0) + 1 };
    machine.tasks.move(task, { extras, signature: signatureWith(task, extras) });
  }
  // `notBeforeTs` doesn't change, so the task keeps its place in the queue.
  const excluded = task.agent === undefined ? task.excluded : remembered(task.excluded, task.agent);
  const isSpared = machine.version >= versionWith.attemptsOnceBegun && task.state === 'assigned' && task.releases < maxReturns;
  const exclusionMs = machine.version < versionWith.leaderAvoidsAgents ? earlierExclusionMs : machine.limits.exclusionMs;
  return giveBack(machine, task, { isSpared, excluded, exclusionEndsTs: machine.ts + exclusionMs }, reason);
}

/** Whether the task's agent is draining, and the time that it had for that is over. */
export const isDrainOver = ({ registry, ts }: Pick<TaskMachine, 'registry' | 'ts'>, { agent }: Pick<StoredTask, 'agent'>): boolean =>
  agent !== undefined && (registry.get(agent)?.drainEndsTs ?? Infinity) <= ts;

/**
 * Returns a task to the queue. If `isSpared`, the attempt doesn't count. Otherwise, if it was the last one, the task is
 * dead.
 */
export function giveBack(
  machine: TaskMachine,
  task: StoredTask,
  { isSpared, charge = 1, ...changes }: Changes & { readonly isSpared: boolean; readonly charge?: number },
  reason: string,
  note?: string,
): void {
  if (isSpared) {
    const spared = { ...changes, agent: undefined, attempt: task.attempt - 1, releases: task.releases + charge };
    become(machine, task, 'pending', spared, reason, note);
  } else if (task.attempt < task.maxAttempts) {
    become(machine, task, 'pending', { ...changes, agent: undefined }, reason);
  } else {
    end(machine, task, 'dead', {}, reason);
  }
}

/** Takes all tasks from a lost agent: those with the highest priority first, then the oldest. */
export function loseAllOf(machine: TaskMachine, agent: AgentId, reason: 'agent_down' | 'agent_gone' | 'agent_replaced'): void {
  const held: StoredTask[] = [];
  for (const { id } of machine.tasks.assignedTo(agent)) {
    const task = machine.tasks.record(id);
    if (task !== undefined) held.push(task);
  }
  // Sorted, because a node restored from a snapshot may hold the agent's tasks in another order.
  for (const task of held.toSorted((a, b) => b.priority - a.priority || byCreation(a, b))) lose(machine, task, reason);
}

export const remembered = (excluded: readonly AgentId[], agent: AgentId): readonly AgentId[] =>
  [...excluded.filter((each) => each !== agent), agent].slice(-maxExcluded);

export function emitTask({ events, index, ts }: TaskMachine, task: StoredTask, reason: string | undefined, ran?: EndedAttempt): void {
  const { id, type, state, attempt, fence, agent, queue, extras } = task;
  const kind = 'task';
  // Whole literals, because fields that are added later need a second allocation.
  const event: StateEvent =
    ran !== undefined
      ? { kind, index, ts, task: id, type, state, attempt, fence, agent, reason, queue, ran }
      : state === 'assigned'
        ? { kind, index, ts, task: id, type, state, attempt, fence, agent, reason, queue, waitedMs: ts - task.notBeforeTs }
        : { kind, index, ts, task: id, type, state, attempt, fence, agent, reason, queue };
  if (extras?.correlation !== undefined || extras?.traceparent !== undefined)
    Object.assign(event, { correlation: extras.correlation, traceparent: extras.traceparent });
  events.push(event);
}
