import type { LogIndex } from '../core/ids.ts';

/**
 * Rights that a token can have: to `read` all that needs no other; to `submit` tasks, messages and votes; to `work` as
 * an agent; to read and write `keys` and secrets; to `approve`, which carries out what the members have decided; and
 * `admin`, which includes all others.
 */
export const scopes = ['read', 'submit', 'work', 'keys', 'approve', 'admin'] as const;
export type Scope = (typeof scopes)[number];

/** Such a token must reach no node but its own, because it casts that node's ballots. */
export const isOperatorToken = (text = ''): boolean => text.startsWith('qo_');

/** `qt_`, the id and 32 random bytes. Scanners find leaked tokens by the prefix. */
const form = /^qt_([\w.-]{1,128})_[\w-]{43}$/;

/** Undefined if the text is not a client's token. */
export const tokenIdIn = (text: string): string | undefined => form.exec(text)?.[1];

/** The right to use client ports. */
export interface Token {
  /** Names the token in the log, in lists and in the token itself. */
  readonly id: string;
  /** Hexadecimal SHA-256 of the whole token, which has 256 random bits: a slow hash would add nothing. */
  readonly hash: string;
  readonly scopes: readonly Scope[];
  /** The agents for which it may work: a name, in which `*` stands for any text. All if undefined. */
  readonly agents: string | undefined;
  /** The only swarm whose tasks and agents it may change. */
  readonly swarm: string | undefined;
  /** Prefix of the keys that it may read and write. */
  readonly keys: string | undefined;
  /** The log's time at which it expires. */
  readonly endTs: number | undefined;
  /** The token that created it, or `operator`. */
  readonly creator: string | undefined;
  /** Index of the entry that created it; 0 for the one in the genesis. */
  readonly index: LogIndex;
  /** The machine that got it from `quorate up` or `quorate join`. */
  readonly machine?: string;
  /** The machine whose token has created it, directly or through other tokens. */
  readonly madeOn?: string;
}

type Descent = { readonly id: string } & { readonly [Field in 'creator' | 'machine' | 'madeOn']?: string | undefined };

/** The tokens that a machine holds or has made, and those that they have made. `tokens` are in order of creation. */
export function tokensEndingWith(name: string, tokens: Iterable<Descent>): readonly string[] {
  const ids = new Set<string>();
  for (const { id, creator = '', machine, madeOn } of tokens) if (machine === name || madeOn === name || ids.has(creator)) ids.add(id);
  return [...ids];
}

/** The id of a token that a worker creates for its commands. `random` has 12 hexadecimal digits. */
export const commandTokenId = (random: string): string => `commands-${random}`;

export const isCommandTokenId = (id: string): boolean => /^commands-[\da-f]{12}$/.test(id);

/** Stands for a node's operator where a token's id is expected. No token has this id. */
export const operatorId = 'operator';

/** The first token of a cluster, of which the genesis has the hash. */
export const foundingToken = (hash: string): Token => ({
  id: 'admin',
  hash,
  scopes: ['admin'],
  agents: undefined,
  swarm: undefined,
  keys: undefined,
  endTs: undefined,
  creator: undefined,
  index: 0,
});

/** How many ids of ended tokens are remembered. */
export const maxRetiredIds = 10_000;

/** The tokens that are valid, by id. */
export class Tokens {
  readonly #byId = new Map<string, Token>();
  readonly #retired = new Set<string>();

  get size(): number {
    return this.#byId.size;
  }

  get(id: string): Token | undefined {
    return this.#byId.get(id);
  }

  /** In order of creation. */
  all(): IteratorObject<Token> {
    return this.#byId.values();
  }

  ofMachine(name: string): readonly Token[] {
    return [...this.#byId.values()].filter(({ machine }) => machine === name);
  }

  /** The machine that holds this token or has made it. A token from before `madeOn` has only its creator. */
  machineBehind(id: string | undefined): string | undefined {
    let token = this.#byId.get(id ?? '');
    while (token !== undefined && (token.machine ?? token.madeOn) === undefined) {
      const creator = this.#byId.get(token.creator ?? '');
      token = creator !== undefined && creator.index < token.index ? creator : undefined;
    }
    return token?.machine ?? token?.madeOn;
  }

  /**
   * The ids of revoked and expired tokens, oldest first. No new token gets one of them: commands name their token by
   * its id, and a node that lags can still pass on those of the old one.
   */
  get retired(): ReadonlySet<string> {
    return this.#retired;
  }

  /** When the next token expires. */
  nextDueTs(): number | undefined {
    let first: number | undefined;
    for (const { endTs } of this.#byId.values()) if (endTs !== undefined && (first === undefined || endTs < first)) first = endTs;
    return first;
  }

  // Changes, only for `apply`.

  put(token: Token): void {
    this.#byId.set(token.id, token);
  }

  retire(id: string): void {
    this.#byId.delete(id);
    this.#retired.add(id);
    const [oldest = ''] = this.#retired;
    if (this.#retired.size > maxRetiredIds) this.#retired.delete(oldest);
  }

  expire(ts: number): void {
    for (const { id, endTs } of this.#byId.values()) if (endTs !== undefined && endTs <= ts) this.retire(id);
  }
}

export const mayRead = (token: Token): boolean => token.scopes.includes('read') || token.scopes.includes('admin');
