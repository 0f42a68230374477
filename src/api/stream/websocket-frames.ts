/** The longest header of a client's frame: flags, a length of 8 bytes, and the mask (RFC 6455 §5.2). */
const maxHeaderBytes = 14;

/** Follows the frames of a client. `ws` doesn't tell what it holds of a message that is not complete. */
export class WebSocketFrames {
  /** Fragments of the message that has begun, but for its last one. */
  fragments = 0;
  readonly #header = Buffer.alloc(maxHeaderBytes);
  #headerBytes = 0;
  /** Bytes of the current frame's payload that are yet to come. */
  #left = 0;

  /** False between messages. */
  get isWithin(): boolean {
    return this.fragments > 0 || this.#headerBytes > 0;
  }

  /** Returns whether a message ends in these bytes. */
  read(bytes: Uint8Array): boolean {
    let hasEnd = false;
    for (let at = 0; at < bytes.length;) {
      const skipped = Math.min(this.#left, bytes.length - at);
      at += skipped;
      this.#left -= skipped;
      if (skipped === 0 && !this.#addToHeader(bytes[at++] ?? 0)) continue;
      if (this.#left === 0) hasEnd = this.#endFrame() || hasEnd;
    }
    return hasEnd;
  }

  /** Returns true once the header is complete. */
  #addToHeader(byte: number): boolean {
    const header = this.#header;
    header[this.#headerBytes++] = byte;
    const length = header.readUInt8(1) & 0x7f;
    // `ws` closes a stream whose frames have no mask.
    if (this.#headerBytes < (length < 126 ? 6 : length === 126 ? 8 : maxHeaderBytes)) return false;
    this.#left = length < 126 ? length : length === 126 ? header.readUInt16BE(2) : Number(header.readBigUInt64BE(2));
    return true;
  }

  /** Returns true if the frame ends a message. */
  #endFrame(): boolean {
    const flags = this.#header.readUInt8(0);
    const isControl = (flags & 0x08) !== 0;
    const isFinal = (flags & 0x80) !== 0;
    this.#headerBytes = 0;
    if (!isControl) this.fragments = isFinal ? 0 : this.fragments + 1;
    return isFinal && !isControl;
  }
}
