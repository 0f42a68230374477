import { assert, defined } from '../core/assert.ts';
import { messageOf } from '../core/errors.ts';
import { localNetworkAdvice } from '../core/hosts.ts';
import type { NodeId } from '../core/ids.ts';
import { linkVersions } from '../core/links.ts';
import type { Logger } from '../core/logger.ts';
import { FrameReceiver, type ReceiverParts } from './frame-receiver.ts';
import { FrameSender, type SenderParts } from './frame-sender.ts';
import type { Connection, Stream } from './libp2p-settings.ts';
import { Redial } from './redial.ts';
import type { TransportHandlers, TransportStats } from './reports.ts';
import { SendQueue, type TransportLimits } from './send-queue.ts';

/** The counters behind `TransportStats`, shared by all links of a transport. */
export type TransportCounters = { -readonly [Name in keyof TransportStats]: number };

interface LinkParts {
  readonly peer: NodeId;
  readonly limits: TransportLimits;
  readonly handlers: TransportHandlers;
  readonly counters: TransportCounters;
  readonly logger: Logger;
  /**
   * Opens a new stream to the peer, on an existing or a new connection. Rejects if it can't or if the signal is
   * aborted.
   */
  readonly open: (signal: AbortSignal) => Promise<Stream>;
  /** Opens the direct connection that the peer has offered. */
  readonly connect: SenderParts['connect'];
  /** Offers the peer a direct connection. */
  readonly offer: ReceiverParts['offer'];
  /** Closes every connection to the peer at once. */
  readonly disconnect: (reason: string) => void;
}

/** libp2p's error for a certificate that begins later than now. A node dates its own one an hour back. */
const fromTheFuture = 'The certificate is not valid yet';

/**
 * The connection state between this node and one member: the way that we opened and send on, the way that the peer
 * opened and we read from, the queue of waiting frames, and the redial loop. Each side sends on its own one-way stream,
 * so two nodes that dial at the same time have no conflict to resolve.
 *
 * *Up* means that our own stream is open, which the peer has confirmed by choosing the protocol, so frames can be sent.
 * Frames arrive as soon as the peer's stream is open, perhaps a little earlier or later. Frames for a peer without a
 * link are dropped at once.
 */
export class PeerLink {
  readonly #parts: LinkParts;
  readonly #queue: SendQueue;
  readonly #redial: Redial;
  #outgoing: FrameSender | undefined;
  #incoming: FrameReceiver | undefined;
  #acceptedOn: Connection | undefined;
  #dueFlush: NodeJS.Immediate | undefined;
  #framesReceived = 0;
  #version = defined(linkVersions.at(-1), 'a release speaks some version');
  #silent = false;
  #hasWarned = false;

  constructor(parts: LinkParts) {
    this.#parts = parts;
    this.#queue = new SendQueue(parts.limits);
    this.#redial = new Redial((signal) => this.#openOutgoing(signal));
  }

  get up(): boolean {
    return this.#outgoing !== undefined;
  }

  /** True if the link has come up too recently to judge its silence. */
  get isYoung(): boolean {
    return this.#outgoing !== undefined && performance.now() - this.#outgoing.sinceMs < this.#parts.limits.minLinkAgeMs;
  }

  /** The version of the frames that the peer reads, by the current link or the last one. */
  get version(): number {
    return this.#version;
  }

  /** A counter. If it rises, the peer's frames arrive. */
  get framesReceived(): number {
    return this.#framesReceived;
  }

  /** True if the peer has opened its newest stream on this connection. */
  readsFrom(connection: Connection): boolean {
    return this.#acceptedOn === connection;
  }

  /** True if the peer's previous stream came from another host than that of this connection. */
  hasMovedTo(connection: Connection): boolean {
    const hostOf = ({ remoteAddr }: Connection): string | undefined =>
      remoteAddr.getComponents().find(({ name }) => name.startsWith('ip'))?.value;
    const before = this.#acceptedOn && hostOf(this.#acceptedOn);
    const now = hostOf(connection);
    return before !== undefined && now !== undefined && before !== now;
  }

  /** Dials until the link is up, now and after each loss. */
  start(): void {
    if (!this.up) this.#redial.start();
  }

  /** The peer is probably reachable, because it has just connected or the caller knows it: dials now. */
  hurry(): void {
    this.#redial.hurry();
  }

  /** Queues a frame. It is sent at the end of this turn of the event loop, in one write with all others of the turn. */
  send(frame: Uint8Array): void {
    const { peer, limits, counters, logger } = this.#parts;
    assert(frame.length > 0, 'a frame is not empty');
    if (this.#outgoing === undefined) return;
    // Senders estimate sizes, which clients influence. So a wrong estimate must not end the node.
    if (frame.length > limits.maxFrameBytes) {
      counters.framesDropped++;
      logger.error({ peer, bytes: frame.length }, 'dropped a frame that is too large to send; this is a bug');
      return;
    }
    counters.framesDropped += this.#queue.push(frame);
    this.#scheduleFlush();
  }

  /** Writes the queued frames, as far as the peer takes them. */
  flush(): void {
    clearImmediate(this.#dueFlush);
    this.#dueFlush = undefined;
    // While the way is full, the queue keeps the newest frames. Its 'drain' event continues here.
    while (this.#queue.frames > 0) {
      const outgoing = this.#outgoing;
      if (outgoing === undefined || outgoing.isFull) return;
      const batch = this.#queue.takeBatch();
      if (batch === undefined) return;
      try {
        outgoing.write(batch.bytes, batch.frames);
      } catch (error) {
        // It closed meanwhile. Its frames are lost, as they could be in transit.
        this.#loseOutgoing(outgoing, messageOf(error));
        return;
      }
      this.#parts.counters.framesSent += batch.frames;
      this.#parts.counters.bytesSent += batch.bytes.length;
    }
  }

  /**
   * Reads frames from a stream that the peer has just opened. It replaces the previous one, which the peer must have
   * lost before this node did.
   */
  accept(stream: Stream, connection: Connection): void {
    const { peer, limits, handlers, counters, offer } = this.#parts;
    const replaced = this.#incoming;
    // A handler may have dropped the link in the middle of a chunk.
    const isCurrent = (): boolean => this.#incoming === incoming;
    const incoming = new FrameReceiver(stream, {
      maxFrameBytes: limits.maxFrameBytes,
      offer,
      onFrame: (frame) => {
        if (!isCurrent()) return;
        this.#framesReceived++;
        counters.framesReceived++;
        handlers.onFrame(peer, frame);
      },
      onBytes: (count, isRest) => {
        if (!isCurrent()) return;
        counters.bytesReceived += count;
        handlers.onHeard?.(peer, isRest);
      },
      onMalformed: () => {
        if (isCurrent()) this.#refuse(connection, 'the peer sent malformed frames');
      },
      onClose: () => {
        if (isCurrent()) this.#incoming = undefined;
      },
    });
    this.#incoming = incoming;
    this.#acceptedOn = connection;
    replaced?.abort('the peer opened a newer stream');
    incoming.offerDirect();
  }

  /** Reads nothing from the peer for a heartbeat. */
  rest(): void {
    this.#incoming?.rest();
  }

  /** Closes the link at once. The redial loop opens a new one if the link is still needed. */
  drop(reason: string): void {
    this.#incoming = undefined;
    if (this.#outgoing !== undefined) this.#loseOutgoing(this.#outgoing, reason);
    this.#parts.disconnect(reason);
  }

  /** Closes the link until the next `start`. Resolves when no attempt is in progress any more. */
  async suspend(reason: string): Promise<void> {
    const idle = this.#redial.stop();
    this.drop(reason);
    await idle;
  }

  /** Writes the waiting frames as far as possible and stops dialling. The handlers are no longer called. */
  async retire(): Promise<void> {
    this.#silent = true;
    this.#incoming = undefined;
    this.flush();
    await this.#redial.stop();
    await this.#outgoing?.end();
  }

  async #openOutgoing(signal: AbortSignal): Promise<boolean> {
    let stream: Stream;
    try {
      stream = await this.#parts.open(signal);
    } catch (error) {
      const { peer, logger } = this.#parts;
      const reason = messageOf(error);
      logger.debug({ peer, reason }, 'could not open a link');
      const warning = warningOf(reason);
      if (warning !== undefined && !this.#hasWarned) {
        this.#hasWarned = true;
        logger.warn({ peer }, warning);
      }
      return false;
    }
    if (signal.aborted || stream.status !== 'open') {
      stream.abort(new Error('the link is no longer needed'));
      return false;
    }
    assert(this.#outgoing === undefined, 'there is one outgoing stream at a time');
    const { peer, logger, connect, counters } = this.#parts;
    // One attempt fails whenever the peer stops meanwhile.
    let failures = 0;
    const outgoing = new FrameSender(stream, {
      connect,
      onDirect: (error) => {
        if (error === undefined) logger.info({ peer }, 'link uses a direct connection');
        else logger[++failures === 2 ? 'warn' : 'debug']({ peer, reason: messageOf(error) }, 'could not open a direct connection');
      },
      onDrain: () => this.#scheduleFlush(),
      onClose: (reason) => this.#loseOutgoing(outgoing, reason),
      // Our way is one-way: the peer must not write to it.
      onViolation: () => {
        if (this.#outgoing !== outgoing) return;
        counters.badStreams++;
        this.drop('the peer wrote to a stream that it may only read');
      },
    });
    this.#outgoing = outgoing;
    this.#version = outgoing.version;
    logger.info({ peer, version: this.#version }, 'link up');
    this.#tell(true);
    return true;
  }

  #loseOutgoing(outgoing: FrameSender, reason: string): void {
    if (this.#outgoing !== outgoing) return;
    this.#outgoing = undefined;
    this.#queue.clear();
    outgoing.abort(reason);
    this.#parts.logger.info({ peer: this.#parts.peer, reason }, 'link down');
    this.#tell(false);
    this.#redial.lost(performance.now() - outgoing.sinceMs);
  }

  #refuse(connection: Connection, reason: string): void {
    this.#parts.counters.badStreams++;
    this.#parts.logger.warn({ peer: this.#parts.peer, reason }, 'connection closed');
    this.#incoming = undefined;
    connection.abort(new Error(reason));
  }

  // As a microtask, because a link may go down inside a call of its owner, who doesn't expect an event then.
  #tell(up: boolean): void {
    queueMicrotask(() => {
      if (!this.#silent) this.#parts.handlers.onLink(this.#parts.peer, up);
    });
  }

  // setImmediate runs after all other work of this turn of the event loop, including microtasks, and before the loop
  // waits for I/O again.
  #scheduleFlush(): void {
    this.#dueFlush ??= setImmediate(() => this.flush());
  }
}

/** For the causes of a failed dial that a person has to remove. */
function warningOf(reason: string): string | undefined {
  if (reason === fromTheFuture) return "this node's clock is more than an hour behind the peer's, so they can't connect; synchronise them";
  return process.platform === 'darwin' && reason.includes('EHOSTUNREACH') ? `the peer is unreachable; ${localNetworkAdvice}` : undefined;
}
