import { join } from 'node:path';

/** The place of a damaged store within a store that is a volume. */
export const damagedInVolume = join('store', 'damaged');

/** How to put a damaged store back in place. A volume can't be renamed. */
export const wayBack = (aside: readonly string[]): string =>
  aside.includes(damagedInVolume)
    ? `move all else in store elsewhere, move the files of ${damagedInVolume} into store`
    : `move store elsewhere, rename ${aside.join(' or ')} to store`;

/** File in a data directory with the promotion that has ended its cluster. */
export const supersededFile = 'superseded.json';

/** File that `cluster init` leaves in a data directory, and the first start deletes. */
export const unusedFile = 'unused';
