import { configure, type FileEntry, Reader, ZipReader } from '@zip.js/zip.js/lib/zip-core-native.js';
import { limitBytes, limitCount, workbookBounds, WorkbookFlaw } from './flaws.ts';

configure({ useWebWorkers: false, chunkSize: 2 ** 14 });

export interface ArchiveBytes {
  readonly size: number;
  readonly read: (position: number, length: number) => Promise<Uint8Array>;
}

class BytesReader extends Reader<ArchiveBytes> {
  readonly #bytes: ArchiveBytes;
  /** The failure of a read, such as Ctrl-C. It says nothing about the archive. */
  failure: unknown;

  constructor(bytes: ArchiveBytes) {
    super(bytes);
    this.#bytes = bytes;
    this.size = bytes.size;
  }

  override readUint8Array(position: number, length: number): Promise<Uint8Array> {
    if (position < 0 || position >= this.size) return Promise.resolve(new Uint8Array());
    return this.#bytes.read(position, Math.min(length, this.size - position)).catch((error: unknown) => {
      this.failure = error;
      throw error;
    });
  }
}

/** The ZIP archive of a workbook. It unpacks a part no faster than the part is read, and checks its size and CRC. */
export class WorkbookArchive {
  readonly #reader: BytesReader;
  readonly #parts = new Map<string, FileEntry>();
  /** The unpacked bytes of all parts that were asked for. Many sheets may name one part, so each request counts. */
  #requestedBytes = 0;

  private constructor(bytes: ArchiveBytes) {
    this.#reader = new BytesReader(bytes);
  }

  static async open(bytes: ArchiveBytes): Promise<WorkbookArchive> {
    limitBytes(bytes.size, workbookBounds.fileBytes, 'the file');
    const archive = new WorkbookArchive(bytes);
    let count = 0;
    try {
      for await (const entry of new ZipReader(archive.#reader).getEntriesGenerator()) {
        limitCount(++count, workbookBounds.parts, 'files in its archive');
        if (entry.encrypted) throw new WorkbookFlaw('encrypted', 'its archive has a password');
        if (!entry.directory) archive.#parts.set(keyOf(entry.filename), entry);
      }
    } catch (error) {
      throw archive.#explained(error, 'its ZIP archive is cut off or unreadable');
    }
    return archive;
  }

  has(path: string): boolean {
    return this.#parts.has(keyOf(path));
  }

  /** A part with its unpacked size and its text. @throws WorkbookFlaw if it is missing or exceeds a limit. */
  part(path: string, maxBytes = workbookBounds.otherBytes): WorkbookPart {
    const entry = this.#parts.get(keyOf(path));
    if (entry === undefined) throw new WorkbookFlaw('damaged', `its part ${path} is missing`);
    const { uncompressedSize: size, compressedSize } = entry;
    limitBytes(size, maxBytes, `unpacked, its part ${path}`);
    if (size > workbookBounds.otherBytes)
      limitCount(size / compressedSize, workbookBounds.ratio, `unpacked bytes for each packed byte of ${path}`);
    const { totalBytes, spareBytes, ratio } = workbookBounds;
    this.#requestedBytes += size;
    limitBytes(this.#requestedBytes, Math.min(totalBytes, spareBytes + ratio * this.#reader.size), 'unpacked, the whole file');
    return { path, size, texts: () => this.#textsOf(entry) };
  }

  async *#textsOf(entry: FileEntry): AsyncGenerator<string> {
    const { readable, writable } = new TransformStream<Uint8Array, Uint8Array>();
    const pieces = readable.getReader();
    const decoder = new TextDecoder('UTF-8', { fatal: true });
    const stop = (): Promise<void> => pieces.cancel().catch(() => {});
    const unpacked = entry.getData(writable, { checkCrc32: true });
    // After an early failure, nothing else would end the stream.
    unpacked.catch(stop);
    try {
      for (let size = 0, piece = await pieces.read(); !piece.done; piece = await pieces.read()) {
        if ((size += piece.value.length) > entry.uncompressedSize) throw new RangeError('it exceeds its declared size');
        yield decoder.decode(piece.value, { stream: true });
      }
      await unpacked;
    } catch (error) {
      throw this.#explained(error, `its part ${entry.filename} can't be unpacked`);
    } finally {
      await stop();
    }
  }

  #explained(error: unknown, why: string): unknown {
    return this.#reader.failure ?? (error instanceof WorkbookFlaw ? error : new WorkbookFlaw('damaged', why));
  }
}

export interface WorkbookPart {
  readonly path: string;
  readonly size: number;
  readonly texts: () => AsyncIterable<string>;
}

/** The names of parts ignore case, and some programs write them with backslashes. */
const keyOf = (path: string): string => path.replaceAll('\\', '/').replace(/^\//, '').toLowerCase();
