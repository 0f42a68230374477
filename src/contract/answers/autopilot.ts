import * as z from 'zod';
import { reasons, states } from '../../placement/finding.ts';
import { answerParts } from '../answer-parts.ts';
import { policyFields } from '../requests/autopilot.ts';

const { named } = answerParts;

const exchange = z.object({ old: z.string().describe("the voter's name"), new: z.string().describe("the spare's name") });

export const autopilotAnswer = named(
  'Autopilot',
  z.object({
    ...policyFields,
    state: z.enum(states).describe('stopped: it needs a person to go on'),
    reason: z.enum(reasons),
    detail: z.string(),
    exchange: exchange.nullable().describe('what it does, or would do without that reason'),
    members: z
      .array(
        z.object({
          nodeId: z.string(),
          name: z.string(),
          role: z.enum(['voter', 'spare']),
          region: z.string().nullable(),
          zone: z.string().nullable(),
          missedMs: z.int().describe('for how long it has been silent, or has acknowledged nothing of what it lacks'),
          healthyMs: z.int(),
        }),
      )
      .describe('as the leader has observed them'),
    history: z.array(exchange.extend({ ts: z.number() })).describe('its latest exchanges, oldest first'),
  }),
);
