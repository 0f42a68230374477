/**
 * The chunks of a response's body. `wait` starts the timeout for the next one and returns the function that stops it:
 * the reader's own time doesn't count.
 */
export async function* piecesOf(
  body: AsyncIterable<Uint8Array>,
  wait: () => () => void,
  failed: (error: unknown) => Error,
): AsyncGenerator<Uint8Array> {
  let stop = wait();
  try {
    for await (const piece of body) {
      stop();
      yield piece;
      stop = wait();
    }
  } catch (error) {
    throw failed(error);
  } finally {
    stop();
  }
}
