/**
 * Maximum nesting of JSON; every parser supports this much. Deeper values overflow the stack of programs that serialize
 * them, including this one.
 */
const maxDepth = 128;

/**
 * An escaped surrogate. Half of a surrogate pair can't be encoded in UTF-8, so nodes and clients would see different
 * text.
 */
const escapedSurrogate = /\\u[dD][89a-fA-F]/;
/** Every valid escape: complete surrogate pairs, and characters that aren't surrogates. */
const wholeEscapes = /\\(?:[^u]|u(?![dD][89a-fA-F])|u[dD][89abAB][\da-fA-F]{2}\\u[dD][c-fC-F][\da-fA-F]{2})/g;

/** @throws SyntaxError for JSON that not every node and client would read as the same value */
export function checkJsonText(text: string): void {
  if (depthOf(text) > maxDepth) throw new SyntaxError(`it is nested deeper than ${maxDepth} levels`);
  // Search the text, because checking each parsed value takes ten times as long.
  if (escapedSurrogate.test(text) && text.replaceAll(wholeEscapes, ' ').includes('\\'))
    throw new SyntaxError('a string in it has half of a surrogate pair');
}

function depthOf(text: string): number {
  let [depth, deepest, isText] = [0, 0, false];
  for (let at = 0; at < text.length; at++) {
    const code = text.charCodeAt(at);
    if (code === 0x22) isText = !isText;
    else if (isText) at += code === 0x5c ? 1 : 0;
    else if (code === 0x5b || code === 0x7b) deepest = Math.max(deepest, ++depth);
    else if (code === 0x5d || code === 0x7d) depth--;
  }
  return deepest;
}
