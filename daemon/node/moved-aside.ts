import { join } from 'node:path';
import { isThere } from '../../src/storage/files.ts';
import { CliError, exitCodes } from '../cli/errors.ts';

/** The place of a damaged store within a store that is a volume. */
export const damagedInVolume = join('store', 'damaged');

/** How to put a damaged store back in place. A volume can't be renamed. */
export const wayBack = (aside: readonly string[]): string =>
  aside.includes(damagedInVolume)
    ? `move all else in store elsewhere, move the files of ${damagedInVolume} into store`
    : `move store elsewhere, rename ${aside.join(' or ')} to store`;

/** True if a start has ended while it replaced a damaged store. Then `store` lacks files. */
export async function isInRepair(dataDir: string): Promise<boolean> {
  const has = (...names: readonly string[]): Promise<boolean> => isThere(join(dataDir, ...names));
  const hasCopy = (await has('store.repaired')) || (await has('store', 'repaired', 'db'));
  return (await has('store', 'damaged.moving')) || (hasCopy && !(await has('store', 'db')));
}

/** @throws CliError if the repair of the store was interrupted. */
export async function checkInPlace(dataDir: string): Promise<void> {
  if (await isInRepair(dataDir))
    throw new CliError(
      exitCodes.error,
      `the repair of the store in ${dataDir} was interrupted`,
      'start the node once, stop it, and run this again',
    );
}

/** File in a data directory with the promotion that has ended its cluster. */
export const supersededFile = 'superseded.json';
