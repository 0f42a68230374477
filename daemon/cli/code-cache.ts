import { isAscii } from 'node:buffer';
import { randomUUID } from 'node:crypto';
import { readFileSync, renameSync, rmSync, writeFileSync } from 'node:fs';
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

const checksumBytes = 4;
const checksumOf = (code: Uint8Array, sourceSum: number): Buffer => Buffer.from(Uint32Array.of(crc32(code, sourceSum)).buffer);

/**
 * Compiles a script, with V8's code cache in a file beside it. Who can write that file can also change the script.
 * V8 compares only the source's length and may crash on damaged code, so a checksum covers both, and the path,
 * which the code has in its stack traces.
 */
export function cachedScript(url: URL): CachedScript {
  const source = readFileSync(url);
  const path = `${fileURLToPath(url)}.${cachedDataVersionTag()}.cache`;
  const sourceSum = crc32(source, crc32(url.href));
  const cachedData = readCache(path, sourceSum);
  // Node.js keeps a large Latin-1 text outside of the heap.
  const script = new Script(source.toString(isAscii(source) ? 'latin1' : 'utf8'), {
    filename: url.href,
    ...(cachedData && { cachedData }),
  });
  const isCached = script.cachedDataRejected === false;
  return { script, isCached, save: isCached ? () => {} : () => writeCache(path, sourceSum, script) };
}

function readCache(path: string, sourceSum: number): Buffer | undefined {
  try {
    const file = readFileSync(path);
    const code = file.subarray(checksumBytes);
    return checksumOf(code, sourceSum).equals(file.subarray(0, checksumBytes)) ? code : undefined;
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
