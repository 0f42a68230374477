import type { ClusterState } from '../../../src/state/state.ts';
import type { StateEvent } from '../../../src/tasks/events.ts';
import { isHeld, isTerminal } from '../../../src/tasks/task.ts';
import { hold } from '../../violation.ts';
import { differenceOf } from '../difference.ts';
import { type Diaries, type Diary, millionths } from '../steps/diaries.ts';

const name = 'races-add-up';

/**
 * Follows a state that has nothing but one batch of races. The batch counts each race once, and pauses its runners.
 * Race and batch show what all runners have cost (docs/decisions/0067-the-cluster-runs-a-race.md).
 */
export class RaceBook {
  readonly #batch: string;
  readonly #diaries: Diaries;
  /** The millionths of a dollar that the ended attempts of each race have cost. */
  readonly #costs = new Map<Diary, number>();

  constructor(batch: string, diaries: Diaries) {
    this.#batch = batch;
    this.#diaries = diaries;
  }

  /** Takes the events of one command, after the diaries have. */
  take(events: readonly StateEvent[], state: ClusterState): void {
    const batch = state.batches.get(this.#batch);
    for (const event of events.filter((each) => each.kind === 'task')) {
      hold(event.state !== 'assigned' || batch?.isPaused !== true, 'paused-rows-wait', () => `${event.task} starts during a pause`);
      const race = this.#raceOf(event.task);
      if (race !== undefined) this.#costs.set(race, (this.#costs.get(race) ?? 0) + millionths(event.ran?.usage?.['usd'] ?? 0));
    }
    if (batch === undefined) return;
    const difference = differenceOf({ ...batch.counts, usd: batch.usage.get('usd') ?? 0 }, this.#checkedSums(state));
    hold(difference === undefined, name, () => `batch ${batch.id}${difference}`);
  }

  #raceOf(id: string): Diary | undefined {
    const diary = this.#diaries.of(id);
    return diary?.tie?.parent ?? diary;
  }

  /** Checks the cost of each race, and returns the figures that the batch must have. */
  #checkedSums({ tasks }: ClusterState): Readonly<Record<string, number>> {
    const counts: Record<string, number> = { waiting: 0, running: 0, succeeded: 0, dead: 0, cancelled: 0, expired: 0 };
    let usd = 0;
    for (const [race, settled] of this.#costs) {
      const { id, last, runners } = race;
      const counted = isTerminal(last.state) ? last.state : runners.some((each) => isHeld(each.last.state)) ? 'running' : 'waiting';
      counts[counted] = (counts[counted] ?? 0) + 1;
      const held = [...tasks.held()].filter((task) => this.#raceOf(task.id) === race);
      const cost = held.reduce((sum, { extras }) => sum + (extras?.usage?.amounts.get('usd') ?? 0), settled);
      usd += cost;
      const extras = tasks.get(id)?.extras;
      const shown = extras?.spent?.get('usd') ?? 0;
      if (extras !== undefined && extras.retriedIndex === undefined) hold(shown === cost, name, () => `${id} shows ${shown} of ${cost}`);
    }
    return { ...counts, usd };
  }
}
