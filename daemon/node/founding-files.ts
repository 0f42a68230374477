import { join } from 'node:path';
import { writeDurably } from '../../src/storage/files.ts';

/** File that `cluster init` and `up` leave in a data directory, and the first start deletes. */
export const unusedFile = 'unused';

/**
 * File in a data directory that says that the cluster may have members besides its founders. A founder without a log
 * then founds nothing, unless it has `unusedFile` too. The file's text, if it has one, is the advice for the operator.
 */
export const awaitMembersFile = 'await-members';

export const markUnused = (dataDir: string): Promise<void> =>
  writeDurably(join(dataDir, unusedFile), 'This node has never run. Never put this file on a later disk of it.\n', 0o644);
