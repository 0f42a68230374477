import { failure, QuorateError } from '../../src/core/errors.ts';
import type { NodeId } from '../../src/core/ids.ts';
import { Assembly } from '../../src/node/assembly.ts';
import type { LockService } from '../../src/node/service.ts';
import type { Advert } from '../../src/partition/advert.ts';
import { restoreState } from '../../src/replica/snapshots/snapshots.ts';
import { ClusterState } from '../../src/state/state.ts';
import { newestVersion } from '../../src/state/versions.ts';
import { checkPlan } from '../plan/check-plan.ts';
import type { Plan } from '../plan/plan.ts';

/** The code that a machine takes from a build of the program. Its store, guard and routes are always this build's. */
export const ownBuild = { Assembly, ClusterState, restoreState, newestVersion };

export type Build = typeof ownBuild;

/** This build's stream asks a service for the end of a ticket. A node of release 1.3.0 refuses that request. */
export function refuseLaterCalls({ locks }: { readonly locks?: Partial<LockService> }): void {
  if (locks === undefined) return;
  locks.waitForEnd ??= () => Promise.reject(new QuorateError(failure('invalid_argument', 'unknown kind of request "loss"')));
}

/** The partition protocol of either build. Release 1.3.0 calls an advert a row. */
interface AdvertReader {
  advert?(node: NodeId): { readonly advert: Advert } | undefined;
  row?(node: NodeId): { readonly row: Advert } | undefined;
}

/** The newest advert of `node` that the protocol knows. */
export const knownAdvert = (protocol: AdvertReader, node: NodeId): Advert | undefined =>
  protocol.advert?.(node)?.advert ?? protocol.row?.(node)?.row;

/** Every second node runs the earlier build, until it gets a release that is newer. */
export const buildOf = (index: number, release: number, earlier: Build | undefined): Build =>
  earlier !== undefined && index % 2 === 1 && release <= earlier.newestVersion ? earlier : ownBuild;

/**
 * A cluster with an earlier build begins at a state version that both builds know. It has no watchers of a
 * prefix, because the nodes of release 1.3.0 serve those only by events over HTTP, which simulated nodes lack.
 *
 * @throws ScenarioError if the plan needs a later one.
 */
export function besideEarlier(given: Plan, { newestVersion: known }: Build): Plan {
  const { areWatching: _areWatching, ...clients } = given.clients;
  const plan = known < newestVersion ? { ...given, clients } : given;
  const { release = newestVersion, stateVersion = release } = plan;
  if (release <= known) return plan;
  const lowered = { ...plan, release: known, stateVersion: Math.min(stateVersion, known) };
  checkPlan(lowered);
  return lowered;
}
