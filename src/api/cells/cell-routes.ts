import * as z from 'zod';
import { cellsAnswer } from '../../contract/answers/cells.ts';
import { indexAnswer } from '../../contract/answers/general.ts';
import { noQuery } from '../../contract/requests/general.ts';
import { copiedTokenBody, tokenParams } from '../../contract/requests/tokens.ts';
import { failure, QuorateError } from '../../core/errors.ts';
import { backgroundTimers } from '../../core/system-time.ts';
import type { CellBook } from '../../node/members/cell-book.ts';
import type { NodeService } from '../../node/service.ts';
import { wrongCell } from '../../state/cells.ts';
import type { Tls } from '../port/client-port.ts';
import { fetchAs } from '../port/own-certificate.ts';
import { problemOf } from '../problem.ts';
import { indexHeader, parsePart, resultOf, route, type Route, type RouteAnswer } from '../route.ts';
import { byVoter } from '../votes/by-voter.ts';
import { CellCall, type CellRoute } from './cell-call.ts';
import { CellError, type CellPorts, forwardedHeader, Forwarder } from './forward.ts';
import { routingOf } from './ways.ts';

interface Reach {
  /** The node shows its own certificate to others that want one. */
  readonly tls?: () => Tls | undefined;
  readonly ports?: CellPorts;
}

const portsWith = (tls: Reach['tls'] = () => undefined): CellPorts => ({
  ...backgroundTimers,
  fetch: fetchAs(tls),
  now: () => performance.now(),
});

/** The routes of a node of a cluster with cells: each request goes to the cells that hold what it is about. */
export function acrossCells(node: NodeService, book: CellBook, routes: readonly Route[], { tls, ports = portsWith(tls) }: Reach): Route[] {
  const forwarder = new Forwarder(book, ports);
  return [...routes, ...ownRoutes(node, book)].map((each) => routed({ node, book, forwarder, route: each }));
}

/** Parts of a request, whose values the route checks. A field that is given twice is a list, and refused there. */
const texts = z.record(z.string(), z.custom<string>());

/** Each node has its status at once. So one that hangs is passed over before a command stops waiting. */
const statusMs = 1000;

function routed(shared: CellRoute): Route {
  const { book, route: given } = shared;
  const { home, way } = routingOf(given.cell);
  const cellQuery = z.object({
    cell: z
      .string()
      .regex(/^\d{1,4}$/, 'must be the number of a cell')
      .transform(Number)
      .pipe(z.number().max(book.of - 1, `must be below ${book.of}, the number of cells`))
      .optional()
      .describe('asks this cell alone'),
  });
  // Others would stream through this node, reach another one without a token, or need the token of its operator.
  const isMovable = given.isStream !== true && given.needs !== 'nothing' && given.needs !== 'operator' && /^\/(v1|a2a)/.test(given.path);
  const answer = (call: CellCall, asked: number | undefined): Promise<RouteAnswer> => {
    const forwarded = call.context.header(forwardedHeader);
    if (forwarded === 'token' && call.context.by === undefined) throw new QuorateError(unchecked);
    const needed = home?.(call);
    if (needed !== undefined && needed !== (asked ?? needed))
      throw new QuorateError(failure('wrong_cell', `this belongs to cell ${needed}, not to cell ${asked}`, { cell: needed }));
    const cell = needed ?? asked;
    if (cell === undefined) return way === undefined || forwarded !== undefined ? call.at(book.number) : way(call);
    if (cell !== book.number && (forwarded !== undefined || !isMovable)) throw new QuorateError(wrongCell(cell, book));
    return call.at(cell, given.path === '/v1/status' ? { eachMs: statusMs } : {});
  };
  return {
    ...given,
    query: given.query instanceof z.ZodObject ? given.query.safeExtend(cellQuery.shape) : given.query,
    async handle(parts, context) {
      const { cell, ...query } = texts.parse(Object.assign({}, parts.query));
      const call = new CellCall(shared, { params: texts.parse(Object.assign({}, parts.params)), query, body: parts.body }, context);
      try {
        return await answer(call, parsePart(cellQuery, { cell }, 'query').cell);
      } catch (error) {
        if (!(error instanceof CellError)) throw error;
        const problem = problemOf(error.failure);
        return { status: problem.status, headers: error.headers, contentType: 'application/problem+json', body: problem };
      }
    },
  };
}

const unchecked = failure('forbidden', 'a node of another cell asks for tokens, and this one does not; set auth = "token" on all nodes');

const ownRoutes = (node: NodeService, book: CellBook): Route[] => [
  route({
    method: 'GET',
    path: '/v1/cells',
    cell: 'own',
    needs: 'token',
    summary: 'The cells of the cluster and their nodes, as this node knows them',
    query: noQuery,
    answers: { 200: cellsAnswer },
    handle: () => ({ body: book.map() }),
  }),
  byVoter(
    node,
    route({
      method: 'PUT',
      path: '/v1/tokens/:id',
      cell: { all: 'write' },
      needs: 'admin',
      summary: 'Give a cell a token that it lacks, by its SHA-256',
      params: tokenParams,
      query: noQuery,
      body: copiedTokenBody,
      answers: { 200: indexAnswer },
      handle: async ({ params: { id }, body: { hash, scopes, agents, swarm, keys, ttlMs }, submit }) => {
        const result = await submit({ op: 'CreateToken', token: id, hash, scopes, agents, swarm, keys, ttlMs });
        const { index } = node.state().tokens.get(id)?.hash === hash ? result : resultOf(result);
        return { headers: indexHeader(index), body: { index } };
      },
    }),
  ),
];
