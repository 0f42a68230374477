import { textHash } from '../text-hash.ts';
import { type Strategy, usedPart, usedPartAfter } from './strategy.ts';

/**
 * By what attempts of this type have cost at each agent. Noise in the size of the uncertainty lets every agent show
 * what it can do (Thompson sampling). It is drawn from a hash, so that a replay decides alike.
 */
export const learned: Strategy = {
  order: usedPart,
  learns: true,
  score(candidate, { id, type, attempt }, { learning }) {
    const { factor, uncertainty } = learning.of(candidate.agent.id, type);
    const noise = normalOf(textHash(`${id} ${attempt} ${candidate.agent.id}`));
    return usedPartAfter(candidate) * factor * Math.max(1 + uncertainty * noise, 1 / 8);
  },
};

/** Nearly normal, with mean 0 and variance 1: the sum of three uniform numbers. */
const normalOf = (hash: number): number =>
  2 * (((hash % 2 ** 16) + (Math.floor(hash / 2 ** 16) % 2 ** 16) + (Math.floor(hash / 2 ** 32) % 2 ** 16)) / 2 ** 16 - 1.5);
