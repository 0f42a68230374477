import { type Failure, failure, isDefinite } from '../../core/errors.ts';
import { afterLostAnswer } from '../../core/retry.ts';
import { TransientMap } from '../../core/transient-map.ts';
import type { Command } from '../../state/commands.ts';
import type { CommandResult } from '../../state/results.ts';
import { encodeSessionCommand, readResult } from '../../wire/commands.ts';
import { maxCommandBytes } from '../../wire/limits.ts';
import { readFailure, type StreamReply, type StreamRequest } from '../../wire/stream.ts';
import { nextStep } from './failover.ts';

export type SessionReply = { readonly ok: true; readonly value: unknown } | { readonly ok: false; readonly failure: Failure };
export type WriteDone = (result: CommandResult | { readonly ok: false; readonly failure: Failure }) => void;

export interface PendingWrite {
  readonly seq: number;
  readonly command: Command;
  readonly idempotencyKey: string | undefined;
  readonly done: WriteDone;
  /** Approximate size of the command's text. */
  readonly size: number;
  /** Session for which `bytes` was encoded; 0: not encoded yet. Retries send the same bytes. */
  session: number;
  bytes: Uint8Array;
  /** Request id on the current connection; 0: not sent on it, or answered. */
  requestId: number;
  /** A node may have accepted the write without answering, so a later rejection doesn't prove that it had no effect. */
  isUncertain: boolean;
}

/** The stream functions that a session uses. */
interface SessionPorts {
  id(): string;
  isConnected(): boolean;
  nextRequestId(): number;
  send(request: StreamRequest): void;
  /** Repeats the request until it is answered, reconnecting as often as necessary. */
  ask(kind: string, args: readonly unknown[], done: (reply: SessionReply) => void): void;
  /** Switches to another node, because this one can't serve. False if all others failed a moment ago. */
  moveOn(): boolean;
}

/** Limits on unanswered writes and their text; more are rejected at once. */
const maxWrites = 16_384;
const maxSize = 64 * 1024 * 1024;
/** Size of unanswered writes beyond which a bulk submission waits. At 8 Mbit/s, they take four seconds. */
const crowdedSize = 4 * 1024 * 1024;
/** At 0.5 Mbit/s, these take a second. */
const muchBytes = 64 * 1024;
/** Limits on writes in flight to a node; the rest is queued here. */
const maxInFlight = 8_192;
const maxInFlightBytes = 8 * 1024 * 1024;

const noBytes = new Uint8Array();

/**
 * The writes of one client. Each is numbered, retried at one node after another until it is answered, and executed once
 * (Raft thesis §6.3). The cluster expires a session after an hour without use, or when there are too many newer ones.
 * Writes that were certainly not executed are then sent again in a new session.
 */
export class ClientSession {
  readonly #ports: SessionPorts;
  #nonce: string;
  /** The cluster's number for the session; 0 before the first answer. */
  #number = 0;
  /** Every connection has to open the session again. `opening` outlasts a connection, because `ask` does. */
  #state: 'closed' | 'opening' | 'open' = 'closed';
  #nextSeq = 1;
  /** All writes before this number are sent or answered. */
  #unsent = 1;
  readonly #writes = new TransientMap<number, PendingWrite>();
  #size = 0;
  readonly #inFlight = new TransientMap<number, PendingWrite>();
  #inFlightBytes = 0;

  constructor(ports: SessionPorts) {
    this.#ports = ports;
    this.#nonce = ports.id();
  }

  get isIdle(): boolean {
    return this.#writes.size === 0;
  }

  /** Other calls may be late only because they wait behind the writes. */
  get isSendingMuch(): boolean {
    return this.#inFlightBytes >= muchBytes;
  }

  /** More writes would make each other late over a slow link. */
  get isCrowded(): boolean {
    return this.#size >= crowdedSize;
  }

  /** `done` is called once, possibly before `write` returns. */
  write(command: Command, idempotencyKey: string | undefined, done: WriteDone): PendingWrite {
    const write: PendingWrite = {
      seq: this.#nextSeq,
      command,
      idempotencyKey,
      done,
      size: sizeOf(command),
      session: 0,
      bytes: noBytes,
      requestId: 0,
      isUncertain: false,
    };
    if (this.#writes.size >= maxWrites || this.#size + write.size > maxSize) {
      const detail = `${this.#writes.size} writes are unanswered; the limit is ${maxWrites}, or ${maxSize / 2 ** 20} MiB; wait for answers first`;
      done({ ok: false, failure: failure('overloaded', detail) });
      return write;
    }
    this.#nextSeq++;
    this.#writes.set(write.seq, write);
    this.#size += write.size;
    this.#pump();
    return write;
  }

  /** Stops waiting for the write, but doesn't undo it. `unsent`: the failure to report if it was never sent. */
  giveUp(write: PendingWrite, why: Failure, unsent: Failure): void {
    if (this.#writes.get(write.seq) !== write) return;
    const isSent = write.isUncertain || write.requestId !== 0;
    this.#end(write, isSent ? failure(why.code, `${why.detail}; the write may still take effect`) : unsent);
  }

  onConnected(): void {
    this.#pump();
  }

  onDisconnected(): void {
    if (this.#state === 'open') this.#state = 'closed';
    for (const write of this.#inFlight.values()) {
      write.requestId = 0;
      write.isUncertain = true;
    }
    this.#inFlight.clear();
    this.#inFlightBytes = 0;
    this.#unsent = this.#writes.oldest ?? this.#nextSeq;
  }

  /** False if the reply doesn't belong to a write. */
  onReply(reply: StreamReply): boolean {
    const write = this.#inFlight.get(Number(reply[0]));
    if (write === undefined) return false;
    this.#land(write);
    if (reply[1] === 1) this.#onRefused(write, readFailure(reply));
    else this.#onResult(write, readResult(reply[2]));
    this.#pump();
    return true;
  }

  /** Fails all writes, because no node accepts this client. */
  refuse(why: Failure): void {
    for (const write of this.#writes.values()) this.#refuse(write, why);
  }

  close(): void {
    const closed = failure('unavailable', 'the client was closed');
    for (const write of this.#writes.values())
      this.giveUp(write, failure('outcome_unknown', 'the client was closed before the answer came'), closed);
  }

  #pump(): void {
    if (this.#writes.size === 0 || !this.#ports.isConnected()) return;
    if (this.#state === 'closed') this.#open();
    if (this.#state !== 'open') return;
    for (; this.#unsent < this.#nextSeq; this.#unsent++) {
      if (this.#inFlight.size >= maxInFlight || this.#inFlightBytes >= maxInFlightBytes) return;
      const write = this.#writes.get(this.#unsent);
      if (write?.requestId === 0) this.#send(write);
    }
  }

  /** The nonce identifies the session at every node, until the session expires. */
  #open(): void {
    this.#state = 'opening';
    this.#ports.ask('open', [this.#nonce], (reply) => {
      this.#state = reply.ok ? 'open' : 'closed';
      if (reply.ok) {
        this.#number = Number(reply.value);
        this.#pump();
        return;
      }
      // These writes were not sent on this connection, whatever happened to the session.
      const { code, detail } = reply.failure;
      const why = failure(isDefinite(reply.failure) ? code : 'unavailable', `cannot open a session: ${detail}`);
      for (const write of this.#writes.values()) if (write.requestId === 0) this.#refuse(write, why);
    });
  }

  #send(write: PendingWrite): void {
    if (write.session !== this.#number) {
      if (write.isUncertain) {
        this.#end(write, failure('outcome_unknown', 'the session expired before the answer came; the write may have taken effect'));
        return;
      }
      const lowest = this.#writes.oldest ?? write.seq;
      const { seq, idempotencyKey, command } = write;
      const bytes = encoded(command.op, () =>
        encodeSessionCommand({ session: this.#number, seq, acked: lowest - 1, idempotencyKey, command }),
      );
      if (!(bytes instanceof Uint8Array)) {
        this.#end(write, bytes);
        return;
      }
      write.session = this.#number;
      write.bytes = bytes;
    }
    write.requestId = this.#ports.nextRequestId();
    this.#inFlight.set(write.requestId, write);
    this.#inFlightBytes += write.bytes.length;
    this.#ports.send([write.requestId, 'w', write.bytes]);
  }

  #onRefused(write: PendingWrite, why: Failure): void {
    if (!isDefinite(why)) write.isUncertain = true;
    if (nextStep({ failure: why }, { isRepeatable: true }) === 'try another node' && this.#ports.moveOn()) return;
    this.#refuse(write, why);
  }

  #refuse(write: PendingWrite, why: Failure): void {
    this.#end(write, write.isUncertain ? afterLostAnswer(why) : why);
  }

  #onResult(write: PendingWrite, result: CommandResult | undefined): void {
    if (result?.ok !== false || result.failure.code !== 'session_expired') {
      this.#end(write, result ?? failure('internal', 'the node sent an answer of an unknown form'));
      return;
    }
    // All writes in flight get this answer, but the next session needs one nonce.
    if (this.#state === 'open' && write.session === this.#number) {
      this.#state = 'closed';
      this.#nonce = this.#ports.id();
    }
    // `#send` encodes it for the new session, unless a node may have received it before.
    write.session = 0;
    this.#unsent = Math.min(this.#unsent, write.seq);
  }

  #land(write: PendingWrite): void {
    if (!this.#inFlight.delete(write.requestId)) return;
    this.#inFlightBytes -= write.bytes.length;
    write.requestId = 0;
  }

  #end(write: PendingWrite, result: CommandResult | Failure): void {
    if (!this.#writes.delete(write.seq)) return;
    this.#size -= write.size;
    this.#land(write);
    write.done('code' in result ? { ok: false, failure: result } : result);
  }
}

function sizeOf(command: Command): number {
  if (command.op === 'TransactKeys') return command.changes.reduce((size, { value = '' }) => size + value.length, 256);
  const text = 'payload' in command ? command.payload : 'value' in command ? command.value : 'result' in command ? command.result : '';
  return 256 + text.length;
}

/**
 * The bytes of one request, or why it can't be sent. A request that nodes would reject must not be sent: the node would
 * close the connection, and all other requests on it would fail.
 */
export function encoded(what: string, encode: () => Uint8Array): Uint8Array | Failure {
  try {
    const bytes = encode();
    if (bytes.length <= maxCommandBytes) return bytes;
    return failure('too_large', `a ${what} of ${kib(bytes.length)} can't be sent; the limit is ${kib(maxCommandBytes)}`);
  } catch (error) {
    return failure('invalid_argument', `a field of the ${what} can't be sent: ${error instanceof Error ? error.message : String(error)}`);
  }
}

const kib = (bytes: number): string => `${Math.ceil(bytes / 1024)} KiB`;
