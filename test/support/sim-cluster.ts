import { calmPlan, type Plan } from '../../sim/plan/plan.ts';
import { World } from '../../sim/world/world.ts';
import type { Replica } from '../../src/replica/replica.ts';

/** A simulated cluster without faults that has elected its leader. Nodes count from 0. Time passes only on request. */
export class SimCluster {
  readonly world: World;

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
    this.passUntil(() => false, ms);
  }

  /** Stops at the first event after which the condition holds, or after `limitMs`. Returns the milliseconds that passed. */
  passUntil(holds: () => boolean, limitMs = 60_000): number {
    const { queue } = this.world;
    const fromUs = queue.nowUs;
    // The queue's time is that of its last event.
    queue.after(limitMs * 1000, () => {});
    while (!holds() && this.world.step(fromUs + limitMs * 1000));
    return (queue.nowUs - fromUs) / 1000;
  }
}
