import { changeAnswer, reviewBody } from '../../../contract/coding/reviews.ts';
import { noQuery, readQuery } from '../../../contract/requests/general.ts';
import { taskParams } from '../../../contract/requests/tasks.ts';
import type { NodeService } from '../../../node/service.ts';
import { route, type Route } from '../../route.ts';
import { changeView } from '../changes/change-views.ts';
import { findChange } from '../changes/find-change.ts';
import { wholeLineageOf } from '../changes/lineage.ts';
import { review } from '../changes/reviewing.ts';
import { wakeLandingsOf } from '../landings/waking.ts';

export const changeRoutes = (node: NodeService): Route[] => [
  route({
    method: 'GET',
    path: '/v1/tasks/:id/change',
    cell: 'byName',
    needs: 'read',
    summary: 'The change with which a task of `agent run --worktree` has ended, with its verdict and reviews',
    params: taskParams,
    query: readQuery,
    answers: { 200: changeAnswer },
    handle: async (request) => {
      await request.read(request.query.consistency);
      return { body: await changeView(node, await findChange(node, request.params.id, request), request) };
    },
  }),
  route({
    method: 'POST',
    path: '/v1/tasks/:id/reviews',
    cell: 'byName',
    needs: 'approve',
    summary: 'Approve or reject a change, or ask for changes; a repeat has no effect. It also needs the scope read, and to ask, submit',
    params: taskParams,
    query: noQuery,
    body: reviewBody,
    answers: { 200: changeAnswer },
    handle: async (request) => {
      const find = () => findChange(node, request.params.id, request);
      request.check({}, 'read');
      await request.read('linearizable');
      const found = await find();
      await review(node, found, request.body, request);
      await wakeLandingsOf(node, await wholeLineageOf(node, found, request));
      return { body: await changeView(node, await find(), request) };
    },
  }),
];
