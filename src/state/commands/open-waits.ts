import { defined } from '../../core/assert.ts';
import { versionWith } from '../../core/state-rules.ts';
import { stepKindOf, stepLimits, waitKinds } from '../../core/steps.ts';
import { linkTo, presentChildren, tellParent } from '../../tasks/children.ts';
import { amended, type Logbook, type OpenWait, type SavedStep, type SpawnedChild, withChildEnd } from '../../tasks/logbook.ts';
import type { StoredTask } from '../../tasks/stored-task.ts';
import { isFailure, isTerminal, logbookOf } from '../../tasks/task.ts';
import { endDueWaits } from '../../tasks/transitions.ts';
import type { ApplyContext, CommandOutcome } from '../apply-context.ts';
import { command } from '../command.ts';
import { list, oneOf, optional, stepName, type ValuesOf, whole } from '../field.ts';
import { isRefusal } from '../holding.ts';
import { afterProgress, lackInLogbook, saving, savingAccepted, stepConflict, writableTask, writeLogbook } from '../saving.ts';
import { taskSteps } from '../steps.ts';
import { type Submission, taskFields } from '../work-fields.ts';
import { retryTask } from './retry-task.ts';
import { addChildren, spawningFacts } from './spawn-tasks.ts';
import { flawOfWait, opened, strayJoin, waitTerms } from './wait-task.ts';

const waitFields = { name: stepName, kind: oneOf(waitKinds), ...waitTerms, seen: optional(whole(0, stepLimits.steps)) };

type GivenWait = ValuesOf<typeof waitFields>;

interface Given {
  readonly fence: number;
  readonly waits: readonly GivenWait[];
  /** The child of each call, in the order of the calls. */
  readonly tasks: readonly Submission[];
}

/** The entries that a command adds to a logbook. */
interface Opening {
  readonly waits: OpenWait[];
  /** The children of new calls. */
  readonly children: SpawnedChild[];
  readonly submissions: Submission[];
  /** The children of calls that were open or had failed before a retry. */
  readonly earlier: SpawnedChild[];
}

/**
 * Opens all of these waits or none, while the task stays with its agent. A wait that is open or has ended stays as it
 * is, so a repeat is accepted. A call makes its child once: after a retry, it waits for the same child.
 */
export const openWaits = command({
  op: 'OpenWaits',
  number: 190,
  fields: { ...saving, waits: list(stepLimits.waitsAtOnce, waitFields), tasks: list(stepLimits.waitsAtOnce, taskFields) },
  ...spawningFacts,
  since: versionWith.combinedWaits,
  growth: ({ tasks }) => (tasks.length > 0 ? 'data' : 'work'),
  subject: (given) => (given.tasks.length > 0 ? spawningFacts.subject(given) : { held: [given] }),
  steps: (given, state) => spawningFacts.steps(given, state) + given.waits.length * taskSteps,
  check: (given) => flawOfWaits(given) ?? spawningFacts.check(given),
  apply(context, given) {
    const task = writableTask(context, given);
    if (isRefusal(task)) return task;
    const logbook = logbookOf(task);
    const opening = openingOf(logbook, given, context.ts);
    if ('ok' in opening) return opening;
    const { waits, children, submissions, earlier } = opening;
    if (waits[0] === undefined || task.state === 'cancelling') return savingAccepted(context, task, given.usage);
    const next = amended(logbook, { waits: logbook.waits.concat(waits), children: logbook.children.concat(children) });
    const lack = lackInLogbook(context, task, next, `step ${waits.at(-1)?.name}`);
    const parentage = {
      link: linkTo(context, task),
      turnTs: task.notBeforeTs,
      calls: new Map(children.map(({ id, spawn }) => [id, spawn])),
    };
    const added = submissions.length === 0 ? (lack ?? []) : addChildren(context, task, submissions, parentage, lack);
    if ('ok' in added) return added;
    writeLogbook(context, task, afterProgress(task, next));
    for (const child of earlier) callAgain(context, task, child);
    endDueWaits(context, task, waits);
    return savingAccepted(context, task, given.usage);
  },
});

function flawOfWaits({ waits, tasks }: Given): string | undefined {
  if (new Set(waits.map(({ name }) => name)).size < waits.length) return 'two waits have the same name';
  const calls = waits.filter(({ kind }) => kind === 'call');
  if (calls.length !== tasks.length || calls.some(({ names, ms }) => names.length > 0 || ms !== undefined))
    return 'a call has one task, and neither names nor a time';
  return waits.map((wait) => (wait.kind === 'call' ? undefined : flawOfWait(wait))).find(Boolean);
}

function openingOf(logbook: Logbook, { fence, waits, tasks }: Given, ts: number): Opening | CommandOutcome {
  const known = new Map<string, SavedStep | OpenWait>([...logbook.steps, ...logbook.waits].map((entry) => [entry.name, entry]));
  const called = new Map(logbook.children.map((child) => [child.spawn, child]));
  const opening: Opening = { waits: [], children: [], submissions: [], earlier: [] };
  let calls = 0;
  for (const given of waits) {
    const { name, kind, seen = logbook.steps.length } = given;
    const submission = kind === 'call' ? defined(tasks[calls++], 'each call has a task') : undefined;
    const entry = known.get(name);
    if (entry?.kind === kind || entry?.kind === stepKindOf(kind)) continue;
    const obstacle = entry === undefined ? strayJoin(logbook, given) : stepConflict(entry);
    if (obstacle !== undefined) return obstacle;
    const child = submission && (called.get(name) ?? { id: submission.task, spawn: name, seen });
    opening.waits.push({ ...opened(given, fence, ts), seen, ...(child && { names: [child.id] }) });
    if (submission === undefined || child === undefined) continue;
    if (called.has(name)) opening.earlier.push(child);
    else {
      opening.children.push(child);
      opening.submissions.push(submission);
    }
  }
  return opening;
}

/** Retries the child if it has failed, and has its parent wait for its next end. A removed child keeps its end. */
function callAgain(context: ApplyContext, parent: StoredTask, called: SpawnedChild): void {
  const { tasks } = context;
  const { id } = called;
  const logbook = logbookOf(parent);
  const ends = logbook.ends.filter((end) => end.id !== id);
  const [child] = presentChildren(context, parent, [called]);
  if (child === undefined) {
    const lost = { id, state: 'dead', result: undefined, error: `task ${id} has ended after its parent, and was removed` };
    if (ends.length === logbook.ends.length) tasks.move(parent, { extras: { ...parent.extras, logbook: withChildEnd(logbook, lost) } });
    return;
  }
  tasks.move(parent, { extras: { ...parent.extras, logbook: amended(logbook, { ends }) } });
  if (isFailure(child.state)) retryTask.apply(context, { op: 'RetryTask', task: id });
  if (isTerminal(child.state)) tellParent(context, child);
  else if (child.extras?.dismissal !== undefined) tasks.move(child, { extras: { ...child.extras, dismissal: undefined } });
}
