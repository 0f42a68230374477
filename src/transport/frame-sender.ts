import type { TLSSocket } from 'node:tls';
import { secretBytes } from './direct.ts';
import { frameHeaderBytes, writeFrame } from './framing.ts';
import { linkVersionOf, type Stream } from './libp2p-settings.ts';

/**
 * Frames after which a link gets a direct connection, and at least twice as many after each failed attempt. A link with
 * little traffic isn't worth a handshake.
 */
const busyFrames = 200;
/** So many bytes count as a further frame, because libp2p copies them several times. */
const bytesPerFrame = 2048;
/** Time in which a stalled peer may take the last frames when the node stops. */
const lastFramesMs = 500;

export interface SenderParts {
  /** Opens the direct connection that the peer has offered by this secret. */
  readonly connect: (secret: Uint8Array) => Promise<TLSSocket>;
  /** Frames go over a direct connection from now on, or the attempt to open one failed. */
  readonly onDirect: (error?: unknown) => void;
  readonly onDrain: () => void;
  readonly onClose: (reason: string) => void;
  /** The peer has sent something that it may not send here. */
  readonly onViolation: () => void;
}

/**
 * The way on which this node sends frames to one member. It begins as a libp2p stream. If the link is busy and the peer
 * has offered a direct connection, frames go over that, for a fraction of the CPU time. The stream stays open, and
 * whichever of the two closes first closes the other. So a link is dropped, replaced and lost as without it.
 */
export class FrameSender {
  readonly sinceMs = performance.now();
  readonly #stream: Stream;
  readonly #parts: SenderParts;
  #secret: Uint8Array | undefined;
  #socket: TLSSocket | undefined;
  #frames = 0;
  #nextAttempt = busyFrames;

  constructor(stream: Stream, parts: SenderParts) {
    this.#stream = stream;
    this.#parts = parts;
    stream.addEventListener('close', ({ error }) => this.#onClose(error === undefined ? 'closed' : error.message));
    stream.addEventListener('drain', parts.onDrain);
    stream.addEventListener('message', ({ data }) => {
      if (this.#secret === undefined && data.byteLength === secretBytes) this.#secret = data.subarray();
      else parts.onViolation();
    });
  }

  /** The version of the frames that the peer reads. */
  get version(): number {
    return linkVersionOf(this.#stream.protocol);
  }

  /** True while it accepts no more frames. `onDrain` says when it does again. */
  get isFull(): boolean {
    return this.#socket?.writableNeedDrain ?? this.#stream.writableNeedsDrain;
  }

  /** Writes some frames in one piece. @throws if it has closed meanwhile. */
  write(bytes: Uint8Array, frames: number): void {
    if (this.#socket === undefined) this.#stream.send(bytes);
    else this.#socket.write(bytes);
    this.#frames += frames + Math.floor(bytes.length / bytesPerFrame);
    if (this.#frames >= this.#nextAttempt && this.#secret !== undefined) void this.#goDirect(this.#secret);
  }

  /** Closes it at once. */
  abort(reason: string): void {
    this.#socket?.destroy();
    this.#stream.abort(new Error(reason));
  }

  /** Resolves when the peer has taken all frames from the direct connection, or takes too long. */
  async end(): Promise<void> {
    const socket = this.#socket;
    if (socket === undefined || socket.destroyed) return;
    await new Promise<void>((resolve) => {
      const timer = setTimeout(() => socket.destroy(), lastFramesMs);
      socket.once('close', () => {
        clearTimeout(timer);
        resolve();
      });
      socket.end();
    });
  }

  async #goDirect(secret: Uint8Array): Promise<void> {
    this.#nextAttempt = Infinity;
    try {
      const socket = await this.#parts.connect(secret);
      if (this.#stream.status !== 'open') {
        socket.destroy();
        return;
      }
      // The secret, as the stream's last frame, tells the peer that it has read all that came before the connection.
      const last = new Uint8Array(frameHeaderBytes + secretBytes);
      writeFrame(last, 0, secret);
      this.#stream.send(last);
      this.#socket = socket;
      socket.on('drain', this.#parts.onDrain);
      socket.on('data', this.#parts.onViolation);
      socket.on('close', () => this.#onClose('the direct connection closed'));
      this.#parts.onDirect();
    } catch (error) {
      this.#nextAttempt = 2 * this.#frames;
      this.#parts.onDirect(error);
    }
  }

  #onClose(reason: string): void {
    this.abort(reason);
    this.#parts.onClose(reason);
  }
}
