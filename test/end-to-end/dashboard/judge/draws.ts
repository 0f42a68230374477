import { defined } from '../../../../src/core/assert.ts';
import { sample, SeededRandom } from '../../../../src/core/random.ts';

/** The choices of one history. */
export class Draws extends SeededRandom {
  pick<T>(items: readonly T[]): T {
    return defined(items[this.below(items.length)], 'there is something to choose from');
  }

  shuffled<T>(items: readonly T[]): T[] {
    return sample(items, items.length, this);
  }
}
