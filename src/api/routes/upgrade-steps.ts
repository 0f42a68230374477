import { indexAnswer } from '../../contract/answers/general.ts';
import { backAnswer, vitalsAnswer } from '../../contract/answers/upgrade.ts';
import { noQuery } from '../../contract/requests/general.ts';
import { backBody } from '../../contract/requests/upgrade.ts';
import type { NodeService } from '../../node/service.ts';
import { byVoter } from '../votes/by-voter.ts';
import { route, type Route } from '../route.ts';

/** The requests of `quorate upgrade next` and `check` to single nodes. */
export const upgradeStepRoutes = (node: NodeService, crashes: () => readonly number[] = () => []): Route[] => [
  route({
    method: 'GET',
    path: '/v1/upgrade/vitals',
    cell: 'own',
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
      cell: 'own',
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
    cell: 'own',
    needs: 'admin',
    summary:
      "This node, which has the permit to restart, stops serving and saves the leader's state in place of its own; repeat until it is done",
    query: noQuery,
    body: backBody,
    answers: { 200: backAnswer },
    handle: ({ body }) => ({ body: { done: node.steps.goBack(body.from) } }),
  }),
];
