import { existsSync, mkdtempSync, rmSync, statfsSync } from 'node:fs';
import { rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { Context } from '../cli/context.ts';
import { exitCodes } from '../cli/errors.ts';

export interface BenchFolder {
  readonly directory: string;
  readonly remove: () => Promise<void>;
}

/**
 * Makes a temporary folder for the servers of a measurement. A closed pipe or terminal ends this process at once: then
 * `endServers` is called, and the folder is removed too.
 */
export function benchFolder(endServers: () => void): BenchFolder {
  const directory = mkdtempSync(join(tmpdir(), 'quorate-bench-'));
  const wholly = { recursive: true, force: true, maxRetries: 5 };
  const onExit = (): void => {
    endServers();
    rmSync(directory, wholly);
  };
  // Not `once`: a terminal that closes may send two.
  const onHangup = (): void => process.exit(exitCodes.interrupted);
  process.on('exit', onExit).on('SIGHUP', onHangup);
  return { directory, remove: () => rm(directory, wholly).finally(() => process.off('exit', onExit).off('SIGHUP', onHangup)) };
}

/** Linux's number for the file system tmpfs. */
const tmpfs = 0x01_02_19_94;

/** Many distributions keep `/tmp` in memory. A sync costs nothing there, so the figures aren't those of a disk. */
export function warnOfMemoryFolder({ err }: Pick<Context, 'err'>): void {
  const folder = tmpdir();
  if (existsSync(folder) && statfsSync(folder).type === tmpfs)
    err(`quorate: ${folder} is in memory, so no write of this benchmark reaches a disk; set TMPDIR to a folder on a disk\n`);
}
