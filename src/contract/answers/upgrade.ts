import * as z from 'zod';
import { answerParts } from '../answer-parts.ts';

const { index, text, named } = answerParts;

export const upgradeAnswer = named(
  'Upgrade',
  z.object({
    version: z.int(),
    members: z.array(z.object({ nodeId: text, name: text, knows: z.int(), holds: z.boolean(), hasVoted: z.boolean() })),
  }),
);

const ageMs = z.int().min(0);

export const vitalsAnswer = named(
  'Vitals',
  z.object({
    uptimeMs: ageMs.describe('time since the node had first caught up'),
    slots: z
      .array(
        z.object({
          ageMs,
          requests: z.int(),
          failed: z.int(),
          writes: z.array(z.int()).describe('item i counts the writes that took up to 0.25 * 2^(i/4) ms'),
        }),
      )
      .describe("the clients' requests, 5 s in each item"),
    elections: z.array(z.object({ term: z.int(), ageMs, asked: z.boolean().describe('the former leader handed over') })),
    crashes: z.array(ageMs).describe('time since each start that followed no clean stop'),
    repairedIndex: index.describe('the newest audit after which the node replaced its state; 0 if there is none'),
  }),
);

export const backAnswer = z.object({ done: z.boolean() });
