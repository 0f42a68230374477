import { isUtf8 } from 'node:buffer';

export type Encoding = 'UTF-8' | 'UTF-16LE' | 'UTF-16BE' | 'UTF-32' | 'Windows-1252';

/** Without a byte-order mark, UTF-16 shows in the zero bytes of its first characters. */
const beginnings: readonly (readonly [hex: RegExp, encoding: Encoding])[] = [
  [/^(fffe0000|0000feff)/, 'UTF-32'],
  [/^(fffe|((?!00)..00){2})/, 'UTF-16LE'],
  [/^(feff|(00(?!00)..){2})/, 'UTF-16BE'],
];

/** The encoding that the first four bytes show, if it has more than a byte for each character. */
export const wideEncodingOf = (bytes: Buffer): Encoding | undefined =>
  beginnings.find(([hex]) => hex.test(bytes.toString('hex', 0, 4)))?.[1];

/** The most likely encoding of a text. */
export const encodingOf = (bytes: Buffer): Encoding => wideEncodingOf(bytes) ?? (isUtf8(bytes) ? 'UTF-8' : 'Windows-1252');

/** The text without a byte-order mark; undefined for UTF-32, and if the bytes are not of this encoding. */
export function decoded(bytes: Buffer, encoding: Encoding): string | undefined {
  if (encoding === 'UTF-8') return new TextDecoder().decode(bytes);
  try {
    const decoder = new TextDecoder(encoding, { fatal: true });
    // As a stream, because Node.js 20 otherwise takes Windows-1252 for Latin-1, which has no € and no curly quotes.
    return decoder.decode(bytes, { stream: true }) + decoder.decode();
  } catch {
    return undefined;
  }
}

/**
 * Whether a text that was decoded as Windows-1252 looks like one. Binary data has control characters, other scripts
 * give long runs of accents, and a part in UTF-8 gives `Ã` or `â€` with a symbol.
 */
export const isWestern = (text: string): boolean => !/(?![\t\n\r\f])\p{Cc}|\P{ASCII}{4}|[ÂÃ]\P{ASCII}|â€|ï»¿/u.test(text);
