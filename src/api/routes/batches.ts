import { batchAnswer, batchesAnswer, changedRowsAnswer, rowsAnswer, submittedRowsAnswer } from '../../contract/answers/batches.ts';
import {
  batchesQuery,
  batchParams,
  batchQuery,
  cancelRowsBody,
  newBatchParams,
  retryRowsBody,
  rowsBody,
  rowsQuery,
} from '../../contract/requests/batches.ts';
import { emptyBody, noQuery } from '../../contract/requests/general.ts';
import { submitQuery } from '../../contract/requests/tasks.ts';
import { taskBudgetBody } from '../../contract/steps.ts';
import { taskId } from '../../core/ids.ts';
import { searchFor } from '../../core/text.ts';
import type { NodeService } from '../../node/service.ts';
import type { StoredBatch } from '../../tasks/batches.ts';
import { batchNamed, batchView } from '../batches/batch-view.ts';
import { cancelRows } from '../batches/change-rows.ts';
import { type ChangeOfRow, pageOfRows } from '../batches/read-rows.ts';
import { retryRows } from '../batches/retry-rows.ts';
import { submitRows } from '../batches/submit-rows.ts';
import { resultOf, route, type Route } from '../route.ts';
import { fitting, pageByName } from '../views.ts';

export const batchRoutes = (node: NodeService, changeOfRow: ChangeOfRow): Route[] => [
  route({
    method: 'GET',
    path: '/v1/batches',
    cell: { all: 'list', by: 'position' },
    needs: 'read',
    summary: 'Batches, the newest first',
    query: batchesQuery,
    answers: { 200: batchesAnswer },
    handle: async ({ query: { search, ...query }, read }) => {
      await read(query.consistency);
      const isFound = searchFor(search);
      const found = [...node.state().batches.all()].filter(({ id }) => isFound(id));
      const page = pageByName(found, positionOf, query);
      const views = page.items.map((batch) => ({ ...batchView(node, batch), position: positionOf(batch) }));
      const items = fitting(views, ({ columns }) => columns.join().length);
      return { body: { items, cursor: items.length < views.length ? items.at(-1)?.position : page.cursor } };
    },
  }),
  route({
    method: 'GET',
    path: '/v1/batches/:id',
    cell: 'byName',
    needs: 'read',
    summary: 'The progress and usage of a batch',
    params: batchParams,
    query: batchQuery,
    answers: { 200: batchAnswer },
    handle: async ({ params: { id }, query, read }) => {
      await read(query.consistency);
      return { body: batchView(node, batchNamed(node, id)) };
    },
  }),
  route({
    method: 'POST',
    path: '/v1/batches/:id/rows',
    cell: 'byName',
    needs: 'submit',
    summary: 'Submit a list of payloads, part by part; sending it again from its beginning runs no row twice',
    params: newBatchParams,
    query: submitQuery,
    body: rowsBody,
    answers: { 200: submittedRowsAnswer },
    handle: async ({ params: { id }, query: { wait = 0 }, body, header, submit, by, check, read, signal }) => {
      await read('linearizable');
      check({ batch: id, swarms: [body.task.swarm], queues: [body.task.queue] });
      if (body.reuse !== undefined) check({ batch: body.reuse.batch });
      return { body: await submitRows({ node, submit, by, key: undefined, header, waitMs: wait, signal }, id, body) };
    },
  }),
  route({
    method: 'GET',
    path: '/v1/batches/:id/rows',
    cell: 'byName',
    needs: 'read',
    summary: 'The rows of a batch in their order, from the state and the history',
    params: batchParams,
    query: rowsQuery,
    answers: { 200: rowsAnswer },
    handle: async (request) => {
      await request.read(request.query.consistency);
      return { body: await pageOfRows(node, batchNamed(node, request.params.id), request.query, request, changeOfRow) };
    },
  }),
  route({
    method: 'POST',
    path: '/v1/batches/:id/retry',
    cell: 'byName',
    needs: 'submit',
    summary: 'Retry the failed rows of a batch, page by page, also those that only the history has',
    params: batchParams,
    query: noQuery,
    body: retryRowsBody,
    answers: { 200: changedRowsAnswer },
    handle: async (request) => ({ body: await retryRows(node, request.params.id, request.body, request) }),
  }),
  route({
    method: 'POST',
    path: '/v1/batches/:id/cancel',
    cell: 'byName',
    needs: 'submit',
    summary: 'Cancel the unfinished rows of a batch, page by page; without a filter, also stop its submission',
    params: batchParams,
    query: noQuery,
    body: cancelRowsBody,
    answers: { 200: changedRowsAnswer },
    handle: async (request) => ({ body: await cancelRows(node, request.params.id, request.body, request) }),
  }),
  route({
    method: 'PUT',
    path: '/v1/batches/:id/budget',
    cell: 'byName',
    needs: 'approve',
    summary: 'Set the limit for all rows of a batch together',
    params: batchParams,
    query: noQuery,
    body: taskBudgetBody,
    answers: { 200: batchAnswer },
    handle: async ({ params: { id }, body: { budget }, idempotencyKey, submit }) => {
      resultOf(await submit({ op: 'PutBatchBudget', batch: taskId(id), budget }, idempotencyKey));
      return { body: batchView(node, batchNamed(node, id)) };
    },
  }),
  steeringRoute(node, 'pause', 'Start no further rows of a batch'),
  steeringRoute(node, 'resume', 'Let the rows of a paused batch start'),
];

/** A text that is lower for a newer batch, so that the pages of cells can be merged by it. */
const positionOf = ({ createdTs, id }: StoredBatch): string => `${Math.round(9e15 - createdTs)}.${id}`;

const steeringRoute = (node: NodeService, change: 'pause' | 'resume', summary: string): Route =>
  route({
    method: 'POST',
    path: `/v1/batches/:id/${change}`,
    cell: 'byName',
    needs: 'submit',
    summary,
    params: batchParams,
    query: noQuery,
    body: emptyBody,
    answers: { 200: batchAnswer },
    handle: async ({ params: { id }, idempotencyKey, submit }) => {
      resultOf(await submit({ op: 'SteerBatch', batch: taskId(id), change }, idempotencyKey));
      return { body: batchView(node, batchNamed(node, id)) };
    },
  });
