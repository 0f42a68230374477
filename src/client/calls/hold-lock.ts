import { failure, QuorateError } from '../../core/errors.ts';
import { lockBounds } from '../../state/bounds.ts';
import { checkFields, checkLockName, checkShortText } from '../arguments.ts';
import type { Requester } from './requester.ts';
import { checkLimits, limit } from '../timers.ts';
import { OwnTicket, type TicketRequest } from './own-ticket.ts';

export interface LockOptions {
  /** Holders at a time; 1 when absent. All clients of a lock must name the same number. */
  readonly slots?: number | undefined;
  /** How long to wait for the lock before the call fails with `lock_busy`. 0 only tries. No limit when absent. */
  readonly waitMs?: number | undefined;
  /** If the holder vanishes, the lock passes on after this long; 30 s when absent. */
  readonly ttlMs?: number | undefined;
  /** Shown to readers of the lock, such as the address of an elected leader. */
  readonly value?: string | undefined;
  /** Names this client for people; its host and process when absent. */
  readonly owner?: string | undefined;
  /** Ends the wait. Once the lock is held, it aborts the signal that the function has got. */
  readonly signal?: AbortSignal | undefined;
}

/** A grant of a lock. Pass it as `ifHeld` to a write, or give its fence to the resource that the lock protects. */
export interface HeldLock {
  readonly name: string;
  /** Higher than the fence of every earlier holder. */
  readonly fence: number;
  /** Aborts before the lock can pass to another client. After a freeze or a blocking call, the next look shows it. */
  readonly signal: AbortSignal;
}

/** The option that only `quorate lock` has, and the calls by which it keeps its watchdog up to date. */
export interface LockWrapper {
  /** The lock stays taken for at least this long after its grant. */
  readonly holdMs?: number | undefined;
  /** A ticket is about to be sent, or none is left to return. */
  onTicket(id: string | undefined): void;
  onWaiting(): void;
  /** The lock can't pass for this long. */
  onTime(leftMs: number): void;
}

/** How long a client tries to return a ticket that no work depends on. Its caller wants to go on. */
const briefMs = 1000;

/** Runs `work` while this client holds the lock. `QuorateClient.lock` has the promises. */
export async function holdLock<T>(
  via: Requester,
  name: string,
  options: LockOptions,
  work: (lock: HeldLock) => T | Promise<T>,
  wrapper?: LockWrapper,
): Promise<T> {
  if (typeof work !== 'function') throw invalid("lock takes a name, options and a function: lock('deploy', {}, async (lock) => …)");
  const request = { ...requestOf(name, options, via.surroundings.processName), holdMs: wrapper?.holdMs };
  const { ticket, fence } = await acquire(via, request, options, wrapper);
  const stop = new AbortController();
  let lostBecause: string | undefined;
  const lose = (why: string): void => {
    lostBecause ??= why;
    stop.abort(lockLost(name, why));
  };
  const ends = [
    limit(via.surroundings, { signal: options.signal, timeoutMs: Infinity }, () => stop.abort(options.signal?.reason)),
    limit(via.surroundings, { signal: via.closed, timeoutMs: Infinity }, () => lose('the client was closed')),
    ticket.guard((leftMs) => wrapper?.onTime(leftMs), lose),
  ];
  const [outcome] = await Promise.allSettled([begin(work, { name, fence, signal: checking(stop.signal, () => ticket.check()) })]);
  for (const end of ends) end();
  await giveBack(ticket, lostBecause === undefined ? Math.min(via.timeoutMs, request.ttlMs) : briefMs, wrapper);
  if (lostBecause !== undefined) throw lockLost(name, lostBecause, outcome.status === 'rejected' ? outcome.reason : undefined);
  if (outcome.status === 'rejected') throw outcome.reason;
  return outcome.value;
}

/** Makes each look at the signal call `check` first, which may abort it. */
function checking(signal: AbortSignal, check: () => void): AbortSignal {
  for (const name of ['aborted', 'reason', 'throwIfAborted']) {
    const get = (): unknown => {
      check();
      return Reflect.get(AbortSignal.prototype, name, signal);
    };
    Object.defineProperty(signal, name, { get });
  }
  return signal;
}

async function begin<T>(work: (lock: HeldLock) => T | Promise<T>, lock: HeldLock): Promise<T> {
  if (lock.signal.aborted) throw new QuorateError(failure('aborted', 'the caller has ended its wait for the lock'));
  return await work(lock);
}

/** A waiter whose ticket has expired, because it was frozen or cut off, takes a new one at the end of the line. */
async function acquire(
  via: Requester,
  request: TicketRequest,
  { waitMs = Infinity, signal }: LockOptions,
  wrapper: LockWrapper | undefined,
): Promise<{ readonly ticket: OwnTicket; readonly fence: number }> {
  const untilMs = via.surroundings.now() + waitMs;
  // The first request fails in the usual time, because a wrong address would otherwise look like a long line.
  for (let patienceMs = via.timeoutMs; ; patienceMs = Math.max(via.timeoutMs, untilMs - via.surroundings.now())) {
    const ticket = new OwnTicket(via, request);
    wrapper?.onTicket(ticket.id);
    try {
      await ticket.take(patienceMs, signal);
      if (ticket.isWaiting) wrapper?.onWaiting();
      const turn = await ticket.awaitTurn(untilMs, signal);
      if (typeof turn === 'number') return { ticket, fence: turn };
    } catch (error) {
      await giveBack(ticket, briefMs, wrapper);
      throw error;
    }
    await giveBack(ticket, briefMs, wrapper);
    if (via.surroundings.now() >= untilMs) throw new QuorateError(failure('lock_busy', `the wait for the lock ${request.lock} has ended`));
  }
}

async function giveBack(ticket: OwnTicket, patienceMs: number, wrapper: LockWrapper | undefined): Promise<void> {
  if (await ticket.giveBack(patienceMs)) wrapper?.onTicket(undefined);
}

function requestOf(name: string, options: LockOptions, processName: string | undefined): TicketRequest {
  checkLockName(name);
  checkFields('lock', options, ['slots', 'waitMs', 'ttlMs', 'value', 'owner', 'signal']);
  const {
    slots = 1,
    ttlMs = lockBounds.defaultTtlMs,
    waitMs = Infinity,
    owner = processName?.slice(-lockBounds.ownerLength),
    value,
    signal,
  } = options;
  checkLimits({ signal, timeoutMs: waitMs }, 'waitMs');
  checkRange('slots', slots, 1, lockBounds.tickets);
  checkRange('ttlMs', ttlMs, lockBounds.minTtlMs, lockBounds.maxTtlMs);
  if (owner !== undefined) checkShortText('owner', owner, lockBounds.ownerLength);
  if (value !== undefined) checkShortText('value of the lock', value, lockBounds.valueLength);
  return { lock: name, slots, ttlMs, queues: waitMs > 0, owner, value };
}

function checkRange(option: string, given: number, least: number, most: number): void {
  if (!Number.isInteger(given) || given < least || given > most)
    throw invalid(`${option} is ${JSON.stringify(given)}; it must be a whole number from ${least} to ${most}`);
}

const invalid = (detail: string): QuorateError => new QuorateError(failure('invalid_argument', detail));

const lockLost = (name: string, why: string, cause?: unknown): QuorateError =>
  new QuorateError(failure('lock_lost', `the lock ${name} was lost: ${why}`), cause === undefined ? undefined : { cause });
