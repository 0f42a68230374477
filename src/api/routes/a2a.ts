import * as z from 'zod';
import { cardAnswer, rpcAnswer, rpcId } from '../../contract/answers/a2a.ts';
import { noQuery } from '../../contract/requests/general.ts';
import { type FailureCode, QuorateError } from '../../core/errors.ts';
import { objectOf } from '../../core/object-of.ts';
import type { NodeService } from '../../node/service.ts';
import { a2aVersion, agentCard } from '../a2a/card.ts';
import { a2aMethods, noPushes } from '../a2a/methods.ts';
import { A2aError } from '../a2a/rpc-error.ts';
import { schemeOf } from '../port/access.ts';
import { route, type Route } from '../route.ts';

const rpcRequest = z.object({ jsonrpc: z.literal('2.0'), id: rpcId, method: z.string().max(256), params: z.unknown().optional() });

/** Failures that lie in the parameters. All others keep their HTTP status, so that clients know when to retry. */
const ofParams: readonly FailureCode[] = ['invalid_argument', 'too_large', 'id_conflict', 'idempotency_conflict'];

/** The endpoint for clients of the Agent2Agent protocol (docs/guide/ai-agents.md#a2a). */
export const a2aRoutes = (node: NodeService, asksTokens: boolean): Route[] => [
  route({
    method: 'GET',
    path: '/.well-known/agent-card.json',
    cell: 'own',
    // With tokens, the card is public, because it says that they are needed.
    needs: asksTokens ? 'nothing' : 'read',
    summary: 'The A2A card of the cluster; its skills are the capabilities of the agents that are up',
    query: z.looseObject({}),
    answers: { 200: cardAnswer },
    handle: ({ reply }) => {
      const { raw, host } = reply().request;
      return { body: agentCard(node, `${schemeOf(raw)}://${host}`, asksTokens) };
    },
  }),
  route({
    method: 'POST',
    path: '/a2a',
    cell: 'byA2aTask',
    needs: 'token',
    summary: 'A2A 1.0 over JSON-RPC: SendMessage and CancelTask need the scope submit, GetTask and ListTasks need read',
    isWait: true,
    query: noQuery.extend({ 'A2A-Version': z.string().optional() }),
    body: z.unknown().describe('a request of JSON-RPC 2.0'),
    answers: { 200: rpcAnswer },
    handle: async (call) => {
      const id = z.object({ id: rpcId }).safeParse(call.body).data?.id ?? null;
      try {
        const request = rpcRequest.safeParse(call.body).data;
        if (request === undefined) throw new A2aError('INVALID_REQUEST', 'expected one request with "jsonrpc": "2.0", an id and a method');
        checkVersion(call.header('a2a-version') ?? call.query['A2A-Version'] ?? '');
        const method = a2aMethods.get(request.method);
        if (method === undefined) throw lackOf(request.method);
        call.check({}, method.needs);
        return { body: { jsonrpc: '2.0', id, result: await method.answer(node, withoutNulls(request.params ?? {}), call) } };
      } catch (error) {
        const isOfParams = error instanceof QuorateError && ofParams.includes(error.code);
        const found = isOfParams ? new A2aError('INVALID_PARAMS', error.failure.detail) : error;
        if (found instanceof A2aError) return { body: found.responseTo(id) };
        throw error;
      }
    },
  }),
];

/** A request that names no version is of 0.3. Patch numbers don't count. */
function checkVersion(asked: string): void {
  if (asked.split('.', 2).join('.') === a2aVersion) return;
  throw new A2aError(
    'VERSION_NOT_SUPPORTED',
    `A2A ${asked.slice(0, 32) || '0.3'} is not served; send the header A2A-Version: ${a2aVersion}`,
  );
}

/** The error that the specification demands for a method that the card doesn't offer. */
function lackOf(method: string): A2aError {
  if (/^((Create|Get|Delete)TaskPushNotificationConfig|ListTaskPushNotificationConfigs)$/.test(method)) return noPushes();
  const isKnown = ['SendStreamingMessage', 'SubscribeToTask', 'GetExtendedAgentCard'].includes(method);
  return new A2aError(
    isKnown ? 'UNSUPPORTED_OPERATION' : 'METHOD_NOT_FOUND',
    `${method} is not served; use ${[...a2aMethods.keys()].join(', ')}`,
  );
}

/** In ProtoJSON a field that is null is absent. Lists stay as they are, because a part's `data` is the client's own. */
function withoutNulls(value: unknown, depth = 3): unknown {
  if (depth === 0 || typeof value !== 'object' || value === null || Array.isArray(value)) return value;
  const fields = Object.entries(value).filter(([, field]) => field !== null);
  return objectOf(fields.map(([name, field]) => [name, withoutNulls(field, depth - 1)]));
}
