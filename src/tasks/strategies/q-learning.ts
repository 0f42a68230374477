import { textHash } from '../text-hash.ts';
import { type Strategy, usedPart, usedPartAfter } from './strategy.ts';

/** By the Q-value of agent and type, and one choice in ten at random (epsilon-greedy), drawn from a hash. */
export const qLearning: Strategy = {
  order: usedPart,
  learns: true,
  score(candidate, { id, type, attempt }, { learning }) {
    const agent = candidate.agent.id;
    if (textHash(`${id} ${attempt}`) % 10 === 0) return textHash(`${id} ${attempt} ${agent}`);
    return usedPartAfter(candidate) * learning.of(agent, type).q;
  },
};
