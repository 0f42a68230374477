import { type Failure, failure, isDefinite, messageOf, QuorateError } from '../../core/errors.ts';
import { afterLostAnswer } from '../../core/retry.ts';
import { TransientMap } from '../../core/transient-map.ts';
import { resultsIn } from '../../state/batch-results.ts';
import { batchTargetOf, type SessionCommand, type SingleCommand } from '../../state/commands.ts';
import { batchOfCalls, joinedCalls, maySucceedSingly } from '../../state/joining.ts';
import type { CommandResult } from '../../state/results.ts';
import { encodeSessionCommand, readResult } from '../../wire/commands.ts';
import { maxCommandBytes } from '../../wire/limits.ts';
import { readFailure, type StreamReply, type StreamRequest } from '../../wire/stream.ts';
import type { Surroundings } from '../surroundings.ts';
import type { Limits } from '../timers.ts';
import { nextStep } from './failover.ts';
import { isUnanswered, type WriteCall, WriteCalls, type WriteDone } from './write-calls.ts';

export type SessionReply = { readonly ok: true; readonly value: unknown } | { readonly ok: false; readonly failure: Failure };

type Call = WriteCall<PendingWrite>;

/** A numbered command: that of one call, or the batch of several. */
interface PendingWrite {
  readonly seq: number;
  calls: readonly Call[];
  /** Session for which `bytes` was encoded; 0: not encoded yet. Retries send the same bytes. */
  session: number;
  bytes: Uint8Array;
  /** Request id on the current connection; 0: not sent on it, or answered. */
  requestId: number;
  /** A node may have accepted the write without answering, so a later rejection doesn't prove that it had no effect. */
  isUncertain: boolean;
}

/** The stream functions that a session uses. */
interface SessionPorts extends Pick<Surroundings, 'id' | 'now' | 'after'> {
  isConnected(): boolean;
  nextRequestId(): number;
  send(request: StreamRequest): void;
  /** Runs the job just before the requests of this turn leave, unless the connection is lost. */
  beforeSending(job: () => void): void;
  /** Callers have stopped waiting. Returns the failure for those whose writes were never sent. */
  onGivenUp(why: Failure): Failure;
  /** Repeats the request until it is answered, reconnecting as often as necessary. */
  ask(kind: string, args: readonly unknown[], done: (reply: SessionReply) => void): void;
  /** Switches to another node, because this one can't serve. False if all others failed a moment ago. */
  moveOn(): boolean;
}

/** At 0.5 Mbit/s, these take a second. */
const muchBytes = 64 * 1024;
/** Limits on writes in flight to a node; the rest is queued here. */
const maxInFlight = 8_192;
const maxInFlightBytes = 8 * 1024 * 1024;

const noBytes = new Uint8Array();
const cannotOpen = 'cannot open a session';

/** True if a write has failed because its node has opened too many sessions in the last seconds. */
export const lacksSessionRoom = (error: unknown): boolean =>
  error instanceof QuorateError && error.code === 'overloaded' && error.failure.detail.startsWith(cannotOpen);

/** A session whose results fill its room may never have room again: any member can give commands in it. */
const endsSession = ({ code, data }: Failure): boolean => code === 'session_expired' || data?.['maxSessionResults'] !== undefined;

/**
 * The writes of one client. Each is numbered, retried at one node after another until it is answered, and executed once
 * (Raft thesis §6.3). The cluster expires a session after an hour without use, or when there are too many newer ones.
 * Writes that were certainly not executed are then sent again in a new session.
 *
 * The calls of one turn of the event loop are joined into batches, in their order. A batch has one number.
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
  readonly #calls: WriteCalls<PendingWrite>;
  /** The calls of this turn, and those that wait for the session to open. */
  #unnumbered: Call[] = [];
  readonly #inFlight = new TransientMap<number, PendingWrite>();
  #inFlightBytes = 0;

  constructor(ports: SessionPorts) {
    this.#ports = ports;
    this.#nonce = ports.id();
    this.#calls = new WriteCalls(ports, (calls, why) => this.#giveUp(calls, why, ports.onGivenUp(why)));
  }

  get isIdle(): boolean {
    return this.#calls.count === 0;
  }

  /** Other calls may be late only because they wait behind the writes. */
  get isSendingMuch(): boolean {
    return this.#inFlightBytes >= muchBytes;
  }

  get isCrowded(): boolean {
    return this.#calls.isCrowded;
  }

  /** `done` is called once, possibly before `write` returns. The limits end the wait, but don't undo the write. */
  write(command: SingleCommand, idempotencyKey: string | undefined, limits: Limits, done: WriteDone): void {
    const call = this.#calls.add(command, idempotencyKey, limits, done);
    if (call === undefined) return;
    this.#unnumbered.push(call);
    if (this.#state !== 'open' || batchTargetOf(command) === undefined) this.#flush();
    else if (this.#unnumbered.length === 1) this.#ports.beforeSending(this.#flush);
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
    this.#fail(this.#unnumbered.splice(0), why);
  }

  close(): void {
    const calls = [...[...this.#writes.values()].flatMap((write) => write.calls), ...this.#unnumbered];
    this.#giveUp(
      calls,
      failure('outcome_unknown', 'the client was closed before the answer came'),
      failure('unavailable', 'the client was closed'),
    );
  }

  /** Stops waiting for these calls. `unsent`: the failure of those that no node has, which are then never sent. */
  #giveUp(calls: readonly Call[], why: Failure, unsent: Failure): void {
    const sent = failure(why.code, `${why.detail}; the write may still take effect`);
    for (const call of calls) {
      const isSent = call.write !== undefined && (call.write.isUncertain || call.write.requestId !== 0);
      this.#calls.answer(call, { ok: false, failure: isSent ? sent : unsent });
    }
    for (const write of new Set(calls.map((call) => call.write))) if (write?.calls.some(isUnanswered) === false) this.#remove(write);
    // Only once most are answered, so that thousands of timeouts don't each search all calls.
    if (this.#unnumbered.length > 2 * this.#calls.count) this.#unnumbered = this.#unnumbered.filter(isUnanswered);
  }

  /** Numbers the new calls and sends them. They wait for the session. */
  readonly #flush = (): void => {
    if (this.#state === 'open') {
      const calls = this.#unnumbered.splice(0).filter(isUnanswered);
      if (calls.length > 1) for (const group of joinedCalls(calls)) this.#add(group);
      else for (const call of calls) this.#add([call]);
    }
    this.#pump();
  };

  #add(calls: readonly Call[]): void {
    const write: PendingWrite = { seq: this.#nextSeq++, calls, session: 0, bytes: noBytes, requestId: 0, isUncertain: false };
    for (const call of calls) call.write = write;
    this.#writes.set(write.seq, write);
  }

  #pump(): void {
    if (this.isIdle || !this.#ports.isConnected()) return;
    if (this.#state === 'closed') this.#open();
    if (this.#state !== 'open') return;
    for (; this.#unsent < this.#nextSeq; this.#unsent++) {
      if (this.#inFlight.size >= maxInFlight || this.#inFlightBytes >= maxInFlightBytes) return;
      const write = this.#writes.get(this.#unsent);
      if (write?.requestId === 0 && write.calls.some(isUnanswered)) this.#send(write);
    }
  }

  /** The nonce identifies the session at every node, until the session expires. */
  #open(): void {
    this.#state = 'opening';
    this.#ports.ask('open', [this.#nonce], (reply) => {
      this.#state = reply.ok ? 'open' : 'closed';
      if (reply.ok) {
        this.#number = Number(reply.value);
        this.#flush();
        return;
      }
      // These writes were not sent on this connection, whatever happened to the session.
      const { code, detail } = reply.failure;
      const why = failure(isDefinite(reply.failure) ? code : 'unavailable', `${cannotOpen}: ${detail}`);
      for (const write of this.#writes.values()) if (write.requestId === 0) this.#refuse(write, why);
      this.#fail(this.#unnumbered.splice(0), why);
    });
  }

  #send(write: PendingWrite): void {
    // While no node has the batch, it loses the calls that have failed: their callers may count on that.
    if (!write.isUncertain && !write.calls.every(isUnanswered)) {
      write.calls = write.calls.filter(isUnanswered);
      write.session = 0;
    }
    if (write.session !== this.#number) {
      if (write.isUncertain) {
        this.#end(write, failure('outcome_unknown', 'the session expired before the answer came; the write may have taken effect'));
        return;
      }
      const lowest = this.#writes.oldest ?? write.seq;
      const { idempotencyKey, command } = contentOf(write.calls);
      const bytes = encoded(command.op, () =>
        encodeSessionCommand({ session: this.#number, seq: write.seq, acked: lowest - 1, idempotencyKey, command }),
      );
      if (!(bytes instanceof Uint8Array)) {
        if (!this.#split(write, bytes)) this.#end(write, bytes);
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
    if (write.isUncertain || !this.#split(write, why)) this.#refuse(write, why);
  }

  #refuse(write: PendingWrite, why: Failure): void {
    this.#end(write, write.isUncertain ? afterLostAnswer(why) : why);
  }

  #onResult(write: PendingWrite, result: CommandResult | undefined): void {
    // The log's answer holds for all copies.
    if (result?.ok === false && this.#split(write, result.failure)) return;
    if (result?.ok !== false || !endsSession(result.failure)) {
      this.#end(write, result ?? unknownForm);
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

  #remove(write: PendingWrite): void {
    this.#writes.delete(write.seq);
    this.#land(write);
  }

  #end(write: PendingWrite, result: CommandResult | Failure): void {
    this.#remove(write);
    const { calls } = write;
    if ('code' in result) return this.#fail(calls, result);
    const results = resultsIn(contentOf(calls).command, result);
    return calls.forEach((call, at) => this.#calls.answer(call, results[at] ?? { ok: false, failure: unknownForm }));
  }

  #fail(calls: readonly Call[], why: Failure): void {
    for (const call of calls) this.#calls.answer(call, { ok: false, failure: why });
  }

  /** Gives each call of a batch that has had no effect a command of its own. False if that would not help. */
  #split(write: PendingWrite, why: Failure): boolean {
    if (write.calls.length === 1 || !maySucceedSingly(why)) return false;
    this.#remove(write);
    for (const call of write.calls.filter(isUnanswered)) this.#add([call]);
    return true;
  }
}

const unknownForm = failure('internal', 'the node sent an answer of an unknown form');

/** A lone call stays the plain command. */
const contentOf = (calls: readonly Call[]): Pick<SessionCommand, 'command' | 'idempotencyKey'> =>
  (calls.length === 1 ? calls[0] : undefined) ?? { command: batchOfCalls(calls), idempotencyKey: undefined };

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
    return failure('invalid_argument', `a field of the ${what} can't be sent: ${messageOf(error)}`);
  }
}

const kib = (bytes: number): string => `${Math.ceil(bytes / 1024)} KiB`;
