import { batchRoutes } from '../../src/api/routes/batches.ts';
import { groupRoutes } from '../../src/api/routes/groups.ts';
import { historyRoutes } from '../../src/api/routes/history.ts';
import { messageRoutes } from '../../src/api/routes/messages.ts';
import { nodeRoutes } from '../../src/api/routes/node.ts';
import { queueStatsRoutes } from '../../src/api/routes/queue-stats.ts';
import { queueRoutes } from '../../src/api/routes/queues.ts';
import { reservationRoutes } from '../../src/api/routes/reservations.ts';
import { scheduleRoutes } from '../../src/api/routes/schedules.ts';
import { stepRoutes } from '../../src/api/routes/steps.ts';
import type { NodeService } from '../../src/node/service.ts';
import { HttpDoor } from '../clients/http-door.ts';
import type { LinesParts } from '../clients/lines.ts';
import type { World } from '../world/world.ts';

const moreRoutes = [
  batchRoutes,
  groupRoutes,
  historyRoutes,
  messageRoutes,
  queueRoutes,
  queueStatsRoutes,
  reservationRoutes,
  scheduleRoutes,
  stepRoutes,
];

/**
 * The doors of a world's nodes, with all routes that the client calls, but for secrets.
 * @param onBug is called with an exception in a route.
 */
export function doorsOf(world: World, onBug: (error: unknown) => void): LinesParts['doorOf'] {
  const doors = new WeakMap<NodeService, HttpDoor>();
  const httpOf = (service: NodeService): HttpDoor => {
    const door =
      doors.get(service) ??
      new HttpDoor(service, [
        ...moreRoutes.flatMap((routesOf) => routesOf(service)),
        ...nodeRoutes(service, () => ({}), { host: 'simulated', hasOpenMetrics: false }),
      ]);
    doors.set(service, door);
    return door;
  };
  const failed = (error: unknown) => {
    onBug(error);
    return { status: 500, text: '' };
  };
  return (node) => {
    const { door } = world.machine(node);
    if (door === undefined) return undefined;
    const { service, timers } = door;
    return { service, timers, http: { answer: (request) => httpOf(service).answer(request).catch(failed) } };
  };
}
