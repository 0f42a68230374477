import { closeSync, fstatSync, openSync, readSync } from 'node:fs';

/**
 * Calls `use` with the bytes of a file, and then returns their memory to the system. `use` must not keep them.
 *
 * A buffer that can be resized has pages of its own. Any other comes from `malloc`. Once glibc has freed one of some
 * megabytes, it keeps twice as much unused memory for each thread (`M_TRIM_THRESHOLD` in mallopt(3)).
 */
export function lendFile<T>(path: string | URL, use: (bytes: Buffer) => T): T {
  const file = openSync(path, 'r');
  try {
    const { size } = fstatSync(file);
    const memory = new ArrayBuffer(size, { maxByteLength: size });
    const bytes = Buffer.from(memory, 0, size);
    let length = 0;
    for (let read = -1; read !== 0 && length < size; length += read) read = readSync(file, bytes, length, size - length, length);
    const result = use(bytes.subarray(0, length));
    memory.resize(0);
    return result;
  } finally {
    closeSync(file);
  }
}
