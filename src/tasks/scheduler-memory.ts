import { BoundedMap } from '../core/bounded-map.ts';
import type { AgentId, TaskId } from '../core/ids.ts';
import type { Agent } from '../registry/agent.ts';
import { Aging } from './aging.ts';
import { burstOf, refillMs, tokensIn } from './bucket.ts';
import type { StateEvent } from './events.ts';
import type { Queue, Queues } from './queues.ts';
import { strategies } from './strategies/all.ts';
import { type Costs, LearningGuard } from './strategies/learning-guard.ts';
import { Learning } from './strategies/learning.ts';
import { TrackRecord } from './strategies/track-record.ts';
import type { Given, SelfReport, Strategy } from './strategies/strategy.ts';

/** The leader's memory of the tasks that it started in a queue. */
export interface QueueTurns {
  /** Starts / weight. The queue with the lowest has its turn (stride scheduling). */
  pass: number;
  readonly guard: LearningGuard;
  readonly aging: Aging;
  /** During an outage: the number of the last choice of each type. */
  readonly trials: BoundedMap<string, number>;
}

/** The same for an agent. */
export interface AgentTurns extends Given {
  /** The pass of the queue whose task it got last. */
  level: number;
  /** When it last got a task, or ended an attempt. */
  activeTs: number;
}

/** Limit of remembered levels of pools, and of attempts whose cost a guard waits for. */
const maxRemembered = 100_000;
/** Limit of the types whose last trial a queue remembers. A forgotten one counts as never tried. */
const maxTrials = 1000;
/** Choices by the score that follow each probe. With few tasks, all agents would otherwise be probed in turn. */
const choicesPerProbe = 3;

/**
 * The scheduler's memory from one round to the next. Only `learning` outlives a leadership: with a new leader,
 * queues and agents start even. No limit depends on any of this.
 */
export class SchedulerMemory {
  readonly learning = new Learning();
  readonly reportOf: (agent: Agent) => SelfReport | undefined;
  /** Number of choices so far. */
  choices = 0;
  /** Number of lookups of agents so far: a measure of the time that rounds take. */
  lookups = 0;
  /** The place among the overdue soft leases at which the search for agents goes on. */
  nextOverdue = 0;
  /** Agents that get nothing ahead, because a task waits for a free slot of theirs. */
  readonly reserved = new Set<AgentId>();
  readonly #queues = new Map<string, QueueTurns>();
  readonly #agents = new Map<AgentId, AgentTurns>();
  /** The share of the agent that `weighted` chose last, by the signature of the task. */
  readonly #levels = new Map<string, number>();
  /** The choices that must pass before the next probe, by the signature of the task. */
  readonly #beforeProbe = new BoundedMap<string, number>(maxRemembered);
  readonly #compared = new Map<TaskId, Costs>();
  #refillTs = Infinity;

  constructor(reportOf: SchedulerMemory['reportOf'] = () => undefined) {
    this.reportOf = reportOf;
  }

  ofQueue(name: string): QueueTurns {
    const turns = this.#queues.get(name) ?? { pass: 0, guard: new LearningGuard(), aging: new Aging(), trials: new BoundedMap(maxTrials) };
    this.#queues.set(name, turns);
    return turns;
  }

  ofAgent(id: AgentId): AgentTurns {
    const known = this.#agents.get(id);
    if (known !== undefined) return known;
    const turns = { turn: 0, share: 0, level: 0, activeTs: 0, record: new TrackRecord() };
    this.#agents.set(id, turns);
    return turns;
  }

  /** The share of an agent that `weighted` has chosen for this kind of task: at least that of the one before. */
  levelled(signature: string, share: number): number {
    const level = Math.max(share, this.#levels.get(signature) ?? 0);
    if (this.#levels.set(signature, level).size > maxRemembered) this.#levels.clear();
    return level;
  }

  /**
   * Notes that a queue with ready tasks may start none. If its bucket is empty, the next round is due when that is half
   * full: a full one loses tokens, and a round for each token would cost a commit for each.
   */
  onClosed({ settings: { rate }, rateUs }: Queue, ts: number): void {
    if (rate === undefined || tokensIn(rate, rateUs, ts) >= 1) return;
    this.#refillTs = Math.min(this.#refillTs, ts + refillMs(rate, rateUs, ts, Math.ceil(burstOf(rate) / 2)));
  }

  /** The earliest such time since the last call; Infinity if there is none. */
  takeRefillTs(): number {
    const ts = this.#refillTs;
    this.#refillTs = Infinity;
    return ts;
  }

  /** Notes that the last choice was a trial of this type. */
  onTrial({ trials }: QueueTurns, type: string): void {
    trials.touch(type, this.choices);
  }

  /** Whether the next task of this kind may go to an agent that the score has kept idle. */
  mayProbe(signature: string): boolean {
    return !this.#beforeProbe.has(signature);
  }

  onScoredChoice(signature: string, isProbe: boolean): void {
    const left = isProbe ? choicesPerProbe : (this.#beforeProbe.get(signature) ?? 0) - 1;
    if (left > 0) this.#beforeProbe.set(signature, left);
    else if (left === 0) this.#beforeProbe.delete(signature);
  }

  /** Notes a choice of a strategy that learns. */
  onGuardedChoice({ guard }: QueueTurns, task: TaskId): void {
    const costs = guard.onChoice();
    if (costs === undefined) this.#compared.delete(task);
    else if (this.#compared.set(task, costs).size > maxRemembered) this.#compared.clear();
  }

  /** Called on every node, so that a new leader has learned as much as the old one. */
  onApplied(events: readonly StateEvent[], queues: Queues): void {
    for (const event of events) {
      if (event.kind === 'agent' && (event.state === 'gone' || event.state === 'down')) this.#agents.delete(event.agent);
      else if (event.kind === 'queue' && event.change === 'deleted') this.#queues.delete(event.queue);
      else if (event.kind === 'task' && event.ran !== undefined) {
        const turns = this.#agents.get(event.ran.agent);
        if (turns !== undefined) turns.activeTs = event.ts;
        turns?.record.onAttemptEnded(event.ran, event.type, event.ts);
        const strategy: Strategy = strategies[queues.get(event.queue)?.settings.strategy ?? 'least-used'];
        if (strategy.learns !== true) continue;
        const { agent, ms, outcome } = event.ran;
        const cost = outcome === 'other' ? undefined : this.learning.add(agent, event.type, ms, outcome === 'failure');
        if (cost !== undefined) this.#compared.get(event.task)?.add(cost);
        this.#compared.delete(event.task);
      }
    }
  }

  /** The leadership has ended. */
  forget(): void {
    for (const map of [this.#queues, this.#agents, this.#levels, this.#beforeProbe, this.#compared, this.reserved]) map.clear();
  }
}
