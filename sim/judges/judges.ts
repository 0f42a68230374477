import type { Random } from '../../src/core/random.ts';
import { newestVersion } from '../../src/state/versions.ts';
import { judgeIndependence } from './independence.ts';
import { judgeHarm } from './no-harm.ts';
import { judgeRecoveryOfSeat, judgeRecoveryOfWork } from './recovery.ts';
import { judgeSurvival } from './survival.ts';

/**
 * Each judge draws a small world, and checks a wish of its users (docs/internals/simulator.md, "Judges"). None knows a
 * formula of the code, so it also finds a formula that is followed and does harm.
 */
const judges: readonly ((random: Random, version: number) => void)[] = [
  judgeRecoveryOfWork,
  judgeRecoveryOfSeat,
  judgeIndependence,
  judgeHarm,
  judgeSurvival,
];

/** Lets each judge draw so many worlds. @throws Violation */
export function judge(random: Random, worlds: number): void {
  for (let left = worlds; left > 0; left--) for (const each of judges) each(random, newestVersion);
}
