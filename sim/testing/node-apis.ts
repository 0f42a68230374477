import { changeOfRow } from '../../src/api/coding/changes/change-views.ts';
import { batchRoutes } from '../../src/api/routes/batches.ts';
import { followRoute } from '../../src/api/routes/follow.ts';
import { groupRoutes } from '../../src/api/routes/groups.ts';
import { historyRoutes } from '../../src/api/routes/history.ts';
import { messageRoutes } from '../../src/api/routes/messages.ts';
import { nodeRoutes } from '../../src/api/routes/node.ts';
import { queueStatsRoutes } from '../../src/api/routes/queue-stats.ts';
import { queueRoutes } from '../../src/api/routes/queues.ts';
import { reservationRoutes } from '../../src/api/routes/reservations.ts';
import { scheduleRoutes } from '../../src/api/routes/schedules.ts';
import { stepRoutes } from '../../src/api/routes/steps.ts';
import { voteRoutes } from '../../src/api/routes/votes.ts';
import type { Timers } from '../../src/core/time.ts';
import type { NodeService } from '../../src/node/service.ts';
import type { ClientNetworkParts } from '../clients/client-network.ts';
import { HttpApi } from '../clients/http-api.ts';
import type { World } from '../world/world.ts';

const moreRoutes = [
  (node: NodeService) => batchRoutes(node, changeOfRow),
  groupRoutes,
  historyRoutes,
  messageRoutes,
  queueRoutes,
  queueStatsRoutes,
  reservationRoutes,
  scheduleRoutes,
  stepRoutes,
  voteRoutes,
];

/**
 * The APIs of a world's nodes, with all routes that the client calls, but for secrets.
 * @param onBug is called with an exception in a route.
 */
export function nodeApisOf(world: World, onBug: (error: unknown) => void): ClientNetworkParts['apiOf'] {
  const apis = new WeakMap<NodeService, HttpApi>();
  const httpOf = (service: NodeService, timers: Timers): HttpApi => {
    const api =
      apis.get(service) ??
      new HttpApi(service, [
        ...moreRoutes.flatMap((routesOf) => routesOf(service)),
        followRoute(service, timers),
        ...nodeRoutes(service, () => ({}), { host: 'simulated', hasOpenMetrics: false }),
      ]);
    apis.set(service, api);
    return api;
  };
  const failed = (error: unknown) => {
    onBug(error);
    return { status: 500, text: '' };
  };
  return (node) => {
    const { api } = world.machine(node);
    if (api === undefined) return undefined;
    const { service, timers } = api;
    return { service, timers, http: { answer: (request) => httpOf(service, timers).answer(request).catch(failed) } };
  };
}
