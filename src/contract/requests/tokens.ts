import * as z from 'zod';
import { maxDelayMs, maxKeyLength, maxNameLength } from '../../state/bounds.ts';
import { scopes } from '../../state/tokens.ts';
import { requestParts } from '../request-parts.ts';

const { tag } = requestParts;

/** Also the part of a WebSocket's subprotocol, which has fewer characters than other names. */
const tokenId = z.string().regex(/^[\w.-]{1,64}$/, 'must be 1 to 64 letters, digits and . _ -');

export const clientTokenBody = z
  .strictObject({
    id: tokenId.optional(),
    scopes: z
      .array(z.enum(scopes))
      .min(1)
      .refine((given) => new Set(given).size === given.length, 'names a scope twice'),
    agents: z.string().min(1).max(maxNameLength).optional().describe('names of agents, in which * stands for any text'),
    swarm: tag.optional(),
    keys: z.string().min(1).max(maxKeyLength).optional().describe('prefix of keys'),
    ttlMs: z.number().int().min(1000).max(maxDelayMs).optional(),
  })
  .refine(({ scopes: given, agents, swarm, keys }) => !given.includes('admin') || (agents ?? swarm ?? keys) === undefined, {
    path: ['scopes'],
    error: 'admin is for everything: leave out agents, swarm and keys, or choose other scopes',
  });
export const tokenParams = z.strictObject({ id: tokenId });
export const copiedTokenBody = clientTokenBody.safeExtend({
  hash: z.string().regex(/^[0-9a-f]{64}$/, 'must be a SHA-256 in hexadecimal digits'),
});
