import type { VirtualSocket } from '../../sim/clients/virtual-socket.ts';
import { MemoryCluster } from '../support/api/memory-cluster.ts';

/** The client's machine sends so many bytes in a millisecond over each connection. */
export class SlowLink extends MemoryCluster {
  speed: number;
  /** The longest time that a message took. */
  longestMs = 0;
  connections = 0;

  constructor(bytesPerMs: number) {
    super();
    this.speed = bytesPerMs;
  }

  override connect(url: string): VirtualSocket {
    this.connections++;
    const socket = super.connect(url);
    const send = socket.send.bind(socket);
    let freeMs = 0;
    socket.send = (message, taken) => {
      freeMs = Math.max(freeMs, this.now()) + message.length / this.speed;
      this.longestMs = Math.max(this.longestMs, freeMs - this.now());
      this.after(freeMs - this.now(), () => send(message, taken));
    };
    return socket;
  }
}
