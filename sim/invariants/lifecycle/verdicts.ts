import { stepLimits, stepsCapability } from '../../../src/core/steps.ts';
import type { Command, CommandOf } from '../../../src/state/commands.ts';
import type { ClusterState } from '../../../src/state/state.ts';
import type { Submission } from '../../../src/state/work-fields.ts';
import { isFailure, isTerminal, isWaiting } from '../../../src/tasks/task.ts';
import { isWrite, makesStep, stepNameOf, type Write } from '../../model/step-model.ts';
import { isRepeat } from '../steps/rules.ts';
import { submissionsIn } from '../../model/queue-model.ts';
import { firstFlaw } from '../work/work-invariant.ts';
import type { ModelledTask } from '../../model/modelled-task.ts';
import type { TaskModel } from '../../model/task-model.ts';

// Which commands the state must accept, and which it must reject, by docs/guide/tasks.md and docs/guide/steps.md.
// The state is asked only for its limits, its queues and the ids that it remembers.

/** The reason for a rejection; undefined if there is none. */
type Obstacle = string | undefined;

const when = (condition: boolean, reason: string): Obstacle => (condition ? reason : undefined);

/** The verdict on a command that the model doesn't have yet. Undefined if the model has no opinion. */
export function verdictOn(taskModel: TaskModel, command: Command, state: ClusterState): { readonly obstacle: Obstacle } | undefined {
  if (isWrite(command)) return { obstacle: obstacleToWrite(taskModel, command, state) };
  if (isAboutTask(command)) {
    const task = taskModel.kept.get(command.task);
    if (task === undefined) return { obstacle: 'the task is not there' };
    return { obstacle: 'fence' in command ? obstacleToReport(task, command) : obstacleToOrder(taskModel, task, command, state) };
  }
  if (command.op === 'SubmitRows') return { obstacle: obstacleToRows(taskModel, command, state) };
  if (command.op === 'ReviveRows') return { obstacle: obstacleToRevival(taskModel, command, state) };
  if (command.op === 'SteerBatch' || command.op === 'PutBatchBudget')
    return { obstacle: when(!taskModel.batches.has(command.batch), 'the batch is not there') };
  if (command.op === 'EraseTasks')
    return { obstacle: firstFlaw(command.ids, ({ task }) => obstacleToRemoval(taskModel, taskModel.kept.get(task))) };
  const tasks = submissionsIn(command);
  const areNew = tasks.length > 0 && tasks.every(({ task }) => taskModel.named(task) === undefined);
  return areNew ? { obstacle: obstacleToTasks(taskModel, tasks, state, 1) } : undefined;
}

const reports = ['CompleteTask', 'FailTask', 'ReleaseTask', 'ReportUsage', 'CancelAck'] as const;
const orders = ['CancelTask', 'RetryTask', 'RewindTask', 'SignalTask', 'PutTaskBudget', 'OpenGate', 'PickAnswer', 'PurgeTask'] as const;
type Report = CommandOf<(typeof reports)[number]>;
type Order = CommandOf<(typeof orders)[number]>;

const isAboutTask = (command: Command): command is Report | Order => [...reports, ...orders].some((op) => op === command.op);

function obstacleToReport(task: ModelledTask, report: Report): Obstacle {
  const isRepeated = report.op === 'CompleteTask' && report.fence === task.stepState.last.fence && report.result === task.outcome.result;
  if (!task.isHeldUnder(report.fence)) return when(!isRepeated, 'the fence is stale');
  return when(report.op === 'CancelAck' && task.state !== 'cancelling', 'no one has cancelled the task');
}

const lackOfStep = ({ stepState }: ModelledTask, step: string): Obstacle =>
  when(!stepState.steps.some(({ name }) => name === step), `${step} is not saved`);

function obstacleToOrder(taskModel: TaskModel, task: ModelledTask, order: Order, state: ClusterState): Obstacle {
  const { stepState, queued } = task;
  const wrongState = `the task is ${task.state}`;
  switch (order.op) {
    case 'CancelTask':
      return when(isTerminal(task.state) && task.state !== 'cancelled', wrongState);
    case 'RetryTask':
      return obstacleToRetry(taskModel, task, order.from, state);
    case 'RewindTask':
      return when(!isWaiting(task.state), wrongState) ?? lackOfStep(task, order.from);
    case 'SignalTask':
      return when(isTerminal(task.state), wrongState) ?? when(queued.options.race !== undefined, 'the task is a race');
    case 'PutTaskBudget':
      return firstFlaw(Object.keys(order.budget), (unit) => when(!stepState.accounts.has(unit), `the task has no budget of ${unit}`));
    case 'OpenGate': {
      const isClosed = order.gate === 'after' ? queued.waitsFor.size > 0 : queued.options.approval !== undefined && !queued.isApproved;
      return when(task.state !== 'blocked', wrongState) ?? when(!isClosed, 'the gate is open');
    }
    case 'PickAnswer': {
      const hasAnswered = stepState.runners.some(({ id, last }) => id === order.runner && last.state === 'succeeded');
      return when(!task.isDisputed, 'no person is asked') ?? when(!hasAnswered, 'the runner has no answer');
    }
    case 'PurgeTask':
      return when(task.state !== 'dead', wrongState) ?? obstacleToRemoval(taskModel, task);
  }
}

export const obstacleToRemoval = (taskModel: TaskModel, task: ModelledTask | undefined): Obstacle =>
  task &&
  (when(!isTerminal(task.state), 'the task is unfinished') ??
    when(taskModel.isNamed(task), 'an unfinished task needs the task') ??
    when(taskModel.owesCleanUp(task), 'clean-up tasks are due'));

export function obstacleToRetry(
  taskModel: TaskModel,
  task: ModelledTask,
  from: string | undefined,
  { queues, tasks }: ClusterState,
): Obstacle {
  const { options, waitsFor, number, queue } = task.queued;
  const lackOfPredecessor = firstFlaw(options.after ?? [], (id) => {
    const isPassed = isFailure(tasks.purged(id)?.state ?? 'succeeded') && !waitsFor.has(id);
    return when((taskModel.kept.get(id)?.queued.number ?? number) >= number && !isPassed, `its predecessor ${id} was removed`);
  });
  return (
    when(!isFailure(task.state), `the task is ${task.state}`) ??
    when(!queues.has(queue), 'its queue was deleted') ??
    when(task.race !== undefined, 'the task is a runner') ??
    when(taskModel.owesCleanUp(task), 'clean-up tasks are due') ??
    (from === undefined ? undefined : lackOfStep(task, from)) ??
    undoneWork(task, from) ??
    lackOfPredecessor
  );
}

/** After a clean-up, a retry must forget the step that has saved the first clean-up task. */
function undoneWork({ state, stepState: { steps, cleanUps } }: ModelledTask, from: string | undefined): Obstacle {
  const first = steps.findIndex(({ write }) => write.op === 'SaveCleanUp' && write.tasks.some((task) => cleanUps.includes(task)));
  const isForgotten = steps.some(({ name }, at) => name === from && at <= first);
  return when(state !== 'dead' && first >= 0 && !isForgotten, 'a clean-up task undoes saved work');
}

function obstacleToWrite(taskModel: TaskModel, write: Write, state: ClusterState): Obstacle {
  const task = taskModel.kept.get(write.task);
  if (task !== undefined && isRepeat(task.stepState, write)) return undefined;
  if (task?.isHeldUnder(write.fence) !== true) return 'the fence is stale';
  const { steps, last } = task.stepState;
  const holder = last.agent && taskModel.queueModel.agents.get(last.agent);
  if (holder?.registration.capabilities.includes(stepsCapability) !== true) return 'the agent knows no steps';
  if (makesStep(write) && steps.some(({ name }) => name === stepNameOf(write))) return 'the step has another content';
  if (write.op === 'SpawnTasks') return obstacleToChildren(taskModel, task, write, state);
  if (write.op === 'SaveCleanUp') return obstacleToCleanUp(taskModel, task, write, state);
  const joined = write.op === 'WaitTask' && (write.kind === 'join' || write.kind === 'race') ? write.names : [];
  return firstFlaw(joined, (spawn) => when(!steps.some(({ name, kind }) => name === spawn && kind === 'spawn'), `${spawn} is no spawn`));
}

function obstacleToChildren(taskModel: TaskModel, parent: ModelledTask, spawn: CommandOf<'SpawnTasks'>, state: ClusterState): Obstacle {
  const waiting = spawn.detached ? [] : parent.lineage;
  const obstacleOf = ({ task, options: { budget, after = [], key, inOrder } = {} }: Submission): Obstacle =>
    when(taskModel.kept.has(task) || parent.stepState.children.some(({ id }) => id === task), `the id ${task} is taken`) ??
    when(taskModel.named(task) !== undefined && state.tasks.purged(task) !== undefined, `the id ${task} is remembered`) ??
    when(budget !== undefined && parent.stepState.payer !== undefined, 'a budget would be within another') ??
    firstFlaw(waiting, ({ id, queued: { options } }) =>
      when(after.includes(id) || (inOrder === true && key === options.key), `${task} and ${id} would wait for each other`),
    );
  return (
    when(parent.state === 'cancelling', 'the task is being cancelled') ??
    when(!spawn.detached && parent.level >= stepLimits.levels, 'the family is too deep') ??
    firstFlaw(spawn.tasks, obstacleOf) ??
    obstacleToTasks(taskModel, spawn.tasks, state, 2)
  );
}

function obstacleToCleanUp(
  taskModel: TaskModel,
  { stepState }: ModelledTask,
  save: CommandOf<'SaveCleanUp'>,
  state: ClusterState,
): Obstacle {
  const saved = stepState.steps.flatMap(({ name, write }) =>
    write.op === 'SaveCleanUp' ? write.tasks.map(({ task }) => ({ name, task })) : [],
  );
  const [undo] = save.tasks;
  if (undo === undefined) return when(!saved.some(({ name }) => name === save.name), 'there is nothing to withdraw');
  return (
    when(undo.options?.after !== undefined, 'a clean-up task has predecessors') ??
    when(taskModel.kept.has(undo.task) || saved.some(({ task }) => task === undo.task), `the id ${undo.task} is taken`) ??
    flawOfTask(taskModel, undo, state)
  );
}

function obstacleToRows(taskModel: TaskModel, command: CommandOf<'SubmitRows'>, state: ClusterState): Obstacle {
  const { tasks, after, rows, total, closings, reused = [] } = command;
  const { task: id = '', options } = tasks[0] ?? {};
  const batch = taskModel.batches.get(id);
  return (
    when(after !== (batch?.rows.length ?? 0), 'the rows are not the next ones') ??
    when(closings !== (batch?.closings ?? closings), 'the batch was cancelled') ??
    when(after + rows.length > total, 'the rows exceed the list') ??
    when(reused.length > 0 && (options?.after ?? options?.approval) !== undefined, 'a reused row would wait') ??
    obstacleToTasks(taskModel, submissionsIn(command), state, 1)
  );
}

function obstacleToRevival(taskModel: TaskModel, { batch, revivals, rows, from }: CommandOf<'ReviveRows'>, state: ClusterState): Obstacle {
  const obstacleOf = (submission: Submission): Obstacle => {
    const row = taskModel.named(submission.task);
    if (row === undefined || row.isKept) return `${submission.task} is in the state`;
    const { steps, children, lastEnd, runners } = row.stepState;
    const forgotten = steps.filter((_, at) => steps.slice(0, at + 1).some(({ name }) => name === from)).map(({ name }) => name);
    const lost = children.find(
      (child) =>
        !runners.includes(child) &&
        !forgotten.includes(child.link?.spawn ?? '') &&
        !taskModel.of(child).isKept &&
        (child.firstEnd?.number ?? Infinity) > (lastEnd?.number ?? 0),
    );
    return (
      undoneWork(row, from) ?? when(lost !== undefined, `the end of ${lost?.id} is lost`) ?? flawOfTask(taskModel, submission, state, rows)
    );
  };
  return (
    when(taskModel.batches.get(batch)?.revivals !== revivals, 'other rows have returned since') ??
    firstFlaw(rows, obstacleOf) ??
    lackOfRoom(taskModel, rows, state)
  );
}

/** @param others the tasks of the same command. A task may name the earlier ones. */
const flawOfTask = ({ kept }: TaskModel, task: Submission, { queues }: ClusterState, others: readonly Submission[] = []): Obstacle =>
  when(!queues.has(task.queue ?? 'default'), 'the queue is not there') ??
  when(task.delayMs >= (task.deadlineMs ?? Infinity), 'a task would expire before it starts') ??
  when(task.options?.race !== undefined && task.options.key !== undefined, 'a race has a key') ??
  firstFlaw(task.options?.after ?? [], (id) =>
    when(!kept.has(id) && !others.slice(0, others.indexOf(task)).some((each) => each.task === id), `the predecessor ${id} is not there`),
  );

/** Dead tasks beyond their own room take that of unfinished ones. */
function lackOfRoom(taskModel: TaskModel, tasks: readonly Submission[], { limits }: ClusterState): Obstacle {
  const dead = [...taskModel.kept.values()].filter((task) => task.state === 'dead' && obstacleToRemoval(taskModel, task) === undefined);
  const taken = taskModel.queueModel.live.size + Math.max(0, dead.length - limits.maxDead);
  return when(tasks.length > 0 && taken + tasks.length > limits.maxTasks, 'the cluster is full');
}

/** @param share the multiple of `maxWaiting` to which they may fill a queue. */
function obstacleToTasks(taskModel: TaskModel, tasks: readonly Submission[], state: ClusterState, share: number): Obstacle {
  const { queueModel, batches } = taskModel;
  const busy = [...batches.values()].filter(({ isBusy }) => isBusy).length;
  const obstacleOf = ({ queue = 'default', options: { batch } = {} }: Submission): Obstacle => {
    const waiting = queueModel.liveIn(queue, isWaiting).length + tasks.filter((each) => each.queue === queue).length;
    return (
      when(waiting > share * queueModel.queue(queue).settings.maxWaiting, `queue ${queue} is full`) ??
      when(batch !== undefined && !batches.has(batch) && busy >= state.limits.maxBatches, 'too many batches are unfinished')
    );
  };
  return firstFlaw(tasks, (task) => flawOfTask(taskModel, task, state) ?? obstacleOf(task)) ?? lackOfRoom(taskModel, tasks, state);
}
