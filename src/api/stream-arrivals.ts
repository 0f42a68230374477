import { pieceBytes } from './open-requests.ts';
import type { Arrived } from './stream-requests.ts';
import type { StreamPlace } from './stream-room.ts';

/** Size of the largest ping or pong of a client (RFC 6455 §5.5). */
const maxControlBytes = 131;

/** Counts a stream's messages from their first byte. Neither large ones nor tiny pieces may fill the memory. */
export class Arrivals {
  readonly #room: StreamPlace['messages'];
  readonly #disconnect: () => void;
  /** Chunks of the message that is arriving. */
  #arrived: Arrived = { items: 0, bytes: 0 };

  constructor(room: StreamPlace['messages'], disconnect: () => void) {
    this.#room = room;
    this.#disconnect = disconnect;
  }

  onBytes(length: number): void {
    this.count(length + pieceBytes, this.#arrived);
  }

  /** Frees the bytes of a ping or pong. A client that only watches sends no message with which they would be freed. */
  onControl(): void {
    const { items, bytes } = this.#arrived;
    // More may be the beginning of a message.
    if (bytes - items * pieceBytes <= maxControlBytes) this.#room.free(this.take().bytes, items);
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
