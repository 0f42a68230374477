import { open } from 'node:fs/promises';
import { pause } from './http.ts';

const pieceBytes = 65_536;
const lookMs = 250;

export interface TailOptions {
  readonly lines: number;
  readonly follow: boolean;
}

/**
 * Yields the last lines of a file and, with `follow`, everything that is appended until the signal aborts. Reads a long
 * file from its end.
 */
export async function* tail(path: string, { lines, follow }: TailOptions, signal: AbortSignal): AsyncGenerator<string> {
  await using file = await open(path);
  const { size } = await file.stat();
  const pieces: Buffer[] = [];
  let breaks = 0;
  for (let at = size; at > 0 && breaks <= lines;) {
    const length = Math.min(pieceBytes, at);
    at -= length;
    const piece = Buffer.alloc(length);
    await file.read(piece, 0, length, at);
    pieces.unshift(piece);
    breaks += piece.filter((byte) => byte === newline).length;
  }
  const ends = Buffer.concat(pieces).toString('utf8').split('\n');
  yield ends.slice(-lines - 1).join('\n');

  if (!follow) return;
  const decoder = new TextDecoder();
  const piece = Buffer.alloc(pieceBytes);
  for (let at = size; !signal.aborted;) {
    const { bytesRead } = await file.read(piece, 0, pieceBytes, at);
    at += bytesRead;
    if (bytesRead > 0) yield decoder.decode(piece.subarray(0, bytesRead), { stream: true });
    // A log is emptied when it reaches its limit.
    else if ((await file.stat()).size < at) at = 0;
    else await pause(lookMs, signal);
  }
}

const newline = '\n'.charCodeAt(0);
