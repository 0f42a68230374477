import { isDefinite } from '../../src/core/errors.ts';
import { members } from '../../src/raft/configuration.ts';
import { defaultTimeouts, type Plan, type Timeouts } from '../plan/plan.ts';
import { listening, workingLeader, write } from '../world/expectations.ts';
import { worldOf } from '../world/gated-world.ts';
import type { World } from '../world/world.ts';

/** Thrown if a cluster doesn't work even without a fault, so that there is nothing to measure. */
export class NeverWhole extends Error {
  override readonly name = 'NeverWhole';
}

/** The outcomes of writes. `unknown` includes those whose node died or never answered. */
export interface Writes {
  readonly sent: number;
  readonly refused: number;
  readonly unknown: number;
}

const writeEveryUs = 100_000;
/** A little longer than a node's default timeout of a request. */
const answerMs = 5500;
// Time after the start in which the failure detectors learn the rhythm of their links.
const settlingHeartbeats = 20;
const leastSettlingMs = 1000;

/**
 * A world of a plan, with one client that writes ten times a second at the running nodes in turn, and never retries.
 * It begins with a cluster that is whole. All invariants of safety are checked.
 */
export class Trial {
  readonly world: World;
  readonly timeouts: Timeouts;
  /** Times of acknowledged writes. */
  readonly written: { readonly sentMs: number; readonly answeredMs: number }[] = [];
  #sent = 0;
  #refused = 0;
  /** Unanswered writes, each with the test whether its node still runs. */
  readonly #open = new Set<() => boolean>();
  #isWriting = true;

  /** @throws NeverWhole */
  constructor(plan: Plan, seed: number) {
    this.timeouts = plan.timeouts ?? defaultTimeouts;
    const clients = { writers: 0, readers: 0, agents: 0, deciders: 0, people: 0 };
    // With timeouts of its own, a plan is not held to the bounds on time, which are measured here instead.
    this.world = worldOf({ seed, plan: { ...plan, clients, timeouts: this.timeouts } });
    this.world.start();
    if (this.timeUntil(() => workingLeader(this.world) !== undefined) === undefined)
      throw new NeverWhole(`the nodes elected no leader in ${this.patienceMs / 1000} s, without any fault`);
    this.pass(
      Math.max(leastSettlingMs, settlingHeartbeats * this.timeouts.heartbeatMs) + this.world.coreRandom.below(this.timeouts.heartbeatMs),
    );
    this.timeUntil(() => workingLeader(this.world) !== undefined);
    this.#write();
  }

  get nowMs(): number {
    return this.world.queue.nowUs / 1000;
  }

  /** The longest wait for a leader or a heal. */
  get patienceMs(): number {
    return Math.max(60_000, 20 * this.timeouts.electionTimeoutMs);
  }

  pass(ms: number): void {
    const { queue } = this.world;
    const us = Math.round(ms * 1000);
    // Without a job at the end, the clock would stop at the last event.
    queue.after(us, () => {});
    this.world.runUntil(queue.nowUs + us);
  }

  /** Runs until the condition holds, and returns the time that it took; undefined after `patienceMs`. */
  timeUntil(isReached: () => boolean): number | undefined {
    const fromMs = this.nowMs;
    while (!isReached()) {
      if (this.nowMs - fromMs >= this.patienceMs) return undefined;
      this.pass(this.timeouts.heartbeatMs / 20);
    }
    return this.nowMs - fromMs;
  }

  /** Returns a test: all members run, follow one leader, and have applied what is committed by now. */
  healing(): () => boolean {
    const { world } = this;
    const committed = Math.max(...world.machines.map(({ replica }) => replica?.appliedIndex ?? 0));
    return () => {
      const index = workingLeader(world);
      const leader = index === undefined ? undefined : world.replica(index);
      if (leader === undefined) return false;
      const ids = members(leader.raft.configuration);
      return world.machines.every(
        ({ id, replica }) => !ids.includes(id) || (replica?.raft.leader === leader.id && replica.appliedIndex >= committed),
      );
    };
  }

  /** Stops the client, waits for its last answers, and counts them. */
  endWrites(): Writes {
    this.#isWriting = false;
    const untilMs = this.nowMs + answerMs;
    this.timeUntil(() => this.nowMs > untilMs || ![...this.#open].some((isAwaited) => isAwaited()));
    return { sent: this.#sent, refused: this.#refused, unknown: this.#sent - this.#refused - this.written.length };
  }

  #write(): void {
    if (!this.#isWriting) return;
    const { world, nowMs: sentMs } = this;
    world.queue.after(writeEveryUs, () => this.#write());
    const running = world.indices.filter((node) => listening(world, node) !== undefined);
    const node = running[this.#sent++ % running.length];
    if (node === undefined) {
      this.#refused++;
      return;
    }
    const replica = world.replica(node);
    const isAwaited = (): boolean => world.replica(node) === replica;
    this.#open.add(isAwaited);
    write(world, node, (answer) => {
      this.#open.delete(isAwaited);
      if (answer.ok) this.written.push({ sentMs, answeredMs: this.nowMs });
      else if (isDefinite(answer.failure)) this.#refused++;
    });
  }
}
