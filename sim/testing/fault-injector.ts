import { formatAction } from '../plan/plan-text.ts';
import type { Action, Plan } from '../plan/plan.ts';
import { schedule } from '../world/faults.ts';
import type { World } from '../world/world.ts';
import type { Program } from './program.ts';
import type { ProcessFault } from './script.ts';
import type { Story } from './story.ts';

export interface FaultsParts {
  readonly world: World;
  readonly story: Story;
  /** The processes that faults may hit. */
  readonly programs: ReadonlyMap<string, Program>;
}

/** Carries out faults of nodes and of processes, and counts them. */
export class FaultInjector {
  count = 0;
  readonly #parts: FaultsParts;

  constructor(parts: FaultsParts) {
    this.#parts = parts;
  }

  schedule(plan: Plan, onBegun?: (action: Action) => void): void {
    const { world, story } = this.#parts;
    schedule(world, { ...plan, isExact: true }, ({ forMs, action, on }, outcome) => {
      if (outcome !== 'begun') return;
      onBegun?.(action);
      this.count++;
      const length = forMs === 0 ? '' : ` for ${forMs / 1000} s`;
      story.tell('cluster', `fault${on === undefined ? '' : ', after its event'}: ${formatAction(action)}${length}`);
    });
  }

  /** The process must not be over. */
  inject(program: Program, fault: ProcessFault): void {
    this.count++;
    program.inject(fault);
  }
}
