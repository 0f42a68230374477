import { connect, type Socket } from 'node:net';

interface Connection {
  readonly socket: Socket;
  received: string;
  done: (isOk: boolean) => void;
}

/**
 * Sends JSON over HTTP, one request at a time on each connection. Costs a third of the processor time of `node:http`,
 * because the load shares the machine with the servers.
 */
export class HttpCalls {
  readonly #url: URL;
  readonly #idle: Connection[] = [];
  readonly #all = new Set<Connection>();

  constructor(url: string) {
    this.#url = new URL(url);
  }

  /** `done` gets whether the status of the response was 2xx. */
  call(method: 'PUT' | 'POST', path: string, body: object, done: (isOk: boolean) => void): void {
    const connection = this.#idle.pop() ?? this.#connect();
    connection.done = done;
    const text = JSON.stringify(body);
    const head = `${method} ${path} HTTP/1.1\r\nhost: ${this.#url.host}\r\ncontent-type: application/json`;
    connection.socket.write(`${head}\r\ncontent-length: ${Buffer.byteLength(text)}\r\n\r\n${text}`);
  }

  close(): void {
    for (const { socket } of this.#all) socket.destroy();
  }

  #connect(): Connection {
    const socket = connect({ host: this.#url.hostname, port: Number(this.#url.port), noDelay: true });
    const connection: Connection = { socket, received: '', done: () => {} };
    socket.on('data', (bytes) => {
      connection.received += bytes.toString('latin1');
      const [, status, length] = /^HTTP\/1.1 (\d+).*?\r\ncontent-length: (\d+)\r\n/is.exec(connection.received) ?? [];
      const headEnds = connection.received.indexOf('\r\n\r\n');
      if (headEnds < 0 || connection.received.length < headEnds + 4 + Number(length)) return;
      const { done } = connection;
      connection.received = '';
      connection.done = () => {};
      this.#idle.push(connection);
      done(status?.startsWith('2') === true);
    });
    socket.on('error', () => {});
    socket.on('close', () => {
      this.#all.delete(connection);
      connection.done(false);
    });
    this.#all.add(connection);
    return connection;
  }
}
