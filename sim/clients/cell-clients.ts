import { QuorateClient } from '../../src/client/client.ts';
import { ClusterHttp } from '../../src/client/link/http.ts';
import type { Surroundings } from '../../src/client/surroundings.ts';
import { pause } from '../../src/client/timers.ts';
import { Worker } from '../../src/client/worker/worker.ts';
import { cellOf } from '../../src/core/cell.ts';
import { QuorateError } from '../../src/core/errors.ts';
import type { ClusterState } from '../../src/state/state.ts';
import { isTerminal, type Task } from '../../src/tasks/task.ts';
import { hold } from '../violation.ts';

const type = 'placed';
const prefix = 'placed/';
const concurrency = 2;
const timeoutMs = 3000;

const tasksIn = ({ tasks }: ClusterState): readonly Task[] => tasks.list({ state: undefined, type, agent: undefined }, 0, 100_000).items;
const field = (answer: unknown, name: string): unknown => Reflect.get(Object(answer), name);

/**
 * Users of a cluster with cells. Each sends every submission at least twice, through nodes of any cell. They hold the
 * invariant `one-cell`: an id is accepted by one cell only, that is the one where clients look for it, and a repeat
 * makes no second task.
 */
export class CellClients {
  readonly #surroundings: Surroundings;
  readonly #endpoints: readonly (readonly string[])[];
  readonly #onBug: (error: unknown) => void;
  /** The payloads of the acknowledged tasks. Each submission has its own. */
  readonly #acknowledged: string[] = [];
  #users = 0;
  #rounds = 0;
  #running = 0;
  #isDraining = false;

  constructor(surroundings: Surroundings, endpoints: readonly (readonly string[])[], onBug: (error: unknown) => void) {
    this.#surroundings = surroundings;
    this.#endpoints = endpoints;
    this.#onBug = onBug;
  }

  start(): void {
    const clients = this.#endpoints.map((endpoints) => new QuorateClient({ endpoints, timeoutMs }, this.#surroundings));
    const kinds = [
      (name: string) => this.#submitPlainly(name),
      (name: string) => this.#submitMany(name),
      (name: string) => this.#writeAndRead(name),
      (name: string) => this.#submitByLibrary(name, clients),
    ];
    for (const round of kinds) this.#repeat(round).catch(this.#onBug);
    this.#work(this.#anyOf(clients)).catch(this.#onBug);
  }

  drain(): void {
    this.#isDraining = true;
  }

  isDone(states: readonly ClusterState[]): boolean {
    return this.#users === 0 && states.flatMap(tasksIn).every(({ state }) => isTerminal(state));
  }

  /** @param states of each cell's leader. */
  judge(states: readonly ClusterState[]): void {
    for (const [cell, state] of states.entries())
      for (const id of [...tasksIn(state).map((task) => task.id), ...state.keys.list(prefix, undefined, 100_000).map(({ key }) => key)])
        hold(cellOf(id, states.length) === cell, 'one-cell', () => `cell ${cell} has accepted ${id}, which belongs to another`);
    const tasks = states.flatMap(tasksIn);
    for (const payload of this.#acknowledged) {
      const ids = tasks.filter((task) => task.payload === JSON.stringify(payload)).map(({ id }) => id);
      hold(ids.length === 1, 'one-cell', () => `the submission ${payload} has made ${ids.length} tasks: ${ids.join(', ')}`);
    }
  }

  async #repeat(round: (name: string) => Promise<void>): Promise<void> {
    this.#users++;
    while (!this.#isDraining) {
      await round(`e${++this.#rounds}`);
      await this.#pause(800);
    }
    this.#users--;
  }

  async #submitPlainly(name: string): Promise<void> {
    const submit = async () => field(await this.#ask('POST', '/v1/tasks', { type, payload: name }, name), 'id');
    const id = await submit();
    const again = await submit();
    this.#acknowledge(name, id, again);
    await this.#ask('GET', `/v1/tasks/${String(id)}`);
  }

  /** A list with a task of any cell, two that are tied, and one without an id. */
  async #submitMany(name: string): Promise<void> {
    const tasks = [{ id: name }, { id: `{${name}g}a` }, { after: [`{${name}g}a`] }, {}].map((task, at) => ({
      ...task,
      type,
      payload: `${name}.${at}`,
    }));
    const submit = async (): Promise<readonly unknown[]> => {
      const items = [field(await this.#ask('POST', '/v1/tasks', tasks, name), 'items')].flat();
      for (const item of items) this.#checkCode(field(item, 'code'), field(item, 'detail'));
      if (items.every((item) => field(item, 'code') === undefined)) return items.map((item) => field(item, 'id'));
      await this.#pause(500);
      return await submit();
    };
    const ids = await submit();
    const again = await submit();
    for (const [at, { payload }] of tasks.entries()) this.#acknowledge(payload, ids[at], again[at]);
  }

  async #writeAndRead(name: string): Promise<void> {
    const key = `${prefix}${name}`;
    await this.#ask('PUT', `/v1/kv/${key}`, { value: name, ifVersion: 0 }, name);
    await this.#ask('GET', `/v1/kv/${key}`);
    const page = await this.#ask('GET', `/v1/kv?prefix=${key}`);
    const isListed = [field(page, 'items')].flat().some((item) => field(item, 'key') === key);
    hold(isListed || field(page, 'missingCells') !== undefined, 'one-cell', () => `a listing leaves out ${key}, and names no cell`);
  }

  async #submitByLibrary(name: string, clients: readonly QuorateClient[]): Promise<void> {
    const submit = () =>
      this.#retryUntilAnswered(() => this.#anyOf(clients).tasks.submit({ type, payload: name }, { idempotencyKey: name }));
    const first = await submit();
    const again = await submit();
    this.#acknowledge(name, first.id, again.id);
  }

  async #work(client: QuorateClient): Promise<void> {
    const worker = new Worker({ client, agent: { id: 'everywhere', capabilities: [], concurrency }, onError: () => {} });
    worker.onTask(type, async () => {
      if (++this.#running > concurrency) this.#onBug(new Error(`a worker of ${concurrency} slots runs ${this.#running} handlers`));
      await this.#pause(100);
      this.#running--;
    });
    await this.#retryUntilAnswered(() => worker.start());
  }

  #acknowledge(payload: string, id: unknown, again: unknown): void {
    hold(id === again, 'one-cell', () => `the submission ${payload} has made the tasks ${String(id)} and ${String(again)}`);
    this.#acknowledged.push(payload);
  }

  /** Repeats a request at any node of any cell until one answers. */
  #ask(method: 'GET' | 'PUT' | 'POST', path: string, body?: unknown, idempotencyKey?: string): Promise<unknown> {
    return this.#retryUntilAnswered(() => {
      const http = new ClusterHttp({ endpoints: [this.#anyOf(this.#endpoints.flat())], timeoutMs, surroundings: this.#surroundings });
      return http.request(method, path, { body, idempotencyKey });
    });
  }

  async #retryUntilAnswered<T>(call: () => Promise<T>): Promise<T> {
    for (;;) {
      try {
        return await call();
      } catch (error) {
        if (!(error instanceof QuorateError)) throw error;
        this.#checkCode(error.code, error.message);
      }
      await this.#pause(500);
    }
  }

  /** These clients ask only for what was acknowledged, and repeat nothing but the same request. */
  #checkCode(code: unknown, detail: unknown): void {
    const isWrong = ['wrong_cell', 'unknown_task', 'not_found', 'version_mismatch', 'invalid_argument'].includes(String(code));
    hold(!isWrong && !String(detail).includes('belongs to cell'), 'one-cell', () => `a client was told ${String(detail)}`);
  }

  #anyOf<T>(all: readonly T[]): T {
    const one = all[Math.floor(this.#surroundings.random() * all.length)];
    if (one === undefined) throw new RangeError('there is nothing to choose from');
    return one;
  }

  #pause(mostMs: number): Promise<void> {
    return pause(this.#surroundings, 1 + mostMs * this.#surroundings.random());
  }
}
