import * as z from 'zod';
import type { NodeService } from '../../node/service.ts';
import { maxPolicyMs, minPolicyMs, modes } from '../../placement/policy.ts';
import { reasons, states } from '../../placement/finding.ts';
import { answerParts } from '../answers.ts';
import { indexHeader, resultOf, route, type Route } from '../route.ts';
import { noQuery } from '../schemas.ts';

const duration = z.int().min(minPolicyMs).max(maxPolicyMs);
const policy = {
  mode: z.enum(modes).describe('advise: says what it would do, and changes nothing'),
  replaceAfterMs: duration.describe('how long a voter must be missed until a spare takes its place'),
  stableForMs: duration.describe('how long a spare must be healthy, and the links steady'),
};
const exchange = z.object({ old: z.string().describe("the voter's name"), new: z.string().describe("the spare's name") });

const autopilotAnswer = answerParts.named(
  'Autopilot',
  z.object({
    ...policy,
    state: z.enum(states).describe('stopped: it needs a person to go on'),
    reason: z.enum(reasons),
    detail: z.string(),
    exchange: exchange.nullable().describe('what it does, or would do without that reason'),
    members: z
      .array(
        z.object({
          nodeId: z.string(),
          name: z.string(),
          role: z.enum(['voter', 'spare']),
          region: z.string().nullable(),
          zone: z.string().nullable(),
          missedMs: z.int().describe('for how long it has been silent, or has acknowledged nothing of what it lacks'),
          healthyMs: z.int(),
        }),
      )
      .describe('as the leader has observed them'),
    history: z.array(exchange.extend({ ts: z.number() })).describe('its latest exchanges, oldest first'),
  }),
);

export const autopilotRoutes = (node: NodeService): Route[] => [
  route({
    method: 'GET',
    path: '/v1/autopilot',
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
    needs: 'admin',
    summary: 'Change the given settings of autopilot',
    query: noQuery,
    body: z.strictObject(policy).partial(),
    answers: { 200: autopilotAnswer },
    handle: async ({ body: { mode, replaceAfterMs, stableForMs }, idempotencyKey, submit, signal }) => {
      const { index } = resultOf(await submit({ op: 'PutAutopilot', mode, replaceAfterMs, stableForMs }, idempotencyKey));
      return { headers: indexHeader(index), body: await node.autopilot({ signal }) };
    },
  }),
];
