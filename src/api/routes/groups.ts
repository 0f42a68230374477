import { groupAnswer, groupsAnswer } from '../../contract/answers/groups.ts';
import { broadcastAnswer } from '../../contract/answers/swarms.ts';
import { noQuery, pagesQuery, readQuery } from '../../contract/requests/general.ts';
import { checkpointBody, deltaBody, groupParams, moveBody } from '../../contract/requests/groups.ts';
import type { ViewOf } from '../../contract/view.ts';
import { failure, QuorateError } from '../../core/errors.ts';
import { agentId } from '../../core/ids.ts';
import { byText } from '../../core/text.ts';
import type { NodeService } from '../../node/service.ts';
import type { Seat } from '../../registry/seats.ts';
import type { CommandResult } from '../../state/results.ts';
import { indexOfFence } from '../../tasks/task.ts';
import { removedNode } from '../problem.ts';
import { indexHeader, type Ok, resultOf, route, type Route } from '../route.ts';
import { pageByName } from '../views.ts';

/** Limit of the members of one group in an answer. */
const maxMembers = 1000;

/** Groups of agents, each with one seat. */
export const groupRoutes = (node: NodeService): Route[] => [
  route({
    method: 'GET',
    path: '/v1/groups',
    cell: { all: 'list', by: 'name' },
    needs: 'read',
    summary: 'Groups, ordered by name',
    query: pagesQuery,
    answers: { 200: groupsAnswer },
    handle: async ({ query, read }) => {
      await read(query.consistency);
      const { items, cursor } = pageByName(node.state().seats.all(), ({ group }) => group, query);
      return { body: { items: items.map((seat) => groupView(node, seat)), cursor } };
    },
  }),
  route({
    method: 'GET',
    path: '/v1/groups/:name',
    cell: 'byName',
    needs: 'read',
    summary: 'The holder of the seat of a group, its fence and its members',
    params: groupParams,
    query: readQuery,
    answers: { 200: groupAnswer },
    handle: async ({ params: { name }, query: { consistency }, read }) => {
      await read(consistency);
      return { body: groupView(node, seatOf(node, name)) };
    },
  }),
  route({
    method: 'POST',
    path: '/v1/groups/:name/move',
    cell: 'byName',
    needs: 'admin',
    summary: 'Give the seat to another member',
    params: groupParams,
    query: noQuery,
    body: moveBody,
    answers: { 200: groupAnswer },
    handle: async ({ params: { name }, body: { to, fence }, idempotencyKey, submit }) =>
      changed(node, name, await submit({ op: 'MoveSeat', group: name, to: agentId(to), fence }, idempotencyKey)),
  }),
  route({
    method: 'POST',
    path: '/v1/groups/:name/checkpoint',
    cell: 'byName',
    needs: 'work',
    summary: 'Record where the state of the group is saved, as the holder of its seat; at most once a second',
    params: groupParams,
    query: noQuery,
    body: checkpointBody,
    answers: { 200: groupAnswer },
    handle: async ({ params: { name }, body, idempotencyKey, submit }) =>
      changed(node, name, await submit({ op: 'CheckpointSeat', group: name, ...body }, idempotencyKey)),
  }),
  route({
    method: 'POST',
    path: '/v1/groups/:name/state',
    cell: 'byName',
    needs: 'work',
    summary: 'Send a change of the state to the other members, as the holder of the seat; best effort',
    params: groupParams,
    query: noQuery,
    body: deltaBody,
    answers: { 200: broadcastAnswer },
    handle: async ({ params: { name }, body, by, check, signal }) => {
      if (node.state().index < indexOfFence(body.fence)) await node.readPoint('linearizable', { signal });
      const { fence, holder } = seatOf(node, name);
      check({ group: name });
      if (node.isRemoved) throw new QuorateError(removedNode);
      if (fence !== body.fence || holder === undefined)
        throw new QuorateError(failure('stale_fence', 'the seat is no longer held under this fence', { fence }));
      return { body: await node.sendState(name, body, { signal, by }) };
    },
  }),
];

function seatOf(node: NodeService, name: string): Seat {
  const seat = node.state().seats.get(name);
  if (seat === undefined) throw new QuorateError(failure('not_found', `there is no group ${name}`));
  return seat;
}

const changed = (node: NodeService, name: string, result: CommandResult): Ok<typeof groupAnswer> => ({
  headers: indexHeader(resultOf(result).index),
  body: groupView(node, seatOf(node, name)),
});

function groupView(node: NodeService, { group, holder, generation, fence, checkpoint }: Seat): ViewOf<typeof groupAnswer> {
  const members = [...node.state().registry.upIn(group)].slice(0, maxMembers).toSorted((a, b) => byText(a.id, b.id));
  return {
    name: group,
    holder: holder ?? null,
    generation,
    fence,
    checkpoint: checkpoint && { seq: checkpoint.seq, digest: checkpoint.digest, ref: checkpoint.ref },
    members: members.map(({ id, role }) => ({ id, role })),
  };
}
