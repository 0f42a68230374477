import { hash } from 'node:crypto';
import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { SetupError } from '../../process/setup-error.ts';
import { isThere } from '../../storage/files.ts';
import { RemoteDownError } from './remote.ts';
import type { Repository } from './repository.ts';

/** A remote that has taken pushes from this checkout doesn't answer, as at a boot before the network is up. */
export class RemoteAwayError extends SetupError {}

/** Runs the trial of a push, and remembers its success. @throws RemoteAwayError if it has succeeded before. */
export async function tryRemote({ recordsFolder, name }: Repository, trial: () => Promise<void>): Promise<void> {
  const record = join(recordsFolder, `.remote-${hash('sha256', name).slice(0, 16)}`);
  try {
    await trial();
  } catch (error) {
    if (!(error instanceof RemoteDownError) || !(await isThere(record))) throw error;
    throw new RemoteAwayError(`the remote ${name} doesn't answer: ${error.message}`, 'check the network');
  }
  // Without the record, a later start only fails sooner.
  await writeFile(record, '').catch(() => {});
}
