import { acrossCells } from '../src/api/cells/cell-routes.ts';
import type { Surroundings } from '../src/client/surroundings.ts';
import { defined } from '../src/core/assert.ts';
import { cellsFrom } from '../src/core/cell.ts';
import type { NodeService } from '../src/node/service.ts';
import { HttpApi } from './clients/http-api.ts';
import { ClientNetwork, type ClientNetworkParts } from './clients/client-network.ts';
import { assertMicrotasksRun } from './clients/microtasks.ts';
import { urlOf } from './clients/people.ts';
import { cancellable } from './clients/surroundings.ts';
import type { Plan } from './plan/plan.ts';
import { hold } from './violation.ts';
import { schedule } from './world/faults.ts';
import { streams } from './world/streams.ts';
import { World, type WorldOptions } from './world/world.ts';
import { CellClients } from './clients/cell-clients.ts';

/** The faults that the other cells get too. They heal from these whatever their order. */
const mildFaults: ReadonlySet<string> = new Set(['crash', 'kill', 'stop', 'pause', 'split']);
/** Their faults come so much later for each cell, so that one cell is often down while another works. */
const shiftMs = 1300;
/** Virtual time in which healed cells must answer all clients and finish all tasks. */
const patienceMs = 120_000;

/**
 * Several worlds on one clock, as the cells of one cluster. Each node runs the production routing, and the clients use
 * plain HTTP and the library. Cell 0 is the world of the run, with all faults of the plan.
 */
export class Cells {
  readonly first: World;
  readonly #worlds: readonly World[];
  readonly #plan: Plan;
  readonly #networks: readonly ClientNetwork[];
  readonly #clients: CellClients;

  constructor(options: WorldOptions, of: number) {
    assertMicrotasksRun();
    const { plan, seed, earlier } = options;
    this.#plan = plan;
    this.first = new World({ ...options, hasUserClients: true, plan: { ...plan, cell: { number: 0, of } } });
    const { queue } = this.first;
    const others = cellsFrom(0, of)
      .slice(1)
      .map(
        (number) =>
          new World({ seed: seed + number * 1_000_003, queue, earlier, hasUserClients: true, plan: { ...plan, cell: { number, of } } }),
      );
    this.first.neighbours = others;
    this.#worlds = [this.first, ...others];
    const random = this.first.stream(streams.cells);
    this.#networks = this.#worlds.map((world) => new ClientNetwork({ queue, random, apiOf: this.#nodeApisOf(world) }));
    let ids = 0;
    const after = (ms: number, job: () => void): void => queue.after(Math.ceil(ms * 1000), job);
    const surroundings: Surroundings = {
      after: (ms, job) => cancellable(job, (later) => after(ms, later)),
      defer: (job) => after(0, job),
      connect: (url) => this.#networkTo(url).connect(new URL(url)),
      fetch: (url, init) => this.#networkTo(url).fetch(new URL(url), init),
      now: () => queue.nowUs / 1000,
      id: () => `id${++ids}`,
      random: () => random.below(1000) / 1000,
    };
    this.#clients = new CellClients(surroundings, this.#endpoints(), (error) => queue.fail(error));
  }

  start(): void {
    for (const [number, world] of this.#worlds.entries()) {
      if (number === 0) continue;
      world.start();
      const steps = this.#plan.steps.filter(({ action }) => mildFaults.has(action.kind));
      schedule(world, { ...this.#plan, steps: steps.map((step) => ({ ...step, atMs: step.atMs + number * shiftMs })) });
    }
    this.#clients.start();
  }

  /** Ends the faults of the other cells. The clients begin nothing new. */
  drain(): void {
    for (const world of this.first.neighbours) world.heal(world.indices);
    this.#clients.drain();
  }

  /** Once cell 0 has healed too: waits for the clients, and looks at what each cell has accepted. */
  end(): void {
    const { queue } = this.first;
    const statesNow = () => this.#worlds.flatMap((world) => (world.leader === undefined ? [] : (world.replica(world.leader)?.state ?? [])));
    const isDone = (): boolean => statesNow().length === this.#worlds.length && this.#clients.isDone(statesNow());
    const endUs = queue.nowUs + 1000 * patienceMs;
    for (let atUs = queue.nowUs; atUs < endUs && !isDone(); atUs += 500_000) this.first.runUntil(atUs);
    hold(isDone(), 'cells-work', () => 'clients still wait, or tasks are unfinished, although all cells have healed');
    this.#clients.judge(statesNow());
    for (const world of this.first.neighbours) world.observer.end();
  }

  #endpoints(): string[][] {
    return this.#worlds.map((world, cell) => world.indices.map((node) => urlOf(node, cell)));
  }

  #networkTo(url: string): ClientNetwork {
    return defined(this.#networks[Number(new URL(url).port) - Number(new URL(urlOf(0)).port)], 'each cell has a port');
  }

  #nodeApisOf(world: World): ClientNetworkParts['apiOf'] {
    const apis = new WeakMap<NodeService, HttpApi>();
    return (node) => {
      const { api, isRewritten } = world.machine(node);
      if (api === undefined || isRewritten) return undefined;
      const { service, timers } = api;
      const http = apis.getOrInsertComputed(service, () => this.#open(service, timers));
      return { service, timers, http };
    };
  }

  #open(service: NodeService, timers: Pick<Surroundings, 'after' | 'defer'>): HttpApi {
    const book = defined(service.cells, 'the genesis names the cell');
    book.know(this.#endpoints().map((urls) => ({ clusterId: 'simulated', voters: urls.map((http) => ({ nodeId: '', http })) })));
    // A process that has ended or is paused neither sends nor hears.
    const inProcess = (): Promise<void> => new Promise((resolve) => timers.defer(resolve));
    const fetch: Surroundings['fetch'] = (url, init) => {
      const answer = inProcess().then(() => this.#networkTo(url).fetch(new URL(url), init));
      return answer.then(inProcess, inProcess).then(() => answer);
    };
    const ports = { ...timers, fetch, now: () => this.first.queue.nowUs / 1000 };
    return new HttpApi(service, [], (routes) => acrossCells(service, book, routes, { ports }));
  }
}
