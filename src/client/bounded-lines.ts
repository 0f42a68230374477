/** The lines of a text that comes in pieces. @throws the error of `tooLong` as soon as a line passes the limit. */
export async function* boundedLines(texts: AsyncIterable<string>, maxLength: number, tooLong: () => Error): AsyncGenerator<string> {
  let begun = '';
  let last = '';
  for await (const text of texts) {
    // The CR and the LF of one line end may come in two pieces.
    const [first = '', ...others] = (last.endsWith('\r') ? text.replace(/^\n/, '') : text).split(/\r\n?|\n/);
    const lines = [begun + first, ...others];
    begun = lines.pop() ?? '';
    last = text;
    if (begun.length > maxLength) throw tooLong();
    yield* lines;
  }
  yield begun;
}
