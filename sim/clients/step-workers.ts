import type { QuorateClient } from '../../src/client/client.ts';
import type { TaskSubmission } from '../../src/client/types.ts';
import { FatalTaskError, type TaskContext } from '../../src/client/worker/handler.ts';
import type { StepRun } from '../../src/client/worker/step-context.ts';
import { Worker } from '../../src/client/worker/worker.ts';
import { QuorateError } from '../../src/core/errors.ts';
import { type AgentId, agentId } from '../../src/core/ids.ts';
import type { EventQueue } from '../event-queue.ts';
import type { StepsHold } from '../invariants/steps/all.ts';
import type { StepState } from '../model/step-model.ts';
import { hold, refusalOf } from '../violation.ts';
import type { Followers } from './followers.ts';
import type { UserPorts } from './key-and-event-users.ts';
import { Uplink } from './uplink.ts';

interface StepWorkerPorts extends Pick<UserPorts, 'call' | 'pause'> {
  readonly queue: EventQueue;
  readonly steps: StepsHold;
  /** Set if handlers write output, and users follow the orders. */
  readonly followers: Followers | undefined;
  /** A client for each node, which knows no other. */
  readonly readers: readonly QuorateClient[];
  readonly clientOf: (agent: AgentId, uplink: Uplink) => QuorateClient;
  /** Breaks the agent's connection at times. */
  readonly disturb: (agent: AgentId, uplink: Uplink) => void;
  /** The agent is about to stop asking, so a task on its way may return. */
  readonly onLeaving: (agent: AgentId) => void;
  readonly onError: (what: string, error: unknown) => void;
  readonly below: (bound: number) => number;
  /** False once no new work may be submitted. */
  readonly isOpen: () => boolean;
}

const maxOpen = 6;
const ttlMs = 3000;

const taskOf = (type: 'order' | 'offer' | 'release'): TaskSubmission => ({
  type,
  requires: ['orders'],
  leaseMs: 2000,
  backoff: { baseMs: 50, factor: 2, maxMs: 200 },
});

/**
 * Production workers whose handlers use steps, calls, combined waits and children, beside an agent that knows none of
 * that. One client submits orders, signals them, raises their budgets and retries them from a step.
 */
export class StepWorkers {
  readonly #ports: StepWorkerPorts;
  #submitted = 0;

  constructor(ports: StepWorkerPorts) {
    this.#ports = ports;
  }

  start(submitter: QuorateClient): void {
    const jobs = [this.#work(agentId('shop-0')), this.#work(agentId('shop-1')), this.#workWithoutSteps(), this.#serve(submitter)];
    for (const job of jobs) this.#watch(job);
  }

  get open(): readonly StepState[] {
    return [...this.#ports.steps.stepModel.live].filter(({ last: { type } }) => type === 'order' || type === 'offer' || type === 'release');
  }

  async #serve(submitter: QuorateClient): Promise<never> {
    const { tasks } = submitter;
    const { steps, below, pause, call, isOpen } = this.#ports;
    for (; ; await pause(100 + below(300))) {
      // The task may have moved on when these arrive.
      const calls: Promise<unknown>[] = [];
      for (const { id, waits, payer, isOverBudget, inbox, link } of this.open) {
        if (link === undefined && inbox.length < 2 && below(waits.some(({ kind }) => kind === 'signal') ? 2 : 8) === 0)
          calls.push(tasks.signal(id, 'packed', id));
        const usd = (payer?.accounts.get('usd')?.spent ?? 0) / 1e6 + 3;
        if (payer !== undefined && isOverBudget) calls.push(tasks.setBudget(payer.id, { usd }));
      }
      if (isOpen() && this.open.length < maxOpen) {
        const old = steps.stepModel.of(`order-${this.#submitted - below(8)}`);
        const submit = async (): Promise<void> => {
          const { id } = await tasks.submit({ ...taskOf('order'), id: `order-${++this.#submitted}`, budget: { usd: 1 + below(8) } });
          this.#watch(this.#follow(submitter, id));
        };
        const isRetry = old?.last.state === 'dead';
        calls.push(isRetry ? tasks.retry(old.id, { from: old.steps[below(8)]?.name }) : call('submit an order', submit));
      }
      await Promise.all(calls.map((each) => each.catch(refusalOf)));
    }
  }

  /** Some followers begin late. */
  async #follow(client: QuorateClient, id: string): Promise<void> {
    const { followers, below, pause } = this.#ports;
    if (followers === undefined) return;
    await pause(below(2) * below(3000));
    await followers.follow(client, id);
  }

  async #work(id: AgentId): Promise<void> {
    const { queue, clientOf, disturb, onError, call, pause } = this.#ports;
    const uplink = new Uplink(queue);
    const agent = { id, capabilities: ['orders'], concurrency: 3, ttlMs };
    const worker = new Worker({ client: clientOf(id, uplink), agent, onError: (error) => onError(`worker ${id}`, error) });
    const stepOf = (task: string, context: TaskContext) => (name: string) => this.#step(task, context, name, () => disturb(id, uplink));
    worker.onTask('order', (task, context) => this.#order(task.id, context, stepOf(task.id, context)));
    worker.onTask('offer', async (task, context) => {
      // The loser of a race is cancelled.
      await context.onCancel('Release the offer', taskOf('release'));
      await stepOf(task.id, context)('price');
      return task.id;
    });
    worker.onTask('release', (task) => Promise.resolve(task.id));
    while (!(await call(`start ${id}`, () => worker.start().then(() => true)))) await pause(500);
  }

  /** It draws its options again in each run, because handlers needn't be deterministic. */
  async #order(id: string, context: TaskContext, step: (name: string) => Promise<void>): Promise<void> {
    const { below } = this.#ports;
    this.#watch(this.#readElsewhere(id, context.fence));
    await Promise.all([step('charge'), step('reserve')]);
    if (context.saved === undefined) await context.save(id);
    await context.sleep('cool-off', below(500));
    const signal = await context.waitFor('parcel', 'packed', { timeout: below(2) === 0 ? below(500) : undefined });
    this.#expect(id, [context.saved, signal?.value ?? id], [id, id]);
    if (/[02468]$/.test(id)) await this.#callOffers(id, context, step);
    else await this.#joinOffers(id, context);
    await step('ship');
  }

  /** The first wait for the signal may lose its race, and stay open beside the second. */
  async #callOffers(id: string, context: TaskContext, step: (name: string) => Promise<void>): Promise<void> {
    const { steps, below } = this.#ports;
    const { type, payload, ...terms } = taskOf('offer');
    const offers = ['offer a', 'offer b'].map((name) => [name, context.call(name, type, payload, terms)] as const);
    const rivals = new Map<string, Promise<unknown>>([
      ['patience', context.sleep('patience', below(400))],
      ['hurry', context.waitFor('hurry', 'packed')],
      ['pack', step('pack')],
      ...offers,
    ]);
    const winner = await Promise.race(
      [...rivals].map(([name, outcome]) =>
        outcome.then(
          () => name,
          () => name,
        ),
      ),
    );
    const stepState = steps.stepModel.of(id);
    if (!context.signal.aborted && stepState?.isHeldUnder(context.fence) === true) {
      const first = stepState.steps.find(({ name }) => rivals.has(name))?.name;
      this.#check(() =>
        hold(winner === first, 'one-winner-per-race', () => `${winner} wins a race of ${id}, although ${first} has ended first`),
      );
    }
    const pickedUp = context.waitFor('pick-up', 'packed', { timeout: below(500) });
    const [ends] = await Promise.all([Promise.allSettled(offers.map(([, outcome]) => outcome)), pickedUp]);
    for (const [at, end] of ends.entries()) {
      const child = stepState?.children.find(({ link }) => link?.spawn === offers[at]?.[0]);
      if (end.status === 'fulfilled' && stepState?.isHeldUnder(context.fence) === true) this.#expect(id, end.value, child?.id);
    }
  }

  async #joinOffers(id: string, context: TaskContext): Promise<void> {
    const { below } = this.#ports;
    const children = await context.spawn('offers', [taskOf('offer'), taskOf('offer')]);
    for (const child of await context.join('best', 'offers', { first: below(2) === 0 }))
      this.#expect(id, [children.includes(child.id), child.result], [true, child.state === 'succeeded' ? child.id : undefined]);
  }

  async #step(id: string, context: TaskContext, name: string, disturb: () => void): Promise<void> {
    const { step, fence, signal } = context;
    const { steps, followers, below, pause } = this.#ports;
    const write = (line: string): void => {
      if (followers === undefined) return;
      context.output(`${line}\n`);
      followers.onOutput(id, fence, `${line}\n`, !signal.aborted);
    };
    const options = name === 'reserve' ? { attempts: 4, backoff: 20 } : undefined;
    const run = async ({ key, attempt, spend }: StepRun): Promise<string> => {
      this.#check(() => steps.holders.onAttempt(fence, name, attempt));
      this.#check(() => steps.holders.onRun(fence, name, key));
      write(`${fence}: ${name} ${attempt} begins`);
      await pause(below(200));
      write(`${fence}: ${name} ${attempt} ends ✓`);
      spend({ usd: 1 });
      disturb();
      if (below(8) === 0) throw below(2) === 0 ? new FatalTaskError('declined') : new Error('the step failed');
      if (options !== undefined && below(4) === 0) throw new Error('busy');
      return `${id} ${name}`;
    };
    this.#expect(id, await step(name, run, options), `${id} ${name}`);
  }

  /** Reads like a worker that has changed its node since its claim. */
  async #readElsewhere(taskId: string, fence: number): Promise<void> {
    const { readers, steps, below, pause } = this.#ports;
    const late = new AbortController();
    void pause(1000).then(() => late.abort());
    const found = await readers[below(readers.length)]?.steps.load({ taskId, fence }, late.signal).catch(refusalOf);
    if (!(found instanceof QuorateError))
      steps.holders.onRead(
        fence,
        found?.items.map(({ name }) => name),
      );
    else if (found.code === 'stale_fence') steps.holders.onRead(fence, undefined);
  }

  /** Comes by now and then, and completes whatever it gets. */
  async #workWithoutSteps(): Promise<never> {
    const { queue, clientOf, onLeaving, below, pause } = this.#ports;
    const id = agentId('old-shop');
    const { agents, tasks } = clientOf(id, new Uplink(queue));
    const visit = async (): Promise<void> => {
      const { generation } = await agents.register({ id, capabilities: ['orders'], ttlMs });
      onLeaving(id);
      for (const claimed of await agents.claim(id, generation, { waitMs: 500, types: ['order', 'offer'] })) {
        await tasks.receive([claimed]);
        await tasks.complete(claimed.taskId, claimed.fence, claimed.taskId);
      }
    };
    for (;;) {
      await pause(1000 + below(2000));
      if (!this.#ports.isOpen()) continue;
      await visit().catch(refusalOf);
      await agents.deregister(id).catch(refusalOf);
    }
  }

  #expect(id: string, found: unknown, expected: unknown): void {
    const text = JSON.stringify(found);
    const right = JSON.stringify(expected);
    this.#check(() => hold(text === right, 'holders-read-all-steps', () => `the handler of ${id} gets ${text}, and not ${right}`));
  }

  /** In a handler, an exception would only fail the attempt. */
  #check(check: () => void): void {
    this.#watch(Promise.resolve().then(check));
  }

  #watch(job: Promise<unknown>): void {
    job.catch((error: unknown) => this.#ports.queue.fail(error));
  }
}
