import { queueRoutes } from '../../../src/api/routes/queues.ts';
import { watchRoute } from '../../../src/api/routes/watch.ts';
import { QuorateClient } from '../../../src/client/client.ts';
import type { Surroundings } from '../../../src/client/surroundings.ts';
import { watchPath } from '../../../src/client/watch/cell-reader.ts';
import { Worker } from '../../../src/client/worker/worker.ts';
import { QuorateError } from '../../../src/core/errors.ts';
import { agentId } from '../../../src/core/ids.ts';
import type { Replica } from '../../../src/replica/replica.ts';
import { isTerminal } from '../../../src/tasks/task.ts';
import { doKeysExpire } from '../../invariants/idempotency.ts';
import type { Plan } from '../../plan/plan.ts';
import { refusalOf } from '../../violation.ts';
import { ClientNetwork, type ClientNetworkParts } from '../client-network.ts';
import { HttpApi } from '../http-api.ts';
import { onWithdrawal, type PeopleParts, urlOf } from '../people.ts';
import { type Computer, surroundingsOf } from '../surroundings.ts';
import { Uplink } from '../uplink.ts';
import type { Watcher } from '../watcher.ts';
import { BulkSubmitters } from './bulk-submitters.ts';
import { ConflictingCalls } from './conflicting-calls.ts';
import { HttpUsers } from './http-users.ts';
import { retryUntilAnswered, type RivalPorts } from './ports.ts';
import { PrefixWatchers, smallPages } from './prefix-watchers.ts';
import { ReadsAfterWrites } from './reads-after-writes.ts';
import { SlowReader } from './slow-reader.ts';
import { TaskWatcher } from './task-watcher.ts';

/**
 * Users of the unmodified client library who compete: for room, for ids and results, and for a node's memory. They take
 * the place of `People`, who count on never being refused. Impatient ones only race their reads against their writes.
 */
export class Rivals {
  readonly watchers: Watcher[] = [];
  readonly #parts: PeopleParts;
  readonly #ports: RivalPorts;
  readonly #network: ClientNetwork;
  readonly #reader: SlowReader;
  readonly #readersNetwork: ClientNetwork;
  #isOpen = true;
  /** Rounds that have begun and not ended. */
  #rounds = 0;
  #ids = 0;

  constructor(parts: PeopleParts) {
    const { queue, random, observer } = parts;
    this.#parts = parts;
    this.#ports = {
      client: (computer, node) => this.#client(this.#network, computer, node),
      uplink: () => new Uplink(queue),
      pause: (ms) => new Promise((resolve) => queue.after(1000 * ms, resolve)),
      now: () => queue.nowUs / 1000,
      below: (bound) => random.below(bound),
      spawn: (work) => void work.catch((error: unknown) => this.#parts.queue.fail(error)),
      observer,
    };
    this.#network = new ClientNetwork({ queue, random, apiOf: (node) => this.#apiOf(node) });
    this.#reader = new SlowReader(this.#ports);
    this.#readersNetwork = new ClientNetwork({ ...parts, rooms: this.#reader.rooms });
  }

  start({ clients: { rivals = 0, areImpatient, areWatching }, limits }: Plan): void {
    if (areImpatient === true) this.#readAfterWrites(rivals);
    else this.#compete(rivals, limits);
    if (areWatching === true) this.#watchPrefix();
  }

  #watchPrefix(): void {
    const ports = this.#ports;
    const programs = new PrefixWatchers(ports, (wrap) => this.#client(this.#network, {}, undefined, wrap));
    ports.spawn(this.#repeat(150, () => programs.write()));
    for (const watcher of programs.watchers) {
      this.watchers.push(watcher);
      ports.spawn(watcher.watch());
      ports.spawn(this.#repeat(3000, () => watcher.disturb()));
    }
  }

  #readAfterWrites(rivals: number): void {
    const ports = this.#ports;
    const readers = new ReadsAfterWrites(ports, this.#parts.nodes);
    const httpUsers = new HttpUsers({ ...this.#parts, ...ports, fetch: (url, init) => this.#network.fetch(url, init) });
    for (let rival = 0; rival < rivals; rival++) ports.spawn(this.#repeat(300, () => (ports.below(3) === 0 ? httpUsers : readers).round()));
    const taskWatcher = new TaskWatcher(ports, (node) => this.#parts.apiOf(node)?.service.leader !== undefined);
    this.watchers.push(taskWatcher.watcher);
    ports.spawn(taskWatcher.watch());
    ports.spawn(this.#repeat(200, () => taskWatcher.look()));
  }

  #compete(rivals: number, limits: Plan['limits']): void {
    const ports = this.#ports;
    const bulk = new BulkSubmitters(ports, !doKeysExpire(limits));
    const conflicts = new ConflictingCalls(ports);
    const repeat = (withinMs: number, round: () => Promise<unknown>): void => ports.spawn(this.#repeat(withinMs, round));
    for (const client of Array.from({ length: rivals }, () => ports.client())) repeat(3000, () => bulk.submitAll(client));
    const client = ports.client();
    repeat(5000, () => bulk.narrow(client));
    repeat(3000, () => bulk.submitPatiently());
    repeat(4000, () => conflicts.submit());
    repeat(3000, () => this.#reader.stall());
    // Executed again whenever the key has expired: see `KeysAreRemembered`.
    if (doKeysExpire(limits)) repeat(1000, () => client.kv.put('again', 'the same', { idempotencyKey: 'again' }).catch(refusalOf));
    this.#reader.start((computer) => this.#client(this.#readersNetwork, computer));
    this.watchers.push(...this.#reader.watchers);
    this.#work(bulk, conflicts);
  }

  /** Begins no more rounds; the worker goes on. */
  drain(): void {
    this.#isOpen = false;
  }

  /** Called when a node's process has ended. */
  onCrash(node: number): void {
    for (const network of [this.#network, this.#readersNetwork]) network.onCrash(node);
  }

  /** Number of rounds and tasks that have not ended. A task that no client knows of counts too. */
  open({ state }: Replica): number {
    return this.#rounds + [...state.tasks].filter((task) => task.requires.includes('rivals') && !isTerminal(task.state)).length;
  }

  async #repeat(withinMs: number, round: () => unknown): Promise<void> {
    for (;;) {
      await this.#ports.pause(this.#ports.below(withinMs));
      if (!this.#isOpen) return;
      this.#rounds++;
      await round();
      this.#rounds--;
    }
  }

  #work(bulk: BulkSubmitters, conflicts: ConflictingCalls): void {
    const { pause, below, spawn, observer } = this.#ports;
    const client = this.#ports.client();
    const agent = { id: agentId('rivals-worker'), capabilities: ['rivals'], concurrency: 4, ttlMs: 3000 };
    const worker = new Worker({
      client,
      agent,
      onError: (error) => (error instanceof QuorateError ? undefined : this.#parts.queue.fail(error)),
    });
    onWithdrawal(client, () => observer.cutOff(agent.id));
    worker.onTask('batched', async ({ id, payload }) => {
      // Outside the handler, because the worker would take a violation for a failed attempt.
      this.#parts.queue.after(0, () => bulk.note(String(payload), id));
      await pause(below(300));
    });
    worker.onTask('contested', (task, { fence, signal }) => {
      const completion = conflicts.complete(task.id, fence);
      spawn(completion);
      // A handler that is stopped must fail, or its result could win.
      const stopped = new Promise((_, reject) => signal.addEventListener('abort', () => reject(new Error('stopped'))));
      return Promise.race([completion, stopped]);
    });
    spawn(retryUntilAnswered(this.#ports, () => worker.start()));
  }

  /** Adds the routes of queues, and makes the pages of watches small. These routes are built for each request. */
  #apiOf(node: number): ReturnType<ClientNetworkParts['apiOf']> {
    const api = this.#parts.apiOf(node);
    if (api === undefined) return undefined;
    const httpFor = ({ pathname }: URL): HttpApi => {
      if (pathname === watchPath) return new HttpApi(api.service, [], () => [watchRoute(api.service, smallPages)]);
      return pathname.startsWith('/v1/queues') ? new HttpApi(api.service, queueRoutes(api.service)) : api.http;
    };
    return { ...api, http: { answer: (request) => httpFor(request.url).answer(request) } };
  }

  #client(
    network: ClientNetwork,
    computer: Computer = {},
    only?: number,
    wrap = (usual: Surroundings): Surroundings => usual,
  ): QuorateClient {
    const endpoints = only !== undefined ? [urlOf(only)] : Array.from({ length: this.#parts.nodes }, (_, node) => urlOf(node));
    const id = (): string => `id-${++this.#ids}`;
    return new QuorateClient({ endpoints, timeoutMs: 5000 }, wrap(surroundingsOf(this.#parts, network, id, computer)));
  }
}
