import { chmod, readdir, rm } from 'node:fs/promises';
import { join } from 'node:path';
import { codeOf } from '../../core/errors.ts';

/** Like `rm -rf`, but also for the read-only folders that builds leave, such as Go's cache of modules. */
export async function removeFolder(folder: string): Promise<void> {
  await makeWritable(folder).catch((error: unknown) => {
    if (codeOf(error) !== 'ENOENT') throw error;
  });
  await rm(folder, { recursive: true, force: true });
}

/** Files keep their modes, because they may be hard links into a store of packages. */
async function makeWritable(folder: string): Promise<void> {
  // A container may have left a folder of another user, which can still go if it is empty.
  await chmod(folder, 0o700).catch(() => {});
  for (const entry of await readdir(folder, { withFileTypes: true })) if (entry.isDirectory()) await makeWritable(join(folder, entry.name));
}
