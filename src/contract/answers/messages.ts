import * as z from 'zod';
import { answerParts } from '../answer-parts.ts';

const { named, count } = answerParts;

export const sentAnswer = named(
  'SentMessage',
  z.object({
    number: count,
    recipients: z.array(z.string()),
    full: z.array(z.string()).optional().describe('agents of the swarm that did not get it, because their mailboxes are full'),
  }),
);
const message = named(
  'Message',
  z.object({ number: count, from: z.string(), text: z.string(), task: z.string().optional(), at: z.iso.datetime() }),
);

export const mailboxAnswer = z.object({
  items: z.array(message),
  unread: z.int(),
  dropped: z.int().describe('messages that have expired, or found the mailbox full, since the agent last marked any as read'),
});
