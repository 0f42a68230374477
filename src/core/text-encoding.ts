import { getBOMEncoding } from '@exodus/bytes/encoding-lite.js';

// A file is UTF-8, or what its byte-order mark says, or what the user names. No encoding is guessed, because most bytes
// are valid in most code pages, and a wrong guess changes the text.

/** The encoding of a file that begins with these bytes. */
export const encodingOf = (beginning: Uint8Array, named = 'utf-8'): string => getBOMEncoding(beginning) ?? named;

/** The refusal of bytes that are no text in their file's encoding. Its message goes on after the name of the file. */
export class EncodingError extends Error {
  override readonly name = 'EncodingError';
  /** The next step for a user who can name an encoding. */
  readonly next: string;

  constructor(encoding: string, line: number, flaw: 'invalid' | 'zero') {
    super(`is not text in ${encoding.toUpperCase()}: line ${line} has ${flaw} bytes`);
    this.next = `save it as UTF-8, or name its encoding, such as --encoding ${flaw === 'zero' ? 'utf-16le' : 'windows-1252'}`;
  }
}

/** The size of the pieces in which a text is decoded. */
export const textPieceBytes = 2 ** 16;

/** Decodes a text that comes in pieces, without its byte-order mark. It never replaces or drops a byte. */
export class StrictDecoder {
  readonly #decoder: InstanceType<typeof TextDecoder>;
  /** Tries each piece first, because a decoder that has failed can't say where. */
  readonly #trial: InstanceType<typeof TextDecoder>;
  /** Lines may end with either character, or with both. */
  #lineFeeds = 0;
  #returns = 0;

  constructor(encoding: string) {
    this.#decoder = new TextDecoder(encoding, { fatal: true });
    this.#trial = new TextDecoder(encoding, { fatal: true });
  }

  /** @throws EncodingError */
  take(piece: Uint8Array): string {
    try {
      this.#trial.decode(piece, { stream: true });
    } catch {
      return Array.from(piece, (byte) => this.#decode(Uint8Array.of(byte))).join('');
    }
    return this.#decode(piece);
  }

  /** @throws EncodingError if the text ends within a character. */
  end(): string {
    return this.#decode(undefined);
  }

  #decode(bytes: Uint8Array | undefined): string {
    let text: string;
    try {
      text = this.#decoder.decode(bytes, { stream: bytes !== undefined });
    } catch {
      throw this.#refusal('invalid');
    }
    // UTF-16 without a mark would pass for UTF-8, with a zero beside each letter.
    const [before = '', after] = text.split('\0', 2);
    this.#lineFeeds += before.split('\n').length - 1;
    this.#returns += before.split('\r').length - 1;
    if (after !== undefined) throw this.#refusal('zero');
    return text;
  }

  #refusal(flaw: 'invalid' | 'zero'): EncodingError {
    return new EncodingError(this.#decoder.encoding, 1 + Math.max(this.#lineFeeds, this.#returns), flaw);
  }
}

/** The text of a whole file. `named`: its encoding by the user's word. @throws EncodingError */
export function decoded(bytes: Uint8Array, named?: string): string {
  const decoder = new StrictDecoder(encodingOf(bytes, named));
  let text = '';
  for (let at = 0; at < bytes.length; at += textPieceBytes) text += decoder.take(bytes.subarray(at, at + textPieceBytes));
  return text + decoder.end();
}
