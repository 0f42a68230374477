import type { Random } from '../../../src/core/random.ts';
import { TaskChecker } from '../../invariants/lifecycle/all.ts';
import { checkIndexes } from '../../invariants/tables/indexes.ts';
import { beginRoundTrip } from '../../invariants/tables/round-trip.ts';
import { SchedulerChecker } from '../../invariants/tables/scheduler-checker.ts';
import type { Shares } from '../state-driver.ts';
import { holderShares } from './holders.ts';
import { PairCoverage } from './pair-coverage.ts';
import { Mix } from './mix.ts';
import { peopleShares } from './people.ts';
import { Submitters } from './submitters.ts';

/**
 * Takes steps with a few drawn features, and compares the state with the whole model after each. Returns the pairs of
 * features that have met (docs/decisions/0106-drills-mix-a-few-features.md).
 */
export function drillMix(random: Random, steps: number): readonly string[] {
  const mix = new Mix(random);
  const { state } = mix;
  const checker = new TaskChecker();
  const coverage = new PairCoverage(checker.taskModel);
  const schedulerChecker = mix.maybe(4, new SchedulerChecker(random));
  mix.onEveryCommand = (applied) => checker.take(applied, state);
  mix.onAccepted = (command, events) => {
    coverage.take(command, events, state);
    schedulerChecker?.onApplied(events, state);
  };
  const submitters = new Submitters(mix);
  const shares: Shares = [
    ...peopleShares(mix),
    ...holderShares(mix),
    ...submitters.shares(),
    [2 + mix.share('deadlines', 3), () => mix.passTime()],
    [schedulerChecker === undefined ? 0 : 4, () => schedulerChecker?.assignAll(state, (command) => mix.send(command))],
  ];
  const kinds = shares.flatMap(([share, step]) => Array.from({ length: share + mix.below(share + 1) }, () => step));
  const least = 1 + mix.below(4);
  for (let step = 0; step < steps; step++) {
    if (state.tasks.live < least && !mix.oneIn(3)) submitters.submit();
    else if ((state.nextDueTs() ?? Infinity) <= mix.ts && mix.oneIn(3)) mix.send({ op: 'Tick' });
    else mix.pick(kinds)();
  }
  checkIndexes(state, random);
  beginRoundTrip(state)();
  return coverage.pairs();
}
