import type { EventQueue } from '../event-queue.ts';
import type { VirtualSocket } from './virtual-socket.ts';

/** The network of one worker's machine. */
export class Uplink {
  readonly #queue: EventQueue;
  readonly #sockets: VirtualSocket[] = [];
  #downUntilUs = 0;

  constructor(queue: EventQueue) {
    this.#queue = queue;
  }

  /** How much longer the network is down. */
  get downMs(): number {
    return Math.max(0, this.#downUntilUs - this.#queue.nowUs) / 1000;
  }

  /** Takes a socket that begins to connect. It reaches no node while the network is down. */
  add(socket: VirtualSocket): void {
    if (this.#queue.nowUs < this.#downUntilUs) socket.isCut = true;
    else this.#sockets.push(socket);
  }

  /** Breaks all connections, and lets no new one through for this long. */
  breakFor(ms: number): void {
    this.#downUntilUs = Math.max(this.#downUntilUs, this.#queue.nowUs + 1000 * ms);
    for (const socket of this.#sockets.splice(0)) socket.snap();
  }
}
