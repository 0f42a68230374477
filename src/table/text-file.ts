import { EncodingError, encodingOf, StrictDecoder, textPieceBytes } from '../core/text-encoding.ts';
import type { FileBytes } from './file-bytes.ts';
import { ListError } from './list-error.ts';

/** Characters from which the form of a list is told. Some rows of the largest size fit. */
export const headLength = 2 ** 20;

/** A list as text, which can be read several times in constant memory. */
export interface ListFile {
  readonly name: string;
  readonly encoding: string;
  /** Its beginning. */
  readonly head: string;
  readonly texts: () => AsyncIterable<string>;
}

/** Decodes the whole file once, because its only accent may be in the last row. @throws ListError */
export async function decodedFile(file: FileBytes, named: string | undefined): Promise<ListFile> {
  const { name } = file;
  const encoding = encodingOf(await file.read(0, 4), named);
  const texts = () => textsIn(file, encoding);
  let head = '';
  try {
    for await (const text of texts()) if (head.length < headLength) head += text;
  } catch (error) {
    throw error instanceof EncodingError ? new ListError(`${name} ${error.message}`, error.next) : error;
  }
  return { name, encoding, head, texts };
}

async function* textsIn({ size, read }: FileBytes, encoding: string): AsyncGenerator<string> {
  const decoder = new StrictDecoder(encoding);
  for (let position = 0; position < size; position += textPieceBytes) yield decoder.take(await read(position, textPieceBytes));
  yield decoder.end();
}
