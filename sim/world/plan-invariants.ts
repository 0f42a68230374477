import type { NodeId } from '../../src/core/ids.ts';
import { BatchesAreWhole } from '../invariants/batches.ts';
import type { Invariant } from '../invariants/invariant.ts';
import { LogTimeIsSound } from '../invariants/log.ts';
import { MachinesAddStrength } from '../invariants/machines.ts';
import { regionInvariants } from '../invariants/regions.ts';
import { type ReleaseFacts, releaseInvariants } from '../invariants/releases.ts';
import { ServingModels } from '../invariants/serving/all.ts';
import { SnapshotsAreWhole } from '../invariants/tables/round-trip.ts';
import { serviceQualityInvariants, type ServiceQualityPorts } from '../invariants/service-quality.ts';
import type { Plan } from '../plan/plan.ts';
import { type LinkedWorld, LinksAreKnown } from './links/links-are-known.ts';
import { SplitRecordsAreTrue } from './links/split-records.ts';
import { startUnixMs } from './machine-clock.ts';

/** The invariants that depend on the plan, and that only the observer talks to. */
export function planInvariants(
  world: LinkedWorld & { readonly releases: ReleaseFacts; readonly work: Invariant; readonly steps: Invariant },
  { plan, hasUserClients = false }: { readonly plan: Plan; readonly hasUserClients?: boolean },
  ids: readonly NodeId[],
  ports: ServiceQualityPorts,
): Invariant[] {
  const unixMs = (): number => startUnixMs + ports.nowUs() / 1000;
  return [
    new BatchesAreWhole(ports.hadLiars),
    ...releaseInvariants(world.releases, plan, ports.hadLiars),
    ...(hasUserClients || plan.clients.areStepping || (plan.clients.teams ?? 0) > 0 ? [world.steps] : []),
    ...((plan.clients.tenants ?? 0) > 0 ? [world.work] : []),
    ...(hasUserClients
      ? []
      : [
          new ServingModels(plan.limits),
          new SnapshotsAreWhole(),
          new LogTimeIsSound(unixMs),
          new LinksAreKnown(world, plan),
          new SplitRecordsAreTrue(world, plan),
        ]),
    ...(plan.machines === undefined ? [] : [new MachinesAddStrength((node) => plan.machines?.[ids.indexOf(node)])]),
    ...serviceQualityInvariants(ports),
    ...regionInvariants(plan, ids, ports.nowUs),
  ];
}
