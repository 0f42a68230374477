import type { NodeId } from '../../src/core/ids.ts';
import { BatchesAreWhole } from '../invariants/batches.ts';
import type { Invariant } from '../invariants/invariant.ts';
import { LogTimeIsSound } from '../invariants/log.ts';
import { MachinesAddStrength } from '../invariants/machines.ts';
import { regionInvariants } from '../invariants/regions.ts';
import { type ReleaseFacts, releaseInvariants } from '../invariants/releases.ts';
import { ServingModels } from '../invariants/serving/all.ts';
import { SnapshotsAreWhole } from '../invariants/tables/round-trip.ts';
import { treatment, type TreatmentPorts } from '../invariants/treatment.ts';
import type { Plan } from '../plan/plan.ts';
import { type LinkedWorld, LinksAreKnown } from './links/links-are-known.ts';
import { startUnixMs } from './machine-clock.ts';

/** The invariants that depend on the plan, and that only the observer talks to. */
export function planInvariants(
  world: LinkedWorld & { readonly releases: ReleaseFacts; readonly work: Invariant; readonly steps: Invariant },
  { plan, hasGuests = false }: { readonly plan: Plan; readonly hasGuests?: boolean },
  ids: readonly NodeId[],
  ports: TreatmentPorts,
): Invariant[] {
  const unixMs = (): number => startUnixMs + ports.nowUs() / 1000;
  return [
    new BatchesAreWhole(ports.hadLiars),
    ...releaseInvariants(world.releases, plan, ports.hadLiars),
    ...(hasGuests || plan.clients.areStepping ? [world.steps] : []),
    ...((plan.clients.tenants ?? 0) > 0 ? [world.work] : []),
    ...(hasGuests
      ? []
      : [new ServingModels(plan.limits), new SnapshotsAreWhole(), new LogTimeIsSound(unixMs), new LinksAreKnown(world, plan)]),
    ...(plan.machines === undefined ? [] : [new MachinesAddStrength((node) => plan.machines?.[ids.indexOf(node)])]),
    ...treatment(ports),
    ...regionInvariants(plan, ids, ports.nowUs),
  ];
}
