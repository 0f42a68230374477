import { readFileSync } from 'node:fs';
import { TextReader, Uint8ArrayWriter, ZipWriter } from '@zip.js/zip.js/lib/zip-core-native.js';
import { csvRows } from '../../../src/table/csv-rows.ts';
import { readList } from '../../../src/table/read-list.ts';
import type { LayoutFlags } from '../../../src/table/table-layout.ts';

/** A file that a real program has saved. The README beside it says which. */
export const saved = (name: string): Buffer => readFileSync(new URL(`../../../../test/fixtures/workbooks/${name}`, import.meta.url));

export async function tableIn(bytes: Uint8Array, flags: LayoutFlags = {}) {
  const notes: string[] = [];
  const rows: Record<string, string>[] = [];
  const note = (text: string): void => void notes.push(text);
  const file = {
    name: 'f.xlsx',
    size: bytes.length,
    read: async (at: number, length: number) => new Uint8Array(bytes.subarray(at, at + length)),
  };
  const { columns, formats, payloads, cellsOf } = await readList(file, flags, note, (text) => csvRows(text, flags, note));
  for await (const row of payloads) rows.push(row as Record<string, string>);
  return { columns, formats, rows, notes, cellsOf };
}

export async function zipOf(parts: Readonly<Record<string, string>>, level = 0): Promise<Buffer> {
  const zip = new ZipWriter(new Uint8ArrayWriter(), { level, useWebWorkers: false, useCompressionStream: true, zip64: false });
  for (const [path, text] of Object.entries(parts)) await zip.add(path, new TextReader(text));
  return Buffer.from(await zip.close());
}

/** The smallest workbook that has the header `a`, and this XML below it. */
export const workbookWith = (rows: string, strings = '', level = 0): Promise<Buffer> =>
  zipOf(
    {
      'xl/workbook.xml': '<workbook><sheets><sheet name="S" r:id="1"/></sheets></workbook>',
      'xl/_rels/workbook.xml.rels':
        '<Relationships><Relationship Id="1" Type="/worksheet" Target="s.xml"/><Relationship Id="2" Type="/sharedStrings" Target="/xl/t.xml"/></Relationships>',
      'xl/t.xml': `<sst>${strings}</sst>`,
      'xl/s.xml': `<worksheet><sheetData><row><c t="str"><v>a</v></c></row>${rows}</sheetData></worksheet>`,
    },
    level,
  );

/** The styles of `sheetOf`, by their numbers. */
const formats = ['General', '0.00', '0%', 'yyyy-mm-dd', 'dddd', ';;;'];

/** A workbook with these comma-separated cells. `0.5@2` has the style 2, `'7` is text, and a line after `~` is hidden. */
export function sheetOf(text: string, merges = '', columns = ''): Promise<Buffer> {
  const cellOf = (cell: string): string => {
    const [, number, style = 0] = /^(-?[\d.]+)(?:@(\d))?$/.exec(cell) ?? [];
    if (number !== undefined) return `<c s="${style}"><v>${number}</v></c>`;
    return cell === 'TRUE'
      ? '<c t="b"><v>1</v></c>'
      : `<c t="str" s="${/@(\d)$/.exec(cell)?.[1] ?? 0}"><v>${cell.replaceAll(/^'|@\d$/g, '')}</v></c>`;
  };
  const rows = text
    .split('\n')
    .map((line) => `<row hidden="${line.startsWith('~')}">${line.replace(/^~/, '').split(',').map(cellOf).join('')}</row>`);
  const merged = merges.split(' ').map((ref) => `<mergeCell ref="${ref}"/>`);
  const patterns = formats.map((code, at) => `<numFmt numFmtId="${200 + at}" formatCode="${code}"/>`);
  const styles = formats.map((_, at) => `<xf numFmtId="${200 + at}"/>`);
  return zipOf({
    'xl/workbook.xml': '<workbook><sheets><sheet name="S" r:id="1"/></sheets></workbook>',
    'xl/_rels/workbook.xml.rels':
      '<Relationships><Relationship Id="1" Type="/worksheet" Target="s.xml"/><Relationship Id="2" Type="/styles" Target="f.xml"/></Relationships>',
    'xl/f.xml': `<styleSheet><numFmts>${patterns.join('')}</numFmts><cellXfs>${styles.join('')}</cellXfs></styleSheet>`,
    'xl/s.xml': `<worksheet><cols>${columns}</cols><sheetData>${rows.join('')}</sheetData><mergeCells>${merged.join('')}</mergeCells></worksheet>`,
  });
}
