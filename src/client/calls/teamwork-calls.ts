import { inPath } from '../arguments.ts';
import type { CallOptions, ReadOptions, WriteOptions } from '../types.ts';
import type { HttpCalls } from './work-calls.ts';

// The client's calls about messages and reservations. docs/guide/work.md describes their fields.

export interface NewMessage {
  readonly to: { readonly agent: string } | { readonly swarm: string };
  readonly text: string;
  /** The agent that speaks. With a token, it must be one that this token has registered. */
  readonly from?: string | undefined;
  /** The task that it is about. */
  readonly task?: string | undefined;
}

export interface MessageRecord {
  readonly number: number;
  readonly from: string;
  readonly text: string;
  readonly task?: string;
  readonly at: string;
}

export interface MailboxRecord {
  /** Oldest first. */
  readonly items: readonly MessageRecord[];
  readonly unread: number;
  /** Messages that were dropped since the agent last marked any as read. */
  readonly dropped: number;
}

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

const mailboxOf = (agent: string): string => `/v1/agents/${inPath(agent)}/messages`;

export const messageCalls = ({ send, get }: HttpCalls) => ({
  /** The message waits in the log until each recipient has read it. */
  send: ({ to, ...message }: NewMessage, options: WriteOptions = {}) => {
    const path = 'agent' in to ? mailboxOf(to.agent) : `/v1/swarms/${inPath(to.swarm)}/messages`;
    return send<{ number: number; recipients: string[] }>('POST', path, message, options);
  },
  /** The unread messages. They stay until `read` is called. */
  list: (agent: string, { limit, ...options }: ReadOptions & { readonly limit?: number | undefined } = {}) =>
    get<MailboxRecord>(mailboxOf(agent), options, { limit }),
  /** Removes the messages up to this number. */
  read: (agent: string, upTo: number, options: WriteOptions = {}) =>
    send<{ index: number }>('POST', `${mailboxOf(agent)}/read`, { upTo }, options),
});

export const reservationCalls = ({ send, list }: HttpCalls) => ({
  /** Reserves each pattern that no other agent holds, and renews those that this one has. */
  take: (request: ReservationRequest, options: WriteOptions = {}) => send<ReservationAnswer>('POST', '/v1/reservations', request, options),
  list: ({ agent, ...options }: ReadOptions & { readonly agent?: string | undefined } = {}) =>
    list<ReservationRecord>('/v1/reservations', options, { agent }),
  release: (id: string, options: CallOptions = {}) =>
    send<{ index: number }>('DELETE', `/v1/reservations/${inPath(id)}`, undefined, options),
});
