import { codeOf, messageOf } from '../../src/core/errors.ts';
import { loadIdentity } from '../../src/index.ts';
import { CliError, exitCodes } from '../cli/errors.ts';
import { readSettings } from '../cli/user-file.ts';

export const deniedCodes: ReadonlySet<string> = new Set(['EACCES', 'EPERM']);
export const asOwner = 'run this as the user that owns the data directory and all files in it';

/** Reads the private key of a node. @throws CliError if it can't be read or is damaged. */
export async function readKey(path: string): Promise<Uint8Array> {
  try {
    const key = Buffer.from(await readSettings(path), 'base64');
    loadIdentity(key);
    return key;
  } catch (error) {
    const next = deniedCodes.has(codeOf(error))
      ? asOwner
      : 'restore the key from a copy (docs/operations.md, "Replace a disk"); without it, the node can only join again, with an empty directory';
    throw new CliError(exitCodes.error, `the node's key ${path} can't be read: ${messageOf(error)}`, next, { cause: error });
  }
}
