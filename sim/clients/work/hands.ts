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
import { crashType, type Office, providerType, thought } from './office.ts';
import { cooperate, crew, night } from './teamwork.ts';

/** The agents: what each can do, and its place in a group. */
const staff = [
  { capabilities: ['job', night], group: 'peers', role: undefined, concurrency: 2, ahead: 3 },
  { capabilities: ['job'], group: 'peers', role: undefined, concurrency: 1, ahead: 2 },
  { capabilities: ['job', night, 'gpu'], group: undefined, role: undefined, concurrency: 4, ahead: 0 },
  { capabilities: ['job', night, 'db'], group: 'db', role: 'primary', concurrency: 2, ahead: 0 },
  { capabilities: ['job', night, 'db'], group: 'db', role: 'backup', concurrency: 2, ahead: 1 },
  { capabilities: ['job', night, 'db'], group: 'db', role: 'backup', concurrency: 1, ahead: 0 },
  { capabilities: ['job', thought], group: undefined, role: undefined, concurrency: 2, ahead: 0, soft: true },
] as const;

const ttlMs = 2000;

export const handOf = (number: number): AgentId => agentId(`hand-${number}`);
export const hands = staff.length;

type Held = Pick<HandedTask, 'taskId' | 'fence' | 'type'>;

/** Starts the agents of the tenants. Each lives for some seconds, and then its process starts again. */
export function startHands(office: Office): void {
  for (const [number, post] of staff.entries()) office.within(300, () => new Hand(office, handOf(number), post).register());
}

/**
 * One life of an agent. It works ahead, reports usage, fails, releases and forgets tasks, and at last leaves or dies.
 * Some lives fail most of their tasks, which opens their breaker. The soft agent is at times silent for longer than
 * its lease and its time to live.
 */
class Hand {
  readonly #office: Office;
  readonly #agent: AgentId;
  readonly #post: (typeof staff)[number];
  readonly #isSick: boolean;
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
  /** The number of tasks about which it thinks in silence. */
  #thinking = 0;

  constructor(office: Office, agent: AgentId, post: (typeof staff)[number]) {
    this.#office = office;
    this.#agent = agent;
    this.#post = post;
    this.#isSick = office.oneIn(4);
    this.#types = office.oneIn(4) && !('soft' in post) ? [office.pick(['job-a', 'job-b']), providerType] : undefined;
  }

  register(): void {
    const [office, agent] = [this.#office, this.#agent];
    const swarms = [crew, ...this.#post.capabilities.filter((name) => name === night)];
    const account = office.isUpgraded && this.#post.group === 'peers' ? 'team' : undefined;
    const fields = { agent, swarms, account, weight: 1 + office.below(3), labels: {}, ttlMs, node: '' };
    office.send({ op: 'RegisterAgent', ...this.#post, ...fields }, (result) => {
      if (result?.ok !== true || result.value.kind !== 'agent') return office.within(400, () => this.register());
      this.#generation = result.value.generation;
      this.#beat();
      this.#claim();
      this.#after(2000 + office.below(8000), () => this.#retire());
      // Agents of a machine die together.
      office.onBlackout(() => this.#end('dies'));
      return undefined;
    });
  }

  /** After the faults only a drained agent starts again. A restart would free a task that the cluster has forgotten. */
  #retire(): void {
    const office = this.#office;
    if (office.isOpen) this.#end(office.pick(['dies', 'restarts', 'leaves']));
    else if (office.state?.registry.get(this.#agent)?.state === 'draining') this.#end('restarts');
    else this.#after(500, () => this.#retire());
  }

  #end(how: 'dies' | 'restarts' | 'leaves'): void {
    if (!this.#isAlive) return;
    const [office, agent] = [this.#office, this.#agent];
    this.#isAlive = false;
    this.#withdraw();
    office.observer.asking(agent, false);
    office.observer.stopped(agent, this.#generation);
    // Its last heartbeat is delayed until the leader is about to mark it down.
    if (how === 'dies') for (const ms of [1, ttlMs + office.below(120)]) office.after(ms, () => this.#sendBeat(() => {}));
    if (how === 'leaves') office.send({ op: 'DeregisterAgent', agent, generation: this.#generation });
    office.after(how === 'dies' ? 2500 + office.below(1000) : 50 + office.below(300), () => new Hand(office, agent, this.#post).register());
  }

  #beat(): void {
    const office = this.#office;
    this.#after(500, () => this.#beat());
    if (this.#thinking > 0) return;
    this.#sendBeat((answer) => {
      if (!answer.ok && isReplaced(answer.failure.code)) this.#end('restarts');
    });
    if (office.oneIn(3) && this.#running === 0) this.#takeOne();
    // It would be marked down for files that others want.
    if ('soft' in this.#post) this.#lookForOwn();
    else if (office.isOpen) cooperate(office, this.#agent, this.#generation);
    const { group } = this.#post;
    const seat = group === undefined ? undefined : office.state?.seats.get(group);
    if (group !== undefined && seat?.holder === this.#agent && office.isOpen)
      office.send({ op: 'CheckpointSeat', group, fence: seat.fence, ...this.#checkpoint(seat.checkpoint) });
  }

  /** Takes up a task whose end was lost on the way. No other agent can do it, so its lease never ends. */
  #lookForOwn(): void {
    for (const { id, type, state, agent, generation, fence } of this.#office.state?.tasks.held() ?? [])
      if (type === thought && state === 'running' && agent === this.#agent && generation === this.#generation && !this.#fences.has(fence))
        this.#takeUp([{ taskId: id, fence, type }]);
  }

  /** The next checkpoint after one that may be stale, or at times an earlier number. */
  #checkpoint(last: { readonly seq: number } | undefined): { seq: number; digest: string; ref: string } {
    const seq = Math.max(0, (last?.seq ?? 0) + 2 - this.#office.below(4));
    return { seq, digest: '', ref: `${seq} of ${this.#agent}` };
  }

  #sendBeat(done: (answer: Answer<Reply>) => void): void {
    const office = this.#office;
    const report = { status: 'busy', load: this.#running, latencyMs: office.below(2000), successRate: office.below(11) / 10 } as const;
    this.#ask({ kind: 'beat', agent: this.#agent, generation: this.#generation, report, seq: office.below(3) }, done);
  }

  /** Asks for a task out of turn. The leader doesn't look at its gates, so only `apply` does. */
  #takeOne(): void {
    const task = this.#office.recent('pending');
    if (task === undefined) return;
    this.#office.send({ op: 'TakeTask', task: task.id, agent: this.#agent, generation: this.#generation }, (result) => {
      if (result?.ok === true) this.#onTasks([{ taskId: task.id, fence: fenceOf(result.index, 0), type: task.type }]);
    });
  }

  #claim(): void {
    const [office, agent, { concurrency, ahead }] = [this.#office, this.#agent, this.#post];
    const max = concurrency + ahead - this.#running - this.#waiting.length;
    if (!this.#isAlive || this.#isClaiming || max < 1) return;
    const replica = office.connection.anyReplica(this.#home);
    if (replica === undefined) return this.#after(100, () => this.#claim());
    this.#isClaiming = true;
    if (!office.isOpen) this.#types = undefined;
    const types = this.#types;
    office.observer.asking(agent, types === undefined);
    const claim = (done: (answer: Answer<readonly HandedTask[]>) => void): void => {
      const withdraw = replica.requests.claim({ agent, generation: this.#generation, max, waitMs: 1000, types }, done);
      this.#withdraw = () => {
        if (office.connection.isUp(replica)) withdraw();
        done({ ok: true, value: [] });
      };
    };
    return office.connection.ask(replica, claim, (answer) => {
      this.#isClaiming = false;
      if (this.#isAlive) office.observer.asking(agent, answer.ok && answer.value.length === 0 && types === undefined);
      if (answer.ok) checkHanded(answer.value, max, types, replica.state);
      this.#home = answer.ok ? replica : undefined;
      if (answer.ok) this.#onTasks(answer.value);
      this.#after(answer.ok ? 1 : 200, () => this.#claim());
    });
  }

  #onTasks(tasks: readonly Held[]): void {
    for (const { taskId, fence } of tasks) this.#office.observer.claimed(this.#agent, taskId, fence);
    if (tasks.length > 0) this.#takeUp(tasks);
  }

  #takeUp(tasks: readonly Held[]): void {
    this.#waiting.push(...tasks);
    for (const { fence } of tasks) this.#fences.add(fence);
    this.#after(1, () => {
      this.#beginNext();
      const ahead = tasks.filter((task) => this.#waiting.includes(task)).map(({ taskId: task, fence }) => ({ task, fence }));
      if (ahead.length > 0) this.#office.send({ op: 'ReceiveTasks', tasks: ahead });
    });
  }

  #beginNext(): void {
    const office = this.#office;
    while (this.#running < this.#post.concurrency) {
      const held = this.#waiting.shift();
      if (held === undefined) return;
      this.#running++;
      if (held.type === providerType) this.#after(5, () => this.#finish(held, 0));
      else if (held.type !== crashType && office.oneIn(2)) this.#after(5 + office.below(100), () => this.#finish(held, 0));
      else this.#renew(held, 1 + office.below(office.oneIn(8) ? 8 : 2), 0);
    }
  }

  /** Works for so many renewals more. The usage rises with some of them, and is repeated with the others. */
  #renew(held: Held, left: number, usd: number): void {
    if (left === 0) return this.#finish(held, usd);
    const [office, { taskId: task, fence }] = [this.#office, held];
    if (office.hasQueues && office.oneIn(4)) office.send({ op: 'ReportUsage', task, fence, usage: { usd } });
    return this.#ask({ kind: 'taskBeat', task, fence, progress: 1 / left, ...this.#usage(usd) }, (answer) => {
      if (!answer.ok && answer.failure.code === 'stale_fence') return office.oneIn(2) ? this.#finish(held, usd) : this.#report(fence);
      const isCancelled = answer.ok && answer.value.kind === 'taskBeat' && answer.value.cancelRequested;
      if (isCancelled && office.oneIn(3)) return this.#report(fence, { op: 'CancelAck', task, fence });
      const mayThink = 'soft' in this.#post && office.isOpen;
      if (answer.ok && (mayThink || office.oneIn(4)))
        office.send({ op: 'CheckpointTask', task, fence, ...this.#checkpoint(office.state?.tasks.get(task)?.checkpoint) });
      const next = (): void => this.#renew(held, left - 1, usd + office.below(2) / 4);
      return mayThink && office.oneIn(2) ? this.#think(next) : this.#after(250, next);
    });
  }

  #think(then: () => void): void {
    // If it loses its tasks meanwhile, it is rightly marked down.
    this.#office.observer.stopped(this.#agent, this.#generation);
    this.#thinking++;
    this.#after(1200 + this.#office.below(2000), () => {
      this.#thinking--;
      then();
    });
  }

  #finish({ taskId: task, fence, type }: Held, usd: number): void {
    const office = this.#office;
    const end: { task: TaskId; fence: number } = { task, fence, ...(office.oneIn(4) ? {} : this.#usage(usd + office.below(4) / 4)) };
    const fail = (retryable: boolean): void => this.#report(fence, { op: 'FailTask', ...end, error: 'broken', retryable });
    // No restart frees this one. The leader has to see that other agents want it.
    if (!office.isOpen && 'soft' in this.#post && type !== thought && usd > 0) this.#report(fence);
    else if (type === crashType && office.isOpen) this.#report(fence);
    else if (type === providerType && office.isProviderDown) fail(true);
    else if (!office.isOpen || type === providerType || office.below(10) < (this.#isSick ? 2 : 7))
      this.#report(fence, { op: 'CompleteTask', ...end, result: JSON.stringify(task) });
    else if (office.oneIn(4)) this.#report(fence, { op: 'ReleaseTask', ...end, ...this.#heirOf(task) });
    else if (office.isUpgraded && office.oneIn(12))
      this.#report(fence, { op: 'ReleaseTask', ...end, rest: { reason: 'limit', forMs: 1000 } });
    else if (office.below(6) === 0) this.#report(fence);
    else fail(!office.oneIn(4));
  }

  /** At times a colleague, or a capability that some agent has beside those that the task needs. */
  #heirOf(id: TaskId): { readonly to?: string } {
    const office = this.#office;
    const task = office.state?.tasks.get(id);
    if (task === undefined || !office.isUpgraded || office.oneIn(3)) return {};
    if (ownNeedsOf(task).length === 1 && office.oneIn(2)) return { to: office.pick(['db', 'gpu']) };
    // Not the last one, which is soft: it would be marked down for a task that waits for it.
    return { to: `agent:${handOf(office.below(hands - 1))}` };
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
    if (this.#office.oneIn(8)) this.#office.send(command);
    return this.#office.send(command, next);
  }

  #usage(usd: number): { readonly usage?: { readonly usd: number } } {
    return this.#office.hasQueues ? { usage: { usd } } : {};
  }

  #ask(question: Question & { readonly kind: 'beat' | 'taskBeat' }, done: (answer: Answer<Reply>) => void): void {
    const { connection } = this.#office;
    const replica = connection.anyReplica(this.#home);
    if (replica === undefined) return this.#after(100, () => this.#ask(question, done));
    const ask = (answered: (answer: Answer<Reply>) => void): void => replica.requests.ask(question, 1000, answered);
    return connection.ask(replica, ask, (answer) => this.#after(1, () => done(answer)));
  }

  /** Runs a job later, unless this life has ended. */
  #after(ms: number, job: () => void): void {
    this.#office.after(ms, () => {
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
