import type { Socket } from 'node:net';
import type * as z from 'zod';
import type { faultBody } from '../contract/requests/chaos.ts';
import type { Interruption } from '../node/service.ts';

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
