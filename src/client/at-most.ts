/** Passes on the pieces of a stream. @throws the error of `tooLong` as soon as they pass the limit. */
export async function* atMost(pieces: AsyncIterable<Uint8Array>, maxBytes: number, tooLong: () => Error): AsyncGenerator<Uint8Array> {
  let bytes = 0;
  for await (const piece of pieces) {
    bytes += piece.length;
    if (bytes > maxBytes) throw tooLong();
    yield piece;
  }
}
