import { randomUUID } from 'node:crypto';
import { setTimeout as delay } from 'node:timers/promises';
import * as z from 'zod';
import { failure, type FailureCode, QuorateError } from '../core/errors.ts';
import { isTemporary } from '../core/retry.ts';

export type McpMethod = 'GET' | 'PUT' | 'POST' | 'DELETE';

export interface McpRequest {
  readonly query?: Readonly<Record<string, string | number | undefined>>;
  readonly body?: unknown;
  readonly headers?: Readonly<Record<string, string>>;
  readonly accept?: 'bytes';
  readonly idempotencyKey?: string | undefined;
  /** True if sending it twice has the same effect as sending it once. */
  readonly isRepeatable?: boolean;
  readonly timeoutMs?: number;
  readonly signal: AbortSignal;
}

/**
 * The HTTP API, with the rights of one client. It is all that the tools know of a cluster: the bridge sends the
 * requests over the network, and a node gives them to its own routes.
 */
export interface McpCluster {
  /** Returns the JSON of the answer. @throws QuorateError */
  request(method: McpMethod, path: string, request: McpRequest): Promise<unknown>;
  /** Passes on the events after a log index, until the signal aborts. @throws QuorateError */
  follow(from: number, kinds: readonly string[], signal: AbortSignal, tell: (event: unknown) => void): Promise<void>;
  /** Counts what the call has read, in the place of the last value of this kind. @throws QuorateError without room */
  keep?(kind: object, value: unknown): void;
}

/** How long a request is repeated while the cluster elects a leader. A model would spend a turn on each error. */
const patienceMs = 5000;
const repeatMs = 100;

export const hasCode = <Code extends FailureCode>(
  error: unknown,
  ...codes: readonly Code[]
): error is QuorateError & { readonly code: Code } => error instanceof QuorateError && codes.some((code) => code === error.code);

/** For `catch`: turns these failures into undefined. */
export const unless =
  (...codes: readonly FailureCode[]) =>
  (error: unknown): undefined => {
    if (!hasCode(error, ...codes)) throw error;
    return undefined;
  };

/** Resolves after `ms`, or as soon as the signal aborts. */
export const rest = (ms: number, signal: AbortSignal): Promise<void> => delay(Math.max(0, ms), undefined, { signal }).catch(() => {});

/** A name or key as a part of a path. */
export function segment(name: string): string {
  // A URL would take the dots for folders, and can't have half of a surrogate pair.
  if (/^\.\.?$|\p{Surrogate}/u.test(name)) throw new QuorateError(failure('invalid_argument', `no URL can name ${JSON.stringify(name)}`));
  return encodeURIComponent(name);
}

/** The requests of one call. Each outlasts a change of leaders, and is carried out once. */
export class Asker {
  readonly cluster: McpCluster;
  readonly signal: AbortSignal;

  constructor(cluster: McpCluster, signal: AbortSignal) {
    this.cluster = cluster;
    this.signal = signal;
  }

  async get<T>(answer: z.ZodType<T>, path: string, query: McpRequest['query'] = {}): Promise<T> {
    const value = await this.#ask(answer, 'GET', path, { query });
    this.cluster.keep?.(answer, value);
    return value;
  }

  download(path: string): Promise<Uint8Array> {
    return this.#ask(z.instanceof(Uint8Array), 'GET', path, { accept: 'bytes' });
  }

  /** Sends a write that is harmless if it is carried out twice. */
  send<T>(answer: z.ZodType<T>, method: McpMethod, path: string, body?: unknown, query: McpRequest['query'] = {}): Promise<T> {
    return this.#ask(answer, method, path, { body, query });
  }

  /** Sends a write under an idempotency key. */
  write<T>(
    answer: z.ZodType<T>,
    method: McpMethod,
    path: string,
    body: unknown,
    idempotencyKey: string = randomUUID(),
    headers: McpRequest['headers'] = {},
  ): Promise<T> {
    return this.#ask(answer, method, path, { body, idempotencyKey, headers });
  }

  async #ask<T>(answer: z.ZodType<T>, method: McpMethod, path: string, request: Omit<McpRequest, 'signal'>): Promise<T> {
    const { signal } = this;
    const endMs = performance.now() + patienceMs;
    for (;;) {
      try {
        return answer.parse(await this.cluster.request(method, path, { ...request, isRepeatable: true, signal }));
      } catch (error) {
        if (!isTemporary(error, 'election') || signal.aborted || performance.now() > endMs) throw error;
      }
      await rest(repeatMs, signal);
    }
  }
}
