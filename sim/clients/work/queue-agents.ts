import type { Answer } from '../../../src/core/errors.ts';
import { type AgentId, agentId, type TaskId } from '../../../src/core/ids.ts';
import type { Replica } from '../../../src/replica/replica.ts';
import type { HandedTask } from '../../../src/replica/work/claims.ts';
import type { SingleCommand } from '../../../src/state/commands.ts';
import type { ClusterState } from '../../../src/state/state.ts';
import { ownNeedsOf } from '../../../src/tasks/passing.ts';
import { fenceOf } from '../../../src/tasks/task.ts';
import type { Question, Reply } from '../../../src/wire/questions.ts';
import { hold } from '../../violation.ts';
import { crashType, type ClientContext, providerType, softType } from './client-context.ts';
import { cooperate, crewSwarm, nightSwarm } from './teamwork.ts';

/** The agents: what each can do, and its place in a group. */
const profiles = [
  { capabilities: ['job', nightSwarm], group: 'peers', role: undefined, concurrency: 2, ahead: 3 },
  { capabilities: ['job'], group: 'peers', role: undefined, concurrency: 1, ahead: 2 },
  { capabilities: ['job', nightSwarm, 'gpu'], group: undefined, role: undefined, concurrency: 4, ahead: 0 },
  { capabilities: ['job', nightSwarm, 'db'], group: 'db', role: 'primary', concurrency: 2, ahead: 0 },
  { capabilities: ['job', nightSwarm, 'db'], group: 'db', role: 'backup', concurrency: 2, ahead: 1 },
  { capabilities: ['job', nightSwarm, 'db'], group: 'db', role: 'backup', concurrency: 1, ahead: 0 },
  { capabilities: ['job', softType], group: undefined, role: undefined, concurrency: 2, ahead: 0, soft: true },
] as const;

const ttlMs = 2000;

export const agentIdOf = (number: number): AgentId => agentId(`hand-${number}`);
export const agentCount = profiles.length;

type Held = Pick<HandedTask, 'taskId' | 'fence' | 'type'>;

/** Starts the agents of the tenants. Each lives for some seconds, and then its process starts again. */
export function startQueueAgents(context: ClientContext): void {
  for (const [number, profile] of profiles.entries())
    context.within(300, () => new QueueAgent(context, agentIdOf(number), profile).register());
}

/**
 * One life of an agent. It works ahead, reports usage, fails, releases and forgets tasks, and at last leaves or dies.
 * Some lives fail most of their tasks, which opens their breaker. The soft agent is at times silent for longer than
 * its lease and its time to live.
 */
class QueueAgent {
  readonly #context: ClientContext;
  readonly #agent: AgentId;
  readonly #profile: (typeof profiles)[number];
  readonly #isFailing: boolean;
  /** The only types that it claims while the faults last. */
  #types: readonly string[] | undefined;
  readonly #waiting: Held[] = [];
  #generation = 0;
  #home: Replica | undefined;
  #running = 0;
  #isClaiming = false;
  #withdraw = (): void => {};
  #isAlive = true;
  /** The fences of the tasks that this life has got and not yet ended. */
  readonly #fences = new Set<number>();
  /** The number of tasks on which it works without heartbeats. */
  #silentTasks = 0;

  constructor(context: ClientContext, agent: AgentId, profile: (typeof profiles)[number]) {
    this.#context = context;
    this.#agent = agent;
    this.#profile = profile;
    this.#isFailing = context.oneIn(4);
    this.#types = context.oneIn(4) && !('soft' in profile) ? [context.pick(['job-a', 'job-b']), providerType] : undefined;
  }

  register(): void {
    const context = this.#context;
    const agent = this.#agent;
    const swarms = [crewSwarm, ...this.#profile.capabilities.filter((name) => name === nightSwarm)];
    const account = context.isUpgraded && this.#profile.group === 'peers' ? 'team' : undefined;
    const fields = { agent, swarms, account, weight: 1 + context.below(3), labels: {}, ttlMs, node: '' };
    context.send({ op: 'RegisterAgent', ...this.#profile, ...fields }, (result) => {
      if (result?.ok !== true || result.value.kind !== 'agent') return context.within(400, () => this.register());
      this.#generation = result.value.generation;
      this.#beat();
      this.#claim();
      this.#after(2000 + context.below(8000), () => this.#retire());
      // Agents of a machine die together.
      context.onBlackout(() => this.#end('dies'));
      return undefined;
    });
  }

  /** After the faults only a drained agent starts again. A restart would free a task that the cluster has forgotten. */
  #retire(): void {
    const context = this.#context;
    if (context.isOpen) this.#end(context.pick(['dies', 'restarts', 'leaves']));
    else if (context.state?.registry.get(this.#agent)?.state === 'draining') this.#end('restarts');
    else this.#after(500, () => this.#retire());
  }

  #end(how: 'dies' | 'restarts' | 'leaves'): void {
    if (!this.#isAlive) return;
    const context = this.#context;
    const agent = this.#agent;
    this.#isAlive = false;
    this.#withdraw();
    context.observer.asking(agent, false);
    context.observer.stopped(agent, this.#generation);
    // Its last heartbeat is delayed until the leader is about to mark it down.
    if (how === 'dies') for (const ms of [1, ttlMs + context.below(120)]) context.after(ms, () => this.#sendBeat(() => {}));
    if (how === 'leaves') context.send({ op: 'DeregisterAgent', agent, generation: this.#generation });
    context.after(how === 'dies' ? 2500 + context.below(1000) : 50 + context.below(300), () =>
      new QueueAgent(context, agent, this.#profile).register(),
    );
  }

  #beat(): void {
    const context = this.#context;
    this.#after(500, () => this.#beat());
    if (this.#silentTasks > 0) return;
    this.#sendBeat((answer) => {
      if (!answer.ok && isReplaced(answer.failure.code)) this.#end('restarts');
    });
    if (context.oneIn(3) && this.#running === 0) this.#takeOne();
    // It would be marked down for files that others want.
    if ('soft' in this.#profile) this.#lookForOwn();
    else if (context.isOpen) cooperate(context, this.#agent, this.#generation);
    const { group } = this.#profile;
    const seat = group === undefined ? undefined : context.state?.seats.get(group);
    if (group !== undefined && seat?.holder === this.#agent && context.isOpen)
      context.send({ op: 'CheckpointSeat', group, fence: seat.fence, ...this.#checkpoint(seat.checkpoint) });
  }

  /** Takes up a task whose end was lost on the way. No other agent can do it, so its lease never ends. */
  #lookForOwn(): void {
    for (const { id, type, state, agent, generation, fence } of this.#context.state?.tasks.held() ?? [])
      if (type === softType && state === 'running' && agent === this.#agent && generation === this.#generation && !this.#fences.has(fence))
        this.#takeUp([{ taskId: id, fence, type }]);
  }

  /** The next checkpoint after one that may be stale, or at times an earlier number. */
  #checkpoint(last: { readonly seq: number } | undefined): { seq: number; digest: string; ref: string } {
    const seq = Math.max(0, (last?.seq ?? 0) + 2 - this.#context.below(4));
    return { seq, digest: '', ref: `${seq} of ${this.#agent}` };
  }

  #sendBeat(done: (answer: Answer<Reply>) => void): void {
    const context = this.#context;
    const report = { status: 'busy', load: this.#running, latencyMs: context.below(2000), successRate: context.below(11) / 10 } as const;
    this.#ask({ kind: 'beat', agent: this.#agent, generation: this.#generation, report, seq: context.below(3) }, done);
  }

  /** Asks for a task out of turn. The leader doesn't look at its gates, so only `apply` does. */
  #takeOne(): void {
    const task = this.#context.recent('pending');
    if (task === undefined) return;
    this.#context.send({ op: 'TakeTask', task: task.id, agent: this.#agent, generation: this.#generation }, (result) => {
      if (result?.ok === true) this.#onTasks([{ taskId: task.id, fence: fenceOf(result.index, 0), type: task.type }]);
    });
  }

  #claim(): void {
    const context = this.#context;
    const agent = this.#agent;
    const { concurrency, ahead } = this.#profile;
    const max = concurrency + ahead - this.#running - this.#waiting.length;
    if (!this.#isAlive || this.#isClaiming || max < 1) return;
    const replica = context.connection.anyReplica(this.#home);
    if (replica === undefined) return this.#after(100, () => this.#claim());
    this.#isClaiming = true;
    if (!context.isOpen) this.#types = undefined;
    const types = this.#types;
    context.observer.asking(agent, types === undefined);
    const claim = (done: (answer: Answer<readonly HandedTask[]>) => void): void => {
      const withdraw = replica.requests.claim({ agent, generation: this.#generation, max, waitMs: 1000, types }, done);
      this.#withdraw = () => {
        if (context.connection.isUp(replica)) withdraw();
        done({ ok: true, value: [] });
      };
    };
    return context.connection.ask(replica, claim, (answer) => {
      this.#isClaiming = false;
      if (this.#isAlive) context.observer.asking(agent, answer.ok && answer.value.length === 0 && types === undefined);
      if (answer.ok) checkHanded(answer.value, max, types, replica.state);
      this.#home = answer.ok ? replica : undefined;
      if (answer.ok) this.#onTasks(answer.value);
      this.#after(answer.ok ? 1 : 200, () => this.#claim());
    });
  }

  #onTasks(tasks: readonly Held[]): void {
    for (const { taskId, fence } of tasks) this.#context.observer.claimed(this.#agent, taskId, fence);
    if (tasks.length > 0) this.#takeUp(tasks);
  }

  #takeUp(tasks: readonly Held[]): void {
    this.#waiting.push(...tasks);
    for (const { fence } of tasks) this.#fences.add(fence);
    this.#after(1, () => {
      this.#beginNext();
      const ahead = tasks.filter((task) => this.#waiting.includes(task)).map(({ taskId: task, fence }) => ({ task, fence }));
      if (ahead.length > 0) this.#context.send({ op: 'ReceiveTasks', tasks: ahead });
    });
  }

  #beginNext(): void {
    const context = this.#context;
    while (this.#running < this.#profile.concurrency) {
      const held = this.#waiting.shift();
      if (held === undefined) return;
      this.#running++;
      if (held.type === providerType) this.#after(5, () => this.#finish(held, 0));
      else if (held.type !== crashType && context.oneIn(2)) this.#after(5 + context.below(100), () => this.#finish(held, 0));
      else this.#renew(held, 1 + context.below(context.oneIn(8) ? 8 : 2), 0);
    }
  }

  /** Works for so many renewals more. The usage rises with some of them, and is repeated with the others. */
  #renew(held: Held, left: number, usd: number): void {
    if (left === 0) return this.#finish(held, usd);
    const context = this.#context;
    const { taskId: task, fence } = held;
    if (context.hasQueues && context.oneIn(4)) context.send({ op: 'ReportUsage', task, fence, usage: { usd } });
    return this.#ask({ kind: 'taskBeat', task, fence, progress: 1 / left, ...this.#usage(usd) }, (answer) => {
      if (!answer.ok && answer.failure.code === 'stale_fence') return context.oneIn(2) ? this.#finish(held, usd) : this.#report(fence);
      const isCancelled = answer.ok && answer.value.kind === 'taskBeat' && answer.value.cancelRequested;
      if (isCancelled && context.oneIn(3)) return this.#report(fence, { op: 'CancelAck', task, fence });
      const mayBeSilent = 'soft' in this.#profile && context.isOpen;
      if (answer.ok && (mayBeSilent || context.oneIn(4)))
        context.send({ op: 'CheckpointTask', task, fence, ...this.#checkpoint(context.state?.tasks.get(task)?.checkpoint) });
      const next = (): void => this.#renew(held, left - 1, usd + context.below(2) / 4);
      return mayBeSilent && context.oneIn(2) ? this.#workSilently(next) : this.#after(250, next);
    });
  }

  #workSilently(then: () => void): void {
    // If it loses its tasks meanwhile, it is rightly marked down.
    this.#context.observer.stopped(this.#agent, this.#generation);
    this.#silentTasks++;
    this.#after(1200 + this.#context.below(2000), () => {
      this.#silentTasks--;
      then();
    });
  }

  #finish({ taskId: task, fence, type }: Held, usd: number): void {
    const context = this.#context;
    const end: { task: TaskId; fence: number } = { task, fence, ...(context.oneIn(4) ? {} : this.#usage(usd + context.below(4) / 4)) };
    const fail = (retryable: boolean): void => this.#report(fence, { op: 'FailTask', ...end, error: 'broken', retryable });
    // No restart frees this one. The leader has to see that other agents want it.
    if (!context.isOpen && 'soft' in this.#profile && type !== softType && usd > 0) this.#report(fence);
    else if (type === crashType && context.isOpen) this.#report(fence);
    else if (type === providerType && context.isProviderDown) fail(true);
    else if (!context.isOpen || type === providerType || context.below(10) < (this.#isFailing ? 2 : 7))
      this.#report(fence, { op: 'CompleteTask', ...end, result: JSON.stringify(task) });
    else if (context.oneIn(4)) this.#report(fence, { op: 'ReleaseTask', ...end, ...this.#heirOf(task) });
    else if (context.isUpgraded && context.oneIn(12))
      this.#report(fence, { op: 'ReleaseTask', ...end, rest: { reason: 'limit', forMs: 1000 } });
    else if (context.below(6) === 0) this.#report(fence);
    else fail(!context.oneIn(4));
  }

  /** At times another agent, or a capability that some agent has beside those that the task needs. */
  #heirOf(id: TaskId): { readonly to?: string } {
    const context = this.#context;
    const task = context.state?.tasks.get(id);
    if (task === undefined || !context.isUpgraded || context.oneIn(3)) return {};
    if (ownNeedsOf(task).length === 1 && context.oneIn(2)) return { to: context.pick(['db', 'gpu']) };
    // Not the last one, which is soft: it would be marked down for a task that waits for it.
    return { to: `agent:${agentIdOf(context.below(agentCount - 1))}` };
  }

  /** Ends the work on a task. Without a command the task is forgotten, and its lease expires. */
  #report(fence: number, command?: SingleCommand): void {
    const next = (): void =>
      this.#after(1, () => {
        this.#running--;
        this.#fences.delete(fence);
        this.#beginNext();
        this.#claim();
      });
    if (command === undefined) return next();
    if (this.#context.oneIn(8)) this.#context.send(command);
    return this.#context.send(command, next);
  }

  #usage(usd: number): { readonly usage?: { readonly usd: number } } {
    return this.#context.hasQueues ? { usage: { usd } } : {};
  }

  #ask(question: Question & { readonly kind: 'beat' | 'taskBeat' }, done: (answer: Answer<Reply>) => void): void {
    const { connection } = this.#context;
    const replica = connection.anyReplica(this.#home);
    if (replica === undefined) return this.#after(100, () => this.#ask(question, done));
    const ask = (answered: (answer: Answer<Reply>) => void): void => replica.requests.ask(question, 1000, answered);
    return connection.ask(replica, ask, (answer) => this.#after(1, () => done(answer)));
  }

  /** Runs a job later, unless this life has ended. */
  #after(ms: number, job: () => void): void {
    this.#context.after(ms, () => {
      if (this.#isAlive) job();
    });
  }
}

/** A claim gets no more and no other tasks than it names, with their payloads and their predecessors' results. */
function checkHanded(tasks: readonly HandedTask[], max: number, types: readonly string[] | undefined, state: ClusterState): void {
  const name = 'handed-as-claimed';
  hold(tasks.length <= max, name, () => `a claim of ${max} tasks got ${tasks.length}`);
  for (const { taskId, type, payload, after = [] } of tasks) {
    hold(types?.includes(type) ?? true, name, () => `a claim of ${types?.join(' and ')} got ${taskId}, which is ${type}`);
    // The tenants' payloads and results are the ids of their tasks.
    hold(taskId.includes('@') || payload === JSON.stringify(taskId), name, () => `${taskId} came with the payload ${payload}`);
    const named = state.tasks.get(taskId)?.extras?.after ?? after.map(({ id }) => id);
    const right = after.filter(({ id, state: ended, result }) => result === (ended === 'succeeded' ? JSON.stringify(id) : undefined));
    hold(right.map(({ id }) => id).join() === named.join(), name, () => `${taskId} came with ${JSON.stringify(after)}`);
  }
}

const isReplaced = (code: string): boolean => code === 'stale_generation' || code === 'unknown_agent';
