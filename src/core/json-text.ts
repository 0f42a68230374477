/**
 * Maximum nesting of JSON; every parser supports this much. Deeper values overflow the stack of programs that serialize
 * them, including this one.
 */
export const maxJsonDepth = 128;

/**
 * An escaped surrogate. Half of a surrogate pair can't be encoded in UTF-8, so nodes and clients would see different
 * text.
 */
const escapedSurrogate = /\\u[dD][89a-fA-F]/;
/** Every valid escape: complete surrogate pairs, and characters that aren't surrogates. */
const wholeEscapes = /\\(?:[^u]|u(?![dD][89a-fA-F])|u[dD][89abAB][\da-fA-F]{2}\\u[dD][c-fC-F][\da-fA-F]{2})/g;

/** @throws SyntaxError for JSON that could be parsed, but not serialized again */
export function checkJsonDepth(text: string, most = maxJsonDepth): void {
  if (text.length > most && depthOf(text) > most) throw new SyntaxError(`it is nested deeper than ${most} levels; send it as a string`);
}

/** @throws SyntaxError for JSON that not every node and client would read as the same value */
export function checkJsonText(text: string): void {
  checkJsonDepth(text);
  // Search the text, because checking each parsed value takes ten times as long.
  if (text.includes('\\') && escapedSurrogate.test(text) && text.replaceAll(wholeEscapes, ' ').includes('\\'))
    throw new SyntaxError('a string in it has half of a surrogate pair; cut texts between characters, or use toWellFormed()');
}

/** The position of the quote that ends the string which begins at `start`, or else the end of the text. */
export function endOfString(text: string, start: number): number {
  for (let at = text.indexOf('"', start + 1); at >= 0; at = text.indexOf('"', at + 1)) {
    let backslashes = 0;
    while (text.charCodeAt(at - backslashes - 1) === 0x5c) backslashes++;
    if (backslashes % 2 === 0) return at;
  }
  return text.length;
}

function depthOf(text: string): number {
  let depth = 0;
  let deepest = 0;
  for (let at = 0; at < text.length; at++) {
    const code = text.charCodeAt(at);
    if (code === 0x22) at = endOfString(text, at);
    else if (code === 0x5b || code === 0x7b) deepest = Math.max(deepest, ++depth);
    else if (code === 0x5d || code === 0x7d) depth--;
  }
  return deepest;
}

/** Bytes of a list or an object. */
const listBytes = 64;
/** Bytes of a further item. */
const itemBytes = 16;
/** Bytes of a field, whose name may take a hidden class. */
const fieldBytes = 128;
/** Bytes of a field whose name is a number, for which V8 may add 36 places. */
const numberedBytes = 300;

/**
 * The most memory that the lists and objects of this JSON take once it is parsed. That may be 70 times its length. The
 * time to parse and serialize it grows likewise.
 */
export function parsedBytesOf(text: string): number {
  let bytes = 0;
  let first = 0;
  for (let at = 0; at < text.length; at++) {
    const code = text.charCodeAt(at);
    if (code === 0x22) {
      first = text.charCodeAt(at + 1);
      at = endOfString(text, at);
    } else if (code === 0x5b || code === 0x7b) bytes += listBytes;
    else if (code === 0x2c) bytes += itemBytes;
    // An escape may stand for a digit.
    else if (code === 0x3a) bytes += fieldBytes + ((first >= 0x30 && first <= 0x39) || first === 0x5c ? numberedBytes : 0);
  }
  return bytes;
}

/** The size of JSON if each escape were the character that it stands for, in UTF-8. */
export function unescapedBytesOf(json: Uint8Array): number {
  let bytes = 0;
  for (let at = 0; at < json.length; at++) {
    bytes++;
    if (json[at] !== 0x5c || json[++at] !== 0x75) continue;
    let unit = 0;
    for (const end = at + 4; at < end;) unit = 16 * unit + hexValueOf(json[++at] ?? 0);
    // Half of a surrogate pair takes two of the pair's four bytes.
    if (unit >= 0x80) bytes += unit < 0x8_00 || (unit >= 0xd8_00 && unit <= 0xdf_ff) ? 1 : 2;
  }
  return bytes;
}

const hexValueOf = (digit: number): number => (digit & 0x0f) + (digit > 0x39 ? 9 : 0);

/** The size of JSON for the limit of an answer, which parses it and serializes it again. */
export const weightOfJson = (text = ''): number => text.length + parsedBytesOf(text);
