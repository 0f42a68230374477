const mebibyte = 2 ** 20;

/** The limits of a workbook. docs/reference/input.md states them. */
export const workbookBounds = {
  fileBytes: 100 * mebibyte,
  /** Files in the archive. */
  parts: 5000,
  /** Unpacked bytes of a sheet, and the text of all its cells. */
  sheetBytes: 512 * mebibyte,
  /** Unpacked bytes of the shared strings, which stay in memory. */
  stringBytes: 128 * mebibyte,
  /** Unpacked bytes of the styles, and of each other part. */
  otherBytes: 16 * mebibyte,
  /** How far a larger part may be compressed. Tables shrink about tenfold, and a ZIP bomb a thousandfold. */
  ratio: 200,
  /** Unpacked bytes of all parts that are read. A smaller file gets `ratio` times its size, and `spareBytes`. */
  totalBytes: 1024 * mebibyte,
  spareBytes: 32 * mebibyte,
  /** Characters of a row, and of one tag or text of the XML. */
  rowLength: mebibyte,
  depth: 64,
  merges: 100_000,
  formats: 1000,
  // Excel's own limits.
  rows: 1_048_576,
  columns: 16_384,
  styles: 65_536,
  cellLength: 32_767,
};

/** The reason why a workbook can't be read. The reader's caller adds the name of the file and the next step. */
export class WorkbookFlaw extends Error {
  readonly kind: 'damaged' | 'oversized' | 'encrypted' | 'foreign' | 'uncalculated';

  constructor(kind: WorkbookFlaw['kind'], why: string) {
    super(why);
    this.kind = kind;
  }
}

/** @throws WorkbookFlaw if there are too many of `what`. */
export function limitCount(count: number, most: number, what: string): void {
  if (count > most) throw new WorkbookFlaw('oversized', `the limit is ${most} ${what}`);
}

/** @throws WorkbookFlaw if `what` is too large. */
export function limitBytes(bytes: number, most: number, what: string): void {
  if (bytes > most)
    throw new WorkbookFlaw('oversized', `${what} has ${Math.ceil(bytes / mebibyte)} MiB; the limit is ${Math.floor(most / mebibyte)} MiB`);
}
