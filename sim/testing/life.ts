import { promiseHooks } from 'node:v8';
import { QuorateClient } from '../../src/client/client.ts';
import type { TaskHandler } from '../../src/client/worker/handler.ts';
import type { HttpAnswer, HttpInit } from '../../src/client/link/secure-fetch.ts';
import type { Random } from '../../src/core/random.ts';
import type { StreamSocket } from '../../src/wire/stream.ts';
import type { ClientNetwork } from '../clients/client-network.ts';
import { cancellable } from '../clients/surroundings.ts';
import type { VirtualSocket } from '../clients/virtual-socket.ts';
import type { EventQueue } from '../event-queue.ts';
import { placeHere, runAt, type Host, type Place } from './ambient.ts';

/** The parts of a run that all its processes share. */
export interface SharedParts {
  readonly queue: EventQueue;
  readonly network: Pick<ClientNetwork, 'connect' | 'fetch'>;
  readonly endpoints: readonly string[];
  readonly random: Random;
  unixMs(): number;
  /** Called whenever simulated code acts. */
  check(who: string): void;
  /** Called with an error that would end a real process. */
  onUncaught(place: Place, how: string, error: unknown): void;
}

export interface LifeParts {
  readonly shared: SharedParts;
  readonly who: string;
  /** Begins the ids that its client makes. */
  readonly prefix: string;
  readonly timeoutMs: number | undefined;
  readonly watched: (handler: TaskHandler, life: Life) => TaskHandler;
}

/**
 * One life of a user's process, with its client. All its code is started by `enter`: at once, after a pause, or never
 * once the process has ended. So a killed handler stays at the `await` that it has reached.
 */
export class Life implements Host {
  readonly client: QuorateClient;
  readonly #shared: SharedParts;
  readonly #place: Place;
  readonly #sockets = new Set<VirtualSocket>();
  /** Jobs that wait for the end of a pause, in order. */
  readonly #held: (() => void)[] = [];
  /** Faults overlap, so they are counted. */
  #pauses = 0;
  #cuts = 0;
  #ids = 0;
  isOver = false;

  constructor({ shared, who, prefix, timeoutMs, watched }: LifeParts) {
    this.#shared = shared;
    this.#place = { host: this, who };
    this.client = new QuorateClient(
      { endpoints: shared.endpoints, timeoutMs },
      {
        after: (ms, job) => this.after(ms, job),
        defer: (job) => void this.after(0, job),
        connect: (url) => this.#connect(new URL(url)),
        fetch: (url, init) => this.#fetch(new URL(url), init),
        now: () => this.now(),
        id: () => `${prefix}-${++this.#ids}`,
        random: () => this.random(),
        watched: (handler) => watched(handler, this),
        promiseHooks,
      },
    );
  }

  now(): number {
    return this.#shared.queue.nowUs / 1000;
  }

  unixMs(): number {
    return this.#shared.unixMs();
  }

  random(): number {
    return this.#shared.random.below(2 ** 32) / 2 ** 32;
  }

  after(ms: number, job: () => void): () => void {
    const place = placeHere();
    this.#shared.check((place ?? this.#place).who);
    place?.onWait?.();
    // Rounded up: otherwise a job that waits for a fraction of a microsecond would fire too early again and again.
    return cancellable(job, (later) => this.#shared.queue.after(Math.max(0, Math.ceil(ms * 1000)), () => this.enter(later)));
  }

  get isHalted(): boolean {
    return this.isOver || this.#pauses > 0;
  }

  /** Resolves once the process runs, and never after its end. */
  async resumed(): Promise<void> {
    while (this.isHalted) await new Promise<void>((resolve) => this.enter(resolve));
  }

  enter(job: () => void): void {
    if (this.#pauses > 0 || this.#held.length > 0) this.#held.push(job);
    else this.#run(job);
  }

  /** `resets`: the nodes are told that its connections have ended. */
  end(resets: boolean): void {
    this.isOver = true;
    for (const socket of this.#sockets) {
      if (resets) socket.snap();
      else socket.isCut = true;
    }
  }

  /** Returns the function that ends the pause. */
  pause(): () => void {
    this.#pauses++;
    return () => {
      this.#pauses--;
      this.#catchUp();
    };
  }

  /** Loses all that the process sends and receives, until the returned function is called. */
  disconnect(): () => void {
    this.#cuts++;
    for (const socket of this.#sockets) socket.isCut = true;
    return () => {
      if (--this.#cuts === 0) for (const socket of this.#sockets) socket.snap();
    };
  }

  /** One job in each event, so that promises settle between them. */
  #catchUp(): void {
    const job = this.#pauses > 0 ? undefined : this.#held.shift();
    if (job === undefined) return;
    this.#run(job);
    this.#shared.queue.after(1, () => this.#catchUp());
  }

  #run(job: () => void): void {
    if (this.isOver) return;
    try {
      runAt(this.#place, job);
    } catch (error) {
      this.#shared.onUncaught(this.#place, 'an uncaught exception', error);
    }
  }

  get #isCut(): boolean {
    return this.isOver || this.#cuts > 0;
  }

  #connect(url: URL): StreamSocket {
    const socket = this.#shared.network.connect(url);
    socket.isCut = this.#isCut;
    this.#sockets.add(socket);
    socket.on('close', () => this.#sockets.delete(socket));
    // All its listeners belong to this process.
    const emit = socket.emit.bind(socket);
    socket.emit = (event: string, ...args: unknown[]) => {
      this.enter(() => emit(event, ...args));
      return true;
    };
    return socket;
  }

  #fetch(url: URL, init: HttpInit): Promise<HttpAnswer> {
    return new Promise((resolve, reject) => {
      const fail = (error: unknown): void => void this.after(1, () => reject(error));
      const answered = (answer: HttpAnswer): void => (this.#isCut ? fail(new Error('connection lost')) : this.enter(() => resolve(answer)));
      if (this.#isCut) fail(new Error('the network is unreachable'));
      else this.#shared.network.fetch(url, init).then(answered, fail);
    });
  }
}
