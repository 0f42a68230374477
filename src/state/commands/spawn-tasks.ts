import { stepLimits } from '../../core/steps.ts';
import { withAncestors, linkTo } from '../../tasks/children.ts';
import { amended, type SavedStep, stepNamed } from '../../tasks/logbook.ts';
import type { StoredTask } from '../../tasks/stored-task.ts';
import { emitStep } from '../../tasks/task-apply-context.ts';
import { optionsWith, pickOptions, type TaskOptions } from '../../tasks/task-options.ts';
import { logbookOf, type ParentLink } from '../../tasks/task.ts';
import { admit, type Parentage } from '../admission.ts';
import { command } from '../command.ts';
import { flag, list, stepName } from '../field.ts';
import { type Holding, isRefusal } from '../holding.ts';
import { flawOfTasks } from '../input-rules.ts';
import { type CommandOutcome, type ApplyContext, refused, wrongState } from '../apply-context.ts';
import {
  afterProgress,
  obstacleToStep,
  saving,
  savingAccepted,
  savingFacts,
  seenField,
  stepConflict,
  writableTask,
  writeLogbook,
} from '../saving.ts';
import type { Subject } from '../subject.ts';
import { type Submission, taskFields } from '../work-fields.ts';
import { excessOfTied, stepsOfTied, subjectOfTied } from '../tied-tasks.ts';

type Spawn = Holding & { readonly tasks: readonly Submission[] };

/** The facts of the commands with which a holder submits tasks. */
export const spawningFacts = {
  ...savingFacts,
  growth: 'data',
  // A child without a swarm gets that of its parent.
  subject: (spawn: Spawn): Subject => ({
    ...subjectOfTied(spawn),
    swarms: spawn.tasks.flatMap(({ swarm }) => swarm ?? []),
    held: [spawn],
    scope: 'submit',
  }),
  cell: ({ task, tasks }: Spawn) => ({ tasks: [task, ...tasks.map((child) => child.task)] }),
  steps: stepsOfTied,
  check: ({ tasks }: Spawn) =>
    flawOfTasks(tasks) ?? (tasks.some(({ options }) => options?.batch !== undefined) ? 'a child is in no batch' : undefined),
  submissions: ({ tasks }: Spawn) => tasks,
  audited: ({ task, tasks }: Spawn) => ({ task, taskIds: tasks.map((child) => child.task) }),
} as const;

/** Adds children and saves their ids as a step, or does nothing. `detached` ones outlive their parent. */
export const spawnTasks = command({
  op: 'SpawnTasks',
  number: 90,
  fields: { ...saving, name: stepName, detached: flag, tasks: list(stepLimits.childrenAtOnce, taskFields), seen: seenField },
  ...spawningFacts,
  apply(context, given) {
    const parent = writableTask(context, given);
    if (isRefusal(parent)) return parent;
    const { name: spawn, fence, usage, tasks, seen } = given;
    const logbook = logbookOf(parent);
    const value = JSON.stringify(tasks.map(({ task }) => task));
    const known = stepNamed(logbook, spawn);
    if (known !== undefined)
      return known.kind === 'spawn' && known.value === value ? savingAccepted(context, parent, usage) : stepConflict(known);
    if (parent.state === 'cancelling') return wrongState(parent);
    const step: SavedStep = {
      name: spawn,
      kind: 'spawn',
      value,
      error: undefined,
      fence,
      startedTs: context.ts,
      endedTs: context.ts,
      seen,
    };
    const children = [...logbook.children, ...tasks.map(({ task: id }) => ({ id, spawn }))];
    const next = amended(logbook, { steps: [...logbook.steps, step], children });
    const link = { ...linkTo(context, parent), ...(given.detached && { level: 0, batch: undefined }) };
    const parentage = { link, turnTs: given.detached ? context.ts : parent.notBeforeTs };
    const added = addChildren(context, parent, tasks, parentage, obstacleToStep(context, parent, next, spawn));
    if ('ok' in added) return added;
    writeLogbook(context, parent, afterProgress(parent, next));
    emitStep(context, parent);
    return savingAccepted(context, parent, usage);
  },
});

/** Adds all children or none. `lack` is the rejection of the logbook that lists them, if there is one. */
export const addChildren = (
  context: ApplyContext,
  parent: StoredTask,
  children: readonly Submission[],
  parentage: Parentage,
  lack: CommandOutcome | undefined,
): CommandOutcome | readonly StoredTask[] =>
  excessOfFamily(context, parent, parentage.link, children.length) ??
  flawOfChildren(context, parent, parentage.link, children) ??
  excessOfTied(context, children) ??
  lack ??
  admit(
    context,
    children.map((child) => inheriting(parent, child)),
    parentage,
  );

const childOptions = optionsWith('child', true);

/** The child with the swarm of its parent, and the options that children inherit, unless it has its own. */
export function inheriting({ swarm, extras = {} }: StoredTask, child: Submission): Submission {
  const own = child.options;
  const options: { -readonly [Name in keyof TaskOptions]: TaskOptions[Name] } = {
    ...own,
    ...pickOptions(extras, childOptions),
    ...pickOptions(own, childOptions),
  };
  // The vendors' state belongs to one trace.
  if (traceIdIn(options.traceparent) !== traceIdIn(extras.traceparent)) options.tracestate = own?.tracestate;
  return { ...child, swarm: child.swarm ?? swarm, options };
}

const traceIdIn = (traceparent: string | undefined): string | undefined => traceparent?.split('-')[1];

function excessOfFamily({ tasks }: ApplyContext, parent: StoredTask, { level }: ParentLink, count: number): CommandOutcome | undefined {
  const { children, levels, family } = stepLimits;
  const payer = tasks.payerOf(parent);
  if (logbookOf(parent).children.length + count > children) return refused('too_large', `a task may have ${children} children`);
  if (level > levels) return refused('too_large', `a task may have ${levels} levels of children; spawn a detached one`);
  if (payer !== undefined && tasks.families.sizeOf(payer) + count > family)
    return refused('overloaded', `the budget of task ${payer.id} may have ${family} unfinished tasks`);
  return undefined;
}

function flawOfChildren(
  context: ApplyContext,
  parent: StoredTask,
  link: ParentLink,
  children: readonly Submission[],
): CommandOutcome | undefined {
  const ids = new Set<string>();
  const ancestors = link.level === 0 ? [] : withAncestors(context, parent);
  for (const { task: id, options: { budget, key, inOrder, after } = {} } of children) {
    const isTaken =
      (context.tasks.get(id) ?? context.tasks.purged(id) ?? logbookOf(parent).children.find((child) => child.id === id)) !== undefined;
    if (isTaken || ids.has(id)) return refused('id_conflict', `a child needs a new id, and ${id} is taken; leave the id out`);
    ids.add(id);
    if (budget !== undefined && link.payer !== undefined)
      return refused('invalid_argument', `a child can't have a budget within that of task ${link.payer}`);
    const awaited = ancestors.find((each) => after?.includes(each.id) === true || (inOrder === true && key === each.extras?.key));
    if (awaited !== undefined)
      return refused('invalid_argument', `a child and task ${awaited.id} would wait for each other, by after or by a key with inOrder`);
  }
  return undefined;
}
