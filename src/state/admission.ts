import { defined } from '../core/assert.ts';
import { streaksOf } from '../core/collections.ts';
import type { TaskId } from '../core/ids.ts';
import { landingCapabilities, landingType } from '../core/landing.ts';
import { versionWith } from '../core/state-rules.ts';
import { afterTaking, burstOf, type Rate, refillMs, tokensIn } from '../tasks/bucket.ts';
import { spanText } from '../tasks/gates/gate.ts';
import { isDecidedBy } from '../tasks/graph.ts';
import type { Queue } from '../tasks/queues.ts';
import { type Routed, targetFor } from '../tasks/rule.ts';
import { areSiblings, type Run } from '../tasks/runs.ts';
import { signatureWith } from '../tasks/signature.ts';
import type { StoredTask } from '../tasks/stored-task.ts';
import { defaultQueue, historyItem, type ParentLink, type Task } from '../tasks/task.ts';
import { enqueue } from '../tasks/transitions.ts';
import { accepted, type CommandOutcome, lackOfRoom, type ApplyContext, refused, unknownQueue } from './apply-context.ts';
import { raceBounds } from './bounds.ts';
import { flawOfAgreement } from './input-rules.ts';
import { RowNumbers } from './row-rules.ts';
import { TaskMaker } from './task-maker.ts';
import type { Submission } from './work-fields.ts';

/** A task of a batch gets the next row, unless it names one. */
type Numbered = Submission & { readonly row?: number };

/** Makes new tasks the children of one, whose place in the queue they get. */
export interface Parentage {
  readonly link: ParentLink;
  readonly turnTs: number;
  /** The name of each child's call. */
  readonly calls?: ReadonlyMap<TaskId, string>;
}

type Routing = Pick<ApplyContext, 'queues' | 'rules' | 'tasks'>;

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
export function admit(
  context: ApplyContext,
  submissions: readonly Numbered[],
  parentage?: Parentage,
): CommandOutcome | readonly StoredTask[] {
  const runs = plan(context, submissions, parentage);
  return 'ok' in runs ? runs : add(context, runs);
}

/**
 * Adds tasks for work that was admitted before, all of them or none: removed tasks under their ids, or the runners of a
 * race. As for any retry, a full queue is no obstacle.
 */
export function readmit(
  context: ApplyContext,
  submissions: readonly Numbered[],
  parentage?: Parentage,
): CommandOutcome | readonly StoredTask[] {
  const { tasks } = context;
  const maker = new TaskMaker(context, tasks.nextPlace(context.index));
  const added = new Map<TaskId, StoredTask>();
  const find = (id: TaskId): Task | undefined => tasks.get(id) ?? added.get(id);
  for (const submission of submissions) {
    if (find(submission.task) !== undefined) return refused('id_conflict', `the task id ${submission.task} stands for another task`);
    const task = planned(context, submission, submission.row, maker, find);
    if ('ok' in task) return task;
    added.set(task.id, parentage === undefined ? task : asChild(task, parentage));
  }
  const runs = streaksOf(added.values(), areSiblings);
  const lack = lackOfRoom(context, runs) ?? lackOfEdges(context, runs);
  if (lack !== undefined) return lack;
  for (const id of added.keys()) tasks.forgetPurged(id);
  for (const run of runs) enqueue(context, run);
  return [...added.values()];
}

/** The queue in which the task would be now, or why the task is not valid. Room is not checked. */
export function queueFor(context: ApplyContext, submission: Submission): CommandOutcome | string {
  const task = planned(context, submission, undefined, new TaskMaker(context), (id) => context.tasks.get(id));
  return 'ok' in task ? task : task.queue;
}

/** Adds a task that the cluster has promised to add, also beyond its limits. `default` replaces a deleted queue. */
export function admitPromised(context: ApplyContext, submission: Submission, parentage: Parentage): void {
  const { tasks, queues, index } = context;
  const queue = defined(queues.get(submission.queue ?? defaultQueue) ?? queues.get(defaultQueue), 'the default queue exists');
  enqueue(context, [asChild(new TaskMaker(context, tasks.nextPlace(index)).make(submission, queue), parentage)]);
}

/** Gives each submission its own outcome. Usually all are welcome, and enter as runs. */
export function admitEach(context: ApplyContext, submissions: readonly Submission[]): readonly CommandOutcome[] {
  const runs = plan(context, submissions);
  // Only tasks that are tied to each other may exceed the burst of an intake.
  const isMetered = ([task]: Run): boolean => context.queues.of(task).settings.intake !== undefined;
  if (submissions.length > 1 && ('ok' in runs || runs.some(isMetered))) return submissions.flatMap((one) => admitEach(context, [one]));
  if ('ok' in runs) return [runs];
  const { tasks } = context;
  const added = add(context, runs);
  let next = 0;
  return submissions.map(({ task }) => {
    const created = added[next]?.id === task;
    const { state } = defined(created ? added[next++] : (tasks.get(task) ?? tasks.purged(task)), 'a submitted task is known');
    return accepted({ kind: 'task', task, state, created });
  });
}

/** The new tasks among the submitted ones, or why not all can be added. Changes nothing. */
function plan(context: ApplyContext, submissions: readonly Numbered[], parentage?: Parentage): CommandOutcome | readonly Run[] {
  const { tasks } = context;
  const maker = new TaskMaker(context, tasks.nextPlace(context.index));
  const added = new Map<TaskId, StoredTask>();
  const find = (id: TaskId): Task | undefined => tasks.get(id) ?? added.get(id);
  let rows: RowNumbers | undefined;
  for (const submission of submissions) {
    const known = find(submission.task) ?? tasks.purged(submission.task);
    if (known === undefined) {
      const batch = submission.options?.batch;
      const row = batch === undefined ? undefined : (submission.row ?? (rows ??= new RowNumbers(context)).next(batch));
      const task = typeof row === 'object' ? row : planned(context, submission, row, maker, find);
      if ('ok' in task) return task;
      added.set(task.id, parentage === undefined ? task : asChild(task, parentage));
    } else if (known.digest !== submission.digest) {
      const which = submissions.length > 1 ? `the task id ${submission.task}` : 'this task id';
      return refused('id_conflict', `${which} stands for another task`, { state: known.state });
    }
  }
  const runs = streaksOf(added.values(), areSiblings);
  return runs.length === 0 ? runs : (lackOfRoom(context, runs) ?? lackOfEdges(context, runs) ?? lackInQueues(context, runs) ?? runs);
}

function asChild(task: StoredTask, { link, turnTs, calls }: Parentage): StoredTask {
  const extras = { ...task.extras, parent: calls === undefined ? link : { ...link, call: calls.get(task.id) } };
  const notBeforeTs = task.notBeforeTs > task.createdTs ? task.notBeforeTs : turnTs;
  return task.with({ extras, signature: signatureWith(task, extras), notBeforeTs });
}

function add(context: ApplyContext, runs: readonly Run[]): readonly StoredTask[] {
  const added: StoredTask[] = [];
  for (const run of runs) {
    const queue = context.queues.of(run[0]);
    for (const task of run) {
      if (queue.settings.intake !== undefined) queue.intakeUs = afterTaking(queue.settings.intake, queue.intakeUs, context.ts);
      added.push(task);
    }
    enqueue(context, run);
  }
  return added;
}

/** The rejection of a task that is for another swarm than its queue. */
export function swarmConflict({ name, settings: { swarm } }: Queue, task: Submission): CommandOutcome | undefined {
  if (swarm === undefined || (task.swarm ?? swarm) === swarm) return undefined;
  return refused('invalid_argument', `queue ${name} is for the swarm ${swarm}, and the task is for ${task.swarm}`);
}

/** The rejection of a task that would expire before it may start. */
export function timeConflict({ version }: ApplyContext, { delayMs, deadlineMs = Infinity }: Submission): CommandOutcome | undefined {
  if (version < versionWith.delayBeforeDeadline || delayMs < deadlineMs) return undefined;
  const times = `its delay is ${spanText(delayMs)}, and its deadline ${spanText(deadlineMs)}, both from the submission`;
  return refused('invalid_argument', `the task would expire before it starts: ${times}; give a later deadline, or an attempt timeout`);
}

/** The rejection of a task that can't be a race. */
export function raceConflict({ task, requires, options }: Submission): CommandOutcome | undefined {
  const flaw = options && flawOfAgreement(options);
  if (flaw !== undefined) return refused('invalid_argument', flaw);
  if (options?.race === undefined) return undefined;
  if (options.to !== undefined)
    return refused('invalid_argument', "a race needs several agents, so it can't be for one alone; leave out to (--to) or race (--race)");
  if (options.key !== undefined)
    return refused('invalid_argument', "a race can't have a key, because its runners work at the same time; order races with after");
  if (task.length > raceBounds.idLength)
    return refused('invalid_argument', `the id of a race has ${task.length} characters; the limit is ${raceBounds.idLength}`);
  const common = options.race.find((capability) => requires.includes(capability));
  return common === undefined
    ? undefined
    : refused('invalid_argument', `every runner would need ${common}; name it in race, and not in requires`);
}

/** The task as it would be added, or why it can't be. */
function planned(
  context: ApplyContext,
  given: Submission,
  row: number | undefined,
  maker: TaskMaker,
  find: (id: TaskId) => Task | undefined,
): StoredTask | CommandOutcome {
  const submission = given.type === landingType && context.version >= versionWith.landings ? asLanding(context, given) : given;
  if ('ok' in submission) return submission;
  const name = submission.queue ?? routeOf(context, submission).queue;
  const queue = context.queues.get(name);
  if (queue === undefined) return unknownQueue(name);
  const conflict = swarmConflict(queue, submission) ?? timeConflict(context, submission) ?? raceConflict(submission);
  if (conflict !== undefined) return conflict;
  const task = maker.make(submission, queue, row);
  const after = task.extras?.after;
  if (after === undefined) return task;
  const waitsFor: TaskId[] = [];
  for (const id of after) {
    const before = find(id);
    if (before === undefined) return refused('unknown_task', `${task.id} is to run after ${id}, but ${absenceOf(context, id)}`);
    // The command cancels it right afterwards, if that is what a failure means.
    if (!isDecidedBy(task, before) || (before.state !== 'succeeded' && task.extras?.afterFailure === 'cancel')) waitsFor.push(id);
  }
  const state = waitsFor.length > 0 ? 'blocked' : task.state;
  return task.with({ extras: { ...task.extras, waitsFor }, state, history: [historyItem(context, state, undefined, undefined)] });
}

/** A removed task can't be submitted again while its id is remembered. */
function absenceOf({ version, tasks }: ApplyContext, id: TaskId): string {
  const purged = version < versionWith.removedPredecessors ? undefined : tasks.purged(id);
  return purged === undefined
    ? 'there is no such task; submit that first'
    : `that ended as ${purged.state} and was removed; leave it out, or submit it under a new id`;
}

function lackOfEdges({ tasks, limits }: ApplyContext, runs: readonly Run[]): CommandOutcome | undefined {
  const edges = runs.reduce((sum, [{ extras }]) => sum + (extras?.after?.length ?? 0), 0);
  if (edges > 0 && tasks.graph.size + edges > limits.maxEdges)
    return refused('overloaded', `unfinished tasks name ${limits.maxEdges} others in after, which is the limit`);
  return undefined;
}

/** Children may fill a queue to this multiple of `maxWaiting`, because their waiting parents may have filled it. */
const childrenShare = 2;

/** Why a queue can't take its part of the tasks now. */
function lackInQueues(context: ApplyContext, runs: readonly Run[]): CommandOutcome | undefined {
  if (context.version < versionWith.queues) return undefined;
  const counts = new Map<Queue, number>();
  for (const run of runs) {
    const [task] = run;
    const queue = context.queues.of(task);
    counts.set(queue, (counts.get(queue) ?? 0) + run.length);
  }
  for (const [queue, count] of counts) {
    const lack = lackInQueue(context, queue, count, runs[0]?.[0].extras?.parent === undefined ? 1 : childrenShare);
    if (lack !== undefined) return lack;
  }
  return undefined;
}

/** Why a queue can't take so many tasks together at `ts`. */
export function lackInQueue(
  { tasks, ts }: Pick<ApplyContext, 'tasks' | 'ts'>,
  queue: Queue,
  count: number,
  share = 1,
): CommandOutcome | undefined {
  const { name, settings, intakeUs } = queue;
  const { intake } = settings;
  const maxWaiting = share * settings.maxWaiting;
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

/** Holds for a landing whichever command submits it, and so also for one that is written by hand. */
function asLanding(context: ApplyContext, submission: Submission): Submission | CommandOutcome {
  return (
    landingRefusal(context, submission) ?? { ...submission, requires: [...new Set([...submission.requires, landingCapabilities.any])] }
  );
}

/** Undefined unless the task is a landing, and the command's token may not start one. */
export function landingRefusal(
  { tokens, version, by = '' }: ApplyContext,
  { type }: { readonly type: string },
): CommandOutcome | undefined {
  const scopes = type === landingType && version >= versionWith.landings ? tokens.get(by)?.scopes : undefined;
  if (scopes === undefined || scopes.includes('approve') || scopes.includes('admin')) return undefined;
  return refused('forbidden', `a landing needs the scope approve; token ${by} has ${scopes.join(', ')}`);
}
