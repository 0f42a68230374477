import { defined } from '../../src/core/assert.ts';
import { type AgentId, agentId, type TaskId, taskId } from '../../src/core/ids.ts';
import { HandlerFigures } from '../../src/client/worker/handler-figures.ts';
import { Heirs } from '../../src/replica/work/heirs.ts';
import type { Command, CommandOf } from '../../src/state/commands.ts';
import { hasWork } from '../../src/tasks/candidates.ts';
import { knownBreakersOf } from '../../src/tasks/scheduler.ts';
import { textHash } from '../../src/tasks/text-hash.ts';
import { BareLeader } from '../balance/bare-leader.ts';

/** How an agent treats the attempts that it begins. */
export interface Health {
  /** Infinity if its attempts hang. */
  readonly latencyMs: number;
  readonly failingPercent: number;
}

export interface DrawnAgent {
  readonly name: string;
  readonly registration: Partial<CommandOf<'RegisterAgent'>>;
  /** The types that it asks for; undefined means all. */
  readonly types?: readonly string[] | undefined;
  health: Health;
  /** The number of its replicated state, if it is in a group. */
  readonly seq?: number;
}

export interface DrawnTask {
  readonly name: string;
  readonly fields: Partial<CommandOf<'SubmitTask'>>;
  /** It fails at every agent. */
  readonly isBad?: boolean;
}

export interface Attempt {
  readonly task: TaskId;
  readonly agent: AgentId;
  readonly startMs: number;
  readonly endMs: number;
  readonly fails: boolean;
}

interface Member {
  readonly drawn: DrawnAgent;
  readonly figures: HandlerFigures;
  /** Number of attempts that it has begun. */
  begun: number;
}

/** Time passes in steps, so that the events of one pool cause no further rounds for another. */
export const stepMs = 100;
const heartbeatMs = 2000;
const noAccused: ReadonlySet<AgentId> = new Set();

/**
 * Drawn agents around the production code that assigns work: the state machine, the scheduler, the leader's choice of
 * heirs, and the figures that workers report. There is no Raft, disk or network.
 */
export class FleetWorld {
  readonly attempts: Attempt[] = [];
  /** Each holder that a seat has had, in order. */
  readonly holders: (string | undefined)[] = [];
  nowMs = 0;
  readonly #leader: BareLeader;
  readonly #heirs = new Heirs();
  readonly #members = new Map<AgentId, Member>();
  readonly #badTasks = new Set<TaskId>();
  #running: (Attempt & { readonly fence: number })[] = [];

  constructor(version: number) {
    this.#leader = new BareLeader(version);
  }

  setQueue(name: string, settings: object): void {
    this.#leader.setQueue(name, settings);
  }

  add(drawn: DrawnAgent): void {
    const agent = this.#leader.register(drawn.name, drawn.registration, drawn.types);
    this.#members.set(agent, { drawn, figures: new HandlerFigures(), begun: 0 });
    if (drawn.seq !== undefined) this.#heirs.onReport(agent, drawn.seq);
  }

  submit({ name, fields, isBad }: DrawnTask): void {
    const task = taskId(name);
    if (isBad === true) this.#badTasks.add(task);
    this.#leader.submit({ task, ...fields });
  }

  holderOf(group: string): string | undefined {
    return this.#leader.state.seats.get(group)?.holder;
  }

  drain(name: string): void {
    this.#apply({ op: 'DrainAgent', agent: agentId(name) });
  }

  /** The agent falls silent, and the leader marks it down. */
  lose(name: string): void {
    const { state, ts } = this.#leader;
    const lost = defined(state.registry.get(agentId(name)), 'a lost agent is registered');
    const heirs = this.#heirs.ofLost([lost], state, ts, noAccused);
    this.#apply({ op: 'AgentsDown', agents: [{ agent: lost.id, generation: lost.generation }], heirs });
  }

  /** Lets time pass. `onStep` is called before each round of the scheduler. */
  pass(ms: number, onStep?: (nowMs: number) => void): void {
    const leader = this.#leader;
    for (const endMs = this.nowMs + ms; this.nowMs < endMs; this.nowMs += stepMs, leader.ts += stepMs) {
      this.#endAttempts();
      if (this.nowMs % heartbeatMs === 0) for (const [agent, { figures }] of this.#members) leader.reports.set(agent, figures.measured);
      for (const move of this.#heirs.movesDue(leader.state, leader.ts, noAccused)) this.#apply(move);
      if ((leader.state.nextDueTs() ?? Infinity) <= leader.ts) this.#apply({ op: 'Tick' });
      onStep?.(this.nowMs);
      if (hasWork(leader.state)) this.#assign();
    }
  }

  #assign(): void {
    const { state } = this.#leader;
    const assignments = this.#leader.choose();
    if (assignments.length > 0) this.#apply({ op: 'AssignTasks', assignments, ...knownBreakersOf(state, assignments) });
    for (const { task, agent } of assignments) {
      const { fence } = defined(state.tasks.get(task), 'a chosen task exists');
      const member = this.#memberOf(agent);
      const { latencyMs, failingPercent } = member.drawn.health;
      // A hash stands for chance, so that an agent has the same luck in both worlds of a comparison.
      const roll = textHash(`${agent} ${member.begun++}`) % 100;
      const fails = this.#badTasks.has(task) || roll < failingPercent;
      const attempt = { task, agent, startMs: this.nowMs, endMs: this.nowMs + latencyMs, fails };
      this.attempts.push(attempt);
      if (latencyMs === Infinity) this.#apply({ op: 'StartTask', task, fence });
      else this.#running.push({ ...attempt, fence });
    }
  }

  #endAttempts(): void {
    const ended = this.#running.filter(({ endMs }) => endMs <= this.nowMs);
    if (ended.length > 0) this.#running = this.#running.filter(({ endMs }) => endMs > this.nowMs);
    for (const { task, fence, agent, startMs, fails } of ended) {
      const { figures } = this.#memberOf(agent);
      figures.onOutcome(!fails, startMs);
      figures.onSlotFreed(startMs, this.nowMs);
      this.#apply(
        fails ? { op: 'FailTask', task, fence, error: 'failed', retryable: true } : { op: 'CompleteTask', task, fence, result: 'null' },
      );
    }
  }

  /** The report of an attempt that has timed out meanwhile is rejected, as in a cluster. */
  #apply(command: Command): void {
    const { state, ts } = this.#leader;
    for (const each of [...this.#heirs.namingsBefore([command], state, ts), command]) {
      const { events } = this.#leader.offer(each);
      this.#heirs.onEvents(events, state);
      for (const event of events) if (event.kind === 'seat') this.holders.push(event.holder);
    }
  }

  #memberOf(agent: AgentId): Member {
    return defined(this.#members.get(agent), 'an agent of the state was drawn');
  }
}
