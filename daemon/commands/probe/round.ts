import { randomUUID } from 'node:crypto';
import { keyAnswer, writtenKeyAnswer } from '../../../src/contract/answers/keys.ts';
import { pickFields } from '../../../src/contract/lenient.ts';
import { CliError } from '../../cli/errors.ts';
import { ApiError, type CliHttp } from '../../cli/http.ts';

/** `wrong`: the read lacked the write that was acknowledged before it. `refused`: the token, key or host is wrong. */
export const results = ['ok', 'timeout', 'unavailable', 'refused', 'wrong'] as const;

export type Outcome =
  | { readonly result: 'ok'; readonly writeMs: number; readonly readMs: number }
  | { readonly result: Exclude<(typeof results)[number], 'ok'>; readonly error: string };

export type Round = Outcome & { readonly endpoint: string };

const written = pickFields(writtenKeyAnswer, 'version');
const read = pickFields(keyAnswer, 'version', 'value');
const refusals: ReadonlySet<number> = new Set([400, 401, 403, 421]);

/**
 * Writes a key and reads it, as a plain client would. It stays with a node while that serves, and otherwise asks the
 * next one, in the same round if time is left.
 */
export class Prober {
  readonly #nodes: readonly (readonly [endpoint: string, http: CliHttp])[];
  readonly #limitMs: number;
  #current = 0;

  constructor(nodes: readonly (readonly [endpoint: string, http: CliHttp])[], limitMs: number) {
    this.#nodes = nodes;
    this.#limitMs = limitMs;
  }

  /** @throws CliError if it is interrupted. */
  async round(key: string): Promise<Round> {
    const endsMs = performance.now() + this.#limitMs;
    let round: Round = { endpoint: '', result: 'unavailable', error: 'no endpoint is known' };
    let answered: Round | undefined;
    const first = this.#current;
    for (const [endpoint, http] of [...this.#nodes.slice(first), ...this.#nodes.slice(0, first)]) {
      try {
        return { endpoint, ...(await writeAndRead(http, key, endsMs)) };
      } catch (error) {
        round = { endpoint, ...failureOf(error, endsMs) };
        if (error instanceof ApiError && error.status > 0) answered = round;
      }
      // A round that overlaps may have moved on already.
      if (this.#nodes[this.#current]?.[0] === endpoint) this.#current = (this.#current + 1) % this.#nodes.length;
      if (round.result === 'timeout') return round;
    }
    // A node that answers knows the cause. A dead one may only be the last in the list.
    return answered ?? round;
  }
}

async function writeAndRead(http: CliHttp, key: string, endsMs: number): Promise<Outcome> {
  const path = `/v1/kv/${encodeURIComponent(key)}`;
  const value = randomUUID();
  const beganMs = performance.now();
  const { version } = written.parse(await http.request('PUT', path, { body: { value }, timeoutMs: Math.max(1, endsMs - beganMs) }));
  const writtenMs = performance.now();
  const found = await http.request('GET', path, { timeoutMs: Math.max(1, endsMs - writtenMs) }).then(
    (answer) => read.parse(answer),
    (error: unknown) => {
      if (error instanceof ApiError && error.code === 'not_found') return { version: 0, value: '' };
      throw error;
    },
  );
  // A later version is another probe's write, or an earlier round's that arrived late.
  if (found.version < version || (found.version === version && found.value !== value))
    return {
      result: 'wrong',
      error: `version ${version} was acknowledged, and a read then found version ${found.version} with another value`,
    };
  return { result: 'ok', writeMs: writtenMs - beganMs, readMs: performance.now() - writtenMs };
}

function failureOf(error: unknown, endsMs: number): Outcome {
  if (error instanceof CliError && !(error instanceof ApiError)) throw error;
  if (!(error instanceof ApiError)) return { result: 'unavailable', error: 'the answer is not that of a node' };
  if (refusals.has(error.status)) return { result: 'refused', error: error.message };
  // Timers may fire a millisecond early.
  return { result: performance.now() >= endsMs - 2 ? 'timeout' : 'unavailable', error: error.message };
}
