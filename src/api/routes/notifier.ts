import { notifierAnswer, notifierBody } from '../../contract/notifier.ts';
import { noQuery, readQuery } from '../../contract/requests/general.ts';
import type { ViewOf } from '../../contract/view.ts';
import type { NodeService } from '../../node/service.ts';
import { indexHeader, resultOf, route, type Route } from '../route.ts';
import { dateOf } from '../views.ts';

const common = { path: '/v1/notifier', needs: 'admin', answers: { 200: notifierAnswer } } as const;

/** The receiver of the summaries of batches. No answer has its secret or its whole URL. */
export const notifierRoutes = (node: NodeService): Route[] => [
  route({
    ...common,
    method: 'GET',
    cell: 'own',
    summary: 'The receiver of the summaries of batches, and whether they arrive',
    query: readQuery,
    handle: async ({ query, read }) => {
      await read(query.consistency);
      return { body: notifierView(node) };
    },
  }),
  route({
    ...common,
    method: 'PUT',
    cell: { all: 'write' },
    summary: 'Send a summary of each batch that ends or stalls to this receiver',
    query: noQuery,
    body: notifierBody,
    handle: async ({ body, submit, idempotencyKey }) => {
      const { index } = resultOf(await submit({ op: 'PutNotifier', ...body, secret: body.secret }, idempotencyKey));
      return { headers: indexHeader(index), body: notifierView(node) };
    },
  }),
  route({
    ...common,
    method: 'DELETE',
    cell: { all: 'write' },
    summary: 'Send no more summaries of batches',
    query: noQuery,
    handle: async ({ submit, idempotencyKey }) => {
      const { index } = resultOf(await submit({ op: 'DeleteNotifier' }, idempotencyKey));
      return { headers: indexHeader(index), body: notifierView(node) };
    },
  }),
];

function notifierView(node: NodeService): ViewOf<typeof notifierAnswer> {
  const { setup } = node.state().notifier;
  if (setup === undefined) return { state: 'off' };
  const { kind, url, stalledAfterMs, deliveredTs, failure } = setup;
  const state = failure === undefined ? (deliveredTs === undefined ? 'untried' : 'working') : 'failing';
  return { state, kind, origin: new URL(url).origin, stalledAfterMs, deliveredAt: dateOf(deliveredTs), failure };
}
