import { failure } from '../../core/errors.ts';
import { decodeReplies, readFailure, requestMessages, type StreamReply, type StreamSocket } from '../../wire/stream.ts';
import type { Surroundings } from '../surroundings.ts';
import { localNetworkHint } from './local-network.ts';
import type { SessionReply } from './session.ts';

interface StreamHandlers {
  /** A reply to a request of ours. */
  onReply(reply: StreamReply): void;
  /** A message that the node pushes. `id`: the subscription that it belongs to. */
  onPush(name: string, value: unknown, id: unknown): void;
  /** The node is alive: it sent a message or a ping. */
  onSign(): void;
  /** The cell that the node must belong to. */
  readonly cell?: number | undefined;
  /** How long the node may take to accept the connection, if that is longer than usual. */
  readonly handshakeMs?: number | undefined;
  onOpen(): void;
  /** The connection was lost or could not be opened. It doesn't reconnect by itself. */
  onClose(why: string): void;
}

/** How long the node may take to complete the closing handshake. */
const goodbyeMs = 500;
// A message is on its way while it arrives at this speed, with pauses up to this long.
const minBytesPerMs = 5;
const maxGapMs = 2000;

/**
 * One WebSocket to one node. Requests made in the same turn of the event loop are sent together, in as few messages as
 * possible.
 */
export class StreamConnection {
  readonly endpoint: string;
  readonly #surroundings: Surroundings;
  readonly #socket: StreamSocket;
  #requests: Uint8Array[] = [];
  #lastJobs: (() => void)[] = [];
  /** When the next part of a long message is due; undefined between messages. */
  #receivesUntilMs: number | undefined;
  #endGoodbye = (): void => {};

  constructor(endpoint: string, token: string | undefined, surroundings: Surroundings, handlers: StreamHandlers) {
    this.endpoint = endpoint;
    this.#surroundings = surroundings;
    const headers = token === undefined ? {} : { authorization: `Bearer ${token}` };
    const query = handlers.cell === undefined ? '' : `?cell=${handlers.cell}`;
    this.#socket = surroundings.connect(`${endpoint.replace(/^http/, 'ws')}/v1/stream${query}`, headers, handlers.handshakeMs);
    let trouble = '';
    this.#socket.on('open', () => handlers.onOpen());
    this.#socket.on('ping', () => handlers.onSign());
    this.#socket.on('part', (bytes) => {
      const nowMs = surroundings.now();
      this.#receivesUntilMs = Math.min(nowMs + maxGapMs, Math.max(nowMs, this.#receivesUntilMs ?? nowMs) + bytes / minBytesPerMs);
    });
    this.#socket.on('message', (data) => {
      this.#receivesUntilMs = undefined;
      handlers.onSign();
      const replies = data instanceof Buffer ? decodeReplies(data) : undefined;
      if (replies === undefined) {
        this.#socket.close(1007, 'a message is a msgpack array of replies');
        return;
      }
      for (const reply of replies) {
        if (reply[0] === 0 && typeof reply[1] === 'string') handlers.onPush(reply[1], reply[2], reply[3]);
        else handlers.onReply(reply);
      }
    });
    // The connection failed or was reset. The `close` event follows and handles it.
    this.#socket.on('error', (error) => {
      trouble = `${error.message}${localNetworkHint(error)}`;
    });
    this.#socket.on('close', (code) => {
      this.#endGoodbye();
      handlers.onClose(trouble === '' ? `the connection ended with code ${code}` : trouble);
    });
  }

  get isOpen(): boolean {
    return this.#socket.readyState === this.#socket.OPEN;
  }

  /** True while a long message arrives. Answers wait behind it, and another node would have to send it again. */
  get isReceiving(): boolean {
    return this.#receivesUntilMs !== undefined && this.#surroundings.now() < this.#receivesUntilMs;
  }

  /** `request`: encoded by `encodeStreamRequest`. */
  send(request: Uint8Array): void {
    this.#flushSoon();
    this.#requests.push(request);
  }

  /** Runs the job at the end of this turn. Its requests leave with the others, so they lose no time. */
  beforeSending(job: () => void): void {
    this.#flushSoon();
    this.#lastJobs.push(job);
  }

  /** Ends a connection that no agent has used, at once. */
  drop(): void {
    this.#socket.terminate();
  }

  /** Closes the connection properly, so that the node doesn't have to check on the agents that used it. */
  close(): void {
    this.#socket.close(1000);
    this.#endGoodbye = this.#surroundings.after(goodbyeMs, () => this.#socket.terminate());
  }

  #flushSoon(): void {
    if (this.#requests.length + this.#lastJobs.length === 0) this.#surroundings.defer(() => this.#flush());
  }

  #flush(): void {
    for (const job of this.#lastJobs) job();
    this.#lastJobs = [];
    const requests = this.#requests;
    this.#requests = [];
    if (!this.isOpen) return;
    for (const message of requestMessages(requests)) this.#socket.send(message);
  }
}

/** The value of a reply, or its failure. */
export function replyOf(reply: StreamReply): SessionReply {
  if (reply[1] === 0) return { ok: true, value: reply[2] };
  if (reply[1] === 1) return { ok: false, failure: readFailure(reply) };
  return { ok: false, failure: failure('internal', 'the node sent a reply of an unknown form') };
}
