import { calmPlan, type Plan } from '../../sim/plan/plan.ts';
import { World } from '../../sim/world/world.ts';
import type { Replica } from '../../src/replica/replica.ts';

/** A simulated cluster without faults that has elected its leader. Nodes count from 0. Time passes only on request. */
export class SimCluster {
  readonly world: World;
  /** The queue's own time stops at the last event, which may be earlier. */
  #nowUs = 0;

  /** By default, three founders. */
  constructor(seed: number, plan: Partial<Plan> = {}) {
    this.world = new World({ seed, plan: { ...calmPlan, nodes: 3, founders: 3, ...plan } });
    this.world.start();
    this.passMs(3000);
  }

  /** The node that serves as leader now. */
  get leader(): number {
    for (let node = 0; node < this.world.size; node++) if (this.world.replica(node)?.isServing === true) return node;
    throw new Error('no leader');
  }

  /** The first node that isn't the leader. */
  get follower(): number {
    return this.leader === 0 ? 1 : 0;
  }

  replica(node: number): Replica {
    const replica = this.world.replica(node);
    if (replica === undefined) throw new Error(`node ${node} is down`);
    return replica;
  }

  passMs(ms: number): void {
    this.#passUs(ms * 1000);
  }

  /** Passes time in steps of 10 µs until the condition holds, for at most `limitMs`. Returns the milliseconds that passed. */
  passUntil(holds: () => boolean, limitMs = 60_000): number {
    let passedUs = 0;
    for (; passedUs < limitMs * 1000 && !holds(); passedUs += 10) this.#passUs(10);
    return passedUs / 1000;
  }

  #passUs(us: number): void {
    this.#nowUs = Math.max(this.#nowUs, this.world.queue.nowUs) + us;
    this.world.runUntil(this.#nowUs);
  }
}
