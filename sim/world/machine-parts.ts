import type { NodeId } from '../../src/core/ids.ts';
import type { Random, SeededRandom } from '../../src/core/random.ts';
import type { SimulatedDisk } from '../storage/simulated-disk.ts';
import type { Build } from './build.ts';
import type { NodeSettings } from './node-process.ts';

export interface MachineParts {
  readonly index: number;
  readonly id: NodeId;
  readonly settings: NodeSettings;
  readonly earlier: Build | undefined;
  readonly disk: SimulatedDisk;
  readonly random: SeededRandom;
  readonly partitionRandom: () => SeededRandom;
  readonly gossipRandom: () => SeededRandom;
  /** Draws how a disk fails. */
  readonly crashRandom: Random;
  /**
   * Draws where a disk is damaged. Depends on the current time, so that a plan with one fault less still hits the same
   * places with the others.
   */
  readonly damageRandom: (how: 'flip' | 'rewrite') => SeededRandom;
}
