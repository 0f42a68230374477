import type { Random } from '../../../src/core/random.ts';
import { WholeModel } from '../../invariants/dossiers/all.ts';
import { checkIndexes } from '../../invariants/tables/indexes.ts';
import { beginRoundTrip } from '../../invariants/tables/round-trip.ts';
import { Rounds } from '../../invariants/tables/rounds.ts';
import type { Shares } from '../bench.ts';
import { holderShares } from './holders.ts';
import { Meetings } from './meetings.ts';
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
  const model = new WholeModel();
  const meetings = new Meetings(model.dossiers);
  const rounds = mix.maybe(4, new Rounds(random));
  mix.onDeed = (deed) => model.take(deed, state);
  mix.onAccepted = (command, events) => {
    meetings.take(command, events, state);
    rounds?.onApplied(events, state);
  };
  const submitters = new Submitters(mix);
  const shares: Shares = [
    ...peopleShares(mix),
    ...holderShares(mix),
    ...submitters.shares(),
    [2 + mix.share('deadlines', 3), () => mix.passTime()],
    [rounds === undefined ? 0 : 4, () => rounds?.play(state, (command) => mix.send(command))],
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
  return meetings.pairs();
}
