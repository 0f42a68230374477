import type { TaskId } from '../../../src/core/ids.ts';
import { stepLimits } from '../../../src/core/steps.ts';
import type { ClusterState } from '../../../src/state/state.ts';
import { isTerminal, logbookOf, type Task } from '../../../src/tasks/task.ts';
import { withWholeJoins } from '../../../src/tasks/whole-joins.ts';
import type { ModelledTask } from '../../model/modelled-task.ts';
import type { SavedStep } from '../../model/step-model.ts';
import type { TaskModel } from '../../model/task-model.ts';
import type { End } from '../../model/task-outcome.ts';
import { firstFlaw, unless, type WorkInvariant } from '../work/work-invariant.ts';
import { flawIn } from './comparison.ts';
import { obstacleToRetry } from './verdicts.ts';

// The invariants of parents, children and clean-up tasks, by docs/guide/steps.md.

/** A child as a join shows it. */
interface Joined {
  readonly id: TaskId;
  readonly state: string;
  readonly result?: unknown;
  readonly error?: string;
  readonly omitted?: true;
}

const outcomeOf = ({ state, result, error }: Joined): string => JSON.stringify(state === 'succeeded' ? result : error) ?? '';

const shows = (end: End | undefined, state: string, result: string | undefined, error: string | undefined): boolean =>
  end?.state === state && (state === 'succeeded' ? end.results.includes(result) : error?.startsWith(end.error ?? '') === true);

/**
 * A parent has a copy of the first end of each child that it has not forgotten. It lacks the result or the error only
 * if half of its room for steps would be taken.
 */
export function parentsKnowEnds(taskModel: TaskModel): WorkInvariant {
  const judged = new WeakSet<object>();
  return {
    name: 'parents-know-ends',
    afterCommand: (_queueModel, { tasks }) =>
      firstFlaw(taskModel.kept.values(), ({ id, stepState: { children } }) => {
        const { ends, length } = logbookOf(tasks.get(id) ?? { extras: undefined });
        const ended = children.filter(({ firstEnd }) => firstEnd !== undefined);
        if (ends.length !== ended.length) return `${id} knows ${ends.length} ends of its children, and not ${ended.length}`;
        return firstFlaw(ends, (copy) => {
          if (judged.has(copy)) return undefined;
          judged.add(copy);
          const child = ended.find((each) => each.id === copy.id);
          const end = child && taskModel.firstEndOf(child);
          const lacking = Math.max(100, ...(end?.results ?? []).map((result) => result?.length ?? 0));
          const isRight =
            (copy.result ?? copy.error) === undefined
              ? end?.state === copy.state && length + lacking > stepLimits.length / 2
              : shows(end, copy.state, copy.result, copy.error);
          const copied = ends.reduce((sum, { result = '' }) => sum + result.length, 0);
          return unless(isRight && copied <= stepLimits.length / 2, () => `${id} has ${JSON.stringify(copy).slice(0, 200)}`);
        });
      }),
  };
}

/**
 * A join shows the result or the error of each child's first end. It omits only what exceeds the limit of a value.
 * A reader gets all of that which the state still has, as far as the reader has room.
 */
export function joinsShowOutcomes(taskModel: TaskModel): WorkInvariant {
  const ends = new WeakMap<SavedStep, ReadonlyMap<string, End | undefined>>();
  /** The joins that were judged, and whether they omit something. */
  const omits = new WeakMap<SavedStep, boolean>();
  return {
    name: 'joins-show-outcomes',
    afterEvent({ stepModel }, event) {
      const stepState = event.kind === 'step' ? stepModel.of(event.task) : undefined;
      const step = stepState?.steps.at(-1);
      if (stepState !== undefined && step?.kind === 'join' && step.value !== 'null')
        ends.set(step, new Map(stepState.children.map((child) => [child.id, taskModel.firstEndOf(child)])));
      return undefined;
    },
    afterCommand: ({ live }, state) =>
      firstFlaw(live, ({ id, stepState, last }) =>
        firstFlaw(stepState.steps.entries(), ([at, step]) => {
          const task = state.tasks.get(id);
          const known = ends.get(step);
          const wasOmitted = omits.get(step);
          const isRead = last.state === 'assigned' && last.index === state.index;
          if (task === undefined || known === undefined || (wasOmitted !== undefined && !(wasOmitted && isRead))) return undefined;
          const saved: readonly Joined[] = JSON.parse(logbookOf(task).steps[at]?.value ?? '[]');
          omits.set(
            step,
            saved.some(({ omitted }) => omitted),
          );
          const flaw = flawInSaved(task, saved, known) ?? flawInRead(taskModel, state, task, at, saved, known);
          return flaw && `step ${step.name} of ${id} ${flaw}`;
        }),
      ),
  };
}

type Ends = ReadonlyMap<string, End | undefined>;

const isShown = (child: Joined, ends: Ends): boolean => shows(ends.get(child.id), child.state, outcomeOf(child), child.error);

function flawInSaved(parent: Task, saved: readonly Joined[], ends: Ends): string | undefined {
  let room: number = stepLimits.valueLength;
  return firstFlaw(saved, (child) => {
    room -= outcomeOf(child).length;
    if (child.omitted !== true) return unless(isShown(child, ends) && room >= 0, () => `shows ${JSON.stringify(child).slice(0, 200)}`);
    const copy = logbookOf(parent).ends.find(({ id }) => id === child.id);
    const text = copy?.result ?? JSON.stringify(copy?.error);
    return unless((text?.length ?? Infinity) > room, () => `omits ${child.id}, although it has room`);
  });
}

function flawInRead(
  taskModel: TaskModel,
  state: ClusterState,
  parent: Task,
  at: number,
  saved: readonly Joined[],
  ends: Ends,
): string | undefined {
  if (saved.every(({ omitted }) => omitted !== true)) return undefined;
  return firstFlaw([1.5 * stepLimits.valueLength, Infinity], (maxAdded) => {
    const [step] = withWholeJoins(state, parent, at, maxAdded);
    const read: readonly Joined[] = JSON.parse(step?.value ?? '[]');
    let room = maxAdded;
    return firstFlaw(saved.entries(), ([place, { id, omitted }]) => {
      const child = read[place];
      if (child?.id !== id) return `loses ${id} on its way to a reader`;
      if (omitted === true) room -= outcomeOf(child).length;
      if (child.omitted !== true) return unless(isShown(child, ends) && room >= 0, () => `tells a reader too much or wrongly of ${id}`);
      const copy = logbookOf(parent).ends.find((each) => each.id === id);
      const own = copy?.state === 'succeeded' && taskModel.kept.has(id) ? state.tasks.get(id)?.result : undefined;
      // The names of the fields take room too.
      const length = (copy?.result ?? copy?.error ?? own)?.length ?? Infinity;
      return unless(length + 20 * saved.length >= room, () => `keeps the outcome of ${id} from a reader`);
    });
  });
}

/** A task's clean-ups are submitted newest first, and are due at once. The task's logbook lists those submitted. */
export function cleanUpsRunInOrder(taskModel: TaskModel): WorkInvariant {
  const submitted = new Set<string>();
  return {
    name: 'clean-ups-run-in-order',
    onEvent({ stepModel: { owed } }, event) {
      const parent = event.kind === 'task' ? owed.get(event.task)?.parent : undefined;
      const next = parent?.cleanUps.findLast(({ task }) => owed.has(task))?.task;
      if (event.kind !== 'task' || next === undefined) return undefined;
      submitted.add(event.task);
      return unless(next === event.task, () => `${event.task} is submitted before ${next}`);
    },
    afterCommand: (_queueModel, { tasks, index, ts }) =>
      firstFlaw(taskModel.kept.values(), ({ id, stepState, original }) => {
        const task = tasks.get(id);
        if (task === undefined) return undefined;
        if (stepState.cleanUp !== undefined && task.createdIndex === index)
          return flawIn(id, { dueTs: [task.notBeforeTs, ts + original.submission.delayMs] });
        const saved = stepState.steps.flatMap(({ name, write }) =>
          write.op === 'SaveCleanUp' ? write.tasks.map((undo) => `${name} ${submitted.has(undo.task)}`) : [],
        );
        const found = logbookOf(task).cleanUps.map(({ step, isSubmitted }) => `${step} ${isSubmitted}`);
        return flawIn(id, { 'submitted clean-up tasks': [found.join(), saved.join()] });
      }),
  };
}

/** A retry asks exactly the questions again that the end of its task has cancelled. */
export function questionsAreAskedAgain(taskModel: TaskModel): WorkInvariant {
  const candidates = new Set<ModelledTask>();
  const asked = new Set<ModelledTask>();
  return {
    name: 'questions-are-asked-again',
    afterEvent({ stepModel }, event, command) {
      const stepState = event.kind === 'task' ? stepModel.of(event.task) : undefined;
      if (stepState === undefined || (command.op !== 'RetryTask' && command.op !== 'ReviveRows')) return undefined;
      const task = taskModel.of(stepState);
      const isAddressed = command.op === 'RetryTask' ? command.task === task.id : command.rows.some((row) => row.task === task.id);
      if (isAddressed && !isTerminal(task.state) && !candidates.has(task))
        for (const child of stepState.children.map((each) => taskModel.of(each)))
          if (child.isKept && child.isQuestion && child.state === 'cancelled' && child.outcome.end?.dismissal === 'parent_ended')
            candidates.add(child);
      if (isAddressed || stepState.last.reason !== 'retried') return undefined;
      asked.add(task);
      return unless(candidates.has(task), () => `${task.id} is retried with another task`);
    },
    afterCommand(_queueModel, state) {
      const left = [...candidates].find(
        (each) => !asked.has(each) && each.isKept && obstacleToRetry(taskModel, each, undefined, state) === undefined,
      );
      candidates.clear();
      asked.clear();
      return left && `the question ${left.id} is not asked again`;
    },
  };
}

/** The children of a dead task go on for its retry, until an ancestor no longer needs that task. */
export function abandonedChildrenEnd(taskModel: TaskModel): WorkInvariant {
  const judged = new WeakSet<ModelledTask>();
  // The dismissal doesn't pass a removed ancestor. An earlier abandonment may be void after a retry.
  const isReached = ({ lineage, level }: ModelledTask): boolean =>
    lineage.length === level + 1 && !lineage.some((each) => judged.has(each));
  return {
    name: 'abandoned-children-end',
    afterCommand(_queueModel, { tasks }) {
      const abandoned = [...taskModel.kept.values()].filter((task) => task.stepState.isAbandoned && !judged.has(task));
      const left = abandoned.find(
        (task) => !isTerminal(task.state) && tasks.get(task.id)?.extras?.dismissal === undefined && isReached(task),
      );
      for (const task of abandoned) judged.add(task);
      return left && `${left.id} goes on, although no one needs its dead parent`;
    },
  };
}
