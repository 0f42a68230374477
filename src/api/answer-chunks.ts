/** Reads a node's answer, which may be endless, and reports its length so far. An error closes its connection. */
export async function chunksOf(body: AsyncIterable<Uint8Array> | null, maxBytes: number, onLength?: (bytes: number) => void) {
  const chunks: Uint8Array[] = [];
  let bytes = 0;
  for await (const chunk of body ?? []) {
    bytes += chunk.length;
    if (bytes > maxBytes) throw new Error(`the answer is longer than ${maxBytes} bytes`);
    onLength?.(bytes);
    chunks.push(chunk);
  }
  return chunks;
}
