import type { Strategy } from './strategy.ts';

/** The agent that holds the fewest tasks. */
export const leastConnections: Strategy = { order: ({ load }) => load };
