import { QuorateClient } from '../../../src/client/client.ts';
import { Worker } from '../../../src/client/worker/worker.ts';
import { QuorateError } from '../../../src/core/errors.ts';
import { type AgentId, agentId } from '../../../src/core/ids.ts';
import { isTerminal } from '../../../src/tasks/task.ts';
import type { Voting } from '../../../src/voting/voting.ts';
import type { Plan } from '../../plan/plan.ts';
import { hold, refusalOf } from '../../violation.ts';
import { ClientNetwork } from '../client-network.ts';
import { Followers } from '../followers.ts';
import { onWithdrawal, type PeopleParts, urlOf } from '../people.ts';
import { type Computer, surroundingsOf } from '../surroundings.ts';
import { Uplink } from '../uplink.ts';
import type { Watcher } from '../watcher.ts';
import { Handlers, helping, planning, voteKind } from './handlers.ts';
import { Job } from './job.ts';
import { drawProgram } from './program.ts';

export interface TeamParts extends PeopleParts {
  /** The votes of the nodes that run. */
  readonly voters: () => readonly Voting[];
}

const workers = 2;
const ttlMs = 3000;

/**
 * The judge of durable programs. Each team draws one small program after another, and runs it as a task, with the
 * production client and workers. Meanwhile its user sends signals, follows the family, and cancels, retries and erases
 * children and uses their ids again. Workers are killed and cut off. `Job` has the invariants.
 */
export class Teams {
  readonly watchers: readonly Watcher[] = [];
  readonly #parts: TeamParts;
  readonly #network: ClientNetwork;
  readonly #followers: Followers;
  readonly #jobs = new Map<string, Job>();
  #unjudged = 0;
  #isOpen = true;
  #ids = 0;

  constructor(parts: TeamParts) {
    this.#parts = parts;
    this.#network = new ClientNetwork(parts);
    this.#followers = new Followers(parts.isCalm);
  }

  start({ clients: { teams = 0, deciders } }: Plan): void {
    for (let number = 0; number < workers; number++) this.#spawn(this.#work(agentId(`teammate-${number}`)));
    for (let team = 0; team < teams; team++) this.#spawn(this.#runJobs(deciders > 0));
    if (deciders > 0) this.#spawn(this.#castBallots());
  }

  /** Begins no more jobs, and kills no more workers. */
  drain(): void {
    this.#isOpen = false;
  }

  onCrash(node: number): void {
    this.#network.onCrash(node);
  }

  /** How much happened. A job that was judged has surely begun. */
  get counts(): { readonly submitted: number; readonly begun: number } {
    return { submitted: this.#jobs.size, begun: this.#jobs.size - this.#unjudged };
  }

  /** Number of jobs that have not been judged. */
  open(): number {
    return this.#unjudged;
  }

  async #runJobs(hasVotes: boolean): Promise<void> {
    const client = this.#client();
    for (await this.#pause(this.#below(500)); this.#isOpen; await this.#pause(this.#below(100))) {
      const program = drawProgram((bound) => this.#below(bound), hasVotes);
      const job = new Job(`job-${this.#jobs.size + 1}`, program);
      this.#jobs.set(job.id, job);
      this.#unjudged++;
      await this.#runJob(client, job);
      this.#unjudged--;
    }
  }

  async #runJob(client: QuorateClient, job: Job): Promise<void> {
    const { id } = job;
    await this.#untilAnswered(() => client.task(planning).submit(id, { id }));
    // The job doesn't wait for its follower, whose connection may stay silent for long after a crash.
    this.#spawn(this.#pause(this.#below(2) * this.#below(2000)).then(() => this.#followers.follow(client, id)));
    for (;;) {
      const waitMs = 100 + this.#below(400);
      const { state, error } = await this.#untilAnswered(() => client.tasks.get(id, { waitMs }));
      if (isTerminal(state)) {
        hold(state === 'succeeded', 'durable-equals-plain', () => `${id} is ${state}: ${error}`);
        break;
      }
      await this.#signal(client, job).catch(refusalOf);
      if (this.#below(3) === 0) await this.#meddle(client, job).catch(refusalOf);
    }
    const ended = await this.#untilAnswered(() => client.task(planning).result(id));
    if (ended.state === 'succeeded') await job.judge(ended.result, () => this.#pause(0));
  }

  /** Sends a signal that an open wait takes, and at times one that comes early. */
  async #signal({ tasks }: QuorateClient, job: Job): Promise<void> {
    const awaited = this.#parts.steps.stepModel.of(job.id)?.waits.flatMap(({ kind, names }) => (kind === 'signal' ? names : [])) ?? [];
    const name = awaited[this.#below(Math.max(1, awaited.length))] ?? (job.signals.size === 0 ? 'left' : undefined);
    if (name === undefined) return;
    const value = `signal-${++this.#ids}`;
    job.signals.getOrInsert(name, []).push(value);
    await tasks.signal(job.id, name, value);
  }

  /** Cancels a child that runs. One that has ended is retried, or erased so that another task gets its id. */
  async #meddle(client: QuorateClient, job: Job): Promise<void> {
    const children = this.#parts.steps.stepModel.of(job.id)?.children ?? [];
    const child = children[this.#below(Math.max(1, children.length))];
    if (child === undefined) return;
    const { id, state, call } = await client.tasks.get(child.id);
    // Another task has its id already.
    if (call === undefined) return;
    if (!isTerminal(state)) {
      job.cancelled.add(call);
      await client.tasks.cancel(id);
    } else if (state !== 'succeeded' && this.#below(2) === 0) {
      job.retried.add(call);
      await client.tasks.retry(id);
    } else {
      await client.history.erase(id);
      await client.task(helping).submit({ call, input: '' }, { id });
    }
  }

  /** Each member casts the ballot that the program has drawn, at a moment of its own. */
  async #castBallots(): Promise<never> {
    for (; ; await this.#pause(this.#below(200)))
      for (const votes of this.#parts.voters())
        for (const { id, subject } of votes.questionsFor([`opinion:${voteKind}`])) {
          const [job = '', name = ''] = subject.split(' ');
          const operation = this.#jobs.get(job)?.operations.get(name);
          if (operation?.kind === 'vote' && this.#below(2) === 0) votes.cast(id, operation.isApproved ? 'approve' : 'reject', () => {});
        }
  }

  /** Runs one life of a worker's process, and begins the next after a kill. */
  async #work(id: AgentId): Promise<void> {
    const { queue, observer, steps, noteFault } = this.#parts;
    const uplink = new Uplink(queue);
    let isKilled = false;
    const client = this.#client({ isOff: () => isKilled, onConnect: (socket) => uplink.add(socket) });
    onWithdrawal(client, () => observer.cutOff(id));
    const agent = { id, capabilities: ['team'], concurrency: 4, ttlMs };
    const worker = new Worker({ client, agent, onError: (error) => this.#check(() => void refusalOf(error)) });
    const pause = (ms: number): Promise<void> => new Promise((resolve) => client.surroundings.after(ms, resolve));
    const check = (job: () => void): void => this.#check(job);
    new Handlers({ jobs: this.#jobs, holders: steps.holders, followers: this.#followers, pause, check }).addTo(worker);
    await this.#untilAnswered(() => worker.start());
    if (noteFault === undefined) return;
    while (!isKilled) {
      await this.#pause(this.#below(2000));
      if (!this.#isOpen) return;
      isKilled = this.#below(2) === 0;
      noteFault(ttlMs);
      observer.cutOff(id, true);
      uplink.breakFor(isKilled ? Infinity : this.#below(300));
    }
    await this.#pause(this.#below(500));
    await this.#work(id);
  }

  async #untilAnswered<Value>(call: () => Promise<Value>): Promise<Value> {
    for (; ; await this.#pause(200)) {
      const answer = await call().catch(refusalOf);
      if (!(answer instanceof QuorateError)) return answer;
    }
  }

  #client(computer: Computer = {}): QuorateClient {
    const endpoints = Array.from({ length: this.#parts.nodes }, (_, node) => urlOf(node));
    const id = (): string => `id-${++this.#ids}`;
    return new QuorateClient({ endpoints, timeoutMs: 5000 }, surroundingsOf(this.#parts, this.#network, id, computer));
  }

  #check(check: () => void): void {
    try {
      check();
    } catch (error) {
      this.#parts.queue.fail(error);
    }
  }

  #spawn(work: Promise<unknown>): void {
    work.catch((error: unknown) => this.#parts.queue.fail(error));
  }

  #pause(ms: number): Promise<void> {
    return new Promise((resolve) => this.#parts.queue.after(1000 * ms, resolve));
  }

  #below(bound: number): number {
    return this.#parts.random.below(bound);
  }
}
