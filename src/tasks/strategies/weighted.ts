import type { Strategy } from './strategy.ts';

/** In the ratio of the agents' weights. */
export const byWeight: Strategy = { order: ({ given }) => given.share };
