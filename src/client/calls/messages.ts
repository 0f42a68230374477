import { inPath } from '../arguments.ts';
import type { ReadOptions, WriteOptions } from '../types.ts';
import type { Requester } from './requester.ts';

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
  /** Messages that have expired, or found the mailbox full, since the agent last marked any as read. */
  readonly dropped: number;
}

type MailboxOptions = ReadOptions & { readonly limit?: number | undefined; readonly waitMs?: number | undefined };

const mailboxOf = (agent: string): string => `/v1/agents/${inPath(agent)}/messages`;

export const messageCalls = (via: Requester) => ({
  /** The message waits until each recipient has read it. `full` names the agents of a swarm that had no room for it. */
  send: ({ to, ...message }: NewMessage, options: WriteOptions = {}) => {
    const path = 'agent' in to ? mailboxOf(to.agent) : `/v1/swarms/${inPath(to.swarm)}/messages`;
    return via.send<{ number: number; recipients: string[]; full?: string[] }>('POST', path, message, options);
  },
  /** The unread messages. They stay until `read` is called. With `waitMs`, waits up to a minute for the first. */
  list: (agent: string, { limit, waitMs, ...options }: MailboxOptions = {}) =>
    via.get<MailboxRecord>(mailboxOf(agent), options, { limit }, waitMs),
  /** Removes the messages up to this number. */
  read: (agent: string, upTo: number, options: WriteOptions = {}) =>
    via.send<{ index: number }>('POST', `${mailboxOf(agent)}/read`, { upTo }, options),
});
