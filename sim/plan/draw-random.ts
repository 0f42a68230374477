import { SeededRandom } from '../../src/core/random.ts';
import { withAdminActions, withGates } from './draw-admin-actions.ts';
import { type Below, withFeatures } from './draw-machines.ts';
import { drawPlan } from './draw-plan.ts';
import { withBatches, withClaimers, withImpatience, withKeys, withLocks, withSteps, withUsers, withWatchers } from './draw-users.ts';
import { withLoad } from './load.ts';
import { isUsual, type Plan, type Step } from './plan.ts';

/** The plan of the scenario `random`: drawn faults and machines, and at times what is rare in a cluster's life. */
export const drawRandomPlan = (seed: number, founders = drawFounders(seed), faultyMs = 20_000): Plan =>
  withFeatures(drawPlan(seed, founders, faultyMs), seed + 3500 * 2 ** 32, [
    withTimeouts,
    withLiar,
    withUsers,
    withLoad,
    withAdminActions,
    withRewrittenLog,
    withClaimers,
    withImpatience,
    withKeys,
    withCalm,
    withGates,
    withBatches,
    withSteps,
    withLocks,
    withWatchers,
    withDoze,
  ]);

/** Three or five, and one fewer in one plan of eight: half of the voters are no majority. */
const drawFounders = (seed: number): number => (seed % 2 === 0 ? 3 : 5) - Number(new SeededRandom(seed + 3499 * 2 ** 32).below(8) === 0);

function withTimeouts(plan: Plan, below: Below): Plan {
  if (below(8) > 0) return plan;
  const heartbeatMs = 50 + 10 * below(16);
  return { ...plan, timeouts: { heartbeatMs, electionTimeoutMs: heartbeatMs * (5 + below(8)) } };
}

/** The checks of how clients are treated need a calm world, and drawn faults leave none before they end. */
const withCalm = (plan: Plan, below: Below): Plan => (isUsual(plan) && below(4) === 0 ? { ...plan, calmMs: 4000 + below(4000) } : plan);

/** Nodes doze only while no client sends anything. So in one plan of three, the clients are silent for a long time. */
function withDoze(plan: Plan, below: Below): Plan {
  if (below(3) > 0) return plan;
  const half = Math.ceil(plan.faultyMs / 2);
  return { ...plan, steps: [...plan.steps, { atMs: below(half), forMs: half, action: { kind: 'silence' } }] };
}

/** A founder lies for seconds in one of three guarded clusters, and in one of eight others that keep their voters. */
function withLiar(plan: Plan, below: Below): Plan {
  const isGuarded = plan.clients.deciders > 0;
  if (plan.steps.some(({ action }) => action.kind === 'members' || action.kind === 'usurp') || below(isGuarded ? 3 : 8) > 0) return plan;
  const kind = (isGuarded ? (['lie', 'forge'] as const)[below(4)] : undefined) ?? 'twist';
  const half = Math.ceil(plan.faultyMs / 2);
  return { ...plan, steps: [...plan.steps, { atMs: below(half), forMs: below(half), action: { kind, who: [below(plan.founders)] } }] };
}

const rewrite: Step = { atMs: 2000, forMs: 4000, action: { kind: 'rewrite', who: ['follower'] } };

/** All nodes must notice a rewritten log in time, which needs a working network. So the other faults begin after it. */
function withRewrittenLog(plan: Plan, below: Below): Plan {
  const { network, faultyMs, steps } = plan;
  const endMs = rewrite.atMs + rewrite.forMs;
  const isSound = network.lossChance + network.tailChance === 0 && plan.timeouts === undefined && plan.release === undefined;
  if (!isSound || plan.clients.deciders > 0 || faultyMs <= endMs || below(8) > 0) return plan;
  // The copy for a later `restore` could have the rewritten log.
  return { ...plan, steps: [rewrite, ...steps.filter(({ atMs, action }) => atMs > endMs && action.kind !== 'restore')] };
}
