// The forms of the client's calls in release 0.1.0.

import type { ResultValue } from '../state/results.ts';
import type { CallOptions, ClaimedTask, ClaimOptions, KeyRecord } from './types.ts';

/** The answer of the log, as a part of the answer to a write. */
export interface LegacyAnswer {
  /** @deprecated A call that fails throws. */
  readonly ok: true;
  /** @deprecated Use the answer's other fields. */
  readonly value: Exclude<ResultValue, { readonly kind: 'batch' }>;
}

type Claimed = Promise<readonly ClaimedTask[]>;
type Named = [claim: ClaimOptions, options?: CallOptions | undefined];
type Positional = [max: number, waitMs: number, types: readonly string[] | undefined, options?: CallOptions | undefined];

type Claim<Rest extends unknown[]> = (id: string, generation: number, ...rest: Rest) => Claimed;

/** A program that wraps `claim`, to count the claims of its worker, need only take the present form. */
export interface Claiming {
  /** The form `(id, generation, max, waitMs, types)` is deprecated: pass `{ max, waitMs, types }`. */
  get claim(): Claim<Positional> & Claim<Named>;
  set claim(wrapper: Claim<Named>);
}

const isPositional = (rest: Named | Positional): rest is Positional => typeof rest[0] === 'number';

/** @deprecated Lets `claim` take its options one by one. */
export const withPositionalClaim = <Agents extends { claim: Claim<Named> }>(agents: Agents): Omit<Agents, 'claim'> & Claiming => ({
  ...agents,
  claim(id: string, generation: number, ...rest: Named | Positional) {
    if (!isPositional(rest)) return agents.claim(id, generation, ...rest);
    const [max, waitMs, types, options] = rest;
    return agents.claim(id, generation, { max, waitMs, types }, options);
  },
});

export interface FirstKeys {
  /** @deprecated The first 100 keys. `for await` yields all. */
  readonly items: readonly KeyRecord[];
  /** @deprecated Set if there may be more. */
  readonly cursor?: string;
}

export type KeyListing = AsyncGenerator<KeyRecord> & Promise<FirstKeys & AsyncGenerator<KeyRecord>>;

/**
 * Lets a program await a listing for its first page. That page also yields all keys, because an async function that
 * returns the listing awaits it too.
 */
export function withFirstPage(keys: AsyncGenerator<KeyRecord>, read: () => Promise<FirstKeys>): KeyListing {
  const hidden = (['next', 'return', 'throw', Symbol.asyncIterator] as const).map((name) => [name, { value: keys[name].bind(keys) }]);
  let page: Promise<FirstKeys> | undefined;
  const first = () => (page ??= read().then((found) => Object.defineProperties(found, Object.fromEntries(hidden))));
  for (const name of ['then', 'catch', 'finally'] as const)
    Object.defineProperty(keys, name, { value: (...handlers: unknown[]): unknown => Reflect.apply(first()[name], first(), handlers) });
  // oxlint-disable-next-line typescript/no-unsafe-type-assertion -- each of the two has got the methods of the other
  return keys as KeyListing;
}

export const withPutWith = <Keys extends { put(key: string, value: string): Promise<unknown> }>(keys: Keys) => ({
  ...keys,
  /** @deprecated Use `put`. */
  putWith: (key: string, value: string, onEnd: (failed: boolean) => void): void =>
    void keys.put(key, value).then(
      () => onEnd(false),
      () => onEnd(true),
    ),
});
