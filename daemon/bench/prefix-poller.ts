import { connect } from 'node:net';

/** An answer ends with its last change, its mark and its cursor. */
const tailLength = 256;

/**
 * Watches a prefix over a connection of its own, and calls back when an answer ends with the value `last`. It takes all
 * bytes and decodes none of the changes, like the watcher of etcd. Returns the function that ends it.
 */
export function pollPrefix(url: string, prefix: string, last: string, onLast: () => void): () => void {
  const { hostname, port, host } = new URL(url);
  const socket = connect({ host: hostname, port: Number(port), noDelay: true });
  let head = '';
  let tail = '';
  /** Of the answer's body; undefined before the end of its head. */
  let missingBytes: number | undefined;
  let cursor: string | undefined;
  const ask = (): void => {
    const query = new URLSearchParams({ prefix, wait: '2s', ...(cursor === undefined ? {} : { cursor }) });
    socket.write(`GET /v1/watch?${query.toString()} HTTP/1.1\r\nhost: ${host}\r\n\r\n`);
  };
  socket.on('data', (bytes) => {
    if (missingBytes === undefined) {
      const before = head.length;
      head += bytes.toString('latin1', 0, 2048);
      const headEnds = head.indexOf('\r\n\r\n');
      if (headEnds < 0) return;
      missingBytes = Number(/\r\ncontent-length: (\d+)/i.exec(head)?.[1]) + headEnds + 4 - before;
    }
    missingBytes -= bytes.length;
    tail = (tail + bytes.toString('latin1', Math.max(0, bytes.length - tailLength))).slice(-tailLength);
    if (missingBytes > 0) return;
    // After a refusal, it asks for the same again.
    cursor = /"cursor":"([^"]*)"}$/.exec(tail)?.[1] ?? cursor;
    const hasLast = tail.includes(last);
    head = '';
    tail = '';
    missingBytes = undefined;
    ask();
    if (hasLast) onLast();
  });
  socket.on('error', () => {});
  ask();
  return () => void socket.destroy();
}
