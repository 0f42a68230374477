import { Parser } from 'htmlparser2';
import type { WorkbookPart } from './archive.ts';
import { limitCount, workbookBounds, WorkbookFlaw } from './flaws.ts';

export type XmlAttributes = Readonly<Partial<Record<string, string>>>;

/** Gets the elements of a part. Names come without their prefixes. */
export interface XmlVisitor {
  open?(name: string, attributes: XmlAttributes, parent: string | undefined): void;
  /** `text`: the content of an element without children. */
  close?(name: string, text: string, parent: string | undefined): void;
}

/** Parses a part in bounded memory, and pauses after each piece. The parser expands no entity that a file defines. */
export async function* xmlPieces({ path, texts }: WorkbookPart, visitor: XmlVisitor): AsyncGenerator<void> {
  const open: string[] = [];
  const malformed = (): WorkbookFlaw => new WorkbookFlaw('damaged', `the XML of its part ${path} is cut off or malformed`);
  let text = '';
  let sinceTag = 0;
  let openedAt = -1;
  const parser: Parser = new Parser(
    {
      onopentag(qualified, attributes) {
        const name = qualified.slice(qualified.indexOf(':') + 1);
        visitor.open?.(name, attributes, open.at(-1));
        limitCount(open.push(name), workbookBounds.depth, 'levels of XML');
        text = '';
        sinceTag = 0;
        openedAt = parser.endIndex;
      },
      ontext(piece) {
        text += piece;
      },
      onclosetag(_, isImplied) {
        // The parser closes what a file leaves open. Only `<a/>` may do without an end tag.
        if (isImplied && openedAt !== parser.endIndex) throw malformed();
        const name = open.pop() ?? '';
        visitor.close?.(name, text, open.at(-1));
      },
    },
    { xmlMode: true },
  );
  let last = '';
  for await (const piece of texts()) {
    limitCount((sinceTag += piece.length), workbookBounds.rowLength, 'characters in one element of XML');
    // XML §2.11: each line end is read as LF.
    parser.write((last.endsWith('\r') ? piece.replace(/^\n/, '') : piece).replaceAll(/\r\n?/g, '\n'));
    last = piece;
    yield;
  }
  if (open.length > 0 || openedAt < 0) throw malformed();
}

export async function readXml(part: WorkbookPart, visitor: XmlVisitor): Promise<void> {
  for await (const _ of xmlPieces(part, visitor));
}

export const isXmlTrue = (value: string | undefined): boolean => value === '1' || value === 'true';

/** Whether an element has a part of a cell's text. `rPh` has the pronunciation of Japanese text, which isn't shown. */
export const isShownText = (name: string, parent: string | undefined): boolean => name === 't' && parent !== 'rPh';

/** A workbook writes the characters that XML lacks as `_x000D_`. */
export const withoutCellEscapes = (text: string): string =>
  text.includes('_x') ? text.replaceAll(/_x([\dA-Fa-f]{4})_/g, (_, hex: string) => String.fromCodePoint(Number.parseInt(hex, 16))) : text;
