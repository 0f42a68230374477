import type { Stream } from './libp2p-settings.ts';

/** The unread bytes of a stream. yamux delivers up to 4 MiB at once, and a reader must be able to stop sooner. */
export class Backlog {
  readonly #stream: Stream;
  readonly #chunks: Uint8Array[] = [];
  #isResuming = false;

  constructor(stream: Stream, onBytes: () => void) {
    this.#stream = stream;
    stream.addEventListener('message', ({ data }) => {
      for (const chunk of data instanceof Uint8Array ? [data] : data) this.#chunks.push(chunk);
      // yamux forgets a pause that begins within `resume`.
      if (!this.#isResuming) onBytes();
    });
    stream.addEventListener('close', () => this.#chunks.splice(0));
  }

  /** Makes the peer wait until all that is here has been taken. */
  pause(): void {
    if (this.#stream.readStatus === 'readable') this.#stream.pause();
  }

  take(sliceBytes: number): Uint8Array | undefined {
    if (this.#chunks.length === 0 && this.#stream.status === 'open' && this.#stream.readStatus === 'paused') {
      this.#isResuming = true;
      this.#stream.resume();
      this.#isResuming = false;
    }
    const [first] = this.#chunks;
    if (first === undefined || first.length <= sliceBytes) return this.#chunks.shift();
    this.#chunks[0] = first.subarray(sliceBytes);
    return first.subarray(0, sliceBytes);
  }
}
