import type { AgentId } from '../../src/core/ids.ts';
import type { Command } from '../../src/state/commands.ts';
import { evaluated, hold } from '../violation.ts';
import type { AppliedCommand, Invariant, NodeView } from './invariant.ts';

/** A leader whose clock is faster than this may end leases and seats early. The docs promise nothing then. */
const maxDriftPercent = 20;

/** True if the cluster takes tasks from their agents by this command, although no one has asked for that. */
const isTaking = (command: Command): boolean =>
  command.op === 'ReleaseTask' ? command.unsent !== undefined : ['ExpireLeases', 'AgentsDown', 'RequeueTasks'].includes(command.op);

/**
 * An acknowledged renewal keeps a task with its agent for its lease, or for the agent's time to live if that is shorter
 * (docs/decisions/0006-leases.md). Both are shortened by as much as a leader's clock may be fast.
 */
export class LeasesHold implements Invariant {
  readonly name = 'leases-hold';
  readonly #nowUs: () => number;
  readonly #ttlsMs = new Map<AgentId | undefined, number>();
  /** By fence: the acknowledged renewal that was sent last. */
  readonly #renewals = new Map<number, { readonly sentUs: number; readonly leaseMs: number }>();
  readonly #losses = new Map<number, { readonly atUs: number; readonly ttlMs: number; readonly what: string }>();
  /** Fences whose tasks have arrived at their agents, by the log. */
  readonly #received = new Set<number>();
  #isExcused = false;

  constructor(nowUs: () => number) {
    this.#nowUs = nowUs;
  }

  onDrift(percent: number): void {
    this.#isExcused ||= percent > maxDriftPercent;
  }

  onRenewing(fence: number): (leaseMs: number) => void {
    const sentUs = this.#nowUs();
    return (leaseMs) => {
      if (sentUs >= (this.#renewals.get(fence)?.sentUs ?? 0)) this.#renewals.set(fence, { sentUs, leaseMs });
      this.#check(fence);
    };
  }

  onCommand(_node: NodeView, { command: { command }, result, effects, isFirst }: AppliedCommand): void {
    if (!isFirst) return;
    if (command.op === 'ReceiveTasks' && result.ok) for (const { fence } of command.tasks) this.#received.add(fence);
    for (const event of effects) {
      if (event.kind === 'agent' && command.op === 'RegisterAgent' && event.state === 'up') this.#ttlsMs.set(event.agent, command.ttlMs);
      if (event.kind !== 'task' || !isTaking(command)) continue;
      if (command.op === 'RequeueTasks' && event.reason === 'undelivered')
        hold(!this.#received.has(event.fence), this.name, () => `${event.task} is requeued as undelivered after it has arrived`);
      const ttlMs = command.op === 'AgentsDown' ? (this.#ttlsMs.get(event.ran?.agent) ?? 0) : Infinity;
      this.#losses.set(event.fence, { atUs: this.#nowUs(), ttlMs, what: `${command.op} took ${event.task}` });
      this.#check(event.fence);
    }
  }

  #check(fence: number): void {
    const renewal = this.#renewals.get(fence);
    const loss = this.#losses.get(fence);
    if (renewal === undefined || this.#isExcused) return;
    if (loss === undefined) return evaluated(this.name);
    const afterMs = (loss.atUs - renewal.sentUs) / 1000;
    const safeMs = Math.min(0.9 * renewal.leaseMs, 0.8 * loss.ttlMs);
    return hold(afterMs >= safeMs, this.name, () => `${loss.what} ${afterMs} ms after a renewal that was good for ${safeMs} ms`);
  }
}

/**
 * An agent that is told that it holds a seat isn't marked down within its time to live from then (docs/guide/agents.md,
 * "Groups"). That is shortened by as much as a leader's clock may be fast.
 */
export class SeatsHold implements Invariant {
  readonly name = 'seats-hold';
  readonly #nowUs: () => number;
  /** By holder and fence: until when the seat is promised, and when the holder was marked down. */
  readonly #promisedUs = new Map<string, number>();
  readonly #lostUs = new Map<string, number>();
  readonly #fences = new Map<AgentId | undefined, number>();
  #isExcused = false;

  constructor(nowUs: () => number) {
    this.#nowUs = nowUs;
  }

  onDrift(percent: number): void {
    this.#isExcused ||= percent > maxDriftPercent;
  }

  onBeating(agent: AgentId): (fence: number, ttlMs: number) => void {
    const sentUs = this.#nowUs();
    return (fence, ttlMs) => {
      const seat = `${agent} under fence ${fence}`;
      this.#promisedUs.set(seat, Math.max(this.#promisedUs.get(seat) ?? 0, sentUs + 800 * ttlMs));
      this.#check(seat);
    };
  }

  onCommand(_node: NodeView, { command: { command }, effects, isFirst }: AppliedCommand): void {
    if (!isFirst) return;
    for (const event of effects) {
      if (event.kind !== 'seat') continue;
      const seat = `${event.former} under fence ${this.#fences.get(event.former)}`;
      this.#fences.set(event.holder, event.fence);
      if (command.op !== 'AgentsDown' || !command.agents.some(({ agent }) => agent === event.former)) continue;
      this.#lostUs.set(seat, this.#nowUs());
      this.#check(seat);
    }
  }

  #check(seat: string): void {
    if (this.#isExcused) return;
    const earlyUs = (this.#promisedUs.get(seat) ?? 0) - (this.#lostUs.get(seat) ?? Infinity);
    hold(earlyUs <= 0, this.name, () => `${seat} lost its seat ${earlyUs / 1000} ms before the promised time`);
  }
}

export const leaseInvariants = (nowUs: () => number): readonly Invariant[] => [new LeasesHold(nowUs), new SeatsHold(nowUs)];
