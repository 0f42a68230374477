import * as z from 'zod';
import { answerParts } from '../answer-parts.ts';

const { index, text, ms, node, named, listOf, pageOf } = answerParts;

export const decisionsAnswer = pageOf(
  named(
    'Decision',
    z.object({
      proposal: text,
      kind: text,
      subject: text,
      payloadDigest: text,
      epoch: z.int(),
      proposer: z.int(),
      proposerSeq: z.int(),
      index,
      ts: ms,
    }),
  ),
);

export const badGuardsAnswer = listOf(z.object({ leader: node, term: z.int(), index, detail: text, seenMs: ms }));

export const epochAnswer = named(
  'Epoch',
  z.object({
    format: z.literal('quorate-epochs/1'),
    cluster: text,
    epoch: z.int(),
    members: z.array(text),
    guarded: z.boolean(),
    links: z.array(z.object({ configuration: text, certificate: text.nullable() })),
  }),
);
