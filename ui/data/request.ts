import { signal } from '@preact/signals';
import type { Gaps } from './answers.ts';

const tokenKey = 'quorate.token';
const timeoutMs = 15_000;

export const isReadOnly = document.documentElement.dataset['ui'] === 'read-only';

/** The token is kept for this tab only, and never in a cookie, which all ports of a host would share. */
export const token = signal(sessionStorage.getItem(tokenKey) ?? '');

export function keepToken(text: string): void {
  // A header can't hold other characters, and no token has them.
  const plain = text.trim().replaceAll(/[^!-~]/g, '?');
  if (plain === '') sessionStorage.removeItem(tokenKey);
  else sessionStorage.setItem(tokenKey, plain);
  token.value = plain;
}

interface Problem {
  readonly code?: string;
  readonly detail?: string;
  readonly gaps?: Gaps;
}

/** An answer other than 2xx, or no answer: then `status` is 0. */
export class Refusal extends Error {
  readonly status: number;
  readonly problem: Problem;

  constructor(status: number, detail: string, problem: Problem = {}) {
    super(detail);
    this.status = status;
    this.problem = problem;
  }
}

export const refusalOf = (error: unknown): Refusal => (error instanceof Refusal ? error : new Refusal(0, 'the node does not answer'));

/** For `catch`: turns the absence of a thing into undefined. */
export function unlessMissing(error: unknown): undefined {
  if (refusalOf(error).status !== 404) throw error;
}

export type Query = Readonly<Record<string, string | number | readonly string[] | undefined>>;

/** A path with the query's values that are given. */
export function withQuery(path: string, query: Query): string {
  const given = Object.entries(query).flatMap(([name, value]) =>
    [value ?? []].flat().flatMap((each) => (each === '' ? [] : [[name, String(each)]])),
  );
  return given.length === 0 ? path : `${path}?${new URLSearchParams(given).toString()}`;
}

/** @throws Refusal unless the answer is 2xx. */
export async function send(path: string, init: Omit<RequestInit, 'headers'> & { readonly headers?: object } = {}): Promise<Response> {
  const headers = { ...init.headers, ...(token.peek() !== '' && { authorization: `Bearer ${token.peek()}` }) };
  // The page is at /ui/.
  const response = await fetch(`..${path}`, { signal: AbortSignal.timeout(timeoutMs), cache: 'no-store', ...init, headers });
  if (response.ok) return response;
  const problem: Problem = await response.json().catch(() => ({}));
  throw new Refusal(response.status, problem.detail ?? `the node answered ${response.status}`, problem);
}

/** Reads the node's own state, which costs the other nodes nothing and also works without a majority. */
export const get = async <T>(path: string, query: Query = {}): Promise<T> =>
  (await send(withQuery(path, { ...query, consistency: 'local' }))).json();

export const change = async <T>(method: 'POST' | 'PUT' | 'DELETE', path: string, body?: object): Promise<T> =>
  (await send(path, { method, ...(body === undefined ? {} : { body: JSON.stringify(body) }) })).json();

export const taskPath = (id: string): string => `/v1/tasks/${encodeURIComponent(id)}`;

/** An attached file. It has no time limit, because it may be large. */
export async function getFile(task: string, name: string, attemptFence: number): Promise<Blob> {
  const path = withQuery(`${taskPath(task)}/files/${encodeURIComponent(name)}`, { attemptFence, consistency: 'local' });
  return await (await send(path, { signal: null })).blob();
}
