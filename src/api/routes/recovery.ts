import * as z from 'zod';
import { indexAnswer } from '../../contract/answers/general.ts';
import { copyReportFields, recoveryAnswer } from '../../contract/answers/recovery.ts';
import { promotionSchema, standingSchema } from '../../contract/promotion.ts';
import { noQuery, readQuery } from '../../contract/requests/general.ts';
import { failure, QuorateError } from '../../core/errors.ts';
import type { NodeService } from '../../node/service.ts';
import { reportKinds } from '../../state/copies.ts';
import { flawOfPromotion, type Promotion } from '../../verify/promotion.ts';
import { indexHeader, resultOf, route, type Route } from '../route.ts';

/** The last copy and the last drill. */
export const copyRoutes = (node: NodeService): Route[] => [
  route({
    method: 'GET',
    path: '/v1/dr',
    cell: 'own',
    needs: 'read',
    summary: 'The recovery keys, the last saved copy and the last drill',
    query: readQuery,
    answers: { 200: recoveryAnswer },
    handle: async ({ query: { consistency }, read }) => {
      await read(consistency);
      const { clusterId, recovery = null } = node.genesis();
      const { copies } = node.state();
      const reports = { copy: copies.get('copy') ?? null, drill: copies.get('drill') ?? null, failure: copies.get('failure') ?? null };
      return { body: { clusterId, ts: node.logTs(), recovery, ...reports } };
    },
  }),
  route({
    method: 'POST',
    path: '/v1/dr/reports',
    cell: 'own',
    needs: 'admin',
    summary: 'Report that a snapshot file was saved, or that a drill passed or failed',
    query: noQuery,
    body: z.strictObject({ kind: z.enum(reportKinds), ...copyReportFields }),
    answers: { 200: indexAnswer },
    handle: async ({ body, submit }) => {
      const { index } = resultOf(await submit({ op: 'ReportCopy', ...body }));
      return { headers: indexHeader(index), body: { index } };
    },
  }),
];

/** They need no token: a new cluster has none of the old one's, and without a majority none can be made. */
export const promotionRoutes = (node: NodeService, onPromotion: ((promotion: Promotion) => Promise<void>) | undefined): Route[] => [
  route({
    method: 'GET',
    path: '/v1/dr/standing',
    cell: 'own',
    needs: 'nothing',
    summary: 'The end of the log of this node, and when it last had a leader; `quorate dr promote` asks for it',
    query: noQuery,
    answers: { 200: standingSchema },
    handle: async ({ signal }) => {
      const { ageMs } = await node.readPoint('local', { signal });
      const { clusterId, nodeId, logEnd, lost, leader } = node.status();
      const standing = { nodeId, logEnd, isWhole: lost === null && logEnd.index > 0, leaderMs: leader?.nodeId === nodeId ? 0 : ageMs };
      return { body: { clusterId, promotions: node.genesis().promotions ?? [], node: standing } };
    },
  }),
  route({
    method: 'POST',
    path: '/v1/dr/promotion',
    cell: 'own',
    needs: 'nothing',
    summary: 'Show a promotion. If the recovery keys of this cluster have signed it, this node serves nothing from then on',
    query: noQuery,
    body: promotionSchema,
    answers: { 200: z.object({ supersededBy: z.string() }) },
    handle: async ({ body }) => {
      const { clusterId, recovery } = node.genesis();
      const flaw = flawOfPromotion(body, clusterId, recovery);
      if (flaw !== undefined) throw new QuorateError(failure('bad_certificate', flaw));
      if (onPromotion === undefined)
        throw new QuorateError(failure('wrong_state', 'this node is no daemon; stop the program that runs it'));
      await onPromotion(body);
      return { body: { supersededBy: body.newCluster } };
    },
  }),
];
