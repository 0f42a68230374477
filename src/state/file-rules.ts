import { type Failure, failure } from '../core/errors.ts';
import { isName } from '../core/ids.ts';
import { fileBounds } from './bounds.ts';

export const fileNameRule = 'a name has up to 128 letters, digits and . _ : @ -, and begins with a letter or a digit';

/** Why no attempt can have this file. A client asks before it sends megabytes. */
export function refusalOfFile(name: string, bytes: number): Failure | undefined {
  if (!isName(name)) return failure('invalid_argument', `no file can be named ${JSON.stringify(name)}: ${fileNameRule}`);
  if (bytes <= fileBounds.bytes) return undefined;
  return failure('too_large', `file ${name} has ${bytes} bytes; the limit is ${fileBounds.bytes / 2 ** 20} MiB; compress or split it`);
}
