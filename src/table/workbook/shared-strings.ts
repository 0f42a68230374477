import type { WorkbookPart } from './archive.ts';
import { limitCount, workbookBounds } from './flaws.ts';
import { isShownText, readXml, withoutCellEscapes } from './xml.ts';

/** Returns the text to which a cell refers by number. */
export type SharedStrings = (index: number) => string | undefined;

/** Keeps the texts of a workbook as UTF-8 outside the heap, where they take no more room than in their XML. */
export async function readSharedStrings(part: WorkbookPart): Promise<SharedStrings> {
  const encoder = new TextEncoder();
  const decoder = new TextDecoder('UTF-8', { ignoreBOM: true });
  const bytes = new Uint8Array(part.size);
  const ends = new Uint32Array(Math.ceil(part.size / '<si/>'.length));
  let count = 0;
  let size = 0;
  let item = '';
  await readXml(part, {
    close(name, text, parent) {
      if (isShownText(name, parent))
        limitCount((item += withoutCellEscapes(text)).length, workbookBounds.rowLength, 'characters in a cell');
      if (name !== 'si') return;
      size += encoder.encodeInto(item, bytes.subarray(size)).written;
      ends[count++] = size;
      item = '';
    },
  });
  return (index) =>
    Number.isInteger(index) && index >= 0 && index < count ? decoder.decode(bytes.subarray(ends[index - 1] ?? 0, ends[index])) : undefined;
}
