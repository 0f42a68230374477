import { once } from 'node:events';
import { type AddressInfo, connect, createServer, type Socket } from 'node:net';

/** A relay to a port on loopback. While it is cut, all bytes vanish, and neither side learns of it. */
export class Cable {
  readonly #sockets = new Set<Socket>();
  readonly #server = createServer((near) => this.#join(near));
  readonly #port: number;
  #isCut = false;

  constructor(url: string) {
    this.#port = Number(new URL(url).port);
  }

  /** Returns its own URL. */
  async open(): Promise<string> {
    await once(this.#server.listen(0, '127.0.0.1'), 'listening');
    return `http://127.0.0.1:${(this.#server.address() as AddressInfo).port}`;
  }

  cut(): void {
    this.#isCut = true;
  }

  /** The broken connections are reset, as by a peer that has forgotten them. */
  mend(): void {
    this.#isCut = false;
    for (const socket of this.#sockets) socket.destroy();
  }

  close(): void {
    this.#server.close();
    this.mend();
  }

  #join(near: Socket): void {
    const far = connect(this.#port, '127.0.0.1');
    this.#relay(near, far);
    this.#relay(far, near);
  }

  #relay(from: Socket, to: Socket): void {
    this.#sockets.add(from);
    from.on('error', () => {});
    from.on('data', (bytes) => this.#isCut || to.write(bytes));
    from.on('close', () => {
      this.#sockets.delete(from);
      if (!this.#isCut) to.end();
    });
  }
}
