import type { LogIndex, TaskId } from '../core/ids.ts';
import { versionWith } from '../core/state-rules.ts';
import { afterTaking, burstOf, type Rate, refillMs, tokensIn } from '../tasks/bucket.ts';
import { spanText } from '../tasks/gates/gate.ts';
import { isDecidedBy } from '../tasks/graph.ts';
import { defaultSettings, type Queue } from '../tasks/queues.ts';
import { type Routed, targetFor } from '../tasks/rule.ts';
import { signatureOf } from '../tasks/signature.ts';
import { defaultQueue, historyItem, type StoredTask, type Task, type TaskExtras } from '../tasks/task.ts';
import { emitTask, noteFill } from '../tasks/transitions.ts';
import { type CommandOutcome, lackOfRoom, type Machine, refused, unknownQueue } from './machine.ts';
import { hasDefault, type queuedFields, type Submission } from './work-fields.ts';

type Routing = Pick<Machine, 'queues' | 'rules' | 'tasks'>;

/** The queue of a submission that names none: that of the first rule that fits, or `default`. */
export function routeOf({ queues, rules, tasks }: Routing, task: Routed): { readonly queue: string; readonly rule: string | undefined } {
  const rule = rules.ruleFor(task);
  if (rule === undefined) return { queue: defaultQueue, rule };
  const isOpen = (name: string): boolean => {
    const queue = queues.get(name);
    return queue !== undefined && queue.pause === undefined && tasks.of(name).waiting < queue.settings.maxWaiting;
  };
  return { queue: targetFor(rule, task, isOpen), rule: rule.id };
}

/**
 * Adds the submitted tasks that don't exist yet: all of them, or none. Returns the rejection, or the new tasks. An id
 * can't be reused for another body while the task, or its purged id, is remembered.
 */
export function admit(machine: Machine, submissions: readonly Submission[]): CommandOutcome | readonly StoredTask[] {
  const { tasks } = machine;
  const added = new Map<TaskId, StoredTask>();
  const [last] = tasks.list({ state: undefined, type: undefined, agent: undefined, isReversed: true }, 0, 1).items;
  const firstPlace = last?.createdIndex === machine.index ? (last.extras?.place ?? 0) + 1 : 0;
  const find = (id: TaskId): Task | undefined => tasks.get(id) ?? added.get(id);
  for (const submission of submissions) {
    const known = find(submission.task) ?? tasks.purged(submission.task);
    if (known === undefined) {
      const task = planned(machine, submission, firstPlace + added.size, find);
      if ('ok' in task) return task;
      added.set(task.id, task);
    } else if (known.digest !== submission.digest) {
      const which = submissions.length > 1 ? `the task id ${submission.task}` : 'this task id';
      return refused('id_conflict', `${which} stands for another task`, { state: known.state });
    }
  }
  const all = [...added.values()];
  const lack = all.length === 0 ? undefined : (lackOfRoom(machine, all) ?? lackInQueues(machine, all));
  if (lack !== undefined) return lack;
  for (const task of all) {
    const queue = machine.queues.of(task);
    if (queue.settings.intake !== undefined) queue.intakeUs = afterTaking(queue.settings.intake, queue.intakeUs, machine.ts);
    tasks.add(task);
    emitTask(machine, task, undefined);
    noteFill(machine, task.queue);
  }
  return all;
}

/** The rejection of a task that is for another swarm than its queue. */
export function swarmConflict({ name, settings: { swarm } }: Queue, task: Submission): CommandOutcome | undefined {
  if (swarm === undefined || (task.swarm ?? swarm) === swarm) return undefined;
  return refused('invalid_argument', `queue ${name} is for the swarm ${swarm}, and the task is for ${task.swarm}`);
}

/** The rejection of a task that would expire before it may start. */
export function timeConflict({ version }: Machine, { delayMs, deadlineMs = Infinity }: Submission): CommandOutcome | undefined {
  if (version < versionWith.delayBeforeDeadline || delayMs < deadlineMs) return undefined;
  const times = `its delay is ${spanText(delayMs)}, and its deadline ${spanText(deadlineMs)}, both from the submission`;
  return refused('invalid_argument', `the task would expire before it starts: ${times}; give a later deadline, or an attempt timeout`);
}

/** The task as it would be added, or why it can't be. */
function planned(
  machine: Machine,
  submission: Submission,
  place: number,
  find: (id: TaskId) => Task | undefined,
): StoredTask | CommandOutcome {
  const name = submission.queue ?? routeOf(machine, submission).queue;
  const queue = machine.queues.get(name);
  if (queue === undefined) return unknownQueue(name);
  const conflict = swarmConflict(queue, submission) ?? timeConflict(machine, submission);
  if (conflict !== undefined) return conflict;
  const task = newTask(machine, submission, queue, place);
  const after = task.extras?.after;
  if (after === undefined) return task;
  const waitsFor: TaskId[] = [];
  for (const id of after) {
    const before = find(id);
    if (before === undefined) return refused('unknown_task', `${task.id} is to run after ${id}, but ${absenceOf(machine, id)}`);
    // The command cancels it right afterwards, if that is what a failure means.
    if (!isDecidedBy(task, before) || (before.state !== 'succeeded' && task.extras?.afterFailure === 'cancel')) waitsFor.push(id);
  }
  const state = waitsFor.length > 0 ? 'blocked' : task.state;
  return { ...task, extras: { ...task.extras, waitsFor }, state, history: [historyItem(machine, state, undefined, undefined)] };
}

/** A removed task can't be submitted again while its id is remembered. */
function absenceOf({ version, tasks }: Machine, id: TaskId): string {
  const purged = version < versionWith.removedPredecessors ? undefined : tasks.purged(id);
  return purged === undefined
    ? 'there is no such task; submit that first'
    : `that ended as ${purged.state} and was removed; leave it out, or submit it under a new id`;
}

/** Why a queue can't take its part of the tasks now, or why they name too many others. */
function lackInQueues(machine: Machine, added: readonly StoredTask[]): CommandOutcome | undefined {
  const { version, tasks, limits } = machine;
  if (version < versionWith.queues) return undefined;
  const [first] = added;
  if (added.length === 1 && first !== undefined && first.extras === undefined) return lackInQueue(machine, machine.queues.of(first), 1);
  const counts = new Map<Queue, number>();
  let edges = 0;
  for (const task of added) {
    const queue = machine.queues.of(task);
    counts.set(queue, (counts.get(queue) ?? 0) + 1);
    edges += task.extras?.after?.length ?? 0;
  }
  if (edges > 0 && tasks.graph.size + edges > limits.maxEdges)
    return refused('overloaded', `unfinished tasks name ${limits.maxEdges} others in after, which is the limit`);
  for (const [queue, count] of counts) {
    const lack = lackInQueue(machine, queue, count);
    if (lack !== undefined) return lack;
  }
  return undefined;
}

/** Why a queue can't take so many tasks together at `ts`. */
export function lackInQueue({ tasks, ts }: Pick<Machine, 'tasks' | 'ts'>, queue: Queue, count: number): CommandOutcome | undefined {
  const { name, settings, intakeUs } = queue;
  const { maxWaiting, intake } = settings;
  if (count > maxWaiting)
    return refused('invalid_argument', `${count} tasks are tied by after, and queue ${name} has room for ${maxWaiting}`);
  if (tasks.of(name).waiting + count > maxWaiting)
    return refused('overloaded', `queue ${name} is full: the limit is ${maxWaiting} waiting tasks`, { queue: name, count });
  // More than a burst pass when the bucket is full, and are paid off afterwards. Otherwise they would never pass.
  const needed = (rate: Rate): number => Math.min(count, burstOf(rate));
  if (intake === undefined || tokensIn(intake, intakeUs, ts) >= needed(intake)) return undefined;
  const retryAfterMs = refillMs(intake, intakeUs, ts, needed(intake));
  return refused('overloaded', `queue ${name} takes ${intake.count} tasks in ${intake.perMs} ms`, { queue: name, count, retryAfterMs });
}

/** The task as it is added to a queue, but for its predecessors. `place`: its position among the command's tasks. */
export function newTask(
  { index, ts, by }: { readonly index: LogIndex; readonly ts: number; readonly by?: string | undefined },
  submission: Submission,
  { name: queue, settings }: Queue,
  place = 0,
): StoredTask {
  const { type, own = [] } = submission;
  const attemptTimeoutMs = submission.options?.attemptTimeoutMs ?? settings.task.attemptTimeoutMs;
  const options = attemptTimeoutMs === undefined ? submission.options : { ...submission.options, attemptTimeoutMs };
  const sourceOf = (field: (typeof queuedFields)[number]) =>
    settings.task === defaultSettings.task || own.includes(field) || !hasDefault(submission, field) ? submission : settings.task;
  const asked = options?.approval === undefined ? undefined : { index, ts };
  const extras: TaskExtras | undefined = options === undefined && place === 0 ? undefined : { ...options, place, asked };
  const requires = settings.requires.length === 0 ? submission.requires : [...new Set([...submission.requires, ...settings.requires])];
  const swarm = submission.swarm ?? settings.swarm;
  const state = asked === undefined ? 'pending' : 'blocked';
  return {
    id: submission.task,
    queue,
    extras,
    type,
    payload: submission.payload,
    digest: submission.digest,
    requires,
    swarm,
    priority: sourceOf('priority').priority,
    maxAttempts: sourceOf('maxAttempts').maxAttempts,
    leaseMs: sourceOf('leaseMs').leaseMs,
    deadlineTs: submission.deadlineMs === undefined ? undefined : ts + submission.deadlineMs,
    backoff: sourceOf('backoff').backoff,
    state,
    attempt: 0,
    releases: 0,
    fence: 0,
    agent: undefined,
    generation: 0,
    via: undefined,
    checkpoint: undefined,
    result: undefined,
    error: undefined,
    createdIndex: index,
    createdTs: ts,
    notBeforeTs: ts + submission.delayMs,
    assignedTs: undefined,
    endedTs: undefined,
    cancelReason: undefined,
    excluded: [],
    history: [historyItem({ index, by }, state, undefined, undefined)],
    deadlineMs: submission.deadlineMs,
    exclusionEndsTs: 0,
    signature: signatureOf({ queue, type, requires, swarm, extras }),
  };
}
