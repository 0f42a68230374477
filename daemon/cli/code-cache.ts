import { isAscii } from 'node:buffer';
import { randomUUID } from 'node:crypto';
import { closeSync, fstatSync, openSync, readSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { fileURLToPath } from 'node:url';
import { cachedDataVersionTag } from 'node:v8';
import { Script } from 'node:vm';
import { crc32 } from 'node:zlib';

export interface CachedScript {
  readonly script: Script;
  /** True if V8 took the compiled code from the cache. */
  readonly isCached: boolean;
  /** Writes the code that V8 has compiled so far, unless the cache was good. A read-only folder gets no cache. */
  readonly save: () => void;
}

/** Half of them are zeros, because V8 copies code that doesn't begin at a multiple of 8 bytes. */
const checksumBytes = 8;
const checksumOf = (code: Uint8Array, sourceSum: number): Buffer => Buffer.from(Uint32Array.of(crc32(code, sourceSum), 0).buffer);

/**
 * Compiles a script, with V8's code cache in a file beside it. Who can write that file can also change the script.
 * V8 compares only the source's length and may crash on damaged code, so a checksum covers both, and the path,
 * which the code has in its stack traces.
 */
export function cachedScript(url: URL): CachedScript {
  const path = `${fileURLToPath(url)}.${cachedDataVersionTag()}.cache`;
  const { text, sourceSum } = lendFile(url, (source) => ({
    // Node.js keeps a large Latin-1 text outside of the heap.
    text: source.toString(isAscii(source) ? 'latin1' : 'utf8'),
    sourceSum: crc32(source, crc32(url.href)),
  }));
  const script = fromCache(text, url, path, sourceSum) ?? new Script(text, { filename: url.href });
  const isCached = script.cachedDataRejected === false;
  return { script, isCached, save: isCached ? () => {} : () => writeCache(path, sourceSum, script) };
}

function fromCache(text: string, url: URL, path: string, sourceSum: number): Script | undefined {
  try {
    return lendFile(path, (file) => {
      const cachedData = file.subarray(checksumBytes);
      const isIntact = checksumOf(cachedData, sourceSum).equals(file.subarray(0, checksumBytes));
      return isIntact ? new Script(text, { filename: url.href, cachedData }) : undefined;
    });
  } catch {
    return undefined;
  }
}

function writeCache(path: string, sourceSum: number, script: Script): void {
  const draft = `${path}.${randomUUID()}`;
  try {
    // Fails early in a read-only folder, because making the cache takes a tenth of a second.
    writeFileSync(draft, '', { flag: 'wx', mode: 0o644 });
  } catch {
    return;
  }
  try {
    const code = script.createCachedData();
    writeFileSync(draft, Buffer.concat([checksumOf(code, sourceSum), code]));
    renameSync(draft, path);
  } catch {
    rmSync(draft, { force: true });
  }
}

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
