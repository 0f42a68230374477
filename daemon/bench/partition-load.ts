import { createClient, type QuorateClient, QuorateError } from '../../src/client/index.ts';
import { taskSchema } from '../cli/answers/tasks.ts';
import { type CliHttp, pause } from '../cli/http.ts';
import { Loops } from './loops.ts';
import { lostWrites, Writers } from './writers.ts';

/**
 * Long time to live for the agents of the load, so that the heartbeats of 10,000 agents leave the cores to the nodes.
 */
const agentTtlMs = 60_000;
const leaseMs = 30_000;
/**
 * Short lease for every tenth task. It expires during a split, so that the task is reassigned while its first agent
 * still works.
 */
const shortLeaseMs = 2_000;
/** Maximum duration of a task. */
const workMs = 30_000;
/** Minimum interval between two writes of a writer. */
const writeEveryMs = 20;
/**
 * Delay between retries, as in the worker library. Otherwise disconnected agents would take the cores from the nodes.
 */
const retryMs = 250;
const maxRetryMs = 2000;
/** Errors of a completion after the task was reassigned. */
const refusals: ReadonlySet<string> = new Set(['stale_fence', 'already_completed', 'wrong_state']);

export interface LoadSize {
  readonly agents: number;
  /** Number of running tasks, one for each agent. */
  readonly tasks: number;
}

export interface LoadFigures {
  /** Acknowledged keys and tasks that are missing. */
  readonly lost: number;
  /** Tasks that two agents completed, or whose result comes from another attempt than the acknowledged one. */
  readonly completedTwice: number;
  readonly writes: number;
  readonly completed: number;
  /** Rejected completions, which arrived after the task was reassigned. */
  readonly fenced: number;
}

type ClaimedTask = Awaited<ReturnType<QuorateClient['agents']['claim']>>[number];

interface LoadAgent {
  readonly id: string;
  readonly client: QuorateClient;
  generation: number;
}

/**
 * Load on a cluster that splits and heals. Each node has a writer and a share of the agents, whose clients use only
 * that node. Remembers everything that was acknowledged, to check it at the end.
 */
export class PartitionLoad {
  readonly #clients: readonly QuorateClient[];
  readonly #agents: readonly LoadAgent[];
  readonly #workers: readonly LoadAgent[];
  readonly #submitted = new Set<string>();
  /** Fences of the acknowledged completions of each task. */
  readonly #completed = new Map<string, Set<number>>();
  readonly #loops = new Loops();
  readonly #writers: Writers;
  #running = 0;
  #fenced = 0;

  constructor(endpoints: readonly string[], { agents, tasks }: LoadSize) {
    this.#clients = endpoints.map((endpoint) => createClient({ endpoints: [endpoint], learnVoters: false, timeoutMs: 2_000 }));
    this.#writers = new Writers(endpoints.length);
    this.#agents = Array.from({ length: agents }, (_, i) => ({ id: `agent-${i}`, client: this.#client(i), generation: 0 }));
    this.#workers = this.#agents.slice(0, tasks);
  }

  /** Resolves when all agents are registered and nearly all of them have a task. */
  async start(interrupt: AbortSignal): Promise<void> {
    const agents = this.#agents.values();
    const register = async (): Promise<void> => {
      for (const agent of agents) {
        interrupt.throwIfAborted();
        const { generation } = await agent.client.agents.register({ id: agent.id, capabilities: [], ttlMs: agentTtlMs });
        agent.generation = generation;
      }
    };
    await Promise.all(Array.from({ length: 200 }, register));
    this.#loops.add(this.#beat());
    this.#writers.start(this.#loops, writeEveryMs, ({ lane, key, value }) => this.#client(lane).kv.put(key, value));
    for (const [lane, agent] of this.#workers.entries()) this.#loops.add(this.#work(agent, lane));
    while (this.#running < 0.95 * this.#workers.length && !interrupt.aborted) await pause(50);
  }

  async stop(): Promise<void> {
    await this.#loops.stop();
    for (const client of this.#clients) client.close();
  }

  /** Checks everything that was acknowledged against the state of one node. */
  async check(http: CliHttp): Promise<LoadFigures> {
    const lostKeys = await lostWrites(() => http, this.#writers.written);
    const twice = new Set([...this.#completed].filter(([, fences]) => fences.size > 1).map(([task]) => task));
    let lostTasks = 0;
    for (const task of this.#submitted) {
      const found = await http.request('GET', `/v1/tasks/${task}`).then(
        (answer) => taskSchema.parse(answer),
        () => undefined,
      );
      const [fence] = this.#completed.get(task) ?? [];
      if (found === undefined || (fence !== undefined && found.state !== 'succeeded')) lostTasks++;
      else if (fence !== undefined && found.result !== fence) twice.add(task);
    }
    return {
      lost: lostKeys + lostTasks,
      completedTwice: twice.size,
      writes: this.#writers.acknowledged,
      completed: this.#completed.size,
      fenced: this.#fenced,
    };
  }

  #client(i: number): QuorateClient {
    const client = this.#clients[i % this.#clients.length];
    if (client === undefined) throw new Error('there is no node to connect to');
    return client;
  }

  /** Sends two heartbeats for each agent in its time to live, evenly spread. */
  async #beat(): Promise<void> {
    for (let beaten = 0, fromMs = performance.now(); !this.#loops.isStopping; await pause(50)) {
      const due = ((performance.now() - fromMs) * this.#agents.length) / (agentTtlMs / 2);
      for (; beaten < due; beaten++) {
        const agent = this.#agents[beaten % this.#agents.length];
        agent?.client.agents.heartbeat(agent.id, agent.generation).catch(() => {});
      }
    }
  }

  async #work(agent: LoadAgent, lane: number): Promise<void> {
    for (let i = 0; !this.#loops.isStopping; i++) {
      const id = `task-${lane}-${i}`;
      const task = { id, type: 'bench', leaseMs: lane % 10 === 0 ? shortLeaseMs : leaseMs };
      await this.#insist(async () => {
        await agent.client.tasks.submit(task);
        this.#submitted.add(id);
      });
      const claimed = await this.#claim(agent);
      if (claimed === undefined) return;
      this.#running++;
      await this.#hold(agent, claimed, Math.random() * workMs);
      await this.#complete(agent, claimed);
      this.#running--;
    }
  }

  async #claim({ id, client, generation }: LoadAgent): Promise<ClaimedTask | undefined> {
    let claimed: ClaimedTask | undefined;
    await this.#insist(async () => {
      while (claimed === undefined && !this.#loops.isStopping) [claimed] = await client.agents.claim(id, generation, { waitMs: 1_000 });
    });
    return claimed;
  }

  async #hold({ client }: LoadAgent, { taskId, fence, leaseMs: lease }: ClaimedTask, forMs: number): Promise<void> {
    const untilMs = performance.now() + forMs;
    const everyMs = lease / 3;
    while (performance.now() < untilMs && !this.#loops.isStopping) {
      await pause(Math.max(0, Math.min(everyMs, untilMs - performance.now())), this.#loops.signal);
      await client.tasks.heartbeat(taskId, fence, undefined).catch(() => {});
    }
  }

  /** Completes a task even if it was reassigned long ago. The cluster must reject that. */
  async #complete({ client }: LoadAgent, { taskId, fence }: ClaimedTask): Promise<void> {
    await this.#insist(async () => {
      try {
        await client.tasks.complete(taskId, fence, fence);
        this.#completed.set(taskId, (this.#completed.get(taskId) ?? new Set()).add(fence));
      } catch (error) {
        if (!(error instanceof QuorateError && refusals.has(error.failure.code))) throw error;
        this.#fenced++;
      }
    });
  }

  #insist(call: () => Promise<void>): Promise<void> {
    return this.#loops.insist(call, retryMs, maxRetryMs);
  }
}
