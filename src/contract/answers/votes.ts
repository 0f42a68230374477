import * as z from 'zod';
import { answerParts } from '../answer-parts.ts';

const { text, int, ms, named, listOf, pageOf } = answerParts;

const state = z.enum(['open', 'decided', 'no_consensus']);
const terms = { kind: text, options: z.array(text), minSupport: int, proposer: text, notAfterMs: ms, n: int, f: int, quorum: int };
const item = { subject: text, payloadDigest: text };

const certificate = named(
  'Certificate',
  z.object({
    format: z.literal('quorate-certificate/1'),
    id: text,
    cluster: text,
    epoch: int,
    ...terms,
    items: z.array(
      z.union([
        z.object({ ...item, result: z.literal('decided'), option: text }),
        z.object({ ...item, result: z.literal('no_consensus'), reason: z.enum(['split', 'expired']) }),
      ]),
    ),
    signers: z.array(text),
    ballots: z.array(z.object({ node: text, choices: z.array(text.nullable()) })),
    certificate: text.describe('the proof in base64; all other fields are derived from it'),
  }),
);

const opened = { id: text, proposal: text, item: int, state, outcome: text.optional() };

export const voteAnswer = named(
  'Vote',
  z.object({
    ...opened,
    ...terms,
    ...item,
    items: int.describe('votes in its bundle'),
    payload: text.optional().describe('while it is open, once it has arrived at this node; nodes keep none afterwards'),
    openedMs: ms.describe('when it was opened in its epoch, by the clock of its proposer'),
    timeoutMs: ms,
    leftMs: ms.optional().describe('while it is open: the time that this node still has for its ballot'),
    task: text.optional().describe('while it is open: the task whose handler waits for it'),
    step: text.optional().describe('the name of that wait'),
    renews: text.optional().describe('the id that it had in an earlier epoch'),
    ballots: z.array(z.object({ node: text, choice: text.nullable() })),
    lateBallot: text.optional().describe("the choice in this node's ballot, if the others decided without it; until the node restarts"),
    certificate: certificate.optional(),
  }),
);

export const votesAnswer = pageOf(voteAnswer);
export const openedVotesAnswer = z.object({
  items: z.array(z.union([z.object(opened), z.object({ code: text, detail: text })])),
  certificates: z.array(certificate),
});

export const evidenceAnswer = listOf(
  named(
    'Evidence',
    z.object({
      format: z.literal('quorate-evidence/1'),
      cluster: text,
      epoch: int,
      kind: text,
      node: text,
      proposal: text,
      detail: text,
      isTransferable: z.boolean().describe('false if only the node that saw it can check it'),
      evidence: text.describe('base64'),
    }),
  ),
);
