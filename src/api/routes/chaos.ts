import { endedFaultsAnswer } from '../../contract/answers/chaos.ts';
import { faultBody } from '../../contract/requests/chaos.ts';
import { noQuery } from '../../contract/requests/general.ts';
import { failure, QuorateError } from '../../core/errors.ts';
import type { Chaos } from '../faults.ts';
import { route, type Route } from '../route.ts';

export const chaosRoutes = (chaos: Chaos | undefined): Route[] => [
  route({
    method: 'POST',
    path: '/v1/chaos',
    cell: 'own',
    needs: 'admin',
    awaitsReplay: true,
    summary: 'Put a fault on this node, which needs allow-chaos. It lasts while the response is open, and at most forMs',
    isWait: true,
    isStream: true,
    query: noQuery,
    body: faultBody,
    answers: { 200: 'text/plain' },
    handle: async ({ body, by, signal, reply }) => {
      if (chaos?.status.allowed !== true)
        throw new QuorateError(failure('forbidden', 'this node takes no faults: set allow-chaos = true, and restart it'));
      const own = reply();
      const { socket } = own.request.raw;
      const announce = (text: string): Promise<void> => {
        own.hijack();
        // The connection is silent for as long as the fault lasts.
        socket.setTimeout(0);
        own.raw.writeHead(200, { 'content-type': 'text/plain; charset=utf-8', 'cache-control': 'no-store', connection: 'close' });
        return new Promise((resolve) => own.raw.write(`${text}\n`, () => resolve()));
      };
      await chaos.run(body, { by, socket, signal, announce });
      own.raw.end();
      return { body: undefined };
    },
  }),
  route({
    method: 'DELETE',
    path: '/v1/chaos',
    cell: 'own',
    needs: 'admin',
    summary: 'Take back all faults of this node',
    query: noQuery,
    answers: { 200: endedFaultsAnswer },
    handle: () => ({ body: { ended: chaos?.endAll() ?? 0 } }),
  }),
];
