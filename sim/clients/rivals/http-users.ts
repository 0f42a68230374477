import type { HttpAnswer, HttpInit } from '../../../src/client/link/secure-fetch.ts';
import { failure, failureCode, isDefinite } from '../../../src/core/errors.ts';
import { ttlMs } from '../../../src/state/bounds.ts';
import { hold } from '../../violation.ts';
import { type PeopleParts, urlOf } from '../people.ts';
import type { RivalPorts } from './ports.ts';

export interface HttpUserPorts extends RivalPorts, Pick<PeopleParts, 'nodes' | 'apiOf'> {
  readonly fetch: (url: URL, init: HttpInit) => Promise<HttpAnswer>;
}

type Request = readonly [method: 'GET' | 'PUT' | 'POST' | 'DELETE', path: string, body?: object];

interface Body {
  readonly index?: number;
  readonly version?: number;
  readonly state?: string;
  readonly code?: string;
  readonly queue?: string;
  readonly items?: readonly Body[];
}

/** Without an answer, the status is 0. */
type Answer = Body & { readonly status: number };

const timeoutMs = 500;
/** The time for which a node is asked to wait. */
const waitMs = 5000;
/** The time within which a node must answer once the wait is over. */
const wakeMs = 100;

/** No agent can take it. */
const taskOf = (id: string, queue?: string): object => ({ id, type: 'scripted', requires: ['unknown'], queue });
const isRefused = ({ code }: Body): boolean => code !== undefined && isDefinite(failure(failureCode(code), ''));

/**
 * Users of plain HTTP (docs/reference/http.md). Each request goes to any node. A round ends early if the cluster can't
 * serve.
 */
export class HttpUsers {
  readonly #ports: HttpUserPorts;
  #count = 0;

  constructor(ports: HttpUserPorts) {
    this.#ports = ports;
  }

  round(): Promise<void> {
    const draw = this.#ports.below(5);
    const name = `script-${this.#count++}`;
    return draw === 0 ? this.#task(name) : draw === 1 ? this.#agent(name) : draw === 2 ? this.#queue(name) : this.#key(name);
  }

  async #key(key: string): Promise<void> {
    const path = `/v1/kv/${key}`;
    const first = await this.#write(['PUT', path, { value: 'first', ifVersion: 0 }]);
    if (first === undefined) return;
    const changes = [{ key, value: 'second', ifVersion: first }];
    const second = await this.#wake(path, first, ['POST', '/v1/txn', { changes }]);
    if (second !== undefined) await this.#wake(path, second, ['DELETE', `${path}?ifVersion=${second}`]);
  }

  async #task(id: string): Promise<void> {
    const path = `/v1/tasks/${id}`;
    const index = await this.#write(['POST', '/v1/tasks', taskOf(id)]);
    // A node that lacks the task doesn't wait, but asks the history, which may take longer.
    if (index !== undefined) await this.#wake(path, undefined, ['DELETE', path], index);
  }

  async #agent(id: string): Promise<void> {
    const path = `/v1/agents/${id}`;
    const life: Request[] = [
      ['PUT', path, { capabilities: [], ttlMs: ttlMs.max }],
      ['POST', `${path}/drain`, {}],
      ['DELETE', path],
    ];
    for (const request of life) if ((await this.#write(request)) === undefined) return;
  }

  /** Submits two tasks to a queue that has room for one. Then each further one waits until its forerunner is gone. */
  async #queue(queue: string): Promise<void> {
    // State versions before 3 have no queues.
    if ((await this.#send(['PUT', `/v1/queues/${queue}`, { maxWaiting: 1 }])).status !== 200) return;
    const ids = [`${queue}-0`, `${queue}-1`];
    const answer = await this.#send(['POST', '/v1/tasks', ids.map((id) => taskOf(id, queue))]);
    for (const [at, id] of ids.entries()) {
      const item = answer.items?.[at] ?? answer;
      const { status } = await this.#send(['GET', `/v1/tasks/${id}`]);
      const isTrue = isRefused(item) ? status !== 200 : item.index === undefined || status !== 404;
      hold(isTrue, 'one-task-per-submission', () => `${id} was answered with ${JSON.stringify(item)}, and a read of it with ${status}`);
    }
    if (answer.items?.[0]?.index === undefined || answer.items[1]?.code !== 'overloaded') return;
    const node = this.#anyNode();
    for (const at of [1, 2]) if (!(await this.#replace(node, queue, at))) return;
  }

  /** True if task number `at` has taken the place of the one before it. */
  async #replace(node: number, queue: string, at: number): Promise<boolean> {
    const stateNow = (): unknown => this.#ports.apiOf(node)?.service.state();
    const applied = this.#follow(node);
    const state = stateNow();
    const waiting = this.#send(['POST', `/v1/tasks?wait=${waitMs}ms`, taskOf(`${queue}-${at}`, queue)], node, 2 * waitMs);
    await this.#ports.pause(wakeMs);
    const index = await this.#write(['DELETE', `/v1/tasks/${queue}-${at - 1}`]);
    if (index === undefined) return false;
    const check = async (): Promise<void> => {
      await applied(index);
      // After a snapshot, the node may learn of the first refusal too late.
      if (stateNow() !== state) return;
      const { code, queue: full } = await waiting;
      hold(code !== 'overloaded' || full !== queue, 'waits-end-in-time', () => `a submission waits to its end although ${queue} has room`);
    };
    this.#ports.spawn(check());
    return (await Promise.race([waiting, this.#ports.pause(timeoutMs)]))?.status === 201;
  }

  /**
   * Makes a write for which a local read waits at every node: of a task, or of a key `after` a version. The read must
   * end soon at the nodes that had applied `known` before it.
   */
  async #wake(path: string, after: number | undefined, write: Request, known = 0): Promise<number | undefined> {
    const read = `${path}?consistency=local&wait=${waitMs}ms${after === undefined ? '' : `&index=${after}`}`;
    // A node's clock may be fast.
    const soonMs = this.#ports.now() + waitMs / 4;
    const waits = Array.from({ length: this.#ports.nodes }, (_, node) => {
      const isDue = (this.#ports.apiOf(node)?.service.state().index ?? 0) >= known;
      const wait = { node, isDue, hasEnded: false, applied: this.#follow(node) };
      const onEnd = ({ status, state, version = 0 }: Answer): void => {
        wait.hasEnded = true;
        const isNew = after === undefined ? state === 'cancelled' : version > after;
        if (status === 200 && this.#ports.now() < soonMs) hold(isNew, 'waits-end-in-time', () => `${read} ends without a change`);
      };
      this.#ports.spawn(this.#send(['GET', read], node, waitMs).then(onEnd));
      return wait;
    });
    const index = await this.#write(write);
    if (index === undefined) return undefined;
    for (const wait of waits) {
      const detail = (): string => `${read} still waits at n${wait.node + 1}, which has applied the change at ${index}`;
      this.#ports.spawn(wait.applied(index).then(() => hold(wait.hasEnded || !wait.isDue, 'waits-end-in-time', detail)));
    }
    return index;
  }

  /**
   * Follows the node's present process, by its own timers. The returned function resolves `wakeMs` after it has applied
   * an index, but only within a wait that begins now.
   */
  #follow(node: number): (index: number) => Promise<void> {
    const api = this.#ports.apiOf(node);
    const endMs = (api?.service.now() ?? 0) + waitMs;
    return (index) =>
      new Promise((resolve) => {
        const look = (wasApplied: boolean): void => {
          if (api === undefined || api.service.now() >= endMs) return;
          // An answer takes a moment to reach the client.
          if (wasApplied) return resolve(this.#ports.pause(5));
          const isApplied = api.service.state().index >= index;
          api.timers.after(wakeMs, () => look(isApplied));
        };
        api?.timers.defer(() => look(false));
      });
  }

  /** Sends a valid write up to three times with one idempotency key. Returns its index, if any node has told it. */
  async #write(request: Request): Promise<number | undefined> {
    const headers = { 'idempotency-key': `script-${this.#count++}` };
    let first: number | undefined;
    for (let tries = 0; tries < (first === undefined ? 3 : 2); tries++) {
      const answer = await this.#send(request, this.#anyNode(), timeoutMs, headers);
      if (answer.status === 0 || answer.status === 429 || answer.status > 500 || answer.code === 'upgrade_unfinished') continue;
      first ??= answer.index;
      const detail = (): string => `${request[0]} ${request[1]} gets ${JSON.stringify(answer)}; its index was ${first}`;
      hold(answer.status < 300 && first !== undefined && answer.index === first, 'one-write-per-request', detail);
    }
    return first;
  }

  async #send([method, path, body]: Request, node = this.#anyNode(), withinMs = timeoutMs, headers = {}): Promise<Answer> {
    const late = new AbortController();
    void this.#ports.pause(withinMs).then(() => late.abort());
    const init = { method, headers, signal: late.signal, ...(body && { body: JSON.stringify(body) }) };
    const answer = await this.#ports.fetch(new URL(path, urlOf(node)), init).catch(() => undefined);
    if (answer === undefined) return { status: 0 };
    const { status } = answer;
    const text = await answer.text();
    const fields: unknown = JSON.parse(text);
    hold(typeof fields === 'object' && status !== 400 && status !== 500, 'errors-are-told', () => `${method} ${path} gets ${text}`);
    return { ...fields, status };
  }

  #anyNode(): number {
    return this.#ports.below(this.#ports.nodes);
  }
}
