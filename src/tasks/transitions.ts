import { defined } from '../core/assert.ts';
import type { AgentId, NodeId, TaskId } from '../core/ids.ts';
import { patientLeaseMs } from '../core/patient-lease.ts';
import { versionWith } from '../core/state-rules.ts';
import type { Agent } from '../registry/agent.ts';
import { answersOf, dueCapabilitiesOf, largestAgreementOf, type RunnerAnswer } from './agreement.ts';
import { countFailure, countSuccess, countTrial } from './breakers.ts';
import { dismiss, tellParent } from './children.ts';
import { type EndedAttempt, type StateEvent, tagsOf } from './events.ts';
import { queueGates } from './gates/all.ts';
import { bringsError } from './history-records.ts';
import { keepEnds, keepRecord, keepsOutcome } from './keeping.ts';
import { earlierExclusionMs, maxExcluded, maxPurgesPerEnd, maxReturns, maxShortError, releaseCharge } from './limits.ts';
import { type Logbook, type OpenWait, type WaitEnd, waitNamed, withoutWaits, withWaitEnded } from './logbook.ts';
import { staying, unnamed } from './passing.ts';
import type { Queue } from './queues.ts';
import { countedStateOf, defeatText, raceOf } from './races.ts';
import { deadDueTs, excess } from './retention.ts';
import type { Run } from './runs.ts';
import { signatureWith } from './signature.ts';
import { emitQueue, emitStep, type TaskApplyContext } from './task-apply-context.ts';
import type { OwnChanges } from './task-table.ts';
import type { StoredTask, TaskChanges } from './stored-task.ts';
import {
  byCreation,
  dueTsOf,
  extended,
  hasBegun,
  historyItem,
  isHeld,
  isTerminal,
  isWaiting,
  type JsonText,
  lastAttemptOf,
  logbookOf,
  namedAgentOf,
  type TaskExtras,
  type TaskState,
  withError,
} from './task.ts';
import { checkChildCost, checkRowCost, settleUsage, spentBy } from './usage.ts';
import { dueEndOf, joinedChildren, overdueWaits, waitsForChild } from './wait-ends.ts';

type Changes = Omit<TaskChanges, 'state' | 'history'>;

/** A change of state, with the words for the history. */
interface Transition extends OwnChanges {
  readonly state: TaskState;
  readonly changes: Changes;
  readonly reason?: string | undefined;
  readonly note?: string | undefined;
}

/** Reasons for the end of an attempt that count against its agent. */
const failures: ReadonlySet<unknown> = new Set(['failed', 'attempts_exhausted', 'lease_expired', 'agent_down', 'agent_replaced']);

/** Whether the cluster has ended an attempt for this reason without a word from its agent. */
export const isLoss = (reason: string | undefined): boolean =>
  reason === 'lease_expired' || reason === 'agent_down' || reason === 'agent_gone' || reason === 'agent_replaced';

/** Moves one task to another state. */
export function become(
  context: TaskApplyContext,
  task: StoredTask,
  state: TaskState,
  changes: Changes,
  reason: string | undefined,
  note?: string,
): void {
  transit(context, [task], { state, changes, reason, note });
}

/**
 * Moves a run to another state. All changes of state go through here, so that the agents' load, the counts of the
 * gates and the events stay consistent.
 */
function transit(context: TaskApplyContext, run: Run, transition: Transition): void {
  const { state, changes, reason, note } = transition;
  const [task] = run;
  const from = task.agent;
  const wasHeld = isHeld(task.state);
  const wasWaiting = isWaiting(task.state);
  const ran = wasHeld && !isHeld(state) ? endAttempt(context, task, state, changes, reason) : undefined;
  const agent = 'agent' in changes ? changes.agent : task.agent;
  // A task that is cancelled on its way to the agent is still on its way.
  const via = state === 'cancelling' ? task.via : undefined;
  const assignedTs = isHeld(state) || (isTerminal(state) && context.version >= versionWith.history) ? task.assignedTs : undefined;
  const history = extended(task.history, historyItem(context, state, agent, reason, note));
  const race = raceOf(context, task);
  const rows: Run = race === undefined ? run : [race];
  const counted = countedStateOf(context, rows[0]);
  context.tasks.moveRun(run, { via, assignedTs, state, history, ...changes }, transition);
  context.batches.onMoved(rows, counted, countedStateOf(context, rows[0]), context.ts);
  if (task.extras?.files !== undefined && !isHeld(state)) context.tasks.move(task, { extras: { ...task.extras, files: undefined } });
  if (wasHeld && from !== undefined && !isHeld(state)) context.registry.changeLoad(from, -run.length);
  if (!wasHeld && agent !== undefined && isHeld(state)) context.registry.changeLoad(agent, run.length);
  emitRun(context, run, Number(isWaiting(state)) - Number(wasWaiting), reason, ran);
  if (state === 'succeeded' && task.extras?.batch !== undefined && reason !== 'reused') checkRowCost(context, task);
  if (isTerminal(state)) keepEnds(context, run);
  if (isTerminal(state) && task.extras !== undefined) endInFamily(context, task);
}

/** Passes the end of a task on to its children and its parent. Only a failed task keeps its steps, for a retry. */
function endInFamily(context: TaskApplyContext, task: StoredTask): void {
  const logbook = task.extras?.logbook;
  if (logbook !== undefined) {
    // The children of a dead task go on, because it may be retried, unless its own parent no longer needs it.
    if (task.state !== 'dead' || task.extras?.dismissal !== undefined) dismiss(context, task, logbook.children, 'parent_ended');
    const kept = task.state === 'succeeded' ? undefined : withoutWaits(logbook);
    context.tasks.move(task, { extras: { ...task.extras, logbook: kept } });
  }
  const parent = tellParent(context, task);
  if (parent?.extras?.agree !== undefined) compareAnswers(context, parent, parent.extras.agree);
  else if (parent !== undefined) endDueWaits(context, parent, waitsForChild(logbookOf(parent), task.id));
}

/** Ends the waits whose time is over, and then those of the `concerned` ones that have their outcome. */
export function endDueWaits(context: TaskApplyContext, task: StoredTask, concerned: readonly OpenWait[] = []): void {
  const overdue = overdueWaits(logbookOf(task), context.ts).filter((wait) => !concerned.includes(wait));
  for (const wait of [...overdue, ...concerned]) {
    const outcome = dueEndOf(logbookOf(task), wait, context.ts);
    if (outcome !== undefined) endWait(context, task, wait.name, outcome);
  }
}

/** Saves the outcome of an open wait as a step, and wakes the task if that is suspended. */
export function endWait(context: TaskApplyContext, task: StoredTask, name: string, outcome: WaitEnd): void {
  const before = logbookOf(task);
  const wait = waitNamed(before, name);
  if (wait === undefined) return;
  if (wait.kind === 'race') dismiss(context, task, joinedChildren(before, wait), 'race_lost');
  if (task.extras?.race !== undefined) {
    endRace(context, task);
    return;
  }
  const logbook = withWaitEnded(before, wait, outcome, context.ts);
  if (before.isSuspended) wake(context, task, logbook);
  else context.tasks.move(task, { extras: { ...task.extras, logbook } });
  emitStep(context, task);
}

/** Ends a suspension because of the newest step of this logbook. The task keeps its turn. */
export function wake(context: TaskApplyContext, task: StoredTask, logbook: Logbook): void {
  become(context, task, 'pending', { extras: { ...task.extras, logbook, wokenTs: context.ts } }, 'woken', logbook.steps.at(-1)?.name);
}

/** Ends a race in the command that has decided it, so its winner is still in the state. */
function endRace(context: TaskApplyContext, race: StoredTask): void {
  const winner = logbookOf(race).ends.find(({ state }) => state === 'succeeded')?.id;
  if (winner === undefined) {
    end(context, race, 'dead', { error: defeatText(race) }, 'no_winner');
    return;
  }
  const changes = { endedTs: context.ts, extras: { ...race.extras, winner, ...modelOfRunner(context, winner) } };
  const result = defined(context.tasks.get(winner)?.result, 'the winner has a result');
  transit(context, [race], { state: 'succeeded', changes, results: [result], reason: 'won', note: winner });
}

/** The model of a runner, if the state still has that. A person may pick an answer long after its runner's end. */
function modelOfRunner({ tasks }: TaskApplyContext, runner: TaskId): Pick<TaskExtras, 'model'> {
  const model = tasks.get(runner)?.extras?.model;
  return model === undefined ? {} : { model };
}

/** Notes the model whose answer is about to end the task. */
export function noteModel({ tasks, batches }: TaskApplyContext, task: StoredTask, model: string): void {
  tasks.move(task, { extras: { ...task.extras, model } });
  batches.onAnswered(task, model);
}

/** Decides how a race with `agree` goes on after the end of a runner. */
function compareAnswers(context: TaskApplyContext, race: StoredTask, agree: number): void {
  const logbook = logbookOf(race);
  // The race has ended, or can't agree without the runners that a `Tick` is about to add.
  if (!logbook.isSuspended) return;
  const equal = largestAgreementOf(race);
  const woken = { extras: { ...race.extras, logbook: withoutWaits(logbook) } };
  if (equal.length >= agree) adoptAnswer(context, race, equal, undefined);
  else if (dueCapabilitiesOf(race).length > 0) become(context, race, 'pending', woken, 'needs_runner');
  else if (logbook.ends.length < logbook.children.length) return;
  else if (answersOf(race).length > 0) become(context, race, 'blocked', woken, 'no_agreement');
  else end(context, race, 'dead', { error: defeatText(race) }, 'no_winner');
}

/** Ends a race with the first of these answers. */
export function adoptAnswer(
  context: TaskApplyContext,
  race: StoredTask,
  equal: readonly RunnerAnswer[],
  pickedBy: string | undefined,
): void {
  const { runner: winner, result } = defined(equal[0], 'a race succeeds with an answer');
  const agreed = equal.map(({ capability, agent }) => ({ capability, agent }));
  const changes = { endedTs: context.ts, extras: { ...race.extras, winner, agreed, pickedBy, ...modelOfRunner(context, winner) } };
  const reason = pickedBy === undefined ? 'agreed' : 'picked';
  transit(context, [race], { state: 'succeeded', changes, results: [result], reason, note: pickedBy });
}

/** Ends a waiting task at once. If an agent holds the task, it is asked to stop. */
export function cancel(context: TaskApplyContext, task: StoredTask, reason: string): void {
  if (isWaiting(task.state)) end(context, task, 'cancelled', { cancelReason: 'client' }, reason);
  else become(context, task, 'cancelling', { cancelReason: 'client' }, reason);
}

/** Adds new tasks to their queue. */
export function enqueue(context: TaskApplyContext, run: Run): void {
  context.tasks.add(run);
  context.batches.onAdded(run);
  emitRun(context, run, 1, undefined, undefined);
}

/** Gives tasks to an agent, and counts the start. `assignableOf` says how many may start together. */
export function assign(context: TaskApplyContext, run: Run, agent: Agent, firstFence: number, via: NodeId | undefined): void {
  const [task] = run;
  const { version, queues, ts } = context;
  const spent = version < versionWith.history ? undefined : spentBy(task);
  if (task.extras?.usage !== undefined) context.tasks.move(task, { extras: { ...task.extras, spent, usage: undefined } });
  const assignedTs = version < versionWith.measuredAttempts ? undefined : ts;
  const changes = { agent: agent.id, generation: agent.generation, via, attempt: task.attempt + 1, assignedTs };
  transit(context, run, { state: 'assigned', changes, firstFence });
  const queue = queues.of(task);
  for (const gate of queueGates) gate.onAssigned?.(queue, ts);
  countTrial(context, task);
}

/** Counts the end of an attempt for budget, breaker, outage and history, while the task still has its agent. */
function endAttempt(
  context: TaskApplyContext,
  task: StoredTask,
  next: TaskState,
  changes: Changes,
  reason: string | undefined,
): EndedAttempt | undefined {
  if (context.version < versionWith.measuredAttempts || task.agent === undefined) return undefined;
  const isAnswered = next === 'succeeded' || bringsError(reason);
  const isBegun = isAnswered || hasBegun(task);
  if (isBegun) settleUsage(context, task);
  const hasFailed = task.state !== 'cancelling' && failures.has(reason);
  const loss = next === 'pending' && (changes.attempt ?? task.attempt) <= 1 ? 'first-loss' : 'further-loss';
  if (hasFailed) countFailure(context, task, changes.error ?? reason ?? '', isAnswered ? 'reported' : loss);
  else if (next === 'succeeded') countSuccess(context, task);
  const outcome = next === 'succeeded' ? 'success' : hasFailed && isBegun ? 'failure' : 'other';
  const ran = { agent: task.agent, ms: context.ts - (task.assignedTs ?? context.ts), outcome } as const;
  const amounts = task.extras?.usage?.amounts;
  if (next === 'succeeded' || (amounts?.size ?? 0) > 0) context.batches.onPriced(task, amounts, context.version);
  if (next === 'succeeded' && task.extras?.parent !== undefined) checkChildCost(context, task);
  if (isBegun && (hasFailed || reason === 'not_retryable') && context.version >= versionWith.batchFailures) context.batches.onFailed(task);
  if (!isTerminal(next) && (isBegun || amounts !== undefined) && keepsOutcome(context, task, hasFailed))
    keepAttempt(context, task, task.agent, changes, reason ?? next);
  if (amounts === undefined || amounts.size === 0) return ran;
  return { ...ran, usage: Object.fromEntries([...amounts].map(([unit, millionths]) => [unit, millionths / 1e6])) };
}

function keepAttempt(context: TaskApplyContext, task: StoredTask, agent: AgentId, changes: Changes, reason: string): void {
  const { attempt, fence, assignedTs: startedTs = context.ts, extras } = task;
  const [error, stack] = bringsError(reason) ? [changes.error, changes.extras?.stack] : [];
  keepRecord(context, task, { kind: 'attempt', attempt, fence, agent, startedTs, reason, error, stack, usage: extras?.usage?.amounts });
}

/** Tells watchers when a queue fills up or has room again. It stays at a level until it is a tenth below its bound. */
export function noteFill(context: TaskApplyContext, name: string): void {
  const queue = context.queues.get(name);
  if (queue !== undefined) noteWaiting(context, queue, context.tasks.of(name).waiting);
}

function noteWaiting(context: TaskApplyContext, queue: Queue, waiting: number): void {
  if (context.version < versionWith.queues) return;
  const { maxWaiting, warnAt } = queue.settings;
  const fill = waiting / maxWaiting;
  const isWarning = fill >= warnAt || (queue.level !== 'normal' && fill > 0 && fill + 0.1 >= warnAt - 1e-9);
  const level = fill >= (queue.level === 'full' ? 0.9 : 1) ? 'full' : isWarning ? 'warning' : 'normal';
  if (level !== queue.level) emitQueue(context, queue.name, (queue.level = level));
}

/**
 * Ends held tasks with their results. A budget is charged for one task, so a queue with one has only runs of one. The
 * caller then makes room for them (`purgeAfterEnds`).
 */
export function succeed(context: TaskApplyContext, run: Run, results: readonly JsonText[]): void {
  transit(context, run, { state: 'succeeded', changes: { endedTs: context.ts, ...withError(run[0], undefined) }, results });
}

/** Ends a new row with the result of the task `from`. The caller then makes room for it (`purgeAfterEnds`). */
export function succeedByReuse(
  context: TaskApplyContext,
  row: StoredTask,
  from: string,
  result: JsonText,
  agreement: Pick<TaskExtras, 'agreed' | 'pickedBy'> | undefined,
): void {
  const changes = { endedTs: context.ts, ...(agreement && { extras: { ...row.extras, ...agreement } }) };
  transit(context, [row], { state: 'succeeded', changes, results: [result], reason: 'reused', note: from });
}

/** Ends a task without success. It keeps its last agent, so that one can see which agent ended it. */
export function end(
  context: TaskApplyContext,
  task: StoredTask,
  state: 'dead' | 'cancelled' | 'expired',
  changes: Changes,
  reason: string | undefined,
  note?: string,
): void {
  become(context, task, state, { ...changes, endedTs: context.ts }, reason, note);
  if (state === 'dead') shortenError(context, task);
  const { dead } = context.tasks.of(task.queue);
  if (state === 'dead' && dead.first !== undefined && deadDueTs(context, task.queue, dead) === 0) purge(context, dead.first);
  purgeAfterEnds(context, 1);
}

/** A million tasks may die together. If their errors fill the room of dead tasks, only the history has a whole one. */
function shortenError({ version, tasks, limits }: TaskApplyContext, task: StoredTask): void {
  if (version < versionWith.deadTasksStay || tasks.dead.otherText <= limits.maxDeadText || task.error === undefined) return;
  // Not a slice, which may split a surrogate pair, and would keep the whole text in memory.
  const beginning = Array.from(task.error.slice(0, 2 * maxShortError))
    .slice(0, maxShortError)
    .join('');
  tasks.move(task, withError(task, beginning === task.error ? beginning : `${beginning}…`));
}

/** Makes room for so many tasks that have just ended. */
export function purgeAfterEnds(context: TaskApplyContext, count: number): void {
  if (count > 0) purgeExcess(context, context.version < versionWith.backlogForTicks ? Infinity : count * maxPurgesPerEnd);
}

/** Removes the oldest finished tasks while there are too many, up to a limit. */
export function purgeExcess(context: TaskApplyContext, limit: number): void {
  for (let left = limit; left > 0;) {
    const oldest = excess(context, left);
    if (oldest.length === 0) return;
    purgeAll(context, oldest);
    left -= oldest.length;
  }
}

/** Removes a finished task, and remembers its id for a while. */
export const purge = (context: TaskApplyContext, task: StoredTask): void => purgeAll(context, [task]);

function purgeAll(context: TaskApplyContext, tasks: readonly StoredTask[]): void {
  context.tasks.purge(tasks, context.ts);
  for (const task of tasks)
    if (task.state === 'dead' && context.version >= versionWith.queues) emitQueue(context, task.queue, 'dropped', task.id);
  while (context.tasks.purgedIds().size > context.limits.maxPurgedIds) context.tasks.forgetPurged();
}

/** Ends a task that is being cancelled, once its agent no longer works on it. */
export function endCancelling(context: TaskApplyContext, task: StoredTask, reason: string): void {
  end(context, task, task.cancelReason === 'deadline' ? 'expired' : 'cancelled', {}, reason);
}

/**
 * Takes a held task from an agent that is believed lost. The attempt counts if the agent had begun. Otherwise a task
 * that crashes its agents would never end.
 */
export function lose(
  context: TaskApplyContext,
  task: StoredTask,
  reason: 'lease_expired' | 'agent_down' | 'agent_gone' | 'agent_replaced',
): void {
  if (task.state === 'cancelling') return endCancelling(context, task, reason);
  if (namedAgentOf(task) !== undefined) context.tasks.move(task, unnamed(task, context.version));
  const stay = reason === 'lease_expired' ? undefined : staying(task);
  if (stay !== undefined) context.tasks.move(task, stay);
  if (reason === 'lease_expired' && isDrainOver(context, task)) return giveBack(context, task, { isSpared: true, charge: 0 }, 'drained');
  // It has not arrived. If it crashed its agent on the way, its node has said so (`RequeueTasks`).
  if (context.version >= versionWith.freeReturns && task.via !== undefined && (reason === 'agent_replaced' || reason === 'agent_gone'))
    return giveBack(context, task, { isSpared: true, charge: 0 }, reason);
  if (context.version >= versionWith.breakers && task.state === 'running') {
    const extras = { ...task.extras, losses: (task.extras?.losses ?? 0) + 1 };
    context.tasks.move(task, { extras, signature: signatureWith(task, extras) });
  }
  // `notBeforeTs` doesn't change, so the task keeps its place in the queue.
  const excluded = task.agent === undefined ? task.excluded : remembered(task.excluded, task.agent);
  const isSpared = context.version >= versionWith.attemptsOnceBegun && task.state === 'assigned' && task.releases < maxReturns;
  const exclusionMs = context.version < versionWith.leaderAvoidsAgents ? earlierExclusionMs : context.limits.exclusionMs;
  // The agent may only be cut off. But a task that takes down its machines must come to an end.
  if (reason === 'lease_expired' && isHeldPatiently(context, task) && task.releases + releaseCharge <= maxReturns)
    return giveBack(context, task, { isSpared: true, charge: releaseCharge, excluded, exclusionEndsTs: context.ts + exclusionMs }, reason);
  return giveBack(context, task, { isSpared, excluded, exclusionEndsTs: context.ts + exclusionMs }, reason);
}

const isHeldPatiently = ({ registry }: TaskApplyContext, { state, agent, leaseMs }: StoredTask): boolean =>
  state === 'running' && agent !== undefined && patientLeaseMs(registry.get(agent), leaseMs) !== undefined;

/** Whether the task's agent is draining, and the time that it had for that is over. */
export const isDrainOver = ({ registry, ts }: Pick<TaskApplyContext, 'registry' | 'ts'>, { agent }: Pick<StoredTask, 'agent'>): boolean =>
  agent !== undefined && (registry.get(agent)?.drainEndsTs ?? Infinity) <= ts;

/**
 * Returns a task to the queue. If `isSpared`, the attempt doesn't count. Otherwise, if it was the last one, the task is
 * dead.
 */
export function giveBack(
  context: TaskApplyContext,
  task: StoredTask,
  { isSpared, charge = 1, ...changes }: Changes & { readonly isSpared: boolean; readonly charge?: number },
  reason: string,
  note?: string,
): void {
  if (isSpared) {
    const spared = { ...changes, agent: undefined, attempt: task.attempt - 1, releases: task.releases + charge };
    become(context, task, 'pending', spared, reason, note);
  } else if (task.attempt < lastAttemptOf(task)) {
    become(context, task, 'pending', { ...changes, agent: undefined }, reason);
  } else {
    end(context, task, 'dead', {}, reason);
  }
}

/** Takes all tasks from a lost agent: those with the highest priority first, then the oldest. */
export function loseAllOf(context: TaskApplyContext, agent: AgentId, reason: 'agent_down' | 'agent_gone' | 'agent_replaced'): void {
  const held: StoredTask[] = [];
  for (const { id } of context.tasks.assignedTo(agent)) {
    const task = context.tasks.record(id);
    if (task !== undefined) held.push(task);
  }
  // Sorted, because a node restored from a snapshot may hold the agent's tasks in another order.
  for (const task of held.toSorted((a, b) => b.priority - a.priority || byCreation(a, b))) lose(context, task, reason);
}

export const remembered = (excluded: readonly AgentId[], agent: AgentId): readonly AgentId[] =>
  [...excluded.filter((each) => each !== agent), agent].slice(-maxExcluded);

/**
 * Emits the events of a run that has just changed, as if its tasks had one by one. Each has added `growth` to the
 * waiting tasks of the queue.
 */
function emitRun(context: TaskApplyContext, run: Run, growth: number, reason: string | undefined, ran: EndedAttempt | undefined): void {
  const [{ queue: name }] = run;
  const queue = growth === 0 ? undefined : context.queues.get(name);
  let waiting = context.tasks.of(name).waiting - growth * run.length;
  for (const task of run) {
    emitTask(context, task, reason, ran);
    if (queue !== undefined) noteWaiting(context, queue, (waiting += growth));
  }
}

function emitTask({ events, index, ts }: TaskApplyContext, task: StoredTask, reason: string | undefined, ran?: EndedAttempt): void {
  const { id, fence, extras } = task;
  const { type, state, attempt, agent, queue, notBeforeTs } = task.shared;
  const kind = 'task';
  // Whole literals, because fields that are added later need a second allocation.
  const event: StateEvent =
    ran !== undefined
      ? { kind, index, ts, task: id, type, state, attempt, fence, agent, reason, queue, ran }
      : state === 'assigned'
        ? {
            kind,
            index,
            ts,
            task: id,
            type,
            state,
            attempt,
            fence,
            agent,
            reason,
            queue,
            waitedMs: ts - (extras === undefined ? notBeforeTs : dueTsOf(task)),
          }
        : { kind, index, ts, task: id, type, state, attempt, fence, agent, reason, queue };
  if (extras !== undefined) Object.assign(event, tagsOf(task));
  events.push(event);
}
