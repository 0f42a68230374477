import { indexAnswer } from '../../contract/answers/general.ts';
import { brokenLockAnswer, lockAnswer, standingAnswer, ticketAnswer } from '../../contract/answers/locks.ts';
import { answerParts } from '../../contract/answer-parts.ts';
import { noQuery } from '../../contract/requests/general.ts';
import { keyListQuery, keyQuery } from '../../contract/requests/keys.ts';
import { endQuery, lockParams, ticketBody, ticketParams, turnQuery } from '../../contract/requests/locks.ts';
import type { ViewOf } from '../../contract/view.ts';
import type { Interruption, NodeService } from '../../node/service.ts';
import { lockBounds } from '../../state/bounds.ts';
import { keptUntilTs, type Lock, type Ticket } from '../../state/locks.ts';
import { fenceOf } from '../../tasks/task.ts';
import { indexHeader, type Ok, resultOf, route, type Route } from '../route.ts';
import { dateOf, fitting, pageByName } from '../views.ts';

/** Locks, for clients that renew their tickets themselves (docs/guide/locks.md). */
export const lockRoutes = (node: NodeService): Route[] => [
  route({
    method: 'GET',
    path: '/v1/locks',
    cell: { all: 'list', by: 'name' },
    needs: 'read',
    summary: 'Locks that are held and begin with a prefix, in order, with their holders and waiters',
    query: keyListQuery,
    answers: { 200: answerParts.pageOf(lockAnswer) },
    handle: async ({ query: { consistency, prefix, ...query }, read, check }) => {
      check({ keys: [prefix] });
      await read(consistency);
      const all = node.state().locks.all();
      const page = pageByName(
        all.filter(({ name }) => name.startsWith(prefix)),
        ({ name }) => name,
        query,
      );
      const items = fitting(page.items, lengthOf).map(lockView);
      return { body: { items, cursor: items.length < page.items.length ? items.at(-1)?.name : page.cursor } };
    },
  }),
  route({
    method: 'GET',
    path: '/v1/locks/:name',
    cell: 'byName',
    needs: 'read',
    summary: "A lock's holders and waiters; with index, blocks until its version has changed, or for the time of wait (default 30s)",
    params: lockParams,
    query: keyQuery,
    answers: { 200: lockAnswer },
    handle: async ({ params: { name }, query: { consistency, index, wait }, read, check, signal }) => {
      check({ keys: [name] });
      await read(consistency);
      if (index !== undefined) {
        await node.locks.waitForChange(name, index, wait, signal, consistency);
        await read(consistency);
      }
      const lock = node.state().locks.get(name);
      return { body: lock === undefined ? { name, version: 0, holders: [], waiters: [] } : lockView(lock) };
    },
  }),
  route({
    method: 'POST',
    path: '/v1/locks/:name/break',
    cell: 'byName',
    needs: 'admin',
    summary: 'End the present holders of a lock; it passes on when they have stopped, or after graceMs even if they have not',
    params: lockParams,
    query: noQuery,
    answers: { 200: brokenLockAnswer },
    handle: async ({ params: { name }, idempotencyKey, read, submit }) => {
      await read('linearizable');
      const holders = node.state().locks.get(name)?.tickets.filter(isHolder) ?? [];
      const upToFence = Math.max(0, ...holders.map(({ fence }) => fence));
      const { index } = resultOf(await submit({ op: 'BreakLock', lock: name, upToFence }, idempotencyKey));
      // A repeat has the index of the first request, and has not touched the holders since then.
      const broken = holders.filter(({ fence }) => fence < fenceOf(index, 0)).map(holderView);
      return { headers: indexHeader(index), body: { index, name, broken, graceMs: lockBounds.graceMs } };
    },
  }),
  route({
    method: 'GET',
    path: '/v1/locks/:name/tickets/:ticket',
    cell: 'byName',
    needs: 'work',
    summary: 'Wait for the end of a ticket, without renewing it; 404 as soon as it has ended',
    isWait: true,
    params: ticketParams,
    query: endQuery,
    answers: { 200: standingAnswer },
    handle: async ({ params: { name, ticket }, query, check, signal }) => {
      check({ keys: [name] });
      return { body: standingView(await node.locks.waitForEnd(name, ticket, query.wait, signal)) };
    },
  }),
  route({
    method: 'PUT',
    path: '/v1/locks/:name/tickets/:ticket',
    cell: 'byName',
    needs: 'work',
    summary: 'Take a lock or join its line, under a new random ticket; a repeat with the same ticket renews it',
    isWait: true,
    params: ticketParams,
    query: turnQuery,
    body: ticketBody.prefault({}),
    answers: { 200: ticketAnswer },
    handle: async ({ params: { name, ticket }, query, body: { slots, ttlMs, queue, owner, value }, submit, signal, by }) => {
      const { index } = resultOf(await submit({ op: 'TakeTicket', lock: name, ticket, slots, ttlMs, queues: queue, owner, value }));
      const taken = node.state().locks.tickets.get(index) ?? (await node.locks.renew(name, ticket, signal, by));
      return await answerAtTurn(node, taken, query.wait, signal);
    },
  }),
  route({
    method: 'POST',
    path: '/v1/locks/:name/tickets/:ticket/renew',
    cell: 'byName',
    needs: 'work',
    summary: 'Give a ticket its full time again, and wait for its turn; 404 if it has ended',
    isWait: true,
    params: ticketParams,
    query: turnQuery,
    answers: { 200: ticketAnswer },
    handle: async ({ params: { name, ticket }, query, check, signal, by }) => {
      check({ keys: [name] });
      return await answerAtTurn(node, await node.locks.renew(name, ticket, signal, by), query.wait, signal);
    },
  }),
  route({
    method: 'DELETE',
    path: '/v1/locks/:name/tickets/:ticket',
    cell: 'byName',
    needs: 'work',
    summary: 'Release a lock, or leave its line',
    params: ticketParams,
    query: noQuery,
    answers: { 200: indexAnswer },
    handle: async ({ params: { name, ticket }, idempotencyKey, submit }) => {
      const { index } = resultOf(await submit({ op: 'ReturnTicket', lock: name, ticket }, idempotencyKey));
      return { headers: indexHeader(index), body: { index } };
    },
  }),
];

/** The wait doesn't renew the ticket, because its client may be gone. So it leaves most of the ticket's time. */
async function answerAtTurn(node: NodeService, renewed: Ticket, waitMs: number, signal: Interruption): Promise<Ok<typeof ticketAnswer>> {
  const { lock: name, id, ttlMs } = renewed;
  const ticket = renewed.fence === undefined ? await node.locks.waitForTurn(name, id, Math.min(waitMs, ttlMs / 4), signal) : renewed;
  return { body: { ...standingView(ticket), expiresInMs: ttlMs } };
}

const standingView = ({ lock, fence }: Ticket): ViewOf<typeof standingAnswer> => ({
  name: lock,
  state: fence === undefined ? 'waiting' : 'holding',
  fence,
});

const lengthOf = ({ tickets }: Lock): number =>
  tickets.reduce((sum, { owner = '', value = '' }) => sum + 100 + owner.length + value.length, 0);

/** A holder that has ended shows no value, so that no reader takes it for the leader. */
function waiterView({ owner, value, by, ttlMs, sinceTs, ended }: Ticket): ViewOf<typeof lockAnswer>['waiters'][number] {
  return { owner, value: ended === undefined ? value : undefined, token: by, ttlMs, since: dateOf(sinceTs) };
}

const isHolder = (ticket: Ticket): ticket is Ticket & { readonly fence: number } => ticket.fence !== undefined;

function holderView(ticket: Ticket & { readonly fence: number }): ViewOf<typeof lockAnswer>['holders'][number] {
  const { fence, holdMs, ended } = ticket;
  const keptUntil = holdMs === undefined || ended === 'broken' ? undefined : dateOf(keptUntilTs(ticket));
  return { fence, ...waiterView(ticket), ended, keptUntil };
}

const lockView = ({ name, version, slots, tickets }: Lock): ViewOf<typeof lockAnswer> => ({
  name,
  version,
  slots,
  holders: tickets.filter(isHolder).map(holderView),
  waiters: tickets.slice(slots).map(waiterView),
});
