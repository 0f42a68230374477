import { connect, type Socket } from 'node:net';

/** Fields of a protobuf message by their numbers. A list is a repeated field. */
export interface Message {
  readonly [field: number]: string | number | Message | Message[];
}

export const encodeMessage = (message: Message): Buffer =>
  Buffer.concat(
    Object.entries(message).flatMap(([field, given]) =>
      (Array.isArray(given) ? given : [given]).flatMap((value: string | number | Message) => {
        if (typeof value === 'number') return [varint(8 * Number(field)), varint(value)];
        const bytes = typeof value === 'string' ? Buffer.from(value) : encodeMessage(value);
        return [varint(8 * Number(field) + 2), varint(bytes.length), bytes];
      }),
    ),
  );

function varint(value: number): Buffer {
  const bytes: number[] = [];
  for (; value > 127; value = Math.floor(value / 128)) bytes.push((value % 128) + 128);
  return Buffer.from([...bytes, value]);
}

/** The message ends at `end` in the bytes. */
type OnMessage = (bytes: Buffer, end: number) => void;

/** A stream, or the connection itself as stream 0, with its flow control (RFC 9113 §5.2). */
interface Stream {
  readonly id: number;
  /** Bytes that the server still accepts. */
  window: number;
  /** Bytes received since the server was last allowed to send more. */
  taken: number;
  unsent: Buffer;
  /** Whether nothing follows `unsent`. */
  isLast: boolean;
  received: Buffer;
  readonly onMessage: OnMessage;
  readonly onEnd: () => void;
}

const frames = { data: 0, headers: 1, reset: 3, settings: 4, ping: 6, windowUpdate: 8 } as const;
/** Flag of settings and pings that answer others, and of a stream's last frame. */
const ack = 1;
const endStream = 1;
const endHeaders = 4;
const initialWindowSize = 4;
const defaultWindow = 65_535;
const ownWindow = 2 ** 24;
const maxFrame = 16_384;

/**
 * Client of a gRPC server, as far as a load needs it: it counts answers and doesn't decode them. With `node:http2` a
 * call takes four times the processor time that it takes etcd's Go client. The server would look slower than it is,
 * because it shares the machine with the load.
 */
export class GrpcClient {
  readonly #socket: Socket;
  readonly #authority: string;
  readonly #connection = stream(0, defaultWindow);
  readonly #streams = new Map<number, Stream>([[0, this.#connection]]);
  /** Streams that wait until the server accepts more. */
  readonly #blocked = new Set<Stream>();
  #streamWindow = defaultWindow;
  #nextId = 1;
  #received: Buffer = Buffer.alloc(0);
  #out: Buffer[] = [];

  constructor(url: string) {
    const { hostname, port, host } = new URL(url);
    this.#authority = host;
    this.#socket = connect({ host: hostname, port: Number(port), noDelay: true });
    this.#socket.on('data', (bytes: Buffer) => this.#onData(bytes));
    // The process of the server tells why the connection broke.
    this.#socket.on('error', () => {});
    this.#write(Buffer.from('PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n'));
    this.#send(frames.settings, 0, 0, Buffer.concat([uint(2, initialWindowSize), uint(4, ownWindow)]));
    this.#send(frames.windowUpdate, 0, 0, uint(4, ownWindow));
  }

  /** Sends one request. `done` gets whether the server sent an answer and no error. */
  call(method: string, request: Message, done: (isOk: boolean) => void): void {
    let isOk = false;
    const onMessage = (): void => {
      isOk = true;
    };
    const opened = this.#open(method, onMessage, () => done(isOk));
    this.#put(opened, request, true);
  }

  /** Opens a stream of requests and answers, and returns the function that sends a request. */
  stream(method: string, onMessage: OnMessage): (request: Message) => void {
    const opened = this.#open(method, onMessage, () => {});
    return (request) => this.#put(opened, request, false);
  }

  close(): void {
    this.#socket.destroy();
  }

  #open(method: string, onMessage: OnMessage, onEnd: () => void): Stream {
    const opened = stream(this.#nextId, this.#streamWindow, onMessage, onEnd);
    this.#nextId += 2;
    this.#streams.set(opened.id, opened);
    this.#send(frames.headers, endHeaders, opened.id, headerBlock(this.#authority, method));
    return opened;
  }

  #put(to: Stream, request: Message, isLast: boolean): void {
    const bytes = encodeMessage(request);
    to.unsent = Buffer.concat([to.unsent, uint(1, 0), uint(4, bytes.length), bytes]);
    to.isLast = isLast;
    this.#flush(to);
  }

  #flush(to: Stream): void {
    while (to.unsent.length > 0) {
      const length = Math.min(to.unsent.length, maxFrame, to.window, this.#connection.window);
      if (length <= 0) {
        this.#blocked.add(to);
        return;
      }
      const piece = to.unsent.subarray(0, length);
      to.unsent = to.unsent.subarray(length);
      to.window -= length;
      this.#connection.window -= length;
      this.#send(frames.data, to.isLast && to.unsent.length === 0 ? endStream : 0, to.id, piece);
    }
    this.#blocked.delete(to);
  }

  #send(type: number, flags: number, id: number, payload: Buffer): void {
    this.#write(uint(3, payload.length), Buffer.from([type, flags]), uint(4, id), payload);
  }

  /** Joins everything that one turn of the event loop produces. */
  #write(...pieces: readonly Buffer[]): void {
    if (this.#out.length === 0)
      process.nextTick(() => {
        this.#socket.write(Buffer.concat(this.#out));
        this.#out = [];
      });
    this.#out.push(...pieces);
  }

  #onData(bytes: Buffer): void {
    const all = this.#received.length === 0 ? bytes : Buffer.concat([this.#received, bytes]);
    let at = 0;
    while (all.length - at >= 9) {
      const end = at + 9 + all.readUIntBE(at, 3);
      if (end > all.length) break;
      this.#onFrame(all.readUInt8(at + 3), all.readUInt8(at + 4), all.readUInt32BE(at + 5), all.subarray(at + 9, end));
      at = end;
    }
    this.#received = all.subarray(at);
  }

  #onFrame(type: number, flags: number, id: number, payload: Buffer): void {
    const to = this.#streams.get(id);
    if (type === frames.settings && flags !== ack) this.#onSettings(payload);
    else if (type === frames.ping && flags !== ack) this.#send(frames.ping, ack, 0, payload);
    else if (type === frames.windowUpdate && to !== undefined) to.window += payload.readUInt32BE();
    else if (type === frames.data && to !== undefined) {
      for (const flow of [this.#connection, to]) this.#take(flow, payload.length);
      to.received = readMessages(Buffer.concat([to.received, payload]), to.onMessage);
    }
    const isEnd = type === frames.reset || ((type === frames.data || type === frames.headers) && (flags & endStream) !== 0);
    if (isEnd && this.#streams.delete(id)) to?.onEnd();
    if (type === frames.settings || type === frames.windowUpdate) for (const blocked of this.#blocked) this.#flush(blocked);
  }

  #onSettings(payload: Buffer): void {
    for (let at = 0; at < payload.length; at += 6) {
      if (payload.readUInt16BE(at) !== initialWindowSize) continue;
      const size = payload.readUInt32BE(at + 2);
      for (const one of this.#streams.values()) if (one !== this.#connection) one.window += size - this.#streamWindow;
      this.#streamWindow = size;
    }
    this.#send(frames.settings, ack, 0, Buffer.alloc(0));
  }

  #take(flow: Stream, length: number): void {
    flow.taken += length;
    if (flow.taken < ownWindow / 2) return;
    this.#send(frames.windowUpdate, 0, flow.id, uint(4, flow.taken));
    flow.taken = 0;
  }
}

const stream = (id: number, window: number, onMessage: OnMessage = () => {}, onEnd = (): void => {}): Stream => ({
  id,
  window,
  taken: 0,
  unsent: Buffer.alloc(0),
  isLast: false,
  received: Buffer.alloc(0),
  onMessage,
  onEnd,
});

/** Counts the messages in the bytes, and returns the rest. */
function readMessages(bytes: Buffer, onMessage: OnMessage): Buffer {
  let at = 0;
  while (bytes.length - at >= 5 && bytes.length - at - 5 >= bytes.readUInt32BE(at + 1)) {
    at += 5 + bytes.readUInt32BE(at + 1);
    onMessage(bytes, at);
  }
  return bytes.subarray(at);
}

/** Headers of a call in HPACK without compression (RFC 7541 §6.2.2). The numbers are those of its static table. */
const headerBlock = (authority: string, method: string): Buffer =>
  Buffer.concat([
    Buffer.from([0x83, 0x86]), // :method POST, :scheme http
    Buffer.from([0x01]),
    text(authority),
    Buffer.from([0x04]), // :path
    text(`/${method}`),
    Buffer.from([0x0f, 0x10]), // content-type
    text('application/grpc'),
    Buffer.from([0x00]),
    text('te'),
    text('trailers'),
  ]);

const text = (value: string): Buffer => Buffer.from(`${String.fromCharCode(value.length)}${value}`);

/** An unsigned number of `size` bytes. */
function uint(size: number, value: number): Buffer {
  const bytes = Buffer.allocUnsafe(size);
  bytes.writeUIntBE(value, 0, size);
  return bytes;
}
