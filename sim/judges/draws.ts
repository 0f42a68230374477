import { defined } from '../../src/core/assert.ts';
import type { Random } from '../../src/core/random.ts';
import { type Health, stepMs } from './fleet-world.ts';

export const pick = <Item>(items: readonly Item[], random: Random): Item => defined(items[random.below(items.length)], 'there is a choice');

export const numbersTo = (count: number): number[] => Array.from({ length: count }, (_, i) => i);

export const drawSound = (random: Random): Health => ({ latencyMs: stepMs * (2 + random.below(6)), failingPercent: 0 });

/** An agent that fails everything at once. */
export const bad: Health = { latencyMs: stepMs, failingPercent: 100 };

/** Sound, bad, flaky or slow. */
export const drawHealth = (random: Random): Health =>
  pick([drawSound(random), bad, { latencyMs: stepMs, failingPercent: 75 }, { latencyMs: 3000, failingPercent: 0 }], random);
