import type { Socket } from 'node:net';

/** The kind of a call, and of its answer. `take` asks for one job, and is answered once there is one. */
export const kinds = { write: 1, read: 2, heartbeat: 3, watch: 4, job: 5, take: 6 } as const;

/** A call: its kind, the length of the key in a byte, the key and the value. */
export function callFrame(kind: number, key: string, value = ''): Buffer {
  const frame = Buffer.allocUnsafe(2 + key.length + value.length);
  frame[0] = kind;
  frame[1] = key.length;
  if (key !== '') frame.write(key, 2, 'latin1');
  if (value !== '') frame.write(value, 2 + key.length, 'latin1');
  return frame;
}

/** Calls `onFrame` with the content of each frame: its length in four bytes, then the content. */
export function readFrames(socket: Socket, onFrame: (content: Buffer) => void): void {
  // The processes end in any order.
  socket.on('error', () => socket.destroy());
  let parts: Buffer[] = [];
  let missing = 0;
  socket.on('data', (chunk: Buffer) => {
    parts.push(chunk);
    missing -= chunk.length;
    if (missing > 0) return;
    const bytes = parts.length === 1 ? chunk : Buffer.concat(parts);
    let at = 0;
    while (bytes.length >= at + 4) {
      const end = at + 4 + bytes.readUInt32BE(at);
      missing = end - bytes.length;
      if (missing > 0) break;
      onFrame(bytes.subarray(at + 4, end));
      at = end;
    }
    parts = at < bytes.length ? [bytes.subarray(at)] : [];
  });
}

/** Returns a function that sends frames: all of a turn of the event loop together. */
export function frameSender(socket: Socket): (content: Buffer) => void {
  const waiting: Buffer[] = [];
  const flush = (): void => {
    const bytes = Buffer.allocUnsafe(waiting.reduce((sum, { length }) => sum + 4 + length, 0));
    let at = 0;
    for (const content of waiting.splice(0)) {
      bytes.set(content, bytes.writeUInt32BE(content.length, at));
      at += 4 + content.length;
    }
    socket.write(bytes);
  };
  return (content) => {
    if (waiting.push(content) === 1) setImmediate(flush);
  };
}
