import { rerunOf } from '../../contract/rerun.ts';
import { QuorateError } from '../../core/errors.ts';
import type { TaskId } from '../../core/ids.ts';
import { isTemporary } from '../../core/retry.ts';
import { baseStep } from '../../core/source.ts';
import { stepLimits } from '../../core/steps.ts';
import { maxErrorLength, maxOutputBytes, maxProgressNoteLength, maxResultLength, maxStackLength } from '../../state/bounds.ts';
import type { SingleCommand } from '../../state/commands.ts';
import { keyConflict } from '../../state/submission.ts';
import { isTerminal } from '../../tasks/task.ts';
import { failedWith, ofKind } from '../answers.ts';
import { checkLength, checkPurge, checkShortText, checkUsage, copied, inPath, jsonOf, submission, taskNamed } from '../arguments.ts';
import type {
  AttemptOptions,
  ClaimedTask,
  FailOptions,
  ReadOptions,
  ReleaseOptions,
  ReportOptions,
  SubmitTaskOptions,
  SubmittedTask,
  TaskAnswer,
  TaskBeatOptions,
  TaskHeartbeatAnswer,
  TaskOutput,
  TaskQuery,
  TaskRecord,
  TaskSubmission,
  Usage,
  WriteOptions,
} from '../types.ts';
import { submitInBulk, untilRoom } from './bulk.ts';
import { fileCalls } from './files.ts';
import { follow, type TaskUpdate } from './follow.ts';
import { patientReadMs, type Requester, type WritePlan } from './requester.ts';
import type { TaskSteps } from './steps.ts';

type OutputOptions = AttemptOptions & { readonly after?: TaskOutput | undefined; readonly attemptFence?: number | undefined };

type GateOptions = WriteOptions & { readonly by?: string | undefined; readonly reason?: string | undefined };

export function taskCalls(via: Requester) {
  const tasks = {
    /** Submits a task. With an id of your own or an idempotency key, a repeat has no effect. */
    submit: (task: TaskSubmission, options: SubmitTaskOptions = {}): Promise<SubmittedTask> =>
      options?.whenFull === 'wait' ? submitWhenRoom(via, task, options) : via.call(options, () => submitting(via, task, options)),
    /**
     * Submits any number of tasks, as fast as the cluster accepts them, and returns the answers in order. `timeoutMs`
     * applies to each task; while the cluster is overloaded, to the time since it took one. The first failure stops the
     * submission, once all tasks in flight are answered. `failure.data.at` is the position of the task that failed.
     * Others may have been submitted; only if none was, `isDefinite` is true. With an `idempotencyKey`, a repeat of up
     * to 100,000 tasks submits only the missing ones. The keys that others have used in the last 10 minutes count too.
     */
    submitAll: (all: Iterable<TaskSubmission>, options: WriteOptions = {}): Promise<readonly SubmittedTask[]> =>
      submitInBulk(
        all,
        { ...options, timeoutMs: options.timeoutMs ?? via.timeoutMs },
        { surroundings: via.surroundings, closed: via.closed, isCrowded: () => via.cells.isCrowded, submit: tasks.submit },
      ),
    /** The task. With `waitMs`, waits up to that long for it to end. @throws QuorateError `unknown_task`. */
    get: (id: string, options: ReadOptions & { readonly waitMs?: number | undefined } = {}): Promise<TaskRecord> =>
      awaitTask(via, id, options),
    /**
     * Waits until the task has ended, however long it takes and even if nodes fail meanwhile. `state` says how it
     * ended.
     */
    result: (id: string, options: { readonly signal?: AbortSignal | undefined } = {}): Promise<TaskRecord> =>
      awaitEnd(via, id, options.signal),
    /**
     * The changes of state, the progress and the output of a task and of all its descendants, from their beginning and
     * once each, even if nodes fail meanwhile. Ends with the task, or when the signal aborts.
     */
    follow: (id: string, options: { readonly signal?: AbortSignal | undefined } = {}): AsyncGenerator<TaskUpdate> =>
      follow(via, id, options.signal),
    /** The output of an attempt. With `after`, only what follows that answer. */
    output: (id: string, { after, attempt, attemptFence, ...options }: OutputOptions = {}): Promise<TaskOutput> =>
      via.get(`/v1/tasks/${inPath(id)}/output`, options, { from: after?.end, fence: after?.fence, attempt, attemptFence }),
    ...fileCalls(via),
    /** All tasks, in order of submission, fetched page by page. */
    list: (query: TaskQuery = {}, options: ReadOptions = {}): AsyncGenerator<TaskRecord> => via.list('/v1/tasks', options, { ...query }),
    cancel: (id: string, options: WriteOptions = {}): Promise<TaskAnswer> =>
      change(via, id, (task) => ({ op: 'CancelTask', task }), options),
    /** Requeues a dead, expired or cancelled task. It keeps its saved steps, or with `from` those before that one. */
    retry: (id: string, options: WriteOptions & { readonly from?: string | undefined } = {}): Promise<TaskAnswer> =>
      options.from === baseStep
        ? retryFromBase(via, id, options)
        : change(via, id, (task) => ({ op: 'RetryTask', task, from: options.from }), options),
    /** Sends a signal with up to 64 KiB of JSON to an unfinished task, which keeps it until it waits for it. */
    signal: (id: string, name: string, value?: unknown, options: WriteOptions = {}): Promise<TaskAnswer> =>
      change(via, id, (task) => ({ op: 'SignalTask', task, name, value: jsonOf('signal', value, stepLimits.signalLength) }), options),
    /** The saved steps of a task, also after its end. */
    steps: (id: string, options: ReadOptions = {}): Promise<TaskSteps> => via.get(`/v1/tasks/${inPath(id)}/steps`, options),
    /** Changes limits of the budget with which the task was submitted. */
    setBudget: (id: string, budget: Usage, options: WriteOptions = {}): Promise<TaskAnswer> =>
      change(via, id, (task) => ({ op: 'PutTaskBudget', task, budget: copied(budget) }), options),
    /** Submits a copy of a task, also of an archived one. It gets a new id, or that of the options. */
    rerun: async (id: string, { id: newId, ...options }: WriteOptions & { readonly id?: string } = {}): Promise<TaskAnswer> =>
      await via.send('POST', '/v1/tasks', { ...rerunOf(await awaitTask(via, id, options)), id: newId }, options),
    /** Deletes the dead tasks, or those of one queue or type, except those that other tasks wait for. */
    purgeDead: async (options: WriteOptions & Pick<TaskQuery, 'queue' | 'type'> = {}): Promise<{ purged: number }> => {
      checkPurge(options);
      return await via.send('DELETE', '/v1/tasks', undefined, options, { state: 'dead', queue: options.queue, type: options.type });
    },
    ...decisionCalls(via),
    ...holderCalls(via),
  };
  return tasks;
}

/** For people who decide whether a task goes on. */
const decisionCalls = (via: Requester) => ({
  /** Approves a task that waits for a person. `by` and `reason` go into its history. */
  approve: (id: string, options: GateOptions = {}): Promise<TaskAnswer> => answerGate(via, id, 'approval', true, options),
  /** Refuses the approval, which cancels the task. */
  reject: (id: string, options: GateOptions = {}): Promise<TaskAnswer> => answerGate(via, id, 'approval', false, options),
  /** Ends a race without agreement with the answer of one runner. The task's `answers` name the runners. */
  pick: (id: string, runner: string, { by, ...options }: Omit<GateOptions, 'reason'> = {}): Promise<TaskAnswer> =>
    via.send('POST', `/v1/tasks/${inPath(id)}/pick`, { runner, by }, options),
  /** Lets a task go on without its failed predecessors, or without all if none has failed. */
  unblock: (id: string, options: GateOptions = {}): Promise<TaskAnswer> => answerGate(via, id, 'after', true, options),
});

/** For agents that hold a task. `Worker` does all of this. */
const holderCalls = (via: Requester) => ({
  complete: (id: string, fence: number, result: unknown, options: ReportOptions = {}): Promise<TaskAnswer> => {
    const { model } = options;
    return change(
      via,
      id,
      (task) => ({ op: 'CompleteTask', task, fence, result: resultText(id, result, options), ...(model && { model }) }),
      options,
    );
  },
  /** `error` is truncated to 4096 characters. */
  fail: (id: string, fence: number, error: string, retryable: boolean, options: FailOptions = {}): Promise<TaskAnswer> =>
    change(
      via,
      id,
      (task) => ({
        op: 'FailTask',
        task,
        fence,
        error: error.slice(0, maxErrorLength),
        retryable,
        stack: options.stack?.slice(0, maxStackLength),
      }),
      options,
    ),
  /** Returns the task to the queue without counting the attempt; only the first few returns are free. */
  release: (id: string, fence: number, { to, rest, ...options }: ReleaseOptions = {}): Promise<TaskAnswer> =>
    change(via, id, (task) => ({ op: 'ReleaseTask', task, fence, to, rest: copied(rest) }), options),
  /**
   * Says that these tasks have arrived, so that they stay with the agent if its connection breaks. Renews their
   * leases. If one of them is no longer the agent's, this fails and has no effect.
   */
  receive: async (claimed: readonly Pick<ClaimedTask, 'taskId' | 'fence'>[], options: WriteOptions = {}): Promise<void> => {
    const received = claimed.map(({ taskId: id, fence }) => ({ task: taskNamed(id), fence }));
    await via.write({ op: 'ReceiveTasks', tasks: received }, options);
  },
  /** Renews the lease. */
  heartbeat: async (id: string, fence: number, progress?: number, options: TaskBeatOptions = {}): Promise<TaskHeartbeatAnswer> =>
    await via.request('tbeat', [id, fence, progress ?? null, ...optionalBeatFields(options)], options),
});

function submitting(via: Requester, task: TaskSubmission, { idempotencyKey }: WriteOptions): WritePlan<SubmittedTask> {
  const given = task?.id;
  const id = given ?? via.surroundings.id();
  const command = submission(task, id);
  return {
    command: given === undefined ? () => via.cells.placed(command, id, idempotencyKey) : command,
    answer({ index, value }) {
      const { task: answered, state, created } = ofKind(value, 'task');
      const conflict = keyConflict(given, answered);
      if (conflict !== undefined) throw new QuorateError(conflict);
      return { id: answered, state, index, created };
    },
  };
}

async function submitWhenRoom(via: Requester, task: TaskSubmission, options: WriteOptions): Promise<SubmittedTask> {
  const plan = submitting(via, task, options);
  return await untilRoom(() => via.call(options, () => plan), via, options.timeoutMs ?? via.timeoutMs, options.signal);
}

function change(via: Requester, id: string, commandOf: (task: TaskId) => SingleCommand, options: ReleaseOptions): Promise<TaskAnswer> {
  return via.call(options, () => ({
    command: withReportOptions(commandOf(taskNamed(id)), options),
    answer: ({ index, value }) => ({ id, state: ofKind(value, 'task').state, index }),
  }));
}

/** Goes over HTTP, where the node also gives a change a new base. */
async function retryFromBase(via: Requester, id: string, options: WriteOptions): Promise<TaskAnswer> {
  return await via.send('POST', `/v1/tasks/${inPath(taskNamed(id))}/retry`, { from: baseStep }, options);
}

/** Adds `usage` and `begun` to the report of an attempt. @throws QuorateError if the usage is not valid. */
function withReportOptions(command: SingleCommand, { usage, begun }: ReleaseOptions): SingleCommand {
  const isReport = command.op === 'CompleteTask' || command.op === 'FailTask' || command.op === 'ReleaseTask';
  if (!isReport || (usage === undefined && begun !== false)) return command;
  if (usage !== undefined) checkUsage(usage);
  const options = { usage: copied(usage), begun: begun === false ? begun : undefined };
  return { ...command, ...options };
}

/** @throws QuorateError if the result is not JSON, or too long. */
function resultText(id: string, result: unknown, { serialized }: ReportOptions): string {
  // A program that wraps `complete` may pass on another result than the worker's.
  if (serialized?.json === undefined || serialized.result !== result) return jsonOf(`result of ${id}`, result, maxResultLength);
  checkLength(`result of ${id}`, serialized.json, maxResultLength);
  return serialized.json;
}

function answerGate(
  via: Requester,
  id: string,
  gate: 'approval' | 'after',
  open: boolean,
  { by, reason, ...options }: GateOptions,
): Promise<TaskAnswer> {
  return via.send('POST', `/v1/tasks/${inPath(id)}/gates/${gate}`, { open, by, reason }, options);
}

/** Asks again and again, because a node waits for a minute at most. */
async function awaitTask(
  via: Requester,
  id: string,
  { waitMs: wholeMs, ...options }: ReadOptions & { readonly waitMs?: number | undefined },
): Promise<TaskRecord> {
  const path = `/v1/tasks/${inPath(id)}`;
  const endMs = via.surroundings.now() + (wholeMs ?? 0);
  for (;;) {
    const partMs = wholeMs === undefined ? undefined : Math.min(endMs - via.surroundings.now(), via.waitMsFor(path));
    const task = await via.get<TaskRecord>(path, options, {}, partMs);
    if (isTerminal(task.state) || via.surroundings.now() >= endMs) return task;
  }
}

async function awaitEnd(via: Requester, id: string, signal: AbortSignal | undefined): Promise<TaskRecord> {
  for (;;) {
    const task = await via.patiently(signal, () => askForEnd(via, id, signal));
    if (isTerminal(task.state)) return task;
  }
}

/** Waits on the stream. One long poll stands in if the node has no room, or opens no stream. */
async function askForEnd(via: Requester, id: string, signal: AbortSignal | undefined): Promise<TaskRecord> {
  const path = `/v1/tasks/${inPath(id)}`;
  try {
    return JSON.parse(await via.request<string>('result', [id], { signal, timeoutMs: Infinity }));
  } catch (error) {
    if (isTemporary(error, 'election') || failedWith(error, 'unknown_task', 'aborted')) throw error;
    return await awaitTask(via, id, { signal, timeoutMs: patientReadMs, waitMs: via.waitMsFor(path) });
  }
}

/** The optional fields at the end of a `tbeat`. @throws QuorateError if one is not valid. */
function optionalBeatFields({ usage, note, output }: TaskBeatOptions): readonly unknown[] {
  if (usage !== undefined) checkUsage(usage);
  if (note !== undefined) checkShortText('note', note, maxProgressNoteLength);
  if (output !== undefined) checkShortText('output', output.text, maxOutputBytes);
  const fields = [usage && JSON.stringify(usage), note, output?.text, output?.offset].map((field) => field ?? null);
  return fields.slice(0, fields.findLastIndex((field) => field !== null) + 1);
}
