import type { LogIndex } from '../core/ids.ts';
import { defaultSettings, type Queue } from '../tasks/queues.ts';
import { mayShare } from '../tasks/runs.ts';
import { signatureOf } from '../tasks/signature.ts';
import { type SharedFields, sharedFields, StoredTask } from '../tasks/stored-task.ts';
import { historyItem, type TaskExtras } from '../tasks/task.ts';
import { hasDefault, queuedFields, type Submission } from './work-fields.ts';

/** The command that creates tasks. */
interface Origin {
  readonly index: LogIndex;
  readonly ts: number;
  readonly by?: string | undefined;
}

const none = [] as const;

/** Makes the tasks of one command. A task that is like the one before shares that one's fields, so they form a run. */
export class TaskMaker {
  readonly #origin: Origin;
  #place: number;
  #last: { readonly submission: Submission; readonly queue: Queue; readonly task: StoredTask } | undefined;

  constructor(origin: Origin, firstPlace = 0) {
    this.#origin = origin;
    this.#place = firstPlace;
  }

  /** The task as it is added to the queue, but for its predecessors. `row`: its number in its batch. */
  make(submission: Submission, queue: Queue, row?: number): StoredTask {
    const { task: id, payload, digest, options } = submission;
    const last = this.#last?.queue === queue ? this.#last : undefined;
    const rowOffset = row === undefined ? undefined : row - this.#place;
    const isAsLast = last !== undefined && last.submission.options === options && last.task.extras?.rowOffset === rowOffset;
    const extras = isAsLast ? last.task.extras : extrasOf(this.#origin, submission, queue, rowOffset);
    const isAlike = last !== undefined && haveSameTerms(last.submission, submission) && mayShare(last.task.extras, extras);
    const shared = isAlike ? last.task.shared : firstFields(this.#origin, submission, queue, extras);
    const task = new StoredTask({ id, place: this.#place++, payload, digest, extras, fence: 0, result: undefined }, shared);
    this.#last = { submission, queue, task };
    return task;
  }
}

/** The fields with which the cluster submits a copy of a task. It starts at once, and no client repeats it. */
export function termsOf(task: StoredTask): Omit<Submission, 'task' | 'options'> {
  const { type, payload, requires, swarm, priority, maxAttempts, leaseMs, deadlineMs, backoff, queue } = task;
  return {
    type,
    payload,
    requires,
    swarm,
    priority,
    maxAttempts,
    leaseMs,
    deadlineMs,
    backoff,
    queue,
    own: queuedFields,
    digest: '',
    delayMs: 0,
  };
}

const haveSameTerms = (a: Submission, b: Submission): boolean =>
  a.type === b.type &&
  a.swarm === b.swarm &&
  a.priority === b.priority &&
  a.maxAttempts === b.maxAttempts &&
  a.leaseMs === b.leaseMs &&
  a.deadlineMs === b.deadlineMs &&
  a.delayMs === b.delayMs &&
  a.backoff.baseMs === b.backoff.baseMs &&
  a.backoff.factor === b.backoff.factor &&
  a.backoff.maxMs === b.backoff.maxMs &&
  areEqual(a.requires, b.requires) &&
  areEqual(a.own, b.own);

const areEqual = (a: readonly string[] = none, b: readonly string[] = none): boolean =>
  a === b || (a.length === b.length && a.every((text, at) => text === b[at]));

function extrasOf(
  { index, ts }: Origin,
  submission: Submission,
  { settings }: Queue,
  rowOffset: number | undefined,
): TaskExtras | undefined {
  const attemptTimeoutMs = submission.options?.attemptTimeoutMs ?? settings.task.attemptTimeoutMs;
  const options =
    (attemptTimeoutMs ?? rowOffset) === undefined ? submission.options : { ...submission.options, attemptTimeoutMs, rowOffset };
  return options?.approval === undefined ? options : { ...options, asked: { index, ts } };
}

function firstFields(
  origin: Origin,
  submission: Submission,
  { name: queue, settings }: Queue,
  extras: TaskExtras | undefined,
): SharedFields {
  const { index, ts } = origin;
  const { type, own = [] } = submission;
  const sourceOf = (field: (typeof queuedFields)[number]) =>
    settings.task === defaultSettings.task || own.includes(field) || !hasDefault(submission, field) ? submission : settings.task;
  const requires = settings.requires.length === 0 ? submission.requires : [...new Set([...submission.requires, ...settings.requires])];
  const swarm = submission.swarm ?? settings.swarm;
  const state = extras?.asked === undefined ? 'pending' : 'blocked';
  return sharedFields({
    queue,
    type,
    requires,
    swarm,
    priority: sourceOf('priority').priority,
    maxAttempts: sourceOf('maxAttempts').maxAttempts,
    leaseMs: sourceOf('leaseMs').leaseMs,
    deadlineMs: submission.deadlineMs,
    deadlineTs: submission.deadlineMs === undefined ? undefined : ts + submission.deadlineMs,
    backoff: sourceOf('backoff').backoff,
    signature: signatureOf({ queue, type, requires, swarm, extras }),
    state,
    attempt: 0,
    releases: 0,
    agent: undefined,
    generation: 0,
    via: undefined,
    checkpoint: undefined,
    error: undefined,
    createdIndex: index,
    createdTs: ts,
    notBeforeTs: ts + submission.delayMs,
    assignedTs: undefined,
    endedTs: undefined,
    cancelReason: undefined,
    excluded: none,
    exclusionEndsTs: 0,
    history: [historyItem(origin, state, undefined, undefined)],
  });
}
