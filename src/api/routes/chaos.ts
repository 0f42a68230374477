import type { Socket } from 'node:net';
import * as z from 'zod';
import { failure, QuorateError } from '../../core/errors.ts';
import type { Interruption } from '../../node/service.ts';
import { route, type Route } from '../route.ts';
import { noQuery } from '../schemas.ts';

/** Long enough to watch autopilot replace a voter. */
const forMs = z.int().min(100).max(900_000).describe('the fault ends after this time at the latest');
const peers = z.array(z.string().max(128)).min(1).max(128).optional().describe('names of members; by default all others');

const faultBody = z.discriminatedUnion('kind', [
  z.strictObject({ kind: z.literal('kill'), forMs }),
  z.strictObject({ kind: z.literal('pause'), forMs }),
  z.strictObject({ kind: z.literal('cut'), forMs, peers, direction: z.enum(['both', 'in', 'out']).default('both') }),
  z.strictObject({ kind: z.literal('delay'), forMs, peers, delayMs: z.int().min(1).max(10_000) }),
  z.strictObject({ kind: z.literal('memory'), forMs, megabytes: z.int().min(4).max(65_536) }),
  z.strictObject({ kind: z.literal('processor'), forMs, percent: z.int().min(1).max(95) }),
  z.strictObject({ kind: z.literal('disk'), forMs }),
]);

export type Fault = z.infer<typeof faultBody>;

/** The request that has asked for a fault. The fault ends with its connection. */
export interface FaultRequest {
  readonly by: string | undefined;
  readonly socket: Socket;
  readonly signal: Interruption;
  /** Tells the client that the fault begins. Resolves once that is sent. */
  readonly announce: (text: string) => Promise<void>;
}

/** The faults of a node. They need its process, so the daemon provides them. */
export interface Chaos {
  readonly status: {
    readonly allowed: boolean;
    readonly faults: readonly { readonly kind: string; readonly detail: string; readonly leftMs: number | null }[];
  };
  /** Resolves when the fault has ended. @throws QuorateError, before it announces anything, if it is refused. */
  run(fault: Fault, request: FaultRequest): Promise<void>;
  /** Takes back all faults that requests have begun. Returns their number. */
  endAll(): number;
}

export const chaosRoutes = (chaos: Chaos | undefined): Route[] => [
  route({
    method: 'POST',
    path: '/v1/chaos',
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
    needs: 'admin',
    summary: 'Take back all faults of this node',
    query: noQuery,
    answers: { 200: z.object({ ended: z.int() }) },
    handle: () => ({ body: { ended: chaos?.endAll() ?? 0 } }),
  }),
];
