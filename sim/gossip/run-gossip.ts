import { SeededRandom } from '../../src/core/random.ts';
import { countEvaluations, type Evaluations, Violation } from '../violation.ts';
import { drawGossipPlan } from './gossip-plan.ts';
import { type GossipCounts, GossipWorld } from './gossip-world.ts';

export interface GossipResult {
  readonly seed: number;
  readonly n: number;
  readonly verdict: 'ok' | 'unsafe' | 'stuck' | 'crash';
  /** The violated property, in words. */
  readonly violation: string | undefined;
  /** The name of the invariant that was violated. */
  readonly invariant: string | undefined;
  readonly traceHash: string;
  /** Time from the end of the faults until all nodes agreed. */
  readonly calmMs: number;
  readonly counts: GossipCounts & { readonly events: number };
  readonly evaluations: Evaluations;
}

/** The checks of these worlds, so that a result also names those that never ran. */
const invariants = [
  'bounded',
  'converged',
  'dots-once',
  'fair-budgets',
  'fair-suspicion',
  'merged-means-arrived',
  'no-lost-update',
  'no-revival',
  'no-sibling-explosion',
  'nobody-speaks-for-another',
];

const calmLimitMs = 30_000;
/** After this time all tombstones that every node has seen are removed. */
const quietMs = 70_000;

/**
 * Draws a world from the seed and runs it: first with faults, then without until all nodes agree, then without writes.
 */
export function runGossip(seed: number, nodes?: number, onLine?: (line: string) => void): GossipResult {
  const evaluations = countEvaluations(invariants);
  const plan = drawGossipPlan(new SeededRandom(seed), nodes);
  const world = new GossipWorld(plan, new SeededRandom(seed + 1), onLine);
  let verdict: GossipResult['verdict'] = 'ok';
  let violation: string | undefined = undefined;
  let invariant: string | undefined = undefined;
  let calmFromUs = 0;
  let calmMs = 0;
  try {
    world.runChaos();
    calmFromUs = world.queue.nowUs;
    const isCalm = world.runCalm(calmLimitMs);
    calmMs = (world.queue.nowUs - calmFromUs) / 1000;
    if (isCalm) world.runOn(quietMs);
    else {
      verdict = 'stuck';
      violation = `not all agree: ${world.difference()}`;
      invariant = 'converged';
    }
  } catch (error) {
    if (error instanceof Violation) {
      verdict = 'unsafe';
      violation = error.message;
      invariant = error.invariant;
    } else {
      verdict = 'crash';
      violation = error instanceof Error ? (error.stack ?? error.message) : String(error);
    }
  }
  const counts = { ...world.counts, events: world.trace.count };
  return { seed, n: plan.n, verdict, violation, invariant, traceHash: world.trace.hash(), calmMs, counts, evaluations: evaluations() };
}
