import type { QuorateClient } from '../../../src/client/client.ts';
import { CapacityBySender } from '../../../src/intake/stream-limits.ts';
import { hold } from '../../violation.ts';
import type { VirtualSocket } from '../virtual-socket.ts';
import { type Watcher, watcherOfEvents } from '../watcher.ts';
import type { RivalPorts } from './ports.ts';

/** The size of each room, from docs/reference/limits.md. */
const roomBytes = 128 * 2 ** 20;
/** The bytes that a stream may leave unread once one room is full. */
const beyondShareBytes = 256 * 1024;
/** The same once both rooms are full. */
const beyondExcessBytes = 32 * 1024;
/** Subscriptions to the same events. Fewer would not reach the limits before the client leaves its silent node. */
const copies = 48;

/**
 * A client that watches tasks, and at times reads nothing for seconds. Meanwhile other streams fill the node's room for
 * replies, so that its limits are within reach. The node must hang up, and the watchers must go on where they were.
 */
export class SlowReader {
  readonly watchers: readonly Watcher[] = Array.from({ length: copies }, () => watcherOfEvents('task'));
  /** For the nodes' ends of its streams. */
  readonly rooms = { replies: new CapacityBySender(Infinity, roomBytes), excess: new CapacityBySender(Infinity, roomBytes) };
  readonly #ports: RivalPorts;
  #socket: VirtualSocket | undefined;

  constructor(ports: RivalPorts) {
    this.#ports = ports;
  }

  /** @param connect makes a client whose streams use `rooms`. */
  start(connect: RivalPorts['client']): void {
    const client = connect({ onConnect: (socket) => socket.on('message', () => (this.#socket = socket)) });
    for (const watcher of this.watchers) this.#ports.spawn(this.#watch(client, watcher));
  }

  async stall(): Promise<void> {
    const { below, pause } = this.#ports;
    const { replies, excess } = this.rooms;
    const [full, maxBytes] = below(2) === 0 ? [[replies], beyondShareBytes] : [[replies, excess], beyondExcessBytes];
    const resume = this.#socket?.stall();
    if (resume === undefined) return;
    for (const room of full) room.add('others', roomBytes);
    await pause(500 + below(4500));
    for (const room of full) room.leave('others');
    const bytes = resume();
    hold(bytes <= maxBytes, 'unread-replies-are-bounded', () => `a node sent more with ${bytes} bytes unread; the limit is ${maxBytes}`);
  }

  async #watch(client: QuorateClient, watcher: Watcher): Promise<void> {
    for await (const event of client.events({ kinds: ['task'] })) {
      watcher.heard = event.index;
      if (watcher === this.watchers.at(-1)) this.#ports.observer.watched(event);
    }
  }
}
