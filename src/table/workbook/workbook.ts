import { type ArchiveBytes, WorkbookArchive, type WorkbookPart } from './archive.ts';
import { limitCount, workbookBounds, WorkbookFlaw } from './flaws.ts';
import { type NumberFormat, numberFormatOf } from './number-formats.ts';
import { isShownText, isXmlTrue, readXml, withoutCellEscapes } from './xml.ts';

export interface Worksheet {
  readonly name: string;
  readonly isHidden: boolean;
  readonly part: () => WorkbookPart;
}

/** All that the cells of a workbook refer to. */
export interface Workbook {
  /** Without the sheets that have only a chart. */
  readonly sheets: readonly Worksheet[];
  readonly strings: SharedStrings;
  readonly formatOfStyle: (style: number) => NumberFormat;
  /** Dates count from 1904, as in old versions of Excel for the Mac. */
  readonly isFrom1904: boolean;
  /** The program that saved it leaves the formulas to the program that opens it. */
  readonly asksForCalculation: boolean;
}

/** Reads all but the sheets. @throws WorkbookFlaw */
export async function openWorkbook(bytes: ArchiveBytes): Promise<Workbook> {
  const archive = await WorkbookArchive.open(bytes);
  const main = await mainPartOf(archive);
  const links = await linksOf(archive, main);
  const sheets: Worksheet[] = [];
  let isFrom1904 = false;
  let asksForCalculation = false;
  await readXml(archive.part(main), {
    open(name, attributes, parent) {
      if (parent === undefined && name !== 'workbook') throw new WorkbookFlaw('foreign', 'an Office document, but no workbook');
      if (name === 'workbookPr') isFrom1904 ||= isXmlTrue(attributes['date1904']);
      if (name === 'calcPr') asksForCalculation = isXmlTrue(attributes['fullCalcOnLoad']);
      if (name !== 'sheet') return;
      const { name: title = '', state = 'visible' } = attributes;
      const [, id] = Object.entries(attributes).find(([key]) => key.endsWith(':id')) ?? [];
      const link = links.find((each) => each.id === id);
      if (link === undefined && state === 'visible') throw new WorkbookFlaw('damaged', `its sheet ${JSON.stringify(title)} is missing`);
      if (link?.type !== 'worksheet') return;
      let part: WorkbookPart | undefined;
      sheets.push({
        name: withoutCellEscapes(title),
        isHidden: state !== 'visible',
        part: () => (part ??= archive.part(link.path, workbookBounds.sheetBytes)),
      });
      limitCount(sheets.length, workbookBounds.parts, 'sheets');
    },
  });
  const [strings, styles] = ['sharedStrings', 'styles'].map((wanted) => links.find(({ type }) => type === wanted)?.path);
  return {
    sheets,
    strings:
      strings !== undefined && archive.has(strings)
        ? await readSharedStrings(archive.part(strings, workbookBounds.stringBytes))
        : () => undefined,
    formatOfStyle: styles === undefined ? () => numberFormatOf(0) : await readFormats(archive.part(styles)),
    isFrom1904,
    asksForCalculation,
  };
}

async function mainPartOf(archive: WorkbookArchive): Promise<string> {
  if (archive.has('META-INF/manifest.xml')) throw new WorkbookFlaw('foreign', 'a workbook (ods) or another OpenDocument file');
  if (archive.has('Index/Document.iwa')) throw new WorkbookFlaw('foreign', 'a document of Apple Numbers');
  const links = archive.has('_rels/.rels') ? await linksOf(archive, '') : [];
  const path = links.find(({ type }) => type === 'officeDocument')?.path ?? 'xl/workbook.xml';
  if (links.length === 0 && !archive.has(path)) throw new WorkbookFlaw('foreign', 'a ZIP archive, but no workbook');
  if (path.endsWith('.bin')) throw new WorkbookFlaw('foreign', 'a binary workbook (xlsb)');
  return path;
}

/** The parts to which a part refers. */
async function linksOf(archive: WorkbookArchive, from: string) {
  const links: { readonly id: string; readonly type: string; readonly path: string }[] = [];
  await readXml(archive.part(from.replace(/[^/]*$/, '_rels/$&.rels')), {
    open(name, { Id: id = '', Type: type = '', Target: target = '' }) {
      if (name !== 'Relationship') return;
      const path = target.startsWith('/') ? target.slice(1) : from.slice(0, from.lastIndexOf('/') + 1) + target.replace(/^\.\//, '');
      limitCount(links.push({ id, type: type.slice(type.lastIndexOf('/') + 1), path }), workbookBounds.parts, 'links between its parts');
    },
  });
  return links;
}

async function readFormats(styles: WorkbookPart): Promise<Workbook['formatOfStyle']> {
  const patterns = new Map<number, string | undefined>();
  const ids: number[] = [];
  await readXml(styles, {
    open(name, { numFmtId = '0', formatCode }, parent) {
      if (name === 'numFmt' && parent === 'numFmts') patterns.set(Number(numFmtId), formatCode);
      if (name === 'xf' && parent === 'cellXfs') ids.push(Number(numFmtId));
      limitCount(Math.max(ids.length, patterns.size), workbookBounds.styles, 'styles');
    },
  });
  const used = new Map<number, NumberFormat>();
  return (style) => {
    const id = ids[style] ?? 0;
    const format = used.get(id) ?? numberFormatOf(id, patterns.get(id));
    limitCount(used.set(id, format).size, workbookBounds.formats, 'number formats');
    return format;
  };
}

/** Returns the text to which a cell refers by number. */
type SharedStrings = (index: number) => string | undefined;

/** Keeps the texts of a workbook as UTF-8 outside the heap, where they take no more room than in their XML. */
async function readSharedStrings(part: WorkbookPart): Promise<SharedStrings> {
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
