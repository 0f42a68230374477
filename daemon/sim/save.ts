import { writeFile } from 'node:fs/promises';
import { messageOf } from '../../src/core/errors.ts';
import { CliError, exitCodes } from '../cli/errors.ts';

/** Writes a file that a flag has named. @throws CliError */
export async function save(path: string, text: string): Promise<void> {
  try {
    await writeFile(path, text);
  } catch (error) {
    throw new CliError(exitCodes.error, `the file can't be written to ${path}: ${messageOf(error)}`, 'name a file in a folder that exists');
  }
}
