import { hash } from 'node:crypto';
import { stepsAnswer } from '../../contract/answers/steps.ts';
import { taskChangeAnswer } from '../../contract/answers/tasks.ts';
import { noQuery } from '../../contract/requests/general.ts';
import { type TaskRequest, taskParams } from '../../contract/requests/tasks.ts';
import {
  childrenBody,
  cleanUpBody,
  inputAnswer,
  inputParams,
  inputQuery,
  savedAnswer,
  signalBody,
  signalParams,
  stepBody,
  stepFailureBody,
  stepsQuery,
  suspendBody,
  taskBudgetBody,
  taskCheckpointBody,
  waitBody,
  type WaitFields,
  waitsBody,
} from '../../contract/steps.ts';
import type { AwaitedVoteBody } from '../../contract/requests/votes.ts';
import type { ViewOf } from '../../contract/view.ts';
import { failure, QuorateError } from '../../core/errors.ts';
import { type TaskId, taskId } from '../../core/ids.ts';
import { childIdOf, stepKeyOf, stepLimits, stepsCapability } from '../../core/steps.ts';
import type { NodeService, TokenBounds } from '../../node/service.ts';
import type { CommandOf, SingleCommand } from '../../state/commands.ts';
import type { Holding } from '../../state/holding.ts';
import type { LoggedTerms } from '../../state/logged-votes.ts';
import type { CommandResult } from '../../state/results.ts';
import type { Submission } from '../../state/work-fields.ts';
import { errorOfEnd } from '../../tasks/children.ts';
import type { ChildEnd } from '../../tasks/logbook.ts';
import { firstIndexOf, logbookOf, type Task } from '../../tasks/task.ts';
import { findTask } from '../find-task.ts';
import { gapsView } from '../history-views.ts';
import { indexHeader, type Ok, resultOf, route, type Route, type RouteContext, valueOf } from '../route.ts';
import { knowAssignment, taskHeldBy, wholeStepsView } from '../saved-steps.ts';
import { submissionFor } from '../submitting.ts';
import { shownJson } from '../text.ts';
import { stateAnswer } from './tasks.ts';

const ofHolder = {
  method: 'POST',
  cell: 'byName',
  needs: 'work',
  params: taskParams,
  query: noQuery,
  answers: { 200: savedAnswer },
} as const;

export const stepRoutes = (node: NodeService): Route[] => [
  route({
    method: 'GET',
    path: '/v1/tasks/:id/steps',
    cell: 'byName',
    needs: 'token',
    summary: 'The saved steps of a task, its checkpoint, waits, unread signals and children; needs the scope read, or work with a fence',
    params: taskParams,
    query: stepsQuery,
    answers: { 200: stepsAnswer },
    handle: async ({ params: { id }, query: { consistency, fence, from = 0, wait = 0 }, read, check, signal, by }) => {
      check(undefined, fence === undefined ? 'read' : 'work');
      await read(consistency);
      if (fence === undefined) return { body: await anyStepsOf(node, id, { signal, by }) };
      const held = { task: taskId(id), fence };
      await knowAssignment(node, fence, signal);
      check({ held: [held], fence }, 'work');
      await node.waitForSteps(held.task, from, wait, signal);
      check(undefined, 'work');
      return { body: wholeStepsView(node, taskHeldBy(node, held), from) };
    },
  }),
  route({
    ...ofHolder,
    path: '/v1/tasks/:id/steps',
    summary: 'Save a step, as the holder of the task',
    body: stepBody,
    handle: async ({ params: { id }, body: { fence, usage, name, value, error, ms, seen }, ...context }) => {
      const held = { task: taskId(id), fence, usage };
      return savedView(
        await save(context, held, `step ${name}`, () => ({
          op: 'SaveStep',
          ...held,
          name,
          value: textOf(value, stepLimits.valueLength),
          error,
          ms,
          seen,
        })),
      );
    },
  }),
  route({
    ...ofHolder,
    path: '/v1/tasks/:id/checkpoint',
    summary: 'Replace the checkpoint of a task, as its holder',
    body: taskCheckpointBody,
    handle: async ({ params: { id }, body: { fence, usage, value, seq, stay }, ...context }) => {
      const held = { task: taskId(id), fence, usage };
      return savedView(
        await save(context, held, 'the checkpoint', () => ({
          op: 'SaveCheckpoint',
          ...held,
          value: textOf(value, stepLimits.valueLength),
          seq,
          stay,
        })),
      );
    },
  }),
  route({
    ...ofHolder,
    path: '/v1/tasks/:id/children',
    summary: 'Spawn children and save their ids as a step, as the holder of the task; also needs the scope submit',
    body: childrenBody,
    handle: async ({ params: { id }, body: { fence, usage, name, tasks: bodies, detached, seen }, submit, idempotencyKey, signal }) => {
      const held = { task: taskId(id), fence, usage };
      await knowAssignment(node, fence, signal);
      const tasks = childrenOf(node, taskHeldBy(node, held), name, bodies);
      const result = await submit({ op: 'SpawnTasks', ...held, name, detached, tasks, seen }, idempotencyKey);
      return savedView(
        result,
        tasks.map(({ task }) => task),
      );
    },
  }),
  route({
    ...ofHolder,
    path: '/v1/tasks/:id/cleanup',
    summary: 'Save a task that the cluster submits if this task is cancelled or expires, as its holder; also needs the scope submit',
    body: cleanUpBody,
    handle: async ({ params: { id }, body: { fence, usage, name, task: body, seen }, submit, idempotencyKey, signal }) => {
      const held = { task: taskId(id), fence, usage };
      await knowAssignment(node, fence, signal);
      const tasks = childrenOf(node, taskHeldBy(node, held), name, body === null ? [] : [body]);
      const ids = tasks.map(({ task }) => task);
      return savedView(await submit({ op: 'SaveCleanUp', ...held, name, tasks, seen }, idempotencyKey), ids);
    },
  }),
  route({
    ...ofHolder,
    path: '/v1/tasks/:id/step-failures',
    summary: 'Count a failed attempt of a step that will be tried again, as the holder of the task',
    body: stepFailureBody,
    handle: async ({ params: { id }, body: { fence, usage, name, attempt, error }, ...context }) => {
      const held = { task: taskId(id), fence, usage };
      return savedView(await save(context, held, `step ${name}`, () => ({ op: 'FailStep', ...held, name, attempt, error })));
    },
  }),
  route({
    method: 'GET',
    path: '/v1/tasks/:id/inputs/:other',
    cell: 'byName',
    needs: 'work',
    summary: 'The outcome of a child or predecessor that a join or claim has `omitted`, as the holder of the task',
    params: inputParams,
    query: inputQuery,
    answers: { 200: inputAnswer },
    handle: async ({ params: { id, other }, query: { fence }, check, signal, by }) => {
      const held = { task: taskId(id), fence };
      await knowAssignment(node, fence, signal);
      check({ held: [held], fence }, 'work');
      const { state, result, error } = await inputOf(node, taskHeldBy(node, held), taskId(other), { signal, by });
      return { body: { id: other, state, result: result && shownJson(result), error } };
    },
  }),
  route({
    ...ofHolder,
    path: '/v1/tasks/:id/wait',
    summary: 'Leave a task until a time, a signal or the end of children, as its holder; the outcome becomes a step',
    body: waitBody,
    answers: { 200: taskChangeAnswer },
    handle: async ({ params: { id }, body: { fence, usage, ...wait }, ...context }) => {
      const held = { task: taskId(id), fence, usage };
      return stateAnswer(id, await save(context, held, `step ${wait.name}`, () => ({ op: 'WaitTask', ...held, ...termsOf(wait) })));
    },
  }),
  route({
    ...ofHolder,
    path: '/v1/tasks/:id/waits',
    summary: 'Open waits and keep the task, as its holder; each outcome becomes a step; calls and votes also need the scope submit',
    body: waitsBody,
    handle: async ({ params: { id }, body: { fence, usage, waits: bodies }, submit, idempotencyKey, signal }) => {
      const held = { task: taskId(id), fence, usage };
      await knowAssignment(node, fence, signal);
      const parent = taskHeldBy(node, held);
      const tasks = bodies.flatMap(({ name, call }) => (call === undefined ? [] : childrenOf(node, parent, name, [call])));
      const votes = bodies.flatMap(({ vote }) => (vote === undefined ? [] : voteTermsOf(vote)));
      const waits = bodies.map(({ call, vote, seen, ...wait }) => ({
        ...termsOf(wait),
        seen,
        ...(call && ({ kind: 'call' } as const)),
        ...(vote && ({ kind: 'vote' } as const)),
      }));
      return savedView(await submit({ op: 'OpenWaits', ...held, waits, tasks, votes }, idempotencyKey));
    },
  }),
  route({
    ...ofHolder,
    path: '/v1/tasks/:id/suspend',
    summary: 'Leave a task until one of its open waits ends, as its holder',
    body: suspendBody,
    answers: { 200: taskChangeAnswer },
    handle: async ({ params: { id }, body: { fence, usage, steps }, submit, idempotencyKey }) =>
      stateAnswer(id, await submit({ op: 'SuspendTask', task: taskId(id), fence, usage, steps }, idempotencyKey)),
  }),
  route({
    method: 'POST',
    path: '/v1/tasks/:id/signals/:name',
    cell: 'byName',
    needs: 'submit',
    summary: 'Send a signal to an unfinished task, which keeps it until it waits for it',
    params: signalParams,
    query: noQuery,
    body: signalBody,
    answers: { 200: taskChangeAnswer },
    handle: async ({ params: { id, name }, body, submit, idempotencyKey }) =>
      stateAnswer(
        id,
        await submit({ op: 'SignalTask', task: taskId(id), name, value: textOf(body?.value, stepLimits.signalLength) }, idempotencyKey),
      ),
  }),
  route({
    method: 'PUT',
    path: '/v1/tasks/:id/budget',
    cell: 'byName',
    needs: 'approve',
    summary: 'Change the budget of a task and its children',
    params: taskParams,
    query: noQuery,
    body: taskBudgetBody,
    answers: { 200: taskChangeAnswer },
    handle: async ({ params: { id }, body: { budget }, submit, idempotencyKey }) =>
      stateAnswer(id, await submit({ op: 'PutTaskBudget', task: taskId(id), budget }, idempotencyKey)),
  }),
];

/** @throws QuorateError if the value is too long. */
function textOf(value: unknown, maxLength: number): string {
  const text = JSON.stringify(value ?? null);
  if (text.length <= maxLength) return text;
  throw new QuorateError(failure('too_large', `the value has ${text.length} characters of JSON; the limit is ${maxLength}`));
}

/** Kills a task whose step is beyond the limits. Each further attempt would repeat its effect, and fail to save it. */
async function save(
  { submit, idempotencyKey }: Pick<RouteContext, 'submit' | 'idempotencyKey'>,
  held: Holding,
  what: string,
  commandOf: () => SingleCommand,
): Promise<CommandResult> {
  try {
    return resultOf(await submit(commandOf(), idempotencyKey));
  } catch (error) {
    if (!(error instanceof QuorateError) || error.code !== 'too_large') throw error;
    const detail = `${what} can't be saved: ${error.failure.detail}`;
    await submit({ op: 'FailTask', ...held, error: detail, retryable: false });
    throw new QuorateError(failure('too_large', detail), { cause: error });
  }
}

function termsOf({ name, ms, signals, join, first }: WaitFields): Pick<CommandOf<'WaitTask'>, 'name' | 'kind' | 'names' | 'ms'> {
  const kind = signals !== undefined ? 'signal' : join === undefined ? 'sleep' : first ? 'race' : 'join';
  return { name, kind, names: signals ?? [join ?? []].flat(), ms };
}

function voteTermsOf({ payload = '', minSupport, validMs, ...terms }: AwaitedVoteBody): LoggedTerms {
  return { ...terms, payload: typeof payload === 'string' ? payload : JSON.stringify(payload), minSupport, validMs };
}

function savedView(result: CommandResult, ids?: readonly string[]): Ok<typeof savedAnswer> {
  const { index } = result;
  return { headers: indexHeader(index), body: { index, next: valueOf(result, 'saved').next, ids } };
}

function childrenOf(node: NodeService, parent: Task, name: string, bodies: readonly TaskRequest[]): readonly Submission[] {
  if (bodies.length > stepLimits.childrenAtOnce)
    throw new QuorateError(
      failure('too_large', `step ${name} has ${bodies.length} children; the limit is ${stepLimits.childrenAtOnce}; use several spawns`),
    );
  const key = stepKeyOf({ taskId: parent.id, createdIndex: firstIndexOf(parent), rewinds: logbookOf(parent).rewinds }, name);
  return bodies.map((body, at) => {
    const id = body.id ?? childIdOf(parent.id, hash('sha256', `${key}/${at}`), node.cells);
    return submissionFor(node, { ...body, id }, undefined, `tasks.${at}.payload`);
  });
}

/** The end of a task's predecessor, or the first end of its child. @throws QuorateError if there is no such end. */
async function inputOf(node: NodeService, task: Task, id: TaskId, bounds: TokenBounds): Promise<ChildEnd> {
  const before = task.extras?.after?.includes(id) === true ? node.state().tasks.predecessor(task, id) : undefined;
  if (before !== undefined) return { id, state: before.state, result: before.result, error: undefined };
  const copy = logbookOf(task).ends.find((end) => end.id === id);
  if (copy === undefined) throw new QuorateError(failure('not_found', `${id} is neither a predecessor nor an ended child of ${task.id}`));
  if ((copy.result ?? copy.error) !== undefined) return copy;
  const { task: child } = await findTask(node, id, bounds);
  if (child.extras?.parent?.id !== task.id)
    throw new QuorateError(failure('unknown_task', `child ${id} was removed, and another task has its id`));
  // A failed child may have been retried since.
  return child.state === copy.state ? { ...copy, result: child.result, error: errorOfEnd(child) } : { ...copy, error: copy.state };
}

/** Only the history has the steps of a task that has succeeded. @throws QuorateError if it doesn't. */
async function anyStepsOf(node: NodeService, id: string, bounds: TokenBounds): Promise<ViewOf<typeof stepsAnswer>> {
  const { task, isArchived, gaps } = await findTask(node, id, bounds);
  if (isArchived || task.state !== 'succeeded' || !task.requires.includes(stepsCapability))
    return { ...wholeStepsView(node, task), gaps: gapsView(gaps) };
  const ends: Task[] = [];
  const query = { key: id, order: 'newest', full: true, since: task.endedTs } as const;
  const found = await node.history.lookup(
    { ...query, where: ({ kind }) => kind === 'end' },
    (record) => {
      if (record.kind === 'end') ends.push(record.task);
      return 'stop';
    },
    bounds,
  );
  if (ends[0] !== undefined) return wholeStepsView(node, ends[0]);
  const detail = `task ${id} has succeeded, and the history has not kept its steps; see the setting history of queue ${task.queue}`;
  throw new QuorateError(failure('not_found', detail, { gaps: gapsView(found.gaps) }));
}
