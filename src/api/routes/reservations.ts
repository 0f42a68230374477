import * as z from 'zod';
import { indexAnswer } from '../../contract/answers/general.ts';
import { answerParts } from '../../contract/answer-parts.ts';
import { reservationAnswer, reservedAnswer } from '../../contract/answers/reservations.ts';
import { noQuery } from '../../contract/requests/general.ts';
import { requestParts } from '../../contract/request-parts.ts';
import { reserveBody } from '../../contract/requests/reservations.ts';
import type { ViewOf } from '../../contract/view.ts';
import { failure, QuorateError } from '../../core/errors.ts';
import { agentId } from '../../core/ids.ts';
import { searchFor } from '../../core/text.ts';
import type { NodeService } from '../../node/service.ts';
import type { CommandOf } from '../../state/commands.ts';
import { reservationId } from '../../state/lapses.ts';
import type { Reservation } from '../../state/reservations.ts';
import { knowRegistration } from '../callers.ts';
import { indexHeader, resultOf, route, type Route } from '../route.ts';
import { dateOf } from '../views.ts';

const { name, consistency, limit } = requestParts;

const id = z.string().regex(/^r\d{1,16}$/, 'must be the id of a reservation, like r65536');
const fenceIn = (given: string): number => Math.min(Number(given.slice(1)), Number.MAX_SAFE_INTEGER);

/** How often a request goes through the log, if what was in its way ends before it is answered. */
const maxRounds = 3;

/** Reservations, which keep agents off each other's files. */
export const reservationRoutes = (node: NodeService): Route[] => [
  route({
    method: 'GET',
    path: '/v1/reservations',
    cell: 'onlyFirst',
    needs: 'read',
    summary: 'Reservations of files, oldest first',
    query: z.strictObject({ consistency, agent: name.optional(), search: requestParts.search, limit, cursor: id.optional() }),
    answers: { 200: answerParts.pageOf(reservationAnswer) },
    handle: async ({ query, read }) => {
      await read(query.consistency);
      const { reservations } = node.state();
      const all = query.agent === undefined ? reservations.all() : [...reservations.of(agentId(query.agent)).values()];
      const after = fenceIn(query.cursor ?? 'r0');
      const isFound = searchFor(query.search);
      const rest = all.filter(({ fence, path, agent }) => fence > after && isFound(path, agent));
      const items = rest.slice(0, query.limit).map(reservationView);
      return { body: { items, cursor: rest.length > items.length ? items.at(-1)?.id : undefined } };
    },
  }),
  route({
    method: 'POST',
    path: '/v1/reservations',
    cell: 'onlyFirst',
    needs: 'work',
    summary: 'Reserve path patterns for an agent, or renew them. Each is granted, or held by another agent',
    query: noQuery,
    body: reserveBody,
    answers: { 200: reservedAnswer },
    handle: async ({ body: { agent, generation: given, paths, ttlMs, shared, why }, idempotencyKey, submit }) => {
      await knowRegistration(node, given ?? Infinity);
      const generation = given ?? node.state().registry.get(agentId(agent))?.generation ?? 0;
      const command = { op: 'ReservePaths', agent: agentId(agent), generation, paths, ttlMs, isShared: shared, why } as const;
      for (let round = 0; round < maxRounds; round++) {
        const before = node.state().index;
        const result = resultOf(await submit(command, round === 0 ? idempotencyKey : undefined));
        const body = standingOf(node, command);
        // A repeated request takes nothing that its agent has released since.
        if (body.granted.length + body.held.length === new Set(paths).size || result.index <= before)
          return { headers: indexHeader(result.index), body };
      }
      throw new QuorateError(failure('outcome_unknown', 'other agents take and release these files too quickly; repeat the request'));
    },
  }),
  route({
    method: 'DELETE',
    path: '/v1/reservations/:id',
    cell: 'onlyFirst',
    needs: 'work',
    summary: 'End a reservation',
    params: z.strictObject({ id }),
    query: noQuery,
    answers: { 200: indexAnswer },
    handle: async ({ params, idempotencyKey, submit }) => {
      const result = resultOf(await submit({ op: 'ReleaseReservation', fence: fenceIn(params.id) }, idempotencyKey));
      return { headers: indexHeader(result.index), body: { index: result.index } };
    },
  }),
];

/** The wanted patterns that the agent has now, and those that others keep it from. */
function standingOf(node: NodeService, { agent, generation, paths, isShared }: CommandOf<'ReservePaths'>) {
  const { reservations, registry } = node.state();
  const granted: ViewOf<typeof reservationAnswer>[] = [];
  const held: ViewOf<typeof reservedAnswer>['held'][number][] = [];
  for (const path of new Set(paths)) {
    const own = registry.get(agent)?.generation === generation ? reservations.of(agent).get(path) : undefined;
    const other = own?.isShared === isShared ? undefined : reservations.conflictOf({ agent, path, isShared });
    if (own?.isShared === isShared) granted.push(reservationView(own));
    else if (other !== undefined) held.push({ path, by: other.agent, as: other.path, until: dateOf(other.untilTs), why: other.why });
  }
  return { granted, held };
}

function reservationView({ fence, path, agent, isShared, untilTs, why }: Reservation) {
  return { id: reservationId(fence), path, fence, agent, shared: isShared, until: dateOf(untilTs), why };
}
