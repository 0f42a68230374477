import * as z from 'zod';
import type { NodeService } from '../../node/service.ts';
import { answerParts, indexAnswer } from '../answers.ts';
import { byVoter } from '../by-voter.ts';
import { route, type Route } from '../route.ts';
import { noQuery } from '../schemas.ts';

const { index, named } = answerParts;
const ageMs = z.int().min(0);

const vitalsAnswer = named(
  'Vitals',
  z.object({
    uptimeMs: ageMs.describe('time since the node had first caught up'),
    slots: z
      .array(
        z.object({
          ageMs,
          requests: z.int(),
          failed: z.int(),
          writes: z.array(z.int()).describe('item i counts the writes that took up to 0.25 * 2^(i/4) ms'),
        }),
      )
      .describe("the clients' requests, 5 s in each item"),
    elections: z.array(z.object({ term: z.int(), ageMs, asked: z.boolean().describe('the former leader handed over') })),
    crashes: z.array(ageMs).describe('time since each start that followed no clean stop'),
    repairedIndex: index.describe('the newest audit after which the node replaced its state; 0 if there is none'),
  }),
);

const backBody = z
  .strictObject({
    from: z.array(z.string().max(128)).max(256).optional().describe('ids of the nodes whose state it may take; by default any leader'),
  })
  .prefault({});

/** The requests of `quorate upgrade next` and `check` to single nodes. */
export const upgradeStepRoutes = (node: NodeService, crashes: () => readonly number[] = () => []): Route[] => [
  route({
    method: 'GET',
    path: '/v1/upgrade/vitals',
    needs: 'read',
    summary: 'What this node has seen in the last hour: requests, failures, durations of writes, elections and its crashes',
    query: noQuery,
    answers: { 200: vitalsAnswer },
    handle: () => ({ body: { ...node.steps.vitals.report(), crashes: crashes() } }),
  }),
  // The first voter that is asked is the leader.
  byVoter(
    node,
    route({
      method: 'POST',
      path: '/v1/upgrade/audit',
      needs: 'admin',
      summary: 'Make all nodes hash their states at one index and compare them; `audit` in /v1/status has the result',
      query: noQuery,
      answers: { 200: indexAnswer },
      handle: async ({ check, signal }) => {
        await node.readPoint('linearizable', { signal });
        check();
        return { body: { index: node.steps.audit() } };
      },
    }),
    () => node.status().role === 'leader',
  ),
  route({
    method: 'POST',
    path: '/v1/upgrade/back',
    needs: 'admin',
    summary:
      "This node, which has the permit to restart, stops serving and saves the leader's state in place of its own; repeat until it is done",
    query: noQuery,
    body: backBody,
    answers: { 200: z.object({ done: z.boolean() }) },
    handle: ({ body }) => ({ body: { done: node.steps.goBack(body.from) } }),
  }),
];
