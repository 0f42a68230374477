import { readdir, readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { concatBytes, emptyBytes } from '../core/bytes.ts';
import { codeOf } from '../core/errors.ts';
import { readWithRetries, readPastCache, writeAgain } from './files.ts';
import { Damage } from './storage-error.ts';

// LevelDB trusts its tables: after a flipped byte in an index it reads outside of blocks and aborts the whole process.
// So the tables are checked before LevelDB opens them, with its own checksums. Formats: LevelDB's doc/table_format.md,
// doc/log_format.md and db/version_edit.cc.

const footerBytes = 48;
export const blockTrailerBytes = 5;
const compressedType = 1;
const tableMagic = [0x57, 0xfb, 0x80, 0x8b, 0x24, 0x75, 0x47, 0xdb];

/** Called after each part of a check with its size. Resolves when the check may go on. */
type Rest = (bytes: number) => Promise<void>;

/**
 * Checks every block of every table that the database in `path` uses. LevelDB deletes the others, which a crash left
 * unfinished. Reports nothing if the list of tables can't be read, because LevelDB checks that list itself.
 *
 * @throws Damage
 */
export async function checkTables(path: string, read: (path: string) => Promise<Uint8Array> = readFile, rest?: Rest): Promise<void> {
  for (const [number, size] of (await filesInUse(path)).tables) {
    const name = fileName(number, 'ldb');
    const bytes = await unlessGone(() => readWithRetries(`the file db/${name}`, () => read(join(path, name))));
    if (bytes === undefined) {
      // A running database merges tables.
      if (!(await filesInUse(path)).tables.has(number)) continue;
      throw new Damage(`the file db/${name} is missing`);
    }
    const { blocks = [], found } = blocksOf(bytes);
    if (found !== undefined) throw new Damage(`the file db/${name} has ${found}`);
    if (bytes.length !== size) throw new Damage(`the file db/${name} has ${bytes.length} bytes instead of ${size}`);
    for (const block of blocks) {
      if (!isWhole(bytes, block)) throw new Damage(`the file db/${name} has a damaged block at byte ${block.offset}`);
      await rest?.(block.size);
    }
  }
}

/**
 * Checks that the list of files of a closed database has not lost its end. LevelDB would take that for a torn write,
 * and delete the tables that were listed there. It deletes a log only after the list names the next one.
 *
 * @throws Damage
 */
export async function checkList(path: string, files: readonly string[]): Promise<void> {
  const { tables, log } = await filesInUse(path);
  if (log === 0 || files.includes(fileName(log, 'log'))) return;
  const unlisted = files.find((name) => name.endsWith('.ldb') && !tables.has(Number.parseInt(name, 10)));
  if (unlisted !== undefined) throw new Damage(`the list of files in db lacks ${unlisted}`);
}

const fileName = (number: number, extension: string): string => `${String(number).padStart(6, '0')}.${extension}`;

/**
 * Checks the files of a database that is open, as they are on the disk. If the system's cache still has what the disk
 * has lost, writes it to the disk again. A restart would read the cache too, and repair nothing.
 *
 * @returns the damage that was repaired in this way
 * @throws Damage
 */
export async function checkOpenDatabase(path: string, rest: Rest): Promise<Damage | undefined> {
  try {
    await checkFiles(path, readPastCache, rest);
    return undefined;
  } catch (error) {
    if (!(error instanceof Damage)) throw error;
    await checkFiles(path, readFile, rest);
    // If this fails, the last check finds the damage again.
    for (const name of await readdir(path)) if (isData(name)) await writeAgain(join(path, name)).catch(() => {});
    await checkFiles(path, readPastCache, rest);
    return error;
  }
}

const isLog = (name: string): boolean => /^MANIFEST-|\.log$/.test(name);
const isData = (name: string): boolean => isLog(name) || name.endsWith('.ldb');

async function checkFiles(path: string, read: (path: string) => Promise<Uint8Array>, rest: Rest): Promise<void> {
  const { log } = await filesInUse(path);
  const names = (await unlessGone(() => readdir(path))) ?? [];
  for (const name of names.filter(isLog)) {
    const bytes = await unlessGone(() => readWithRetries(`the file db/${name}`, () => read(join(path, name))));
    try {
      for (const record of logRecords(bytes ?? emptyBytes)) await rest(record.length);
    } catch (error) {
      throw error instanceof RangeError ? new Damage(`the file db/${name} has ${error.message}`) : error;
    }
  }
  if (log === 0) throw new Damage('the list of files in db is missing');
  // A running database deletes a log after the list names the next one.
  if (!names.includes(fileName(log, 'log')) && (await filesInUse(path)).log === log)
    throw new Damage(`the file db/${fileName(log, 'log')} is missing`);
  await checkTables(path, read, rest);
}

async function unlessGone<T>(read: () => Promise<T>): Promise<T | undefined> {
  try {
    return await read();
  } catch (error) {
    if (codeOf(error) === 'ENOENT') return undefined;
    throw error;
  }
}

/** The blocks of a table file, or the fault that prevents finding them. */
export function blocksOf(bytes: Uint8Array): { readonly blocks?: readonly BlockHandle[]; readonly found?: string } {
  const footer = bytes.subarray(-footerBytes);
  if (footer.length < footerBytes || tableMagic.some((byte, i) => footer[footerBytes - 8 + i] !== byte)) return { found: 'no footer' };
  try {
    const reader = new Varints(footer);
    const meta = handle(reader);
    const index = handle(reader);
    if (!isWhole(bytes, meta) || !isWhole(bytes, index)) return { found: 'a damaged index' };
    return { blocks: [...blockRecords(content(bytes, index))].map(({ value }) => handle(new Varints(value))) };
  } catch (error) {
    if (error instanceof RangeError) return { found: 'a damaged index' };
    throw error;
  }
}

export interface BlockHandle {
  readonly offset: number;
  readonly size: number;
}

const handle = (r: Varints): BlockHandle => ({ offset: r.next(), size: r.next() });

/** True if the checksum after the block is right. It covers the block and its type, and is masked. */
export function isWhole(bytes: Uint8Array, { offset, size }: BlockHandle): boolean {
  if (offset + size + blockTrailerBytes > bytes.length) return false;
  const checksum = new DataView(bytes.buffer, bytes.byteOffset + offset + size + 1, 4).getUint32(0, true);
  return maskedChecksum(bytes.subarray(offset, offset + size + 1)) === checksum;
}

const maskedChecksum = (bytes: Uint8Array): number => masked(crc32c(bytes));

/** A checksum as LevelDB stores it. */
export const masked = (crc: number): number => (((crc >>> 15) | (crc << 17)) + 0xa282_ead8) >>> 0;

/**
 * The content of an intact block. This store doesn't compress, but another program that opened the database may have.
 */
export function content(bytes: Uint8Array, { offset, size }: BlockHandle): Uint8Array {
  const block = bytes.subarray(offset, offset + size);
  return bytes[offset + size] === compressedType ? unsnappy(block) : block;
}

/** Decodes Snappy's raw format: the length, then literals and copies of earlier bytes. */
function unsnappy(bytes: Uint8Array): Uint8Array {
  const reader = new Varints(bytes);
  const plain = new Uint8Array(reader.next());
  for (let at = 0; !reader.isAtEnd;) {
    const tag = reader.little(1);
    const high = tag >>> 2;
    let length = high + 1;
    let distance = 0;
    switch (tag & 3) {
      case 0: // a literal
        if (high >= 60) length = reader.little(high - 59) + 1;
        plain.set(reader.take(length), at);
        at += length;
        continue;
      case 1: // a near copy
        length = 4 + (high & 7);
        distance = ((high >>> 3) << 8) | reader.little(1);
        break;
      default: // a far copy
        distance = reader.little((tag & 3) === 2 ? 2 : 4);
    }
    // Byte by byte, because a copy may overlap its own output.
    for (const end = at + length; at < end; at++) plain[at] = plain[at - distance] ?? 0;
  }
  return plain;
}

/** The records of a block. It has keys with shared prefixes, each with its value, then the restart points. */
export function* blockRecords(block: Uint8Array): Generator<{ readonly key: Uint8Array; readonly value: Uint8Array }> {
  const restarts = new DataView(block.buffer, block.byteOffset, block.byteLength).getUint32(block.length - 4, true);
  const end = block.length - 4 * (restarts + 1);
  if (end < 0) throw new RangeError('a block of nothing but restart points');
  const reader = new Varints(block.subarray(0, end));
  for (let key: Uint8Array = new Uint8Array(0); !reader.isAtEnd;) {
    const shared = reader.next();
    const keyBytes = reader.next();
    const valueBytes = reader.next();
    key = concatBytes([key.subarray(0, shared), reader.take(keyBytes)]);
    yield { key, value: reader.take(valueBytes) };
  }
}

/** The sizes of the tables by their numbers, and the number of the oldest log that is needed; 0 for none. */
interface FileList {
  readonly tables: Map<number, number>;
  log: number;
}

/** The newest MANIFEST, LevelDB's list of files. Empty if it can't be read. */
async function filesInUse(path: string): Promise<FileList> {
  const live: FileList = { tables: new Map(), log: 0 };
  try {
    const current = (await readFile(join(path, 'CURRENT'), 'utf8')).trimEnd();
    if (!/^MANIFEST-\d+$/.test(current)) return live;
    for (const edit of logRecords(await readFile(join(path, current)))) applyEdit(edit, live);
    return live;
  } catch (error) {
    // These say nothing about the files.
    if (['EMFILE', 'ENFILE', 'ENOMEM'].includes(codeOf(error))) throw error;
    return { tables: new Map(), log: 0 };
  }
}

export const logBlockBytes = 32 * 1024;
export const logHeaderBytes = 7;

/**
 * The records of a file in LevelDB's log format: fragments within blocks, each with checksum, length and type (full,
 * first, middle, last). Throws RangeError on a damaged one.
 */
function* logRecords(bytes: Uint8Array): Generator<Uint8Array> {
  const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.byteLength);
  let fragments: Uint8Array[] = [];
  for (let at = 0; at + logHeaderBytes <= bytes.length;) {
    const left = logBlockBytes - (at % logBlockBytes);
    if (left < logHeaderBytes) {
      at += left;
      continue;
    }
    const length = view.getUint16(at + 4, true);
    if (length > left - logHeaderBytes) throw new RangeError(`a damaged record at byte ${at}`);
    const type = view.getUint8(at + 6);
    at += logHeaderBytes;
    // Torn by a crash, or not written yet: LevelDB ignores it too.
    if (at + length > bytes.length) return;
    const checksum = view.getUint32(at - logHeaderBytes, true);
    if (maskedChecksum(bytes.subarray(at - 1, at + length)) !== checksum) throw new RangeError(`a damaged record at byte ${at}`);
    fragments.push(bytes.subarray(at, at + length));
    at += length;
    if (type === 2 || type === 3) continue;
    yield Buffer.concat(fragments);
    fragments = [];
  }
}

/** Applies a change of the list of files, which consists of tagged fields. */
function applyEdit(edit: Uint8Array, live: FileList): void {
  const reader = new Varints(edit);
  while (!reader.isAtEnd) {
    const tag = reader.next();
    switch (tag) {
      case 1: // comparator
        reader.skip(reader.next());
        break;
      case 2: // log number
        live.log = reader.next();
        break;
      case 3: // next file number
      case 4: // last sequence
      case 9: // previous log number
        reader.next();
        break;
      case 5: // compaction pointer: level, key
        reader.next();
        reader.skip(reader.next());
        break;
      case 6: // deleted file: level, number
        reader.next();
        live.tables.delete(reader.next());
        break;
      case 7: // new file: level, number, size, smallest and largest key
        reader.next();
        live.tables.set(reader.next(), reader.next());
        reader.skip(reader.next());
        reader.skip(reader.next());
        break;
      default:
        throw new RangeError(`there is no field ${tag}`);
    }
  }
}

/**
 * Reads LevelDB's varints (seven bits a byte, lowest first) and the bytes between them. Throws RangeError on a number
 * beyond the end.
 */
export class Varints {
  readonly #bytes: Uint8Array;
  #at = 0;

  constructor(bytes: Uint8Array) {
    this.#bytes = bytes;
  }

  get isAtEnd(): boolean {
    return this.#at >= this.#bytes.length;
  }

  next(): number {
    let value = 0;
    for (let factor = 1; ; factor *= 128) {
      const byte = this.#bytes[this.#at++];
      if (byte === undefined || factor > 2 ** 49) throw new RangeError('a number ends early');
      value += (byte & 0x7f) * factor;
      if (byte < 0x80) return value;
    }
  }

  /** A little-endian number of `width` bytes. */
  little(width: number): number {
    return this.take(width).reduceRight((value, byte) => value * 256 + byte, 0);
  }

  take(length: number): Uint8Array {
    this.skip(length);
    return this.#bytes.subarray(this.#at - length, this.#at);
  }

  skip(length: number): void {
    this.#at += length;
  }
}

/** Eight tables, so that eight bytes are looked up independently of each other ("slicing by 8"). */
const tables = makeTables();
const table = (n: number): Uint32Array => tables.subarray(256 * n, 256 * (n + 1));
const t0 = table(0);
const t1 = table(1);
const t2 = table(2);
const t3 = table(3);
const t4 = table(4);
const t5 = table(5);
const t6 = table(6);
const t7 = table(7);

function makeTables(): Uint32Array {
  const all = new Uint32Array(8 * 256);
  for (let byte = 0; byte < 256; byte++) {
    let crc = byte;
    for (let bit = 0; bit < 8; bit++) crc = (crc >>> 1) ^ (crc & 1 ? 0x82f6_3b78 : 0);
    all[byte] = crc;
  }
  for (let i = 256; i < all.length; i++) {
    const crc = all[i - 256] ?? 0;
    all[i] = (crc >>> 8) ^ (all[crc & 0xff] ?? 0);
  }
  return all;
}

/** CRC-32C (Castagnoli), which protects LevelDB's files. zlib has only the other polynomial. */
export function crc32c(bytes: Uint8Array, before = 0): number {
  const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.byteLength);
  let crc = before ^ 0xffff_ffff;
  let at = 0;
  for (const end = bytes.length - 7; at < end; at += 8) {
    const low = crc ^ view.getUint32(at, true);
    const high = view.getUint32(at + 4, true);
    crc =
      (t7[low & 0xff] ?? 0) ^
      (t6[(low >>> 8) & 0xff] ?? 0) ^
      (t5[(low >>> 16) & 0xff] ?? 0) ^
      (t4[low >>> 24] ?? 0) ^
      (t3[high & 0xff] ?? 0) ^
      (t2[(high >>> 8) & 0xff] ?? 0) ^
      (t1[(high >>> 16) & 0xff] ?? 0) ^
      (t0[high >>> 24] ?? 0);
  }
  for (; at < bytes.length; at++) crc = (crc >>> 8) ^ (t0[(crc ^ view.getUint8(at)) & 0xff] ?? 0);
  return (crc ^ 0xffff_ffff) >>> 0;
}
