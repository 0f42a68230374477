import { inPath } from '../arguments.ts';
import type { ReadOptions, WriteOptions } from '../types.ts';
import type { Requester } from './requester.ts';

export interface ReservationRequest {
  readonly agent: string;
  /** The present registration when absent. */
  readonly generation?: number | undefined;
  readonly paths: readonly string[];
  /** An hour when absent; four at most. */
  readonly ttlMs?: number | undefined;
  readonly shared?: boolean | undefined;
  readonly why?: string | undefined;
}

export interface ReservationRecord {
  readonly id: string;
  readonly path: string;
  readonly fence: number;
  readonly agent: string;
  readonly shared: boolean;
  readonly until: string;
  readonly why?: string;
}

export interface ReservationAnswer {
  readonly granted: readonly ReservationRecord[];
  /** The wanted patterns that conflict with the pattern `as` of another agent. */
  readonly held: readonly {
    readonly path: string;
    readonly by: string;
    readonly as: string;
    readonly until: string;
    readonly why?: string;
  }[];
}

export const reservationCalls = (via: Requester) => ({
  /** Reserves each pattern that no other agent holds, and renews those that this one has. */
  take: (request: ReservationRequest, options: WriteOptions = {}) =>
    via.send<ReservationAnswer>('POST', '/v1/reservations', request, options),
  list: ({ agent, ...options }: ReadOptions & { readonly agent?: string | undefined } = {}) =>
    via.list<ReservationRecord>('/v1/reservations', options, { agent }),
  release: (id: string, options: WriteOptions = {}) =>
    via.send<{ index: number }>('DELETE', `/v1/reservations/${inPath(id)}`, undefined, options),
});
