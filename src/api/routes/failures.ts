import * as z from 'zod';
import { noQuery } from '../../contract/requests/general.ts';
import { taskBody, taskParams } from '../../contract/requests/tasks.ts';
import { rerunOf } from '../../contract/rerun.ts';
import { drawnId } from '../../core/cell.ts';
import { failure, QuorateError } from '../../core/errors.ts';
import type { NodeService } from '../../node/service.ts';
import type { Submission } from '../../state/work-fields.ts';
import { isFailure, type Task } from '../../tasks/task.ts';
import { findTask, type FoundTask } from '../find-task.ts';
import { parsePart, resultOf, route, type Route, type RouteContext } from '../route.ts';
import { sha256, submissionFor } from '../submitting.ts';
import { taskView } from '../views.ts';

/** Leaves room in the id of a copy for its ending. */
const maxStemLength = 100;

const conflict = (detail: string): QuorateError => new QuorateError(failure('wrong_state', detail));

/** The two ways to settle a failed task without reviving it. */
export const failureRoutes = (node: NodeService): Route[] => [
  route({
    method: 'POST',
    path: '/v1/history/tasks/:id/retry',
    cell: 'byName',
    needs: 'submit',
    summary: 'Submit the one copy of a failed task that only the history has; a repeat names the same copy. It also needs the scope read',
    params: taskParams,
    query: noQuery,
    body: z.strictObject({ after: z.boolean().optional().describe('false leaves out its predecessors, and so their results') }).optional(),
    answers: { 200: z.object({ id: z.string().describe('of the copy') }) },
    handle: async (request) => {
      const { task, isArchived, retriedAs } = await findFailure(node, request.params.id, request);
      if (retriedAs !== undefined) return { body: { id: retriedAs } };
      if (!isArchived) throw conflict(`task ${task.id} is not archived; retry it in its place`);
      const fields = rerunOf(taskView(node, task));
      const body = { ...fields, id: idOfCopy(node, task), after: request.body?.after === false ? undefined : fields['after'] };
      const copy = submissionFor(node, parsePart(taskBody, body, 'the copy'), undefined);
      await settle(task, [copy], request);
      return { body: { id: copy.task } };
    },
  }),
  route({
    method: 'POST',
    path: '/v1/tasks/:id/dismiss',
    cell: 'byName',
    needs: 'submit',
    summary: 'Archive a dead task, and count it no longer as a failure; a repeat has no effect. It also needs the scope read',
    params: taskParams,
    query: noQuery,
    answers: { 200: z.object({ id: z.string() }) },
    handle: async (request) => {
      const { task, retriedAs, isDismissed } = await findFailure(node, request.params.id, request);
      if (retriedAs !== undefined) throw conflict(`task ${task.id} was retried as ${retriedAs}`);
      if (isDismissed !== true) await settle(task, [], request);
      return { body: { id: task.id } };
    },
  }),
];

/** @throws QuorateError unless the task has failed, and is in no batch. */
async function findFailure(node: NodeService, id: string, context: RouteContext): Promise<FoundTask> {
  context.check({}, 'read');
  await context.read('linearizable');
  const found = await findTask(node, id, context);
  const { state, extras } = found.task;
  if (!isFailure(state)) throw conflict(`task ${id} has not failed; it is ${state}`);
  if (extras?.batch !== undefined) throw conflict(`task ${id} is a row of batch ${extras.batch}; retry it there`);
  return found;
}

/** Such as `sync-7.retry-3fa9c1`. Requests that come together get the same id, so that the log admits only one. */
function idOfCopy({ cells }: NodeService, { id, createdIndex, endedTs }: Task): string {
  const stem = id.replace(/\.retry-[\da-f]{6}(-\d+)?$/, '').slice(0, maxStemLength);
  const copy = `${stem}.retry-${sha256(JSON.stringify([id, createdIndex, endedTs])).slice(0, 6)}`;
  return cells === undefined ? copy : drawnId(copy, cells);
}

async function settle(task: Task, copies: readonly Submission[], { submit }: RouteContext): Promise<void> {
  const { id, createdIndex, endedTs = 0, queue, swarm } = task;
  resultOf(await submit({ op: 'SettleFailure', task: id, createdIndex, endedTs, queue, swarm, copies }));
}
