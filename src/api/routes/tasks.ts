import { hash, randomUUID } from 'node:crypto';
import { failure, isDefinite, QuorateError, type Failure } from '../../core/errors.ts';
import { agentId, taskId } from '../../core/ids.ts';
import type { Interruption, NodeService } from '../../node/service.ts';
import type { Command, CommandOf } from '../../state/commands.ts';
import type { CommandResult } from '../../state/results.ts';
import { keyConflict, submissionOf } from '../../state/submission.ts';
import { maxPayloadLength, maxResultLength } from '../../state/bounds.ts';
import { purgedAnswer, submittedAnswer, taskAnswer, taskChangeAnswer, taskHeartbeatAnswer, tasksAnswer } from '../answers.ts';
import { lacksAssignment } from '../callers.ts';
import { resultOf, indexHeader, route, type RouteAnswer, type Route, type Submit } from '../route.ts';
import {
  completeBody,
  failBody,
  fenceBody,
  idParams,
  emptyBody,
  noQuery,
  purgeQuery,
  taskHeartbeatBody,
  taskQuery,
  tasksBody,
  tasksQuery,
  type TaskRequest,
} from '../schemas.ts';
import type { Task } from '../../tasks/task.ts';
import { fitting, taskView } from '../views.ts';

export const taskRoutes = (node: NodeService): Route[] => [
  route({
    method: 'POST',
    path: '/v1/tasks',
    needs: 'submit',
    summary: 'Submit one task, or up to 1000 at once',
    query: noQuery,
    body: tasksBody,
    answers: { 200: submittedAnswer, 201: taskChangeAnswer },
    handle: ({ body, idempotencyKey, submit }) =>
      Array.isArray(body) ? submitMany(submit, body, idempotencyKey) : submitOne(node, submit, body, idempotencyKey),
  }),
  route({
    method: 'GET',
    path: '/v1/tasks',
    needs: 'read',
    summary: 'Tasks in the order of their creation',
    query: tasksQuery,
    answers: { 200: tasksAnswer },
    handle: async ({ query: { consistency, state, type, agent, limit, cursor }, read }) => {
      await read(consistency);
      const page = node.state().tasks.list({ state, type, agent: agent === undefined ? undefined : agentId(agent) }, cursor ?? 0, limit);
      const items = fitting(page.items, textIn);
      const next = items.length < page.items.length ? items.at(-1)?.createdIndex : page.next;
      return { body: { items: items.map((task) => taskView(task)), ...(next === undefined ? {} : { cursor: String(next) }) } };
    },
  }),
  route({
    method: 'DELETE',
    path: '/v1/tasks',
    needs: 'submit',
    summary: 'Delete all dead tasks, or those of one type; requires `state=dead`',
    query: purgeQuery,
    answers: { 200: purgedAnswer },
    handle: async ({ query: { type }, submit, signal }) => ({ body: { purged: await purgeDead(node, submit, type, signal) } }),
  }),
  route({
    method: 'GET',
    path: '/v1/tasks/:id',
    needs: 'read',
    summary: 'One task; with wait, blocks until it has ended',
    params: idParams,
    query: taskQuery,
    answers: { 200: taskAnswer },
    handle: async ({ params: { id }, query: { consistency, wait }, read, signal }) => {
      await read(consistency);
      if (wait !== undefined) {
        await node.waitForTask(taskId(id), wait, signal);
        await read(consistency);
      }
      const task = node.state().tasks.get(taskId(id));
      if (task === undefined) throw new QuorateError(failure('unknown_task', `there is no task ${id}`));
      return { body: taskView(task, node.progressOf(task.id)) };
    },
  }),
  route({
    method: 'DELETE',
    path: '/v1/tasks/:id',
    needs: 'submit',
    summary: 'Cancel a task',
    params: idParams,
    query: noQuery,
    answers: { 200: taskChangeAnswer },
    handle: async ({ params: { id }, submit }) => stateAnswer(id, await submit({ op: 'CancelTask', task: taskId(id) })),
  }),
  route({
    method: 'POST',
    path: '/v1/tasks/:id/complete',
    needs: 'work',
    summary: 'Complete a task, as its holder',
    params: idParams,
    query: noQuery,
    body: completeBody,
    answers: { 200: taskChangeAnswer },
    handle: async ({ params: { id }, body: { fence, result }, idempotencyKey, submit }) => {
      const text = JSON.stringify(result);
      if (text.length > maxResultLength)
        throw new QuorateError(
          failure('too_large', `the result is ${Math.ceil(text.length / 1024)} KiB of JSON; the limit is ${maxResultLength / 1024} KiB`),
        );
      const command = { op: 'CompleteTask', task: taskId(id), fence, result: text } as const;
      return stateAnswer(id, await submit(command, idempotencyKey));
    },
  }),
  route({
    method: 'POST',
    path: '/v1/tasks/:id/fail',
    needs: 'work',
    summary: 'Report a failed attempt, as the holder of the task',
    params: idParams,
    query: noQuery,
    body: failBody,
    answers: { 200: taskChangeAnswer },
    handle: async ({ params: { id }, body: { fence, error, retryable }, idempotencyKey, submit }) => {
      const command = { op: 'FailTask', task: taskId(id), fence, error, retryable } as const;
      return stateAnswer(id, await submit(command, idempotencyKey));
    },
  }),
  route({
    method: 'POST',
    path: '/v1/tasks/:id/release',
    needs: 'work',
    summary: 'Return a task to the queue, as its holder, without counting the attempt',
    params: idParams,
    query: noQuery,
    body: fenceBody,
    answers: { 200: taskChangeAnswer },
    handle: async ({ params: { id }, body: { fence }, idempotencyKey, submit }) => {
      const command = { op: 'ReleaseTask', task: taskId(id), fence } as const;
      return stateAnswer(id, await submit(command, idempotencyKey));
    },
  }),
  route({
    method: 'POST',
    path: '/v1/tasks/:id/heartbeat',
    needs: 'work',
    summary: 'Renew the lease of a task, as its holder',
    params: idParams,
    query: noQuery,
    body: taskHeartbeatBody,
    answers: { 200: taskHeartbeatAnswer },
    handle: async ({ params: { id }, body: { fence, progress }, by, check, signal }) => {
      if (by !== undefined && lacksAssignment(node, fence)) await node.readPoint('linearizable', { signal });
      check({ held: [{ task: taskId(id), fence }], fence });
      return { body: await node.taskHeartbeat(taskId(id), fence, progress, { signal }) };
    },
  }),
  route({
    method: 'POST',
    path: '/v1/tasks/:id/retry',
    needs: 'submit',
    summary: 'Requeue a dead, expired or cancelled task',
    params: idParams,
    query: noQuery,
    body: emptyBody,
    answers: { 200: taskChangeAnswer },
    handle: async ({ params: { id }, idempotencyKey, submit }) =>
      stateAnswer(id, await submit({ op: 'RetryTask', task: taskId(id) }, idempotencyKey)),
  }),
];

const textIn = ({ payload, result }: Task): number => payload.length + (result?.length ?? 0);

async function submitOne(node: NodeService, submit: Submit, body: TaskRequest, key: string | undefined): Promise<RouteAnswer> {
  const command = submission(body, key);
  const { index, value } = resultOf(await submitTask(submit, body, command, key));
  const isCreated = value.kind === 'task' && value.created;
  if (value.kind === 'task' && !isCreated) {
    const task = node.state().tasks.get(value.task);
    return {
      status: 200,
      headers: indexHeader(index),
      body: task === undefined ? { id: value.task, state: value.state, index } : { ...taskView(task), index: task.createdIndex },
    };
  }
  return {
    status: 201,
    headers: { ...indexHeader(index), location: `/v1/tasks/${command.task}` },
    body: { id: value.kind === 'task' ? value.task : command.task, state: 'pending', index },
  };
}

/**
 * Submits all tasks and answers in the same order. An item that was rejected, or whose outcome is unknown, has the
 * error in its place. The whole request fails only if this node saw none of the tasks in the log, or the cluster had no
 * room for any: a client that repeats it must not duplicate tasks.
 */
export async function submitMany(submit: Submit, bodies: readonly TaskRequest[], key: string | undefined): Promise<RouteAnswer> {
  const keyOf = (i: number): string | undefined => (key === undefined ? undefined : `${key}/${i}`);
  const commands = bodies.map((body, i) => submission(body, keyOf(i), `${i}.payload`));
  const results = await Promise.all(
    commands.map((command, i) => submitTask(submit, bodies[i] ?? {}, command, keyOf(i)).catch(withoutIndex)),
  );
  // `overloaded` is temporary, also if it comes from the log: the cluster had no room for the task.
  const isFinal = (why: Failure, index: number): boolean => index > 0 && why.code !== 'overloaded';
  const refused = results.flatMap((result) => (result.ok || isFinal(result.failure, result.index) ? [] : [result.failure]));
  const worst = refused.find((why) => !isDefinite(why)) ?? refused[0];
  if (worst !== undefined && refused.length === results.length) throw new QuorateError(worst);
  const items = results.map((result, i) => {
    const id = commands[i]?.task;
    if (!result.ok) return { id, code: result.failure.code, detail: result.failure.detail };
    return {
      id: result.value.kind === 'task' ? result.value.task : id,
      state: result.value.kind === 'task' ? result.value.state : 'pending',
      index: result.index,
    };
  });
  const headers = results.length === 0 ? {} : indexHeader(Math.max(...results.map((result) => result.index)));
  return { headers, body: { items }, isPartial: refused.length > 0 };
}

async function submitTask(submit: Submit, { id }: Partial<TaskRequest>, command: Command, key: string | undefined): Promise<CommandResult> {
  const result = await submit(command, key);
  const conflict = result.ok && result.value.kind === 'task' ? keyConflict(id, result.value.task) : undefined;
  return conflict === undefined ? result : { ok: false, index: result.index, failure: conflict };
}

/** The failure of a command that this node has not seen in the log. */
function withoutIndex(error: unknown): CommandResult {
  if (!(error instanceof QuorateError)) throw error;
  return { ok: false, index: 0, failure: error.failure };
}

/** With an idempotency key, the id is derived from it, so that a repeat refers to the same task. */
function submission({ id, ...body }: TaskRequest, key: string | undefined, path = 'payload'): CommandOf<'SubmitTask'> {
  if (Buffer.byteLength(JSON.stringify(body.payload)) > maxPayloadLength)
    throw new QuorateError(
      failure('too_large', `body ${path}: too large; the limit is ${maxPayloadLength} bytes of JSON`, { path, in: 'body' }),
    );
  const made = key === undefined ? randomUUID().replaceAll('-', '') : sha256(`task ${key}`).slice(0, 32);
  return submissionOf(taskId(id ?? made), { ...body, swarm: body.swarm, deadlineMs: body.deadlineMs }, sha256);
}

const sha256 = (text: string): string => hash('sha256', text);

function stateAnswer(id: string, result: CommandResult): RouteAnswer {
  const { index, value } = resultOf(result);
  return { headers: indexHeader(index), body: { id, state: value.kind === 'task' ? value.state : undefined, index } };
}

/** Dead tasks deleted in one batch. */
const purgedAtOnce = 1000;

/** Failures to delete one dead task that don't concern the others: it is gone, was requeued, or is of another swarm. */
const passedOver: ReadonlySet<string> = new Set(['unknown_task', 'wrong_state', 'forbidden']);

/** Deletes dead tasks and returns how many. Keeps tasks that are submitted or requeued after the request. */
async function purgeDead(node: NodeService, submit: Submit, type: string | undefined, signal: Interruption): Promise<number> {
  const { index } = await node.readPoint('linearizable', { signal });
  let purged = 0;
  for (let after: number | undefined = 0; after !== undefined && after < index; ) {
    const { items, next } = node.state().tasks.list({ state: 'dead', type, agent: undefined }, after, purgedAtOnce);
    const old = items.filter(({ createdIndex }) => createdIndex <= index);
    const results = await Promise.all(old.map(({ id }) => submit({ op: 'PurgeTask', task: id }).catch(withoutIndex)));
    for (const result of results) {
      if (result.ok) purged++;
      else if (!passedOver.has(result.failure.code)) throw new QuorateError(result.failure);
    }
    after = next;
  }
  return purged;
}
