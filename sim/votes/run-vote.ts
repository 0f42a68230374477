import { expired, split } from '../../src/byzantine/ballots/witness.ts';
import { InvariantError } from '../../src/core/assert.ts';
import { SeededRandom } from '../../src/core/random.ts';
import { countEvaluations, type Evaluations, Violation } from '../violation.ts';
import { FrameWorld } from './frames/frame-world.ts';
import type { VotePlan, VoteSettings } from './vote-plan.ts';
import { drawVotePlan } from './vote-plan.ts';
import type { VoteCounts } from './vote-world.ts';
import { VoteWorld } from './vote-world.ts';

/**
 * The simulated part: the engine alone, or the node's driver with keys, encoding, frames and MACs. A run with frames
 * takes as long as a hundred without.
 */
export type VoteDepth = 'engine' | 'frames';

export interface VoteResult {
  readonly seed: number;
  readonly n: number;
  readonly depth: VoteDepth;
  readonly verdict: 'ok' | 'unsafe' | 'stuck' | 'crash';
  /** The violated property, in words. */
  readonly violation: string | undefined;
  /** The name of the invariant that was violated. */
  readonly invariant: string | undefined;
  readonly traceHash: string;
  /** Outcome of the first item. */
  readonly outcome: 'option' | 'split' | 'expired' | undefined;
  readonly highestView: number;
  /** Time from the end of the faults to the last honest member's decision. */
  readonly calmMs: number;
  readonly counts: VoteCounts & { readonly events: number };
  readonly evaluations: Evaluations;
  /** Kinds of lies that were detected. */
  readonly evidence: readonly string[];
}

/**
 * Virtual time in which honest members must decide once the network is calm: a deadline, the views of F liars at 10
 * seconds each, and a margin.
 */
const calmLimitMs = 120_000;

/** The checks of these worlds, so that a result also names those that never ran. */
const invariants = [
  'agreement',
  'bad-frames-refused',
  'bounded-memory',
  'decidable-values-stay',
  'decides-in-time',
  'durable-before-sent',
  'durable-survives',
  'fair-evidence',
  'forgotten-never-votes',
  'honest-support',
  'journal-keeps-records',
  'liars-move-nobody',
  'monotonic',
  'no-damage-by-itself',
  'one-ballot',
  'one-vote-per-key',
  'one-vote-per-phase',
  'own-epoch',
  'sound-certificate',
  'splits-are-final',
  'valid-witness',
];

/** Draws a vote from the seed and runs it. */
export const runVote = (seed: number, settings: VoteSettings, depth: VoteDepth = 'engine', onLine?: (line: string) => void): VoteResult =>
  runVotePlan(seed, drawVotePlan(new SeededRandom(seed), settings), depth, onLine);

/**
 * Runs a vote in two phases. With faults on, no invariant may break. With faults off, all honest members must decide.
 */
export function runVotePlan(seed: number, plan: VotePlan, depth: VoteDepth = 'engine', onLine?: (line: string) => void): VoteResult {
  const evaluations = countEvaluations(invariants);
  const World = depth === 'engine' ? VoteWorld : FrameWorld;
  const world = new World(plan, new SeededRandom(seed + 1), onLine);
  let verdict: VoteResult['verdict'] = 'ok';
  let violation: string | undefined = undefined;
  let invariant: string | undefined = undefined;
  let calmFromUs = 0;
  try {
    world.runChaos();
    calmFromUs = world.queue.nowUs;
    if (!world.runCalm(calmLimitMs)) {
      verdict = 'stuck';
      violation = 'not all honest members have decided';
      invariant = 'decides-in-time';
    }
  } catch (error) {
    const isLate = error instanceof Violation && error.invariant === 'decides-in-time';
    if (error instanceof Violation) {
      verdict = isLate ? 'stuck' : 'unsafe';
      violation = error.message;
      invariant = error.invariant;
    } else {
      verdict = 'crash';
      violation = wordsOf(error);
    }
  }
  const first = world.outcome?.[0];
  return {
    seed,
    n: plan.n,
    depth,
    verdict,
    violation,
    invariant,
    traceHash: world.trace.hash(),
    outcome: first === undefined ? undefined : first === split ? 'split' : first === expired ? 'expired' : 'option',
    highestView: world.highestView,
    calmMs: (world.queue.nowUs - calmFromUs) / 1000,
    counts: { ...world.counts, events: world.trace.count },
    evaluations: evaluations(),
    evidence: [...world.evidence],
  };
}

function wordsOf(error: unknown): string {
  if (error instanceof InvariantError) return error.message;
  return error instanceof Error ? (error.stack ?? error.message) : String(error);
}
