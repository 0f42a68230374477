import { layoutAnswer } from '../../contract/answers/layout.ts';
import { noQuery, readQuery } from '../../contract/requests/general.ts';
import { layoutBody } from '../../contract/requests/layout.ts';
import { failure, QuorateError } from '../../core/errors.ts';
import { guardsMembership, layoutOf } from '../../node/members/genesis.ts';
import type { NodeService } from '../../node/service.ts';
import { flawOfLayout } from '../../placement/layout.ts';
import { surveyOf } from '../../placement/survey.ts';
import { indexHeader, resultOf, route, type Route } from '../route.ts';

function layoutView(node: NodeService) {
  const layout = layoutOf(node.state(), node.genesis());
  const version = node.state().placement.layout?.version ?? 0;
  return { layout: layout ?? null, version, ...surveyOf(layout, node.status().members, guardsMembership(node.genesis())) };
}

/** Where the voters should be, and where they are. */
export const layoutRoutes = (node: NodeService): Route[] => [
  route({
    method: 'GET',
    path: '/v1/layout',
    cell: 'own',
    needs: 'read',
    summary: 'The layout of the voters, the members of each region, and what is left without it',
    query: readQuery,
    answers: { 200: layoutAnswer },
    handle: async ({ query: { consistency }, read }) => {
      await read(consistency);
      return { body: layoutView(node) };
    },
  }),
  route({
    method: 'PUT',
    path: '/v1/layout',
    cell: 'own',
    needs: 'admin',
    summary: 'Replace the layout; with `ifVersion`, only if that is still its version',
    query: noQuery,
    body: layoutBody,
    answers: { 200: layoutAnswer },
    handle: async ({ body: { ifVersion, ...layout }, idempotencyKey, submit }) => {
      const flaw = flawOfLayout(layout, guardsMembership(node.genesis()));
      if (flaw !== undefined) throw new QuorateError(failure('invalid_argument', flaw));
      const result = resultOf(await submit({ op: 'PutLayout', layout, ifVersion }, idempotencyKey));
      return { headers: indexHeader(result.index), body: layoutView(node) };
    },
  }),
];
