import type { LogIndex } from '../../src/core/ids.ts';
import { Seats } from '../../src/registry/seats.ts';
import type { ClusterState } from '../../src/state/state.ts';
import { skipAhead } from '../../src/state/successor.ts';
import { fenceOf, indexOfFence } from '../../src/tasks/task.ts';
import { hold } from '../violation.ts';
import type { AppliedCommand, Invariant, NodeView } from './invariant.ts';

const recoveryMs = 1_800_000_000_000;

/**
 * The fences of a recovered cluster are above all that the old one has given out, and exact. Those of a later
 * recovery are higher still (docs/recovery.md). It
 * takes the worst survivor: one that has only the first command, while the old majority went on to the end of the run.
 */
export class RecoveredFencesAreHigher implements Invariant {
  readonly name = 'recovered-fences-are-higher';
  #survivor: LogIndex | undefined;
  #highest = 0;

  onCommand(_node: NodeView, { index, effects, isFirst }: AppliedCommand): void {
    if (!isFirst) return;
    this.#survivor ??= index;
    for (const event of effects) if ('fence' in event) this.#highest = Math.max(this.#highest, event.fence ?? 0);
  }

  onWhole(state: ClusterState): void {
    const seats = new Seats();
    for (const seat of state.seats.all()) seats.put(seat);
    const first = skipAhead({ seats, ts: state.ts }, this.#survivor ?? 0, { unixMs: recoveryMs });
    const one = fenceOf(first + 1, 0);
    const two = fenceOf(first + 1, 1);
    const lowest = Math.min(one, ...[...seats.all()].map(({ fence }) => fence));
    hold(lowest > this.#highest, this.name, () => `a recovered cluster has fence ${lowest}, and the old one gave out ${this.#highest}`);
    const later = skipAhead({ seats, ts: state.ts }, this.#survivor ?? 0, { unixMs: recoveryMs + 1000 });
    hold(later > first + 1, this.name, () => `two recoveries of one state begin at ${first} and ${later}`);
    hold(two > one && indexOfFence(two) === first + 1, this.name, () => `the fences of index ${first + 1} are not exact`);
  }
}
