import type { NodeId } from '../../src/core/ids.ts';
import { hold } from '../violation.ts';

/** Time for a row, a probe and its answer, and for a node that is behind to learn the voters. */
const patienceMs = 3000;

/**
 * A node whose links to a majority work, and that follows the leader, stops refusing requests with `no_quorum`. That
 * also holds while those links are held down for flapping (docs/internals/network.md).
 */
export class MajoritiesServe {
  #sinceMs = new Map<NodeId, number>();

  /** @param refusing those of the healed followers and their leader that take themselves for a minority. */
  look(refusing: readonly NodeId[], nowMs: number): void {
    this.#sinceMs = new Map(refusing.map((id) => [id, this.#sinceMs.get(id) ?? nowMs]));
    const late = [...this.#sinceMs].find(([, sinceMs]) => nowMs - sinceMs > patienceMs);
    hold(late === undefined, 'majorities-serve', () => `${late?.[0]} refuses requests, although it reaches the leader and a majority`);
  }
}
