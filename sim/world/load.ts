import type { Workload } from '../clients/workload.ts';
import type { Burst } from '../plan/load.ts';
import { isUsual, type Plan } from '../plan/plan.ts';
import { hold } from '../violation.ts';
import type { MachineWorld } from './machine.ts';

type LoadedWorld = Pick<MachineWorld, 'queue' | 'trace' | 'machines' | 'isHealed'> & { readonly workload: Workload };

/** A leader removes expired sessions every ten seconds. The rest is for requests that were still on their way. */
const tidiedWithinMs = 13_000;

/** The steps that change how much the clients send. */
export class Load {
  readonly #world: LoadedWorld;
  readonly #plan: Plan;
  #silentUntilUs = 0;
  #isStopped = false;

  constructor(world: LoadedWorld, plan: Plan) {
    this.#world = world;
    this.#plan = plan;
  }

  get isSilent(): boolean {
    return this.#isStopped || (!this.#world.isHealed && this.#world.queue.nowUs < this.#silentUntilUs);
  }

  /** Begins a silence that never ends. */
  stop(): void {
    this.#isStopped = true;
  }

  burst(burst: Burst): undefined {
    const { clients } = this.#plan;
    // The tasks would never end.
    if (burst.of === 'tasks' && clients.agents === 0) return;
    this.#world.trace.event('burst', 0, burst.count);
    this.#world.workload.burst(burst);
  }

  /** Returns what to call at its end. */
  silence(forMs: number): () => void {
    const { queue, trace } = this.#world;
    trace.event('silence', 0, forMs);
    this.#silentUntilUs = Math.max(this.#silentUntilUs, queue.nowUs + 1000 * forMs);
    return () => this.#checkSessions(forMs);
  }

  /** Sessions expire although no client moves the log's time on. Any fault may delay that. */
  #checkSessions(silentMs: number): void {
    const { limits, steps, network, clients } = this.#plan;
    const isAlone = steps.every(({ action }) => action.kind === 'silence') && clients.deciders + (clients.rivals ?? 0) === 0;
    const isCalm = isUsual(this.#plan) && network.lossChance + network.tailChance === 0;
    if (!isAlone || !isCalm || silentMs < (limits?.sessionTtlMs ?? Infinity) + tidiedWithinMs) return;
    for (const { id, replica } of this.#world.machines) {
      const left = replica?.state.sessions.size ?? 0;
      hold(left === 0, 'idle-sessions-end', () => `${id} has ${left} sessions after a silence of ${silentMs} ms`);
    }
  }
}
