import * as z from 'zod';
import { notifierLimits, receiverKinds } from '../state/notifier.ts';
import { answerParts } from './answer-parts.ts';
import { httpUrl } from './url.ts';

const { text, ms, date } = answerParts;

const hasTopic = (url: string): boolean => URL.canParse(url) && /\/[\w-]{1,64}\/?$/.test(new URL(url).pathname);

export const notifierBody = z
  .strictObject({
    kind: z.enum(receiverKinds),
    url: httpUrl,
    secret: z.base64().min(24).max(notifierLimits.secretLength).optional().describe("the key of a webhook's signature v1"),
    stalledAfterMs: z.int().min(notifierLimits.minStallMs).max(notifierLimits.maxStallMs).default(300_000),
    test: z.boolean().default(false).describe('send a test message'),
  })
  .refine(({ kind, url }) => kind !== 'ntfy' || hasTopic(url), {
    path: ['url'],
    error: 'must end with a topic, as in https://ntfy.sh/TOPIC',
  })
  .refine(({ kind, secret }) => kind === 'webhook' || secret === undefined, { path: ['secret'], error: 'is only for a webhook' });

export const notifierAnswer = z.object({
  state: z.enum(['off', 'untried', 'working', 'failing']).describe('by the last try since the setup'),
  kind: z.enum(receiverKinds).optional(),
  origin: text.optional().describe('the URL without its credentials, path and query'),
  stalledAfterMs: ms.optional(),
  deliveredAt: date.optional().describe('when the receiver last accepted a message'),
  failure: text.optional(),
});
