/** The largest window of a stream, and so the most data in one frame of yamux. */
export const maxWindowBytes = 4 * 1024 * 1024;
/** New streams and pings in a second. A member opens two streams on a connection, and pings twice a minute. */
const maxRequests = 64;
/** The time that each frame takes of its connection, so that 4,000 pass in a second. */
const frameMs = 0.25;
/** A second's worth of frames may pass at once. */
const burstMs = 1000;

/** A header of yamux: version u8, type u8, flags u16, stream u32, length u32, big endian. */
const headerBytes = 12;
const dataType = 0;
const synFlag = 1;

/**
 * Reads the headers on one connection before yamux does. That would collect a frame of 4 GiB before it looks at the
 * window, and serve any number of pings and new streams, for which no budget pays.
 */
export class MuxerGuard {
  readonly #header = new DataView(new ArrayBuffer(headerBytes));
  #filled = 0;
  #dataLeft = 0;
  #requests = 0;
  #secondBeganMs = -Infinity;
  #paidUntilMs = -Infinity;

  /** How long the connection must not be read, because it has brought many frames. */
  restMs(nowMs: number): number {
    return Math.max(0, this.#paidUntilMs - burstMs - nowMs);
  }

  /** False if no honest member sends this. */
  admits(chunk: Uint8Array, nowMs: number): boolean {
    if (nowMs - this.#secondBeganMs >= 1000) {
      this.#secondBeganMs = nowMs;
      this.#requests = 0;
    }
    const header = this.#header;
    let at = this.#dataLeft;
    while (at < chunk.length) {
      header.setUint8(this.#filled++, chunk[at++] ?? 0);
      if (this.#filled < headerBytes) continue;
      this.#filled = 0;
      this.#paidUntilMs = Math.max(this.#paidUntilMs, nowMs) + frameMs;
      const length = header.getUint8(1) === dataType ? header.getUint32(8) : 0;
      if ((header.getUint16(2) & synFlag) !== 0) this.#requests++;
      if (length > maxWindowBytes || this.#requests > maxRequests) return false;
      at += length;
    }
    this.#dataLeft = at - chunk.length;
    return true;
  }
}
