import * as z from 'zod';
import { scopes } from '../../state/tokens.ts';
import { answerParts } from '../answer-parts.ts';

const { text, ms, listOf } = answerParts;

const rights = {
  id: text.describe('names the token; not secret'),
  scopes: z.array(z.enum(scopes)),
  agents: text.optional(),
  swarm: text.optional(),
  keys: text.optional(),
};
export const clientTokenAnswer = z.object({ ...rights, token: text, ttlMs: ms.optional() });

export const clientTokensAnswer = listOf(
  z.object({
    ...rights,
    creator: text.optional().describe('id of the token that created it, or operator'),
    machine: text.optional().describe('the machine that got it from `quorate up` or `quorate join`'),
    madeOn: text.optional().describe('the machine whose token has created it; `machine revoke` of that machine ends it'),
    expires: z.iso.datetime().optional(),
  }),
);
