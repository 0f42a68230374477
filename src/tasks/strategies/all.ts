import { adaptive } from './adaptive.ts';
import { learned } from './learned.ts';
import { leastConnections } from './least-connections.ts';
import { leastUsed } from './least-used.ts';
import { loadAware } from './load-aware.ts';
import { qLearning } from './q-learning.ts';
import { roundRobin } from './round-robin.ts';
import { byWeight } from './weighted.ts';

/** A new strategy is a file and a line here. Its name is part of the log, so it needs a new state version. */
export const strategies = {
  'round-robin': roundRobin,
  weighted: byWeight,
  'least-connections': leastConnections,
  'least-used': leastUsed,
  'load-aware': loadAware,
  adaptive,
  learned,
  'q-learning': qLearning,
};

export type StrategyName = keyof typeof strategies;

export const strategyNames = Object.keys(strategies).filter((name): name is StrategyName => name in strategies);
