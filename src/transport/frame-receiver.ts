import type { TLSSocket } from 'node:tls';
import { equalBytes } from '../core/bytes.ts';
import { Backlog } from './backlog.ts';
import type { Offer } from './direct.ts';
import { FrameReader } from './framing.ts';
import { type Stream } from './libp2p-settings.ts';

export interface ReceiverParts {
  readonly maxFrameBytes: number;
  /** Offers the peer a direct connection. */
  readonly offer: (take: (socket: TLSSocket) => void) => Offer;
  readonly onFrame: (frame: Uint8Array) => void;
  /** `isRest`: they continue a frame that began before them. */
  readonly onBytes: (count: number, isRest: boolean) => void;
  /** The peer has sent malformed frames. Nothing more is read. */
  readonly onMalformed: () => void;
  readonly onClose: () => void;
}

/** One heartbeat: a peer that isn't heard for longer would seem to be down. */
const restMs = 100;
/** Bytes that are read between two rests at least: one record of TLS, as on a direct connection. */
const sliceBytes = 16 * 1024;

/**
 * The way on which one member sends frames to this node: the counterpart of its `FrameSender`. A direct connection is
 * read only after the stream's last frame, so that frames stay in order.
 */
export class FrameReceiver {
  readonly #stream: Stream;
  readonly #parts: ReceiverParts;
  readonly #reader: FrameReader;
  readonly #backlog: Backlog;
  /** Until frames come over the direct connection. */
  #offer: Offer | undefined;
  #socket: TLSSocket | undefined;
  #isResting = false;

  constructor(stream: Stream, parts: ReceiverParts) {
    this.#stream = stream;
    this.#parts = parts;
    this.#reader = new FrameReader(parts.maxFrameBytes, (frame) => this.#onFrame(frame));
    this.#backlog = new Backlog(stream, () => this.#readBacklog());
    // The peer has stopped writing. Without this, the other half of the stream would stay open.
    stream.addEventListener('remoteCloseWrite', () => this.abort('the peer closed its stream'));
    stream.addEventListener('close', () => {
      this.#offer?.withdraw();
      this.#socket?.destroy();
      parts.onClose();
    });
  }

  /** Offers the peer a direct connection. */
  offerDirect(): void {
    if (this.#stream.status !== 'open') return;
    this.#offer = this.#parts.offer((socket) => {
      this.#socket = socket;
      socket.on('close', () => this.abort('the direct connection closed'));
    });
    this.#stream.send(this.#offer.secret);
  }

  /** Reads nothing for a heartbeat, so that the peer's frames wait on its own side. */
  rest(): void {
    const socket = this.#offer === undefined ? this.#socket : undefined;
    if (this.#isResting) return;
    this.#isResting = true;
    socket?.pause();
    // A liar may go on sending on the stream beside its direct connection.
    this.#backlog.pause();
    setTimeout(() => {
      this.#isResting = false;
      socket?.resume();
      this.#readBacklog();
    }, restMs);
  }

  /** Closes it at once. */
  abort(reason: string): void {
    this.#stream.abort(new Error(reason));
  }

  #readBacklog(): void {
    while (!this.#isResting) {
      const slice = this.#backlog.take(sliceBytes);
      if (slice === undefined) return;
      this.#read(slice);
    }
  }

  #read(chunk: Uint8Array): void {
    this.#parts.onBytes(chunk.length, this.#reader.isWithinFrame);
    if (!this.#reader.push(chunk)) this.#parts.onMalformed();
  }

  #onFrame(frame: Uint8Array): void {
    const socket = this.#socket;
    if (this.#offer === undefined || socket === undefined || !equalBytes(frame, this.#offer.secret)) {
      this.#parts.onFrame(frame);
      return;
    }
    this.#offer = undefined;
    socket.on('data', (chunk: Uint8Array) => this.#read(chunk));
  }
}
