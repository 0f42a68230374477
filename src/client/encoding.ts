import { isUtf8 } from 'node:buffer';
import { type Encoding, wideEncodingOf } from '../core/text-encoding.ts';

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
