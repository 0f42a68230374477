import {
  comparedAnswer,
  purgedAnswer,
  resultsAnswer,
  submittedAnswer,
  taskAnswer,
  taskChangeAnswer,
  taskHeartbeatAnswer,
  tasksAnswer,
} from '../../contract/answers/tasks.ts';
import { noQuery } from '../../contract/requests/general.ts';
import {
  gateBody,
  pickBody,
  purgeQuery,
  retryBody,
  submitQuery,
  taskHeartbeatBody,
  taskIdsBody,
  taskListBody,
  taskParams,
  taskQuery,
  tasksBody,
  tasksQuery,
} from '../../contract/requests/tasks.ts';
import type { ViewOf } from '../../contract/view.ts';
import { QuorateError } from '../../core/errors.ts';
import { agentId, taskId, type TaskId } from '../../core/ids.ts';
import { baseStep } from '../../core/source.ts';
import { testOf } from '../../history/queries.ts';
import type { NodeService } from '../../node/service.ts';
import { subjectOf } from '../../state/commands.ts';
import type { CommandResult } from '../../state/results.ts';
import { isTerminal, ordinalOf, type Task } from '../../tasks/task.ts';
import { lacksAssignment } from '../callers.ts';
import { beginningOf } from '../repeats/first-copy.ts';
import { type AnswerTo, indexHeader, type Ok, route, type Route, valueOf, type RouteContext } from '../route.ts';
import { retryFromBase } from '../sources.ts';
import { submissionFor, submitMany, submitOne, withoutIndex } from '../submitting.ts';
import { liveTaskView, taskRecord, wholeTaskView } from '../task-record.ts';
import { fitting, weightOfTask } from '../views.ts';
import { taskFileRoutes } from './task-files.ts';
import { taskOutputRoute } from './task-output.ts';

/** Approximate memory of the command and the result of a task, without its payload. */
const submissionBytes = 1000;

export const taskRoutes = (node: NodeService): Route[] => [
  route({
    method: 'POST',
    path: '/v1/tasks',
    cell: 'submitTasks',
    needs: 'submit',
    summary: 'Submit one task, or up to 1000 at once',
    query: submitQuery,
    body: tasksBody,
    answers: { 200: submittedAnswer, 201: taskChangeAnswer },
    handle: ({
      body,
      query: { wait = 0 },
      idempotencyKey,
      header,
      submit,
      by,
      signal,
      turn,
      keep,
    }): Promise<AnswerTo<{ 200: typeof submittedAnswer; 201: typeof taskChangeAnswer }>> => {
      // One task that waits for room keeps the commands and results of all others.
      if (Array.isArray(body)) keep(body.length * submissionBytes);
      const submitter = { node, submit, by, key: idempotencyKey, header, waitMs: wait, signal };
      return Array.isArray(body) ? submitMany(submitter, body) : submitOne(submitter, body, turn);
    },
  }),
  route({
    method: 'POST',
    path: '/v1/tasks/compare',
    cell: 'submitTasks',
    needs: 'submit',
    summary: 'Compare up to 1000 tasks with those that have their ids, and submit none',
    query: noQuery,
    body: taskListBody,
    answers: { 200: comparedAnswer },
    handle: async ({ body, read, refusal }) => {
      await read('linearizable');
      const { tasks } = node.state();
      const items = body.map((task, at): ViewOf<typeof comparedAnswer>['items'][number] => {
        const command = submissionFor(node, task, undefined, `${at}.payload`);
        const { task: id, digest } = command;
        const denial = refusal(() => subjectOf(command));
        if (denial !== undefined) return { id, code: denial.code, detail: denial.detail };
        const known = tasks.get(id) ?? tasks.purged(id);
        return { id, known: known && (known.digest === digest ? 'same' : 'other') };
      });
      return { body: { items } };
    },
  }),
  route({
    method: 'POST',
    path: '/v1/tasks/results',
    cell: 'eachTask',
    needs: 'read',
    isWait: true,
    summary: 'Read those of up to 1000 tasks that have succeeded',
    query: noQuery,
    body: taskIdsBody,
    answers: { 200: resultsAnswer },
    handle: async ({ body, read }) => {
      await read('linearizable');
      const { tasks } = node.state();
      const found = body.map(({ id }) => tasks.get(taskId(id))).map((task) => (task?.state === 'succeeded' ? task : undefined));
      const shown = fitting(found, (task) => (task === undefined ? 0 : weightOfTask(task)));
      const items = body.map(({ id }, at) => (shown[at] === undefined ? { id } : wholeTaskView(node, shown[at])));
      return { body: { items }, isPartial: true };
    },
  }),
  route({
    method: 'GET',
    path: '/v1/tasks',
    cell: 'listTasksByCreation',
    needs: 'read',
    summary: 'Tasks in the order of their creation',
    query: tasksQuery,
    answers: { 200: tasksAnswer },
    handle: async ({
      query: { consistency, order, state, type, agent, queue, correlation, prefix, limit, cursor, since = 0, until = Infinity, ...marks },
      read,
    }) => {
      await read(consistency);
      const hasMarks = testOf(marks);
      const meets = (task: Task): boolean => isBetween(task.endedTs ?? task.createdTs, since, until) && hasMarks(task);
      const filter = { state, type, agent: agent === undefined ? undefined : agentId(agent), queue, correlation, prefix, meets };
      const page = node.state().tasks.list({ ...filter, isReversed: order === 'newest' }, cursor ?? 0, limit);
      const items = fitting(page.items, weightOfTask);
      const last = items.length < page.items.length ? items.at(-1) : undefined;
      const next = last === undefined ? page.next : ordinalOf(last);
      // With cells, a merged page may end after any task.
      const viewOf = (task: Task) => ({ ...liveTaskView(node, task), position: node.cells && String(ordinalOf(task)) });
      return { body: { items: items.map(viewOf), ...(next === undefined ? {} : { cursor: String(next) }) } };
    },
  }),
  route({
    method: 'DELETE',
    path: '/v1/tasks',
    cell: { all: 'write', sum: ['purged'] },
    needs: 'submit',
    summary: 'Delete all dead tasks, or those of one type or queue; requires `state=dead`',
    query: purgeQuery,
    answers: { 200: purgedAnswer },
    handle: async (context) => ({ body: { purged: await purgeDead(node, context.query, context) } }),
  }),
  route({
    method: 'GET',
    path: '/v1/tasks/:id',
    cell: 'byName',
    needs: 'read',
    summary: 'One task, from the state or the history; with wait, blocks until it has ended',
    params: taskParams,
    query: taskQuery,
    answers: { 200: taskAnswer },
    handle: async ({ params: { id }, query: { consistency, wait }, read, turn, signal, by }) => {
      await read(consistency);
      if (wait !== undefined) {
        const task = await node.waitForTask(taskId(id), wait, signal, consistency);
        // Since the first read, the state is at least as new as the request. So an end needs no second one.
        await (task !== undefined && isTerminal(task.state) ? turn() : read(consistency));
      }
      return { headers: indexHeader(node.state().index), body: await taskRecord(node, id, { signal, by }) };
    },
  }),
  route({
    method: 'DELETE',
    path: '/v1/tasks/:id',
    cell: 'byName',
    needs: 'submit',
    summary: 'Cancel a task',
    params: taskParams,
    query: noQuery,
    answers: { 200: taskChangeAnswer },
    handle: async ({ params: { id }, idempotencyKey, submit }) =>
      stateAnswer(id, await submit({ op: 'CancelTask', task: taskId(id) }, idempotencyKey)),
  }),
  route({
    method: 'POST',
    path: '/v1/tasks/:id/heartbeat',
    cell: 'byName',
    needs: 'work',
    // The lease would expire meanwhile.
    awaitsReplay: false,
    summary: 'Renew the lease of a task, as its holder',
    params: taskParams,
    query: noQuery,
    body: taskHeartbeatBody,
    answers: { 200: taskHeartbeatAnswer },
    handle: async ({ params: { id }, body: { fence, ...report }, by, check, signal }) => {
      if (by !== undefined && lacksAssignment(node, fence)) await node.readPoint('linearizable', { signal });
      check({ held: [{ task: taskId(id), fence }], fence });
      return renewedAnswer(node, taskId(id), fence, await node.taskHeartbeat(taskId(id), fence, report, { signal }));
    },
  }),
  route({
    method: 'POST',
    path: '/v1/tasks/:id/retry',
    cell: 'byName',
    needs: 'submit',
    summary: 'Requeue a dead, expired or cancelled task',
    params: taskParams,
    query: noQuery,
    body: retryBody,
    answers: { 200: taskChangeAnswer },
    handle: async (request) => {
      const {
        params: { id },
        body,
        idempotencyKey,
        submit,
      } = request;
      if (body?.from === baseStep) return stateAnswer(id, await retryFromBase(node, taskId(id), request));
      return stateAnswer(id, await submit({ op: 'RetryTask', task: taskId(id), from: body?.from }, idempotencyKey));
    },
  }),
  taskOutputRoute(node),
  ...taskFileRoutes(node),
  route({
    method: 'POST',
    path: '/v1/tasks/:id/pick',
    cell: 'byName',
    needs: 'approve',
    summary: 'End a race without agreement with the answer of one runner',
    params: taskParams,
    query: noQuery,
    body: pickBody,
    answers: { 200: taskChangeAnswer },
    handle: async ({ params: { id }, body: { runner, by }, idempotencyKey, submit }) =>
      stateAnswer(id, await submit({ op: 'PickAnswer', task: taskId(id), runner: taskId(runner), who: by }, idempotencyKey)),
  }),
  gateRoute('approval', 'approve', 'Approve a task that waits for a person, or reject it'),
  gateRoute('after', 'submit', 'Let a task go on without its failed predecessors, or without all if none has failed; or cancel it'),
];

const isBetween = (ts: number, since: number, until: number): boolean => since <= ts && ts < until;

/** A repeat renews the lease too, because its agent counts from then. Its output was taken the first time. */
function renewedAnswer(
  node: NodeService,
  task: TaskId,
  fence: number,
  body: ViewOf<typeof taskHeartbeatAnswer>,
): Ok<typeof taskHeartbeatAnswer> {
  const answer: Ok<typeof taskHeartbeatAnswer> = { body, again: () => node.taskHeartbeat(task, fence, {}).then(() => answer) };
  return answer;
}

const gateRoute = (gate: 'approval' | 'after', needs: 'approve' | 'submit', summary: string): Route =>
  route({
    method: 'POST',
    path: `/v1/tasks/:id/gates/${gate}`,
    cell: 'byName',
    needs,
    summary,
    params: taskParams,
    query: noQuery,
    body: gateBody,
    answers: { 200: taskChangeAnswer },
    handle: async ({ params: { id }, body: { open, by, reason }, idempotencyKey, submit }) =>
      stateAnswer(id, await submit({ op: 'OpenGate', task: taskId(id), gate, open, who: by, reason }, idempotencyKey)),
  });

export function stateAnswer(id: string, result: CommandResult): Ok<typeof taskChangeAnswer> {
  const { index } = result;
  return { headers: indexHeader(index), body: { id, state: valueOf(result, 'task').state, index } };
}

/** Dead tasks deleted in one batch. */
const purgedAtOnce = 1000;

/** Failures that concern one dead task alone: it is gone, was requeued, is needed, or is of another swarm. */
const passedOver: ReadonlySet<string> = new Set(['unknown_task', 'wrong_state', 'forbidden']);

/** Deletes dead tasks and returns how many. Keeps tasks that are submitted or requeued after the request. */
async function purgeDead(
  node: NodeService,
  { type, queue }: { readonly type?: string | undefined; readonly queue?: string | undefined },
  context: Pick<RouteContext, 'idempotencyKey' | 'submit' | 'signal' | 'turn'>,
): Promise<number> {
  const { submit, turn } = context;
  const index = await beginningOf(node, ['purge', type, queue], context);
  let purged = 0;
  for (let after: number | undefined = 0; after !== undefined && after < index + 1;) {
    // Thousands of requests may get their read point together, and a page without a match waits for nothing else.
    await turn();
    const { items, next } = node.state().tasks.list({ state: 'dead', type, queue, agent: undefined }, after, purgedAtOnce);
    const old = items.filter(({ history }) => (history.at(-1)?.index ?? 0) <= index);
    const results = await Promise.all(old.map(({ id }) => submit({ op: 'PurgeTask', task: id }).catch(withoutIndex)));
    for (const result of results) {
      if (result.ok) purged++;
      else if (!passedOver.has(result.failure.code)) throw new QuorateError(result.failure);
    }
    after = next;
  }
  return purged;
}
