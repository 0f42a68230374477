import { BoundedMap } from '../../core/bounded-map.ts';
import type { AgentId } from '../../core/ids.ts';
import type { CommandOf } from '../../state/commands.ts';
import type { Reservations } from '../../state/reservations.ts';

/** Limit of the reservations that are remembered. The one that was wanted longest ago is forgotten. */
const maxWanted = 10_000;

/** The reservations that have kept another agent from its files. A refusal changes no state, so only a leader knows. */
export class WantedFiles {
  readonly #fences = new BoundedMap<number, true>(maxWanted);

  onAsked({ agent, paths, isShared }: CommandOf<'ReservePaths'>, reservations: Pick<Reservations, 'conflictOf'>): void {
    for (const path of paths) {
      const fence = reservations.conflictOf({ agent, path, isShared })?.fence;
      if (fence !== undefined) this.#fences.touch(fence, true);
    }
  }

  areHeldBy(agent: AgentId, reservations: Pick<Reservations, 'of'>): boolean {
    return this.#fences.size > 0 && [...reservations.of(agent).values()].some(({ fence }) => this.#fences.has(fence));
  }
}
