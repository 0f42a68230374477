import * as z from 'zod';
import { answerParts } from '../answer-parts.ts';

const { index, text, ms, node, named, listOf } = answerParts;

export const writtenSecretAnswer = z.object({ name: text, version: index });
export const secretsAnswer = listOf(
  named('Secret', z.object({ name: text, version: index, sealed: z.boolean(), problem: text.nullable() })),
);

export const sealKeysAnswer = listOf(named('SealKey', z.object({ node, generation: z.int(), key: text, signature: text }))).extend({
  stateVersion: z.int(),
});

const handedShare = z.object({ node, sealed: text });

export const secretAnswer = z.union([
  z.object({
    name: text,
    version: index,
    after: index,
    value: z.object({
      commits: z.array(text),
      ciphertext: text,
      shares: z.array(z.object({ node, generation: z.int(), sealed: text })),
    }),
    openings: z.array(z.object({ proposal: text, to: text, untilTs: ms, shares: z.array(handedShare) })),
  }),
  z.object({ name: text, value: text, version: index, unlockedUntil: z.iso.datetime() }),
]);
