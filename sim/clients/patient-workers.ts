import type { QuorateClient } from '../../src/client/client.ts';
import type { TaskContext } from '../../src/client/worker/handler.ts';
import { Worker } from '../../src/client/worker/worker.ts';
import { type AgentId, agentId } from '../../src/core/ids.ts';
import type { EventQueue } from '../event-queue.ts';
import { evaluated, Violation } from '../violation.ts';
import type { UserPorts } from './key-and-event-users.ts';
import { Uplink } from './uplink.ts';

export interface PatientPorts extends Pick<UserPorts, 'call' | 'fail'> {
  readonly queue: EventQueue;
  readonly clientOf: (uplink?: Uplink) => QuorateClient;
  readonly onOutage: (agent: AgentId, forMs: number) => void;
  readonly elections: () => number;
  readonly pause: (ms: number, signal?: AbortSignal) => Promise<void>;
  readonly onError: (what: string, error: unknown) => void;
  readonly below: (bound: number) => number;
}

/** A handler that can break the link of its worker. */
type Work = (context: TaskContext, cut: (forMs: number) => Promise<void>) => Promise<void>;

const patienceMs = 12_000;
/** The tasks of a lost worker have moved after this time, unless a new leader has started the time again. */
const movedMs = patienceMs + 11_000;
const longOutageMs = 33_000;

/**
 * Workers of the client library that have patience, and lose their links (docs/guide/workers.md, "Outlast an outage").
 * Each case has a worker of its own, and one task with a single attempt.
 */
export class PatientWorkers {
  readonly #ports: PatientPorts;

  constructor(ports: PatientPorts) {
    this.#ports = ports;
  }

  start(): void {
    void this.#outlast();
    void this.#finishMeanwhile();
    void this.#saveMeanwhile();
    void this.#loseToRival();
  }

  /** The outage takes the whole patience, and another agent asks for the task. */
  #outlast(): Promise<void> {
    return this.#run('outlast', async ({ signal }, cut) => {
      void this.#startRival('outlast', signal);
      await cut(patienceMs);
      await this.#ports.pause(patienceMs, signal);
      this.#check(!signal.aborted, 'patience-outlasts', `a handler was stopped within its patience: ${signal.reason}`);
    });
  }

  async #finishMeanwhile(): Promise<void> {
    const { call, clientOf } = this.#ports;
    let runs = 0;
    await this.#run('finish', async (context, cut) => {
      this.#check(++runs === 1, 'finished-work-stays', 'a task that was finished during an outage runs again');
      await cut(longOutageMs);
      context.output('written meanwhile');
    });
    const kept = await call('read the output', () => clientOf().tasks.output('finish'));
    if (kept !== undefined) this.#check(kept.text === 'written meanwhile', 'finished-work-stays', 'the output of an outage is lost');
  }

  /** Three steps end during an outage that outlasts the patience. Their saves wait in line. */
  #saveMeanwhile(): Promise<void> {
    const ran = new Set<string>();
    return this.#run('save', async ({ step }, cut) => {
      if (ran.size === 0) await cut(longOutageMs);
      const once = (name: string): void => {
        this.#check(!ran.has(name), 'finished-work-stays', `step ${name} was finished during an outage, and runs again`);
        ran.add(name);
      };
      await Promise.all(['a', 'b', 'c'].map((name) => step(name, () => once(name))));
    });
  }

  #loseToRival(): Promise<void> {
    const { pause, elections } = this.#ports;
    let runs = 0;
    const watch = async (): Promise<void> => {
      await pause(longOutageMs - movedMs);
      const before = elections();
      await pause(movedMs);
      this.#check(runs > 1 || elections() > before, 'patience-ends', 'the task of a lost worker has not moved');
    };
    return this.#run('lose', async ({ signal }, cut) => {
      if (++runs > 1) return;
      void this.#startRival('lose', signal, () => runs++);
      await cut(longOutageMs);
      void watch();
      await pause(longOutageMs, signal);
    });
  }

  #startRival(name: string, holder: AbortSignal, onBegin?: () => void): Promise<void> {
    return this.#startWorker(agentId(`rival-${name}`), name, () => {
      this.#check(holder.aborted, 'one-agent-at-a-time', `the task ${name} began while its patient holder ran`);
      return Promise.resolve(onBegin?.());
    });
  }

  /** Resolves when the task has ended. */
  async #run(name: string, work: Work): Promise<void> {
    const { call, clientOf, pause } = this.#ports;
    const client = clientOf();
    await this.#startWorker(agentId(`patient-${name}`), name, work);
    const task = { id: name, type: name, requires: [name], maxAttempts: 1 };
    while (!(await call(`submit ${name}`, () => client.tasks.submit(task)))) await pause(500);
    for (;;) {
      await pause(1000);
      const { state } = (await call(`read ${name}`, () => client.tasks.get(name))) ?? {};
      if (state === 'succeeded' || state === 'dead') return this.#check(state !== 'dead', 'outages-are-free', `the task ${name} is dead`);
    }
  }

  async #startWorker(id: AgentId, type: string, work: Work): Promise<void> {
    const { queue, clientOf, call, pause, below, onOutage, onError } = this.#ports;
    const uplink = new Uplink(queue);
    const agent = { id, capabilities: [type] };
    const worker = new Worker({ client: clientOf(uplink), agent, patienceMs, onError: (error) => onError(`worker ${id}`, error) });
    const cut = async (forMs: number): Promise<void> => {
      // At once, or anywhere between two renewals.
      if (below(3) > 0) await pause(below(2000));
      onOutage(id, forMs);
      uplink.breakFor(forMs);
    };
    worker.onTask(type, (_, context) => work(context, cut));
    while (!(await call(`start ${id}`, () => worker.start().then(() => true)))) await pause(500);
  }

  #check(isKept: boolean, invariant: string, flaw: string): void {
    evaluated(invariant);
    if (!isKept) this.#ports.fail(new Violation(invariant, flaw));
  }
}
