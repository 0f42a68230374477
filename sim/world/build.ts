import { Assembly } from '../../src/node/assembly.ts';
import { restoreState } from '../../src/replica/snapshots/snapshots.ts';
import { ClusterState } from '../../src/state/state.ts';
import { newestVersion } from '../../src/state/versions.ts';
import { checkPlan } from '../plan/check-plan.ts';
import type { Plan } from '../plan/plan.ts';

/** The code that a machine takes from a build of the program. Its store, guard and routes are always this build's. */
export const ownBuild = { Assembly, ClusterState, restoreState, newestVersion };

export type Build = typeof ownBuild;

/** Every second node runs the earlier build, until it gets a release that is newer. */
export const buildOf = (index: number, release: number, earlier: Build | undefined): Build =>
  earlier !== undefined && index % 2 === 1 && release <= earlier.newestVersion ? earlier : ownBuild;

/**
 * A cluster with an earlier build begins at a state version that both builds know.
 *
 * @throws ScenarioError if the plan needs a later one.
 */
export function besideEarlier(plan: Plan, { newestVersion: known }: Build): Plan {
  const { release = newestVersion, stateVersion = release } = plan;
  if (release <= known) return plan;
  const lowered = { ...plan, release: known, stateVersion: Math.min(stateVersion, known) };
  checkPlan(lowered);
  return lowered;
}
