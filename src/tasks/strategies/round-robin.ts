import type { Strategy } from './strategy.ts';

/** Each in turn: an agent that stays free gets a task before any other gets two. */
export const roundRobin: Strategy = { order: ({ given }) => given.turn, takesTurns: true };
