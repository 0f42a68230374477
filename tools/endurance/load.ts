import { Loops } from '../../daemon/bench/loops.ts';
import { misbehave } from '../../daemon/bench/misbehaviour.ts';
import { SessionLoad } from '../../daemon/bench/session-load.ts';
import { pause } from '../../daemon/cli/http.ts';
import { codeOf } from '../../src/core/errors.ts';
import { createClient, createWorker, type QuorateClient, type Worker } from '../../src/index.ts';
import { json, posting } from '../../test/support/polling.ts';

const counters = 4;
const flows = 2;
const workers = 3;
/** The steps of a flow, each with those that it runs after. */
const diamond = { a: [], b: ['a'], c: ['a'], d: ['b', 'c'] } as const;
/** A little less than the flows would spend, so that the budget closes its gate in every period. */
const budget = { usd: { limit: 60, reserve: 1 }, perMs: 10_000 };

/**
 * The clients of an endurance run. Each checks its answers against what the cluster has acknowledged before. They use
 * the same keys again and again, so that only ended tasks and certificates add to the state.
 */
export class Load {
  readonly counts = { writes: 0, tasks: 0, dates: 0, votes: 0, sessionCalls: 0 };
  readonly violations: string[] = [];
  /** Gets the time of each write. */
  onWritten: (ms: number) => void = () => {};
  readonly #endpoints: readonly string[];
  readonly #loops = new Loops();
  readonly #clients: QuorateClient[] = [];
  readonly #workers: Worker[] = [];
  readonly #sessions: SessionLoad;
  /** The signal of the handler that works on each task. */
  readonly #running = new Map<string, AbortSignal>();
  /** The fence of each acknowledged completion. */
  readonly #completed = new Map<string, number>();
  /** The last task of each flow that was submitted and has not been checked. */
  readonly #open = new Set<string>();
  /** The schedule has a date each minute, and faults may hold its task up. */
  readonly #firstDateDueMs = performance.now() + 180_000;

  constructor(endpoints: readonly string[]) {
    this.#endpoints = endpoints;
    this.#sessions = new SessionLoad(this.#client(), 'endurance-', { sessions: 40, valueBytes: 100, ttlMs: 15_000 });
  }

  async start(): Promise<void> {
    const loops = this.#loops;
    const client = this.#client();
    await client.queues.set('flows', {
      budget,
      task: { leaseMs: 4000, maxAttempts: 50, backoff: { baseMs: 100, factor: 2, maxMs: 2000 } },
    });
    await client.schedules.set('minute', { cron: '* * * * *', task: { type: 'step', queue: 'flows' }, overlap: 'queue', missed: 'last' });
    for (let worker = 0; worker < workers; worker++) await this.#work(worker);
    for (let lane = 0; lane < counters; lane++) loops.add(this.#count(`counter-${lane}`));
    for (let lane = 0; lane < flows; lane++) loops.add(this.#flow(lane));
    loops.add(loops.repeat(2000, () => this.#vote()));
    loops.add(loops.repeat(100, () => this.#useSession()));
    misbehave(loops, this.#endpoints, 2000, (text) => this.violations.push(text));
  }

  /** Ends the load. Every accepted flow must end, the schedule must have fired, and no session may have been lost. */
  async finish(): Promise<void> {
    await this.#loops.stop();
    const client = this.#client();
    await client.schedules.delete('minute');
    for (const flow of this.#open) await this.#checkFlow(client, flow, AbortSignal.timeout(60_000));
    this.#check(this.counts.dates > 0 || performance.now() < this.#firstDateDueMs, 'no task of the schedule was completed');
    await this.#sessions.verify();
    const { lost, endedEarly } = this.#sessions;
    this.#check(lost + endedEarly === 0, `${lost} sessions were lost, and ${endedEarly} ended early`);
  }

  async close(): Promise<void> {
    await this.#loops.stop();
    await Promise.all(this.#workers.splice(0).map((worker) => worker.drain({ deadlineMs: 2000 })));
    for (const client of this.#clients) client.close();
  }

  /** Each write names the version of the one before. So one that was lost, or applied twice, fails the next. */
  #count(key: string): Promise<void> {
    const client = this.#client();
    let count = 0;
    let ifVersion = 0;
    return this.#loops.repeat(100, async () => {
      const sentMs = performance.now();
      try {
        ifVersion = (await client.kv.put(key, String(count), { ifVersion, idempotencyKey: `${key}-${count}` })).version;
      } catch (error) {
        this.#check(codeOf(error) !== 'version_mismatch', `${key} is not at the acknowledged version ${ifVersion}`);
        throw error;
      }
      count++;
      this.counts.writes++;
      this.onWritten(performance.now() - sentMs);
    });
  }

  #flow(lane: number): Promise<void> {
    const client = this.#client();
    let count = 0;
    return this.#loops.repeat(1000, async () => {
      const flow = `flow-${lane}-${count}`;
      if (!this.#open.has(flow))
        for (const [step, after] of Object.entries(diamond))
          await client.tasks.submit({ id: `${flow}-${step}`, type: 'step', queue: 'flows', after: after.map((each) => `${flow}-${each}`) });
      this.#open.add(flow);
      await this.#checkFlow(client, flow, this.#loops.signal);
      count++;
    });
  }

  /** Each step has succeeded once, with the result of the completion that was acknowledged. */
  async #checkFlow(client: QuorateClient, flow: string, signal: AbortSignal): Promise<void> {
    const ids = Object.keys(diamond).map((step) => `${flow}-${step}`);
    for (const id of ids) {
      const { state, result, history } = await client.tasks.result(id, { signal }).catch((error: unknown) => {
        this.#check(codeOf(error) !== 'unknown_task', `${id} is lost`);
        throw error;
      });
      const successes = history.filter((item) => item.state === 'succeeded').length;
      this.#check(state === 'succeeded' && successes === 1, `${id} is ${state}, and has succeeded ${successes} times`);
      this.#check((this.#completed.get(id) ?? result) === result, `${id} has another result than the acknowledged one`);
    }
    this.counts.tasks += ids.length;
    this.#open.delete(flow);
  }

  async #work(number: number): Promise<void> {
    const client = this.#client();
    const { complete } = client.tasks;
    client.tasks.complete = async (id, fence, ...rest) => {
      const answer = await complete(id, fence, ...rest);
      this.#check((this.#completed.get(id) ?? fence) === fence, `${id} was completed twice`);
      if (id.startsWith('minute@') && !this.#completed.has(id)) this.counts.dates++;
      this.#completed.set(id, fence);
      return answer;
    };
    const agent = { id: `stepper-${number}`, capabilities: [], concurrency: 2, ttlMs: 5000 };
    // Its errors come from the faults.
    const worker = createWorker({ client, agent, onError: () => {} });
    let attempts = 0;
    worker.onTask('step', async (task, { signal, fence }) => {
      const { id, after } = task;
      this.#check(this.#running.get(id)?.aborted !== false, `${id} runs at two workers`);
      for (const before of after) this.#check(before.state === 'succeeded', `${id} runs while ${before.id} is ${before.state}`);
      this.#running.set(id, signal);
      task.usage({ usd: 1 });
      await pause(10 + ((37 * ++attempts) % 200), signal);
      if (this.#running.get(id) === signal) this.#running.delete(id);
      if (attempts % 40 === 0) throw new Error('fails now and then');
      return fence;
    });
    await worker.start();
    this.#workers.push(worker);
  }

  /** All members approve by policy. A vote may expire in a fault, but must never be rejected. */
  async #vote(): Promise<void> {
    const endpoint = this.#endpoints[(this.counts.votes + this.#loops.repeated) % this.#endpoints.length];
    const vote = await json(`${endpoint}/v1/votes`, posting({ kind: 'load', subject: `vote-${this.counts.votes}`, wait: 5000 }));
    if (vote?.['state'] !== 'decided') return pause(500, this.#loops.signal).then(() => Promise.reject(new Error('not decided')));
    this.#check(vote['outcome'] === 'approve', `vote ${String(vote['id'])} ended as ${String(vote['outcome'])}`);
    this.counts.votes++;
    return undefined;
  }

  async #useSession(): Promise<void> {
    await this.#sessions.next(this.counts.sessionCalls % 7 === 0 ? 'write' : 'touch');
    this.counts.sessionCalls++;
  }

  #check(holds: boolean, text: string): void {
    if (!holds && !this.violations.includes(text)) this.violations.push(text);
  }

  /** Each client begins at another node. */
  #client(): QuorateClient {
    const at = this.#clients.length % this.#endpoints.length;
    const client = createClient({ endpoints: [...this.#endpoints.slice(at), ...this.#endpoints.slice(0, at)], timeoutMs: 5000 });
    this.#clients.push(client);
    return client;
  }
}
