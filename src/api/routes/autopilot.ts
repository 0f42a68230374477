import * as z from 'zod';
import { autopilotAnswer } from '../../contract/answers/autopilot.ts';
import { policyFields } from '../../contract/requests/autopilot.ts';
import { noQuery } from '../../contract/requests/general.ts';
import type { NodeService } from '../../node/service.ts';
import { indexHeader, resultOf, route, type Route } from '../route.ts';

export const autopilotRoutes = (node: NodeService): Route[] => [
  route({
    method: 'GET',
    path: '/v1/autopilot',
    cell: 'own',
    needs: 'read',
    summary: "Autopilot's settings, the exchange of a voter that it makes or would make, and why it doesn't",
    query: noQuery,
    answers: { 200: autopilotAnswer },
    handle: async ({ read, signal }) => {
      await read('linearizable');
      return { body: await node.autopilot({ signal }) };
    },
  }),
  route({
    method: 'PUT',
    path: '/v1/autopilot',
    cell: 'own',
    needs: 'admin',
    summary: 'Change the given settings of autopilot',
    query: noQuery,
    body: z.strictObject(policyFields).partial(),
    answers: { 200: autopilotAnswer },
    handle: async ({ body: { mode, replaceAfterMs, stableForMs }, idempotencyKey, submit, signal }) => {
      const { index } = resultOf(await submit({ op: 'PutAutopilot', mode, replaceAfterMs, stableForMs }, idempotencyKey));
      return { headers: indexHeader(index), body: await node.autopilot({ signal }) };
    },
  }),
];
