import * as z from 'zod';
import { answerParts } from '../answer-parts.ts';

const { index, named, count } = answerParts;

export const layoutAnswer = named(
  'Layout',
  z.object({
    layout: z.object({ survive: z.enum(['zone', 'region']), voters: z.record(z.string(), count), leaders: z.array(z.string()) }).nullable(),
    version: index.describe('0 for the layout of the genesis, or none'),
    regions: z.array(
      z.object({
        name: z.string().describe('empty for the members without a region'),
        voters: count,
        wanted: count.describe('voters by the layout'),
        spares: count,
        learners: count,
        without: z.object({ voters: count, majority: z.boolean(), certificateQuorum: z.boolean() }).describe('what is left if it is lost'),
      }),
    ),
    problems: z.array(z.string()).describe('how the members break the layout; empty if it is whole'),
  }),
);
