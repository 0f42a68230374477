import { encodingOf } from '../core/text-encoding.ts';
import { ListError } from './list-error.ts';

/** A user's file, on disk or in a browser. It can be read several times, and never changes. */
export interface FileBytes {
  readonly name: string;
  readonly size: number;
  /** Returns fewer bytes at the end of the file. */
  readonly read: (position: number, length: number) => Promise<Uint8Array>;
}

export const filePieceBytes = 2 ** 16;

/** Files that are no lists, by their first bytes. */
const otherFiles: readonly (readonly [beginning: RegExp, kind: string])[] = [
  [/^.{0,3}\s*<(\?xml|!doctype html|html)/i, 'a workbook or a page in XML or HTML'],
  [/^\p{Cc}\x8b/u, 'compressed with gzip'],
  [/^%PDF-/, 'a PDF document'],
];

/**
 * Tells the kind of a file from its first bytes, whatever its name. Office keeps old and encrypted workbooks in a
 * compound file.
 *
 * @throws ListError for any other kind.
 */
export function containerOf(name: string, bytes: Uint8Array, encoding: string | undefined): 'text' | 'zip' | 'compound' {
  const beginning = String.fromCodePoint(...bytes.subarray(0, 64));
  if (/^PK\p{Cc}{2}(?<![\t\r\n])/u.test(beginning)) return 'zip';
  if (/^\xd0\xcf.\xe0/.test(beginning)) return 'compound';
  const [, kind] = otherFiles.find(([pattern]) => pattern.test(beginning)) ?? [];
  if (kind !== undefined) throw new ListError(`${name} is ${kind}`, 'save the list as CSV or xlsx, and name that file');
  if (encodingOf(bytes, encoding).startsWith('utf-16') || !bytes.includes(0)) return 'text';
  if (/\.xls[xm]$/i.test(name)) throw damagedWorkbook(name, "it doesn't begin like one");
  throw new ListError(
    `${name} is not text: it has zero bytes`,
    'save the list as CSV in UTF-8, or name its encoding, such as --encoding utf-16le',
  );
}

export const damagedWorkbook = (name: string, why: string): ListError =>
  new ListError(`${name} is a damaged workbook: ${why}`, 'copy it again, or open it in a spreadsheet program and save it as xlsx');

/** The refusal of a compound file. The first sector of its directory shows whether it is encrypted (MS-CFB §2.2). */
export async function compoundFileError({ name, read }: FileBytes): Promise<ListError> {
  const header = new Uint8Array(52);
  header.set(await read(0, header.length));
  const sectorBytes = header[30] === 12 ? 4096 : 512;
  const directory = await read((new DataView(header.buffer).getUint32(48, true) + 1) * sectorBytes, sectorBytes);
  return /Encrypt|DataSpaces/.test(new TextDecoder('UTF-16LE').decode(directory))
    ? new ListError(`${name} is an encrypted workbook`, 'save a copy without a password')
    : new ListError(
        `${name} is a workbook (xls) of Excel 97-2003, or another Office document`,
        'save it as xlsx, not encrypted, or as CSV',
      );
}
