import { type Strategy, usedPart } from './strategy.ts';

/** The agent that holds the fewest tasks for its concurrency. */
export const leastUsed: Strategy = { order: usedPart };
