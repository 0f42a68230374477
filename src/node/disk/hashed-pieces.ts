import { createHash, type Hash } from 'node:crypto';

/** The file is not a snapshot, incomplete or corrupt. `message` is a short phrase about the file. */
export class SnapshotFileError extends Error {
  override readonly name = 'SnapshotFileError';
}

const digestBytes = 32;

export function number32(value: number): Uint8Array {
  const bytes = Buffer.alloc(4);
  bytes.writeUInt32LE(value);
  return bytes;
}

/** Reads pieces of given lengths from a stream and hashes them. */
export class HashedPieces {
  readonly #hash: Hash = createHash('sha256');
  readonly #source: AsyncIterator<Uint8Array>;
  #rest: Uint8Array = new Uint8Array();
  #hasEnded = false;

  constructor(source: AsyncIterable<Uint8Array>) {
    this.#source = source[Symbol.asyncIterator]();
  }

  async take(length: number, missing: string): Promise<Buffer> {
    const taken = Buffer.alloc(length);
    for (let at = 0; at < length;) {
      if (this.#rest.length === 0) await this.#pull();
      if (this.#hasEnded) throw new SnapshotFileError(missing);
      const some = this.#rest.subarray(0, length - at);
      taken.set(some, at);
      this.#rest = this.#rest.subarray(some.length);
      at += some.length;
    }
    this.#hash.update(taken);
    return taken;
  }

  /** @throws SnapshotFileError unless the next piece is the SHA-256 of everything read so far. */
  async checkDigest(): Promise<void> {
    const digest = this.#hash.copy().digest();
    if (!(await this.take(digestBytes, 'its checksum is cut off')).equals(digest))
      throw new SnapshotFileError('its checksum does not match its content');
  }

  /** @throws SnapshotFileError if anything follows. */
  async checkEnd(): Promise<void> {
    while (this.#rest.length === 0 && !this.#hasEnded) await this.#pull();
    if (!this.#hasEnded) throw new SnapshotFileError('it has data after its end');
  }

  /** The bytes that were not taken. */
  async *rest(): AsyncGenerator<Uint8Array, void, undefined> {
    for (; !this.#hasEnded; await this.#pull()) yield this.#rest;
  }

  async #pull(): Promise<void> {
    const next = await this.#source.next();
    if (next.done === true) this.#hasEnded = true;
    else this.#rest = next.value;
  }
}
