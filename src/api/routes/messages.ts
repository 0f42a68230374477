import * as z from 'zod';
import { indexAnswer } from '../../contract/answers/general.ts';
import { mailboxAnswer, sentAnswer } from '../../contract/answers/messages.ts';
import { idParams } from '../../contract/requests/agents.ts';
import { noQuery } from '../../contract/requests/general.ts';
import { messageBody } from '../../contract/requests/messages.ts';
import { requestParts } from '../../contract/request-parts.ts';
import { swarmParams } from '../../contract/requests/swarms.ts';
import { type AgentId, agentId, type LogIndex } from '../../core/ids.ts';
import type { NodeService } from '../../node/service.ts';
import type { CommandOf } from '../../state/commands.ts';
import { maxNamedAgents, type ResultValue } from '../../state/results.ts';
import { agentNotFound } from '../agent-not-found.ts';
import { indexHeader, resultOf, route, type Route } from '../route.ts';
import { dateOf } from '../views.ts';

const { index, consistency, limit, duration } = requestParts;

/** Messages, which wait in the log until their agent has read them. */
export const messageRoutes = (node: NodeService): Route[] => [
  sendRoute(node, 'agent'),
  sendRoute(node, 'swarm'),
  route({
    method: 'GET',
    path: '/v1/agents/:id/messages',
    cell: 'findMailbox',
    needs: 'work',
    summary: 'The unread messages of an agent, oldest first',
    params: idParams,
    query: z.strictObject({ consistency, limit, wait: duration.optional().describe('if there is none, waits this long for one') }),
    answers: { 200: mailboxAnswer },
    handle: async ({ params: { id }, query, read, check, signal }) => {
      await read(query.consistency);
      const agent = agentId(id);
      check({ agent });
      if (query.wait !== undefined) await node.waitForMessage(agent, query.wait, signal, query.consistency);
      const { registry, messages } = node.state();
      if (registry.get(agent) === undefined) throw agentNotFound(id, query.consistency);
      const unread = messages.unreadOf(agent);
      const items = unread.slice(0, query.limit).map(({ number, from, text, task, ts }) => ({ number, from, text, task, at: dateOf(ts) }));
      return { body: { items, unread: unread.length, dropped: messages.mailboxOf(agent).dropped } };
    },
  }),
  route({
    method: 'POST',
    path: '/v1/agents/:id/messages/read',
    cell: 'findMailbox',
    needs: 'work',
    summary: 'Mark the messages of an agent as read, up to a number. That removes them',
    params: idParams,
    query: noQuery,
    body: z.strictObject({ upTo: index }),
    answers: { 200: indexAnswer },
    handle: async ({ params: { id }, body: { upTo }, idempotencyKey, submit }) => {
      const result = resultOf(await submit({ op: 'ReadMessages', agent: agentId(id), upTo }, idempotencyKey));
      return { headers: indexHeader(result.index), body: { index: result.index } };
    },
  }),
];

const sendRoute = (node: NodeService, kind: 'agent' | 'swarm'): Route =>
  route({
    method: 'POST',
    path: kind === 'agent' ? '/v1/agents/:id/messages' : '/v1/swarms/:name/messages',
    cell: kind === 'agent' ? 'findMailbox' : { all: 'write', sum: ['recipients', 'full'] },
    needs: 'submit',
    summary: `Send a message to ${kind === 'agent' ? 'an agent' : 'all other agents of a swarm'}; it waits until it is read`,
    params: kind === 'agent' ? idParams : swarmParams,
    query: noQuery,
    body: messageBody,
    answers: { 200: sentAnswer },
    handle: async ({ params, body: { text, from, task }, by, idempotencyKey, submit, turn, signal }) => {
      // The token's rights depend on registrations, which another node may just have taken.
      if (by !== undefined) await node.readPoint('linearizable', { signal });
      const to = 'id' in params ? params.id : params.name;
      const command = { op: 'SendMessage', kind, to, from: from === undefined ? undefined : agentId(from), text, task } as const;
      const { index: number, value } = resultOf(await submit(command, idempotencyKey));
      // Thousands of repeats may be answered together, and the swarm may have grown far beyond the limit of a message.
      if (kind === 'swarm') await turn();
      return {
        headers: indexHeader(number),
        body: { number, ...(kind === 'agent' ? { recipients: [to] } : reachOf(node, command, number, value)) },
      };
    },
  });

/** The agents that have got a swarm's message, and those that had no room for it. */
function reachOf(node: NodeService, command: CommandOf<'SendMessage'>, number: LogIndex, result: ResultValue) {
  const members = membersAt(node, command, number);
  if (result.kind !== 'sent') return { recipients: members };
  // If the result can't name all, an agent counts as reached only while it has the message.
  const readers = node.state().messages.readersOf(number);
  const unnamed = result.full.length < maxNamedAgents ? [] : members.filter((agent) => !readers.has(agent));
  const full = new Set([...result.full, ...unnamed]);
  return { recipients: members.filter((agent) => !full.has(agent)), full: [...full].toSorted() };
}

/** The addressees of a swarm's message, also those that have read it since. A command's result must stay small. */
function membersAt(node: NodeService, { to, from }: CommandOf<'SendMessage'>, number: LogIndex): readonly AgentId[] {
  const { registry, messages } = node.state();
  const earlier = [...registry.inSwarm(to)].filter((agent) => agent !== from && (registry.get(agent)?.generation ?? number) < number);
  return [...new Set([...earlier, ...messages.readersOf(number)])].toSorted();
}
