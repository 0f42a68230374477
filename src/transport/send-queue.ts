import { assert, defined } from '../core/assert.ts';
import { emptyBytes } from '../core/bytes.ts';
import { frameHeaderBytes, maxLinkFrameBytes, writeFrame } from './framing.ts';

export interface TransportLimits {
  /** The largest frame sent or accepted, in bytes. */
  readonly maxFrameBytes: number;
  /**
   * Frames waiting for one peer: about a second's output of a busy leader. More would only delay new frames behind
   * stale ones.
   */
  readonly maxQueuedFrames: number;
  /**
   * Bytes waiting for one peer, including lengths: four of the largest frames. A node needs up to this much memory for
   * each peer.
   */
  readonly maxQueuedBytes: number;
  /**
   * Bytes given to a stream at once: enough to keep a fast link busy, and few enough to keep libp2p's own unbounded
   * write buffer small.
   */
  readonly maxBatchBytes: number;
  /**
   * The connection of a younger link is not replaced. A peer that has just started may be too busy to open its stream
   * at once, and each replacement would make it begin again. The default is the time that an attempt may take.
   */
  readonly minLinkAgeMs: number;
}

export const defaultTransportLimits: TransportLimits = {
  maxFrameBytes: maxLinkFrameBytes,
  maxQueuedFrames: 4096,
  maxQueuedBytes: 32 * 1024 * 1024,
  maxBatchBytes: 1024 * 1024,
  minLinkAgeMs: 4000,
};

/** Frames joined for one write. */
interface Batch {
  readonly bytes: Uint8Array;
  readonly frames: number;
}

/**
 * The frames that wait for one peer, limited by number and by bytes. When the queue is full, the oldest are dropped:
 * the protocols repair losses, and the newest message is the most relevant. Keeps a reference to each frame until it is
 * taken or dropped.
 */
export class SendQueue {
  readonly #limits: TransportLimits;
  /** Limited to `maxQueuedFrames`, plus as many emptied slots before `#head`. */
  #frames: Uint8Array[] = [];
  #head = 0;
  #bytes = 0;

  constructor(limits: TransportLimits) {
    assert(limits.maxFrameBytes + frameHeaderBytes <= limits.maxQueuedBytes, 'the largest frame fits into the queue');
    assert(limits.maxQueuedFrames >= 1, 'the queue holds a frame');
    this.#limits = limits;
  }

  get frames(): number {
    return this.#frames.length - this.#head;
  }

  /** Bytes waiting, including lengths. */
  get bytes(): number {
    return this.#bytes;
  }

  /** Appends a frame. Returns the number of older frames dropped for it. */
  push(frame: Uint8Array): number {
    const size = frameHeaderBytes + frame.length;
    let dropped = 0;
    while (this.frames >= this.#limits.maxQueuedFrames || this.#bytes + size > this.#limits.maxQueuedBytes) {
      this.#shift();
      dropped++;
    }
    this.#frames.push(frame);
    this.#bytes += size;
    return dropped;
  }

  /** The oldest frames in one piece of at most `maxBatchBytes`, or a single larger frame; undefined if none waits. */
  takeBatch(): Batch | undefined {
    let size = 0;
    let end = this.#head;
    for (; end < this.#frames.length; end++) {
      const next = frameHeaderBytes + defined(this.#frames[end], 'a slot before the end holds a frame').length;
      if (end > this.#head && size + next > this.#limits.maxBatchBytes) break;
      size += next;
    }
    const frames = end - this.#head;
    if (frames === 0) return undefined;
    const bytes = Buffer.allocUnsafe(size);
    let offset = 0;
    for (let i = 0; i < frames; i++) offset = writeFrame(bytes, offset, this.#shift());
    return { bytes, frames };
  }

  clear(): void {
    this.#frames = [];
    this.#head = 0;
    this.#bytes = 0;
  }

  #shift(): Uint8Array {
    const frame = defined(this.#frames[this.#head], 'the queue is not empty');
    this.#frames[this.#head] = emptyBytes;
    this.#head++;
    this.#bytes -= frameHeaderBytes + frame.length;
    if (this.#head === this.#frames.length) {
      this.#frames.length = 0;
      this.#head = 0;
    } else if (this.#head >= this.#limits.maxQueuedFrames) {
      this.#frames.splice(0, this.#head);
      this.#head = 0;
    }
    return frame;
  }
}
