export type Encoding = 'UTF-8' | 'UTF-16LE' | 'UTF-16BE' | 'UTF-32' | 'Windows-1252';

/** Without a byte-order mark, UTF-16 shows in the zero bytes of its first characters. */
const beginnings: readonly (readonly [hex: RegExp, encoding: Encoding])[] = [
  [/^(fffe0000|0000feff)/, 'UTF-32'],
  [/^(fffe|((?!00)..00){2})/, 'UTF-16LE'],
  [/^(feff|(00(?!00)..){2})/, 'UTF-16BE'],
];

/** The encoding that the first four bytes show, if it has more than a byte for each character. */
export const wideEncodingOf = (bytes: Uint8Array): Encoding | undefined =>
  beginnings.find(([hex]) => hex.test(Array.from(bytes.subarray(0, 4), (byte) => byte.toString(16).padStart(2, '0')).join('')))?.[1];

/**
 * Whether a text that was decoded as Windows-1252 looks like one. Binary data has control characters, other scripts
 * give long runs of accents, and a part in UTF-8 gives `Ã` or `â€` with a symbol.
 */
export const isWestern = (text: string): boolean => !/(?![\t\n\r\f])\p{Cc}|\P{ASCII}{4}|[ÂÃ]\P{ASCII}|â€|ï»¿/u.test(text);

export const guessRemark = (name: string, text: string): string =>
  `${name} is read as Windows-1252; if "${/\w{0,20}\P{ASCII}+\w{0,20}/u.exec(text)?.[0]}" is wrong, save it as UTF-8`;

export const unknownEncodingText = (name: string): string =>
  `${name} has an encoding other than UTF-8, UTF-16 and Windows-1252, or a mix of them`;
