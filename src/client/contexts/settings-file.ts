import { closeSync, openSync, readSync } from 'node:fs';
import { failure, QuorateError } from '../../core/errors.ts';
import { decoded, EncodingError } from '../../core/text-encoding.ts';

/** Limit of settings, keys and certificates. Chains of epochs and the settings of MCP clients grow with time. */
export const maxSettingsBytes = 64 * 2 ** 20;

/** A fault in the settings that choose a cluster. The command line prints `problem` and `next` in its own form. */
export class SettingsError extends QuorateError {
  readonly problem: string;
  readonly next: string;

  constructor(code: 'invalid_argument' | 'not_found', problem: string, next: string, cause?: unknown) {
    super(failure(code, `${problem}; ${next}`), { cause });
    this.problem = problem;
    this.next = next;
  }
}

/** Reads a file or a pipe. Returns undefined if it is over the limit. @throws the system's error. */
export function settingsBytes(path: string): Buffer | undefined {
  const file = openSync(path, 'r');
  try {
    const pieces: Buffer[] = [];
    for (let length = 0; length <= maxSettingsBytes;) {
      const piece = Buffer.alloc(65_536);
      const read = readSync(file, piece);
      if (read === 0) return Buffer.concat(pieces);
      pieces.push(piece.subarray(0, read));
      length += read;
    }
    return undefined;
  } finally {
    closeSync(file);
  }
}

/** Reads a file in UTF-8, or with a byte-order mark. @throws if it can't be read as text. */
export function settingsText(path: string): string {
  const bytes = settingsBytes(path);
  if (bytes === undefined) throw new Error(`it is larger than the limit of ${maxSettingsBytes / 2 ** 20} MiB`);
  try {
    return decoded(bytes);
  } catch (error) {
    throw error instanceof EncodingError ? new Error(`it ${error.message}; save it as UTF-8`, { cause: error }) : error;
  }
}
