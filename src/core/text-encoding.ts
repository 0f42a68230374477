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

/** The no-break space and `«»…–—‘’“”„€£°•™®¿¡²³`. Typography puts several side by side, as in `« situé… »`. */
const punctuation =
  /[\u00A0\u00AB\u00BB\u2026\u2013\u2014\u2018\u2019\u201C\u201D\u201E\u20AC\u00A3\u00B0\u2022\u2122\u00AE\u00BF\u00A1\u00B2\u00B3]/g;

/**
 * Whether a text that was decoded as Windows-1252 looks like one. Binary data has control characters, other scripts
 * give long runs of accents, and a part in UTF-8 gives `Ã` or `â€` with a symbol.
 */
export const isWestern = (text: string): boolean =>
  !/(?![\t\n\r\f])\p{Cc}|[ÂÃ]\P{ASCII}|â€|ï»¿/u.test(text) && !/\P{ASCII}{4}/u.test(text.replaceAll(punctuation, ''));

export const guessRemark = (name: string, text: string): string =>
  `${name} is read as Windows-1252; if "${/\w{0,20}\P{ASCII}+\w{0,20}/u.exec(text)?.[0]}" is wrong, save it as UTF-8`;

export const unknownEncodingText = (name: string): string =>
  `${name} has an encoding other than UTF-8, UTF-16 and Windows-1252, or a mix of them`;
