import { type Encoding, guessRemark, isWestern, unknownEncodingText, wideEncodingOf } from '../core/text-encoding.ts';
import { type FileBytes, filePieceBytes, notText } from './file-bytes.ts';
import { ListError, type Remark } from './list-error.ts';

/** Characters from which the form of a list is told. Some rows of the largest size fit. */
export const headLength = 2 ** 20;

/** A list as text, which can be read several times in constant memory. */
export interface ListFile {
  readonly name: string;
  readonly encoding: Encoding;
  /** Its beginning. */
  readonly head: string;
  readonly texts: () => AsyncIterable<string>;
}

/** Tries each encoding on the whole file, because its only accent may be in the last row. */
export async function decodedFile(file: FileBytes, note: Remark): Promise<ListFile> {
  const { name } = file;
  const wide = wideEncodingOf(await file.read(0, 4));
  for (const encoding of wide === undefined ? (['UTF-8', 'Windows-1252'] as const) : [wide]) {
    const texts = () => textsIn(file, encoding);
    let [head, accented] = ['', ''];
    try {
      for await (const text of texts()) {
        if (text.includes('\0')) throw notText(name);
        if (head.length < headLength) head += text;
        if (encoding === 'Windows-1252' && accented === '' && /\P{ASCII}/u.test(text)) accented = text;
      }
    } catch (error) {
      if (error instanceof TypeError) continue;
      throw error;
    }
    if (accented !== '') note(guessRemark(name, accented));
    return { name, encoding, head, texts };
  }
  throw new ListError(unknownEncodingText(name), 'save it as UTF-8');
}

/** @throws TypeError if the bytes are not of this encoding. */
async function* textsIn({ size, read }: FileBytes, encoding: Encoding): AsyncGenerator<string> {
  const decoder = new TextDecoder(encoding, { fatal: true });
  for (let position = 0; position < size; position += filePieceBytes) {
    const text = decoder.decode(await read(position, filePieceBytes), { stream: true });
    if (encoding === 'Windows-1252' && !isWestern(text)) throw new TypeError('the text has another code page');
    yield text;
  }
  yield decoder.decode();
}
