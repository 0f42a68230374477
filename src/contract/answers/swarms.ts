import * as z from 'zod';
import { answerParts } from '../answer-parts.ts';

const { text, named, pageOf } = answerParts;

export const swarmsAnswer = pageOf(named('Swarm', z.object({ name: text, agents: z.int(), up: z.int() })));
export const broadcastAnswer = z.object({ delivered: z.int(), reachable: z.int() });
