import { replicationAnswer } from '../../contract/answers/replication.ts';
import { noQuery } from '../../contract/requests/general.ts';
import type { NodeService } from '../../node/service.ts';
import { route, type Route } from '../route.ts';

export const replicationRoute = (node: NodeService): Route =>
  route({
    method: 'GET',
    path: '/v1/replication',
    cell: 'own',
    needs: 'read',
    summary: 'How far each member is behind the log, and when the leader last heard it',
    query: noQuery,
    answers: { 200: replicationAnswer },
    handle: async ({ signal }) => ({ body: await node.replication({ signal }) }),
  });
