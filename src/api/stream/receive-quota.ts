import type { StreamShares } from '../../intake/stream-limits.ts';
import { pieceBytes } from '../port/open-requests.ts';
import type { Arrived } from './requests.ts';
import { WebSocketFrames } from './websocket-frames.ts';

/** A fragment that `ws` has copied keeps a whole slab of Node's pool of buffers in memory. */
const fragmentBytes = 8192;

/**
 * Charges a stream's incoming messages to the memory limit, from their first byte. So neither large messages nor many
 * tiny fragments can fill the memory.
 */
export class ReceiveQuota {
  readonly #room: StreamShares['messages'];
  readonly #disconnect: () => void;
  readonly #frames = new WebSocketFrames();
  /** Chunks of the message that is arriving. */
  #arrived: Arrived = { items: 0, bytes: 0 };
  /** The fragments of an unfinished message, and the chunk in which the one before it ended. */
  #unfinished: Arrived = { items: 0, bytes: 0 };
  /** Whether a message ends in the last chunk, or goes on after it. */
  #hasMessage = false;

  constructor(room: StreamShares['messages'], disconnect: () => void) {
    this.#room = room;
    this.#disconnect = disconnect;
  }

  /** Called before `ws` reads the chunk. */
  onBytes(chunk: Uint8Array): void {
    const frames = this.#frames;
    const before = frames.fragments;
    const hasEnd = frames.read(chunk);
    this.#hasMessage = hasEnd || frames.isWithin;
    if (hasEnd) {
      this.#room.free(this.#unfinished.bytes, this.#unfinished.items);
      this.#unfinished = { items: 0, bytes: 0 };
    }
    const kept = fragmentBytes * (frames.fragments - (hasEnd ? 0 : before)) + (hasEnd && frames.isWithin ? chunk.length : 0);
    if (this.count(chunk.length + pieceBytes, this.#arrived) && kept > 0) this.count(kept, this.#unfinished);
  }

  /** Frees the bytes of a ping or pong. A client that only watches sends no message with which they would be freed. */
  onControl(): void {
    if (this.#hasMessage) return;
    const { items, bytes } = this.take();
    this.#room.free(bytes, items);
  }

  /** Returns what the message that is complete now has taken. */
  take(): Arrived {
    const arrived = this.#arrived;
    this.#arrived = { items: 0, bytes: 0 };
    return arrived;
  }

  /** Counts more memory for a message. False: there is no room, and it disconnects. */
  count(bytes: number, arrived: Arrived): boolean {
    if (!this.#room.take(bytes)) {
      // Free the bytes now: until the socket has closed, they would cost other clients their connections.
      this.#room.leave();
      this.#disconnect();
      return false;
    }
    arrived.items++;
    arrived.bytes += bytes;
    return true;
  }
}
