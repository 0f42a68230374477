import type { TaskId } from '../../core/ids.ts';
import { versionWith } from '../../core/state-rules.ts';
import { dismiss, presentChildren } from '../../tasks/children.ts';
import { owesCleanUp } from '../../tasks/clean-ups.ts';
import { hasLostInstructions } from '../../tasks/instructions.ts';
import { keepRetried } from '../../tasks/keeping.ts';
import { amended, type Logbook, rewound, stepNamed, unansweredFailures } from '../../tasks/logbook.ts';
import { passedOn } from '../../tasks/passing.ts';
import { raceOf } from '../../tasks/races.ts';
import { signatureWith } from '../../tasks/signature.ts';
import type { StoredTask } from '../../tasks/stored-task.ts';
import { isFailure, logbookOf } from '../../tasks/task.ts';
import { become } from '../../tasks/transitions.ts';
import { isBlocked } from '../../tasks/unblocking.ts';
import { costOfRow, keepsWholeCost } from '../../tasks/usage.ts';
import { landingRefusal } from '../admission.ts';
import { cleanUpPending, undoneRefusal } from '../cleaning-up.ts';
import { command } from '../command.ts';
import { since, stepName, taskName } from '../field.ts';
import {
  type CommandOutcome,
  lackOfRoom,
  type ApplyContext,
  refused,
  taskAccepted,
  unknownQueue,
  unknownTask,
  wrongState,
} from '../apply-context.ts';

/**
 * Revives a dead, expired or cancelled task. It has all its attempts again, and its original time to the deadline.
 * Its fence continues to rise, and its approval is asked again. It keeps its steps, or those before `from`.
 */
export const retryTask = command({
  op: 'RetryTask',
  number: 9,
  fields: {
    task: taskName,
    from: {
      ...since(6, stepName),
      versionOf: (from: string | undefined) => (from === undefined ? 1 : Math.max(6, stepName.versionOf?.(from) ?? 1)),
    },
  },
  growth: 'work',
  subject: ({ task }) => ({ tasks: [task] }),
  cell: ({ task }) => ({ name: task }),
  sender: 'member',
  streamScope: 'submit',
  steps: 'usual',
  check: 'none',
  apply(context, { task: id, from }) {
    const { tasks, index, ts } = context;
    const task = tasks.record(id);
    if (task === undefined) return unknownTask(id);
    if (task.state !== 'dead' && task.state !== 'expired' && task.state !== 'cancelled') return wrongState(task);
    const forbidden = landingRefusal(context, task);
    if (forbidden !== undefined) return forbidden;
    const refusal = context.version < versionWith.retryWithoutRoom ? lackOfRoom(context, [[task]]) : obstacleOf(context, task);
    if (refusal !== undefined) return refusal;
    if (context.version >= versionWith.instructions && hasLostInstructions(context, task))
      return refused('wrong_state', `the prompt and the fields of ${id} were removed with its batch; submit the row again`);
    if (from !== undefined && stepNamed(logbookOf(task), from) === undefined) return unknownStep(id, from);
    const undone = undoneRefusal(task, from) ?? (owesCleanUp(task) ? cleanUpPending(task) : undefined);
    if (undone !== undefined) return undone;
    const logbook = forgetForRetry(context, task, from);
    const after = task.extras?.after?.filter((before) => tasks.predecessor(task, before) !== undefined);
    const kept = task.extras && {
      ...task.extras,
      after: after?.length === 0 ? undefined : after,
      // Otherwise nothing could save a task whose timeout is too short.
      attemptTimeoutMs:
        task.extras.attemptTimeoutMs && Math.max(task.extras.attemptTimeoutMs, context.queues.of(task).settings.task.attemptTimeoutMs ?? 0),
      usage: context.version < versionWith.history ? task.extras.usage : undefined,
      spent: undefined,
      otherUsage: keepsWholeCost(context, task) ? costOfRow(task) : undefined,
      logbook,
      runners: undefined,
      attemptsBefore: task.extras.attemptsBefore && 0,
      dismissal: undefined,
      parent: task.extras.parent?.payer === undefined ? task.extras.parent : { ...task.extras.parent, payer: tasks.payerOf(task)?.id },
      losses: undefined,
      trials: undefined,
      resets: undefined,
      stack: undefined,
      asked: task.extras.approval && { index, ts },
    };
    const extras = context.version < versionWith.forceByIndex ? kept : { ...kept, retriedIndex: index };
    const changes = {
      ...passedOn(task.with({ extras, signature: signatureWith(task, extras) }), undefined),
      attempt: 0,
      releases: 0,
      agent: undefined,
      error: undefined,
      cancelReason: undefined,
      endedTs: undefined,
      excluded: [],
      exclusionEndsTs: 0,
      notBeforeTs: ts,
      deadlineTs: task.deadlineMs === undefined ? undefined : ts + task.deadlineMs,
    };
    keepRetried(context, task);
    become(context, task, isBlocked(context, task.with({ extras })) ? 'blocked' : 'pending', changes, 'retried');
    if (context.version >= versionWith.questionsAskedAgain) askAgain(context, task);
    return taskAccepted(task);
  },
});

export const unknownStep = (id: TaskId, step: string): CommandOutcome =>
  refused('not_found', `task ${id} has saved no step ${step}; quorate task steps lists them`);

/** Returns the logbook with which the task runs again, and dismisses the children of the steps that it forgets. */
export function forgetForRetry(context: ApplyContext, task: StoredTask, from: string | undefined): Logbook | undefined {
  // A race gets new runners.
  const logbook =
    task.extras?.race === undefined ? task.extras?.logbook && logbookForRetry(task.extras.logbook, from, context.version) : undefined;
  const kept = new Set(logbook?.children);
  const forgotten = logbookOf(task).children.filter((child) => !kept.has(child));
  dismiss(context, task, forgotten, 'step_forgotten');
  return logbook;
}

/** Without `from`, only failed steps run again, and with the same keys. Each step has all its attempts again. */
function logbookForRetry(logbook: Logbook, from: string | undefined, version: number): Logbook {
  const { steps, rewinds } = logbook;
  if (from !== undefined) {
    const count = steps.findIndex((step) => step.name === from);
    return amended(rewound(logbook, count), { retries: [], rewinds: rewinds + 1 });
  }
  const failed = unansweredFailures(version < versionWith.parallelFailuresRetried ? steps.slice(-1) : steps, logbook.children);
  // A later checkpoint may be the handler's answer to a failure.
  const { checkpoint } = failed[0] === undefined ? logbook : rewound(logbook, steps.indexOf(failed[0]));
  return amended(logbook, { steps: steps.filter((step) => !failed.includes(step)), retries: [], checkpoint });
}

/**
 * Brings back the questions that a retried task had open when it was cancelled or expired. Other children keep their
 * end: they may have done half of their work, so the handler decides about them.
 */
export function askAgain(context: ApplyContext, task: StoredTask): void {
  const { tasks } = context;
  for (const child of presentChildren(context, task, logbookOf(task).children)) {
    if (!child.requires.includes('person') || child.extras?.dismissal !== 'parent_ended') continue;
    if (child.state !== 'cancelled') tasks.move(child, { extras: { ...child.extras, dismissal: undefined } });
    else if (retryTask.apply(context, { op: 'RetryTask', task: child.id }).ok) {
      const ends = logbookOf(task).ends.filter(({ id }) => id !== child.id);
      tasks.move(task, { extras: { ...task.extras, logbook: amended(logbookOf(task), { ends }) } });
    }
  }
}

/** Retries may fill the graph to this multiple of what submissions may. */
const retriedEdges = 1.25;

/** A full queue or cluster is none: what fills them may wait for this task. */
function obstacleOf({ tasks, queues, limits, version }: ApplyContext, task: StoredTask): CommandOutcome | undefined {
  if (!queues.has(task.queue)) return unknownQueue(task.queue);
  // Its result would go nowhere, and a retry of all dead tasks would run it beside the new runners of its race.
  const race = raceOf({ tasks }, task);
  if (race !== undefined)
    return refused('wrong_state', `the task is a runner of ${race.id}; retry that race if it has failed, or rerun this task`, {
      state: task.state,
    });
  // Otherwise half of its successors would be cancelled, and half would wait.
  if (tasks.graph.isDue(task)) return refused('overloaded', 'the end of the task has yet to reach all its successors; try again');
  // Ended tasks may have many times as many names as the graph has room for.
  const names = task.extras?.after?.length ?? 0;
  if (version >= versionWith.boundedPredecessors && names > 0 && tasks.graph.size + names > retriedEdges * limits.maxEdges)
    return refused('overloaded', 'unfinished tasks name as many predecessors as this cluster keeps');
  // A failed predecessor that the task has passed over had no result for it.
  const isPassed = (id: TaskId): boolean =>
    version >= versionWith.removedPredecessors &&
    isFailure(tasks.purged(id)?.state ?? 'succeeded') &&
    task.extras?.waitsFor?.includes(id) !== true;
  const gone = task.extras?.after?.find((id) => tasks.predecessor(task, id) === undefined && !isPassed(id));
  return gone === undefined ? undefined : refused('unknown_task', `the task is to run after ${gone}, which was removed`);
}
