import { failure } from '../core/errors.ts';
import type { LogIndex } from '../core/ids.ts';
import { versionWith } from '../core/state-rules.ts';
import { TransientMap } from '../core/transient-map.ts';
import { CopyOnWriteViews, type Frozen } from '../registry/copy-on-write-views.ts';
import { Heap } from '../tasks/heap.ts';
import { earlierMaxResults, type StateLimits } from '../tasks/limits.ts';
import { type CommandResult, shortened, weightOfResult } from './results.ts';

/** A session moves to the end of the order of use at most once per interval, so that a busy session costs nothing. */
const touchMs = 1_000;
/** While the sessions keep so many results, a long failure is kept without its texts, which would fill the heap. */
const maxWholeResults = 16_384;

/** Identifies one of a session's commands. */
interface Numbered {
  readonly session: number;
  readonly seq: number;
  readonly acked: number;
  readonly checksum?: number | undefined;
}

/** The answer to a session's command. Only repeats get it, not other commands with the same number. */
export interface Answered {
  readonly result: CommandResult;
  /** Undefined for commands from before state version 2. */
  readonly checksum: number | undefined;
}

export interface Session {
  /** Index of the entry that opened it. */
  readonly id: number;
  readonly nonce: string;
  /** The token that opened it, and gave all its commands; undefined if nodes ask for none. */
  readonly by: string | undefined;
  /** Time of the last use, to within a second. */
  lastTs: number;
  /** The client has received the results of all its commands up to this number. */
  acked: number;
  /** Results above `acked`, by number, in order of execution. */
  readonly results: TransientMap<number, Answered>;
  /** The sum of their weights. */
  weight: number;
}

/**
 * Client sessions (Raft thesis §6.3). A command that reaches the log twice is executed once, and the repeat gets the
 * first result. Several commands of a session are in flight at once, through several nodes, so they may arrive out of
 * order. So a session remembers the number of each executed command above the client's acknowledgement, not just the
 * highest. A command that may be a repeat is never executed.
 *
 * All of this is replicated and part of the snapshot. Otherwise a restored node would execute a repeat.
 */
export class Sessions {
  readonly #limits: StateLimits;
  /** In order of last use, to within a second: the first expires next. */
  readonly #sessions = new Map<number, Session>();
  readonly #byNonce = new Map<string, Session>();
  readonly #copyOnWrite = new CopyOnWriteViews<Session, Session>();
  /** The numbers of the results of those sessions whose client has skipped some. Derived. */
  readonly #numbers = new WeakMap<Session, Heap<number>>();
  #results = 0;

  constructor(limits: StateLimits) {
    this.#limits = limits;
  }

  get size(): number {
    return this.#sessions.size;
  }

  /** Number of results remembered for all sessions. Each span of a batch counts. */
  get results(): number {
    return this.#results;
  }

  has(id: number): boolean {
    return this.#sessions.has(id);
  }

  /**
   * The answer to every command of a session that has expired by `index`, up to which the log is applied. Undefined for
   * an open session, and for one that is not known yet.
   */
  endOf(id: number, index: LogIndex): CommandResult | undefined {
    return id === 0 || id > index || this.has(id) ? undefined : expired(index, unknownSession(id));
  }

  /** The token that opened the session. */
  ownerOf(id: number): string | undefined {
    return this.#sessions.get(id)?.by;
  }

  nonceOf(id: number): string | undefined {
    return this.#sessions.get(id)?.nonce;
  }

  /** Whether the token has opened a session with this nonce. */
  knows(nonce: string, by: string | undefined): boolean {
    return this.#byNonce.has(openingOf(nonce, by));
  }

  /** When the next session expires. */
  nextDueTs(): number | undefined {
    for (const session of this.#sessions.values()) return session.lastTs + this.#limits.sessionTtlMs;
    return undefined;
  }

  /** In order of last use. */
  [Symbol.iterator](): Iterator<Session> {
    return this.#sessions.values();
  }

  /** The sessions at this moment, in order of last use. The view doesn't change until it is released. */
  freeze(): Frozen<Session> {
    return this.#copyOnWrite.freeze([...this.#sessions.values()], (session) => session);
  }

  // Changes, only for `apply`.

  /** Returns the token's session with this nonce, and opens it if it is new. */
  open(nonce: string, index: LogIndex, ts: number, by: string | undefined): number {
    const known = this.#byNonce.get(openingOf(nonce, by));
    if (known !== undefined) {
      this.#keep(known);
      this.#touch(known, ts);
      return known.id;
    }
    if (this.#sessions.size >= this.#limits.maxSessions) this.#dropOldest(undefined);
    this.restore({ id: index, nonce, by, lastTs: ts, acked: 0, results: new TransientMap(), weight: 0 });
    return index;
  }

  /**
   * Returns the answer if the command must not be executed now. If undefined, the caller executes it and calls
   * `remember`.
   */
  admit(entry: Numbered, index: LogIndex, ts: number, version: number): CommandResult | undefined {
    const session = this.#sessions.get(entry.session);
    if (session === undefined) return expired(index, unknownSession(entry.session));
    if (!Number.isSafeInteger(entry.seq) || entry.seq < 1) {
      return { ok: false, index, failure: failure('invalid_argument', 'the sequence number must be a whole number from 1') };
    }
    // Saves the session for open views before this command, and `remember`, change it.
    this.#keep(session);
    this.#touch(session, ts);
    // A client can't have received this command's own result yet. Otherwise a wrong `acked` would make the session
    // forget it.
    this.#acknowledge(session, Math.min(entry.acked, entry.seq - 1));
    if (entry.seq <= session.acked) return expired(index, `the client has acknowledged the result of command ${entry.seq}`);
    const known = session.results.get(entry.seq);
    if (known === undefined)
      return session.weight < this.#limits.maxSessionResults ? undefined : this.#refuse(session, entry, index, version);
    // Any member can give commands in a client's session, and would have its writes answered without being made.
    return known.checksum === undefined || known.checksum === entry.checksum
      ? known.result
      : expired(index, `another command had the number ${entry.seq} in session ${session.id}`);
  }

  remember({ session: id, seq, checksum }: Numbered, result: CommandResult, version: number): void {
    const session = this.#sessions.get(id);
    if (session === undefined) return;
    const isCrowded = version >= versionWith.boundedResults && this.#results >= maxWholeResults;
    this.#add(session, seq, { result: isCrowded ? shortened(result) : result, checksum });
    if (version >= versionWith.boundedResults) for (let added = weightOfResult(result); added > 0; added--) this.#boundResults(session);
    else if (this.#results > earlierMaxResults) this.#dropOldest(session);
  }

  /** Expires at most `limit` sessions that were unused for too long. */
  expire(ts: number, limit: number): void {
    for (let dropped = 0; dropped < limit; dropped++) {
      const due = this.nextDueTs();
      if (due === undefined || due > ts) return;
      this.#dropOldest(undefined);
    }
  }

  restore(session: Session): void {
    this.#sessions.set(session.id, session);
    this.#byNonce.set(openingOf(session.nonce, session.by), session);
    this.#results += session.weight;
  }

  /**
   * Rejects a command because the session has no room for another result. The rejection is definite, so it must be
   * remembered: a copy of the command may follow later in the log, and must not be executed then. If there is no room
   * even for rejections, the session ends, which rejects all later commands.
   */
  #refuse(session: Session, { seq, checksum }: Numbered, index: LogIndex, version: number): CommandResult {
    const { maxSessionResults: most } = this.#limits;
    if (session.results.size >= 2 * most) {
      this.#drop(session);
      return expired(index, `the client did not acknowledge the results of session ${session.id}`);
    }
    const detail = `the session has ${most} results that its client did not acknowledge`;
    const refusal: CommandResult = { ok: false, index, failure: failure('overloaded', detail, { maxSessionResults: most }) };
    this.#add(session, seq, { result: refusal, checksum });
    if (version >= versionWith.boundedResults) this.#boundResults(session);
    return refusal;
  }

  /**
   * Beyond the limit, ends the other session that has kept a result for longest. The order of use would not do: a
   * client that hoards results can keep its own sessions at the end of it.
   */
  #boundResults(except: Session): void {
    if (this.#results <= this.#limits.maxResults) return;
    let found: Session | undefined = undefined;
    let foundIndex: LogIndex = Infinity;
    for (const session of this.#sessions.values()) {
      const index = session.results.get(session.results.oldest ?? 0)?.result.index ?? Infinity;
      if (index < foundIndex && session !== except) {
        found = session;
        foundIndex = index;
      }
    }
    if (found !== undefined) this.#drop(found);
  }

  #add(session: Session, seq: number, answered: Answered): void {
    session.results.set(seq, answered);
    this.#numbers.get(session)?.push(seq);
    const weight = weightOfResult(answered.result);
    session.weight += weight;
    this.#results += weight;
  }

  /** False if the session has no such result. */
  #forget(session: Session, seq: number): boolean {
    const answered = session.results.get(seq);
    if (answered === undefined) return false;
    const weight = weightOfResult(answered.result);
    session.weight -= weight;
    this.#results -= weight;
    return session.results.delete(seq);
  }

  #keep(session: Session): void {
    this.#copyOnWrite.keep(session, () => ({ ...session, results: new TransientMap(session.results) }));
  }

  #touch(session: Session, ts: number): void {
    if (ts - session.lastTs < touchMs) return;
    session.lastTs = ts;
    this.#sessions.delete(session.id);
    this.#sessions.set(session.id, session);
  }

  #acknowledge(session: Session, acked: number): void {
    if (!Number.isSafeInteger(acked) || acked <= session.acked) return;
    let seq = session.acked + 1;
    while (seq <= acked && this.#forget(session, seq)) seq++;
    if (seq <= acked || this.#numbers.has(session)) this.#forgetUpTo(session, acked);
    session.acked = acked;
  }

  /** A client may leave a gap of any length with each command, so this visits neither it nor the results that stay. */
  #forgetUpTo(session: Session, acked: number): void {
    const known = this.#numbers.get(session);
    const numbers = known ?? new Heap<number>((a, b) => a < b);
    if (known === undefined) for (const seq of session.results.keys()) numbers.push(seq);
    for (let seq = numbers.first; seq !== undefined && seq <= acked; seq = numbers.first) {
      this.#forget(session, seq);
      numbers.pop();
    }
    if (numbers.first === undefined) this.#numbers.delete(session);
    else this.#numbers.set(session, numbers);
  }

  #dropOldest(except: Session | undefined): void {
    for (const session of this.#sessions.values()) {
      if (session === except) continue;
      this.#drop(session);
      return;
    }
  }

  #drop(session: Session): void {
    this.#sessions.delete(session.id);
    this.#byNonce.delete(openingOf(session.nonce, session.by));
    this.#results -= session.weight;
  }
}

/**
 * Names the session that a token opens with a nonce. A client may come from a node that asks for no token to one that
 * does, always with the same nonce. No token has a slash in its id.
 */
export const openingOf = (nonce: string, by: string | undefined): string => `${by ?? ''}/${nonce}`;

const unknownSession = (id: number): string => `session ${id} has expired or never existed`;

function expired(index: LogIndex, detail: string): CommandResult {
  return { ok: false, index, failure: failure('session_expired', `${detail}; whether the command took effect is not known here`) };
}
