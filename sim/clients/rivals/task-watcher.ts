import { decodeReplies } from '../../../src/wire/stream.ts';
import { hold } from '../../violation.ts';
import type { Uplink } from '../uplink.ts';
import type { VirtualSocket } from '../virtual-socket.ts';
import { watcherOfEvents } from '../watcher.ts';
import type { RivalPorts } from './ports.ts';

/** A watcher leaves a silent node after 12 s at most, and one that says it knows no leader after 10.5 s. */
const patienceMs = 13_000;

/** A client that only watches tasks. It must leave a node that knows no leader, although no call of its own fails. */
export class TaskWatcher {
  readonly watcher = watcherOfEvents('task');
  readonly #ports: RivalPorts;
  readonly #uplink: Uplink;
  readonly #knowsLeader: (node: number) => boolean;
  /** Its connection, and when that node last knew a leader or said who leads. */
  #stay: { readonly socket: VirtualSocket; readonly node: number; sinceMs: number } | undefined;

  constructor(ports: RivalPorts, knowsLeader: (node: number) => boolean) {
    this.#ports = ports;
    this.#uplink = ports.uplink();
    this.#knowsLeader = knowsLeader;
  }

  async watch(): Promise<void> {
    const client = this.#ports.client({ onConnect: (socket, node) => this.#onConnect(socket, node) });
    for await (const event of client.events({ kinds: ['task'] })) {
      this.watcher.heard = event.index;
      this.#ports.observer.watched(event);
      // Meanwhile the nodes may forget the next events.
      if (this.#ports.below(20) === 0) this.#uplink.breakFor(this.#ports.below(2000));
    }
  }

  look(): void {
    const stay = this.#stay;
    const nowMs = this.#ports.now();
    if (stay?.socket.readyState !== 1) return;
    if (this.#knowsLeader(stay.node)) stay.sinceMs = nowMs;
    else hold(nowMs - stay.sinceMs < patienceMs, 'watchers-move-on', () => `a watcher stays at n${stay.node + 1}, which knows no leader`);
  }

  #onConnect(socket: VirtualSocket, node: number): void {
    this.#uplink.add(socket);
    socket.on('message', (message: Buffer) => {
      if (decodeReplies(message)?.some(([, name]) => name === 'hello') === true) this.#stay = { socket, node, sinceMs: this.#ports.now() };
    });
  }
}
