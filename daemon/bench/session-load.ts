import { QuorateError, type QuorateClient } from '../../src/index.ts';
import { pause } from '../cli/http.ts';

/** A session, with what the cluster has promised of it. */
interface Held {
  readonly id: string;
  /** 0 if it doesn't exist; undefined after a write whose outcome is unknown. */
  version: number | undefined;
  /** It lasts at least until then. */
  untilMs: number;
  /** Its calls are made one after the other. */
  lastCall: Promise<unknown>;
}

export type SessionCall = 'write' | 'touch';

interface LoadOptions {
  readonly sessions: number;
  readonly valueBytes: number;
  readonly ttlMs: number;
}

/** Writes of a session to abandon. One stall makes the renewals of all come too late, and leaves none to watch. */
const maxTries = 3;

/** Calls on some sessions, which check every answer against what the cluster has promised before. */
export class SessionLoad {
  /** Acknowledged writes that were missing later. */
  lost = 0;
  /** Sessions that were gone before the time that was promised. */
  endedEarly = 0;
  /** For each abandoned session, how long after that time its end was seen. */
  readonly lateMs: number[] = [];
  /** Abandoned sessions whose end was not seen. */
  neverEnded = 0;
  readonly #client: QuorateClient;
  readonly #prefix: string;
  readonly #ttlMs: number;
  readonly #data: string;
  readonly #held: readonly Held[];
  #calls = 0;
  #abandoned = 0;

  constructor(client: QuorateClient, prefix: string, { sessions, valueBytes, ttlMs }: LoadOptions) {
    this.#client = client;
    this.#prefix = prefix;
    this.#ttlMs = ttlMs;
    this.#data = 'x'.repeat(valueBytes);
    this.#held = Array.from({ length: sessions }, (_, i) => newHeld(`${prefix}held-${i}`));
  }

  /** Calls on the next session, and resolves with what was done: one that doesn't exist is written. */
  next(wanted: SessionCall): Promise<SessionCall> {
    const held = this.#held[this.#calls++ % this.#held.length] ?? newHeld(this.#prefix);
    const call = held.lastCall.then(() => this.#call(held, wanted));
    held.lastCall = call.catch(() => {});
    return call;
  }

  /** Writes a session, renews it once, and watches it until it ends or the signal aborts. */
  async abandon(signal: AbortSignal): Promise<void> {
    const held = newHeld(`${this.#prefix}abandoned-${this.#abandoned++}`);
    for (let tries = 0; tries < maxTries && held.version === 0; tries++) {
      await this.#call(held, 'write');
      await pause(this.#ttlMs / 2, signal);
      await this.#call(held, 'touch');
    }
    // Each renewal came too late, and was judged.
    if (held.version === 0) return undefined;
    for await (const found of this.#client.sessions.watch(held.id, { signal })) {
      if (found !== undefined) continue;
      this.lateMs.push(performance.now() - held.untilMs);
      return this.#judge(held, 0);
    }
    this.neverEnded++;
    return undefined;
  }

  /** Reads all sessions back. No call may be in flight. */
  async verify(): Promise<void> {
    const versions = new Map<string, number>();
    for await (const { id, version } of this.#client.sessions.list(`${this.#prefix}held-`)) versions.set(id, version);
    for (const held of this.#held) this.#judge(held, versions.get(held.id) ?? 0);
  }

  /** Each write names the version of the one before, so it finds out if that is lost. */
  async #call(held: Held, wanted: SessionCall): Promise<SessionCall> {
    const { sessions } = this.#client;
    const { id, version: ifVersion } = held;
    const kind = (ifVersion ?? 0) === 0 ? 'write' : wanted;
    const sentMs = performance.now();
    try {
      const life = await (kind === 'write' ? sessions.put(id, this.#data, { ttlMs: this.#ttlMs, ifVersion }) : sessions.touch(id));
      if (kind === 'touch') this.#judge(held, life.version);
      held.version = life.version;
      held.untilMs = sentMs + life.expiresInMs;
    } catch (error) {
      const isAnswer = error instanceof QuorateError && (error.code === 'not_found' || error.code === 'version_mismatch');
      if (isAnswer) this.#judge(held, Number(error.failure.data?.['version'] ?? 0));
      else if (kind === 'write') held.version = undefined;
      if (!isAnswer) throw error;
    }
    return kind;
  }

  /** Compares the version that was just found with the last acknowledged one. */
  #judge(held: Held, found: number): void {
    if (found === 0 && performance.now() < held.untilMs) this.endedEarly++;
    else if (found !== 0 && found < (held.version ?? 0)) this.lost++;
    held.version = found;
    if (found === 0) held.untilMs = 0;
  }
}

const newHeld = (id: string): Held => ({ id, version: 0, untilMs: 0, lastCall: Promise.resolve() });
