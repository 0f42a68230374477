import { guardedKinds } from '../../byzantine/certificates/guard.ts';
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
import { list, oneOf, optional, since, stepName, type ValuesOf, whole } from '../field.ts';
import { isRefusal } from '../holding.ts';
import type { LoggedTerms } from '../logged-votes.ts';
import { afterProgress, lackInLogbook, saving, savingAccepted, stepConflict, writableTask, writeLogbook } from '../saving.ts';
import { taskSteps } from '../steps.ts';
import { lackOfVoteRoom, termsFields } from '../vote-rules.ts';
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
  /** The terms of each vote, in the order of the votes. */
  readonly votes?: readonly LoggedTerms[] | undefined;
}

/** The entries that a command adds to a logbook. */
interface Opening {
  readonly waits: OpenWait[];
  /** The children of new calls. */
  readonly children: SpawnedChild[];
  readonly submissions: Submission[];
  /** The children of calls that were open or had failed before a retry. */
  readonly earlier: SpawnedChild[];
  /** The terms of new votes, by the names of their waits. */
  readonly votes: Map<string, LoggedTerms>;
}

/**
 * Opens all of these waits or none, while the task stays with its agent. A wait that is open or has ended stays as it
 * is, so a repeat is accepted. A call makes its child once: after a retry, it waits for the same child.
 */
export const openWaits = command({
  op: 'OpenWaits',
  number: 190,
  fields: {
    ...saving,
    waits: list(stepLimits.waitsAtOnce, waitFields),
    tasks: list(stepLimits.waitsAtOnce, taskFields),
    votes: since(versionWith.loggedVotes, list(stepLimits.waitsAtOnce, termsFields)),
  },
  ...spawningFacts,
  since: versionWith.combinedWaits,
  growth: (given) => (submits(given) ? 'data' : 'work'),
  subject: (given) => (submits(given) ? spawningFacts.subject(given) : { held: [given] }),
  steps: (given, state) => spawningFacts.steps(given, state) + given.waits.length * taskSteps,
  check: (given) => flawOfWaits(given) ?? spawningFacts.check(given),
  apply(context, given) {
    const task = writableTask(context, given);
    if (isRefusal(task)) return task;
    const logbook = logbookOf(task);
    const opening = openingOf(logbook, given, context.ts);
    if ('ok' in opening) return opening;
    const { waits, children, submissions, earlier, votes } = opening;
    if (waits[0] === undefined || task.state === 'cancelling') return savingAccepted(context, task, given.usage);
    const next = amended(logbook, { waits: logbook.waits.concat(waits), children: logbook.children.concat(children) });
    const lack = lackInLogbook(context, task, next, `step ${waits.at(-1)?.name}`) ?? lackOfVoteRoom(context, [...votes.values()]);
    const parentage = {
      link: linkTo(context, task),
      turnTs: task.notBeforeTs,
      calls: new Map(children.map(({ id, spawn }) => [id, spawn])),
    };
    const added = submissions.length === 0 ? (lack ?? []) : addChildren(context, task, submissions, parentage, lack);
    if ('ok' in added) return added;
    writeLogbook(context, task, afterProgress(task, next));
    for (const child of earlier) callAgain(context, task, child);
    for (const [step, terms] of votes) {
      const asker = { is: 'step', task: task.id, step, fence: given.fence } as const;
      context.votes.put({ key: `${task.id} ${given.fence} ${step}`, asker, terms, by: context.by, proposal: undefined });
    }
    endDueWaits(context, task, waits);
    return savingAccepted(context, task, given.usage);
  },
});

const submits = ({ tasks, votes = [] }: Given): boolean => tasks.length + votes.length > 0;

function flawOfWaits({ waits, tasks, votes = [] }: Given): string | undefined {
  if (new Set(waits.map(({ name }) => name)).size < waits.length) return 'two waits have the same name';
  if (!areBare(waits, 'call', tasks.length)) return 'a call has one task, and neither names nor a time';
  if (!areBare(waits, 'vote', votes.length)) return 'a vote has its terms, and neither names nor a time';
  const guarded = votes.find(({ kind }) => guardedKinds.has(kind));
  if (guarded !== undefined) return `the cluster itself carries out votes of the kind ${guarded.kind}; choose a kind of your own`;
  return waits.map((wait) => (wait.kind === 'call' || wait.kind === 'vote' ? undefined : flawOfWait(wait))).find(Boolean);
}

/** Whether so many waits have this kind, and none of them has names or a time. */
function areBare(waits: readonly GivenWait[], kind: GivenWait['kind'], count: number): boolean {
  const found = waits.filter((wait) => wait.kind === kind);
  return found.length === count && found.every(({ names, ms }) => names.length === 0 && ms === undefined);
}

function openingOf(logbook: Logbook, { fence, waits, tasks, votes = [] }: Given, ts: number): Opening | CommandOutcome {
  const known = new Map<string, SavedStep | OpenWait>([...logbook.steps, ...logbook.waits].map((entry) => [entry.name, entry]));
  const called = new Map(logbook.children.map((child) => [child.spawn, child]));
  const opening: Opening = { waits: [], children: [], submissions: [], earlier: [], votes: new Map() };
  let calls = 0;
  const unusedTerms = votes.values();
  for (const given of waits) {
    const { name, kind, seen = logbook.steps.length } = given;
    const submission = kind === 'call' ? defined(tasks[calls++], 'each call has a task') : undefined;
    const terms = kind === 'vote' ? unusedTerms.next().value : undefined;
    const entry = known.get(name);
    if (entry?.kind === kind || entry?.kind === stepKindOf(kind)) continue;
    const obstacle = entry === undefined ? strayJoin(logbook, given) : stepConflict(entry);
    if (obstacle !== undefined) return obstacle;
    const child = submission && (called.get(name) ?? { id: submission.task, spawn: name, seen });
    opening.waits.push({ ...opened(given, fence, ts), seen, ...(child && { names: [child.id] }) });
    if (terms !== undefined) opening.votes.set(name, terms);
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
