import { randomInt } from 'node:crypto';
import { join } from 'node:path';
import { whyUnchangeable, withoutDeadlines } from '../../sim/explore/change-plan.ts';
import { Explorer, type Trial } from '../../sim/explore/explorer.ts';
import { neverReached } from '../../sim/explore/never-reached.ts';
import { formatPlan } from '../../sim/plan/plan-text.ts';
import type { Plan } from '../../sim/plan/plan.ts';
import { isFailure } from '../../sim/run.ts';
import type { Context } from '../cli/context.ts';
import { usageError } from '../cli/errors.ts';
import { corpusFile, keep, readCorpus } from './corpus.ts';
import { type Outcome, PlanRunners } from './plan-runners.ts';
import { chosen } from './runs.ts';

export interface ExploreFlags {
  readonly corpus?: string;
  readonly budget: number;
  readonly runs?: number;
  readonly seed?: number;
  readonly jobs: number;
  readonly firstFailure?: boolean;
  readonly plain?: boolean;
  readonly canary?: boolean;
  readonly nodes?: number;
  readonly steps?: number;
}

/** The first run that broke an invariant. */
export interface Failure extends Omit<Outcome, 'coverage'> {
  readonly seed: number;
  /** The text of a scenario that replays it. */
  readonly scenario: string;
  readonly file: string | undefined;
}

/** The result of an exploration. */
export interface Exploration {
  readonly seed: number;
  readonly runs: number;
  readonly failed: number;
  /** Number of plans that reached something new. */
  readonly kept: number;
  readonly reached: readonly string[];
  readonly never: readonly string[];
  readonly failures: readonly Failure[];
}

/** Hears of an exploration's findings as they are made. */
export interface ExploreListener {
  onReached(run: number, reached: number, firsts: readonly string[]): void;
  onFailure(failure: Failure): void;
}

/** Runs plans, keeps those that reach something new, and derives further plans from them. */
export async function explore(context: Context, name: string, flags: ExploreFlags, listener: ExploreListener): Promise<Exploration> {
  const { corpus } = flags;
  const draw = await drawOf(name, flags);
  const stored = corpus === undefined ? [] : await readCorpus(corpus);
  // With the same seed, a later call would repeat the draws of the first.
  const firstSeed = flags.seed ?? (stored.length === 0 ? 1 : randomInt(2 ** 31));
  const explorer = new Explorer(firstSeed, draw);
  const failures = new Map<string, Failure>();
  let runs = 0;
  let failed = 0;
  const next = (number: number): Trial => stored[number] ?? (flags.plain === true ? explorer.drawn() : explorer.next());
  for await (const { trial, text, outcome } of outcomesOf(context, flags, next)) {
    const { verdict, violation, invariant, coverage } = outcome;
    const { seed } = trial;
    const news = explorer.learn(trial, coverage, isFailure(verdict));
    runs++;
    if (!isFailure(verdict)) {
      if (news.length === 0 || runs <= stored.length) continue;
      if (corpus !== undefined)
        await keep(
          corpus,
          seed,
          text,
          news.map((each) => `first to reach: ${each}`),
        );
      listener.onReached(runs, explorer.reached.size, news);
      continue;
    }
    failed++;
    if (failures.has(invariant ?? verdict)) continue;
    const remarks = [`${verdict}: ${violation ?? ''}`];
    const file = corpus === undefined ? undefined : await keep(join(corpus, 'failures'), seed, text, remarks);
    const failure = { seed, verdict, violation, invariant, scenario: corpusFile(seed, text, remarks), file };
    failures.set(invariant ?? verdict, failure);
    listener.onFailure(failure);
    if (flags.firstFailure === true) break;
  }
  const reached = [...explorer.reached.keys()].toSorted();
  return {
    seed: firstSeed,
    runs,
    failed,
    kept: explorer.kept,
    reached,
    never: neverReached(reached),
    failures: [...failures.values()],
  };
}

async function drawOf(name: string, flags: ExploreFlags): Promise<(seed: number) => Plan> {
  const [scenario, other] = (await chosen(name, flags)).values();
  if (scenario === undefined || other !== undefined) throw usageError('exploring begins with one scenario', 'name one, or none for random');
  const draw = (seed: number) => scenario.plan(seed, flags.nodes, flags.steps);
  // A few drawn plans have a step with a deadline. A written scenario would lose its point without that step.
  if (name === 'random') return (seed) => withoutDeadlines(draw(seed));
  const why = whyUnchangeable(draw(1));
  if (why !== undefined) throw usageError(`${name} can't be changed: ${why}`, `\`quorate sim run ${name} --seeds 100\` runs it as it is`);
  return draw;
}

/**
 * Runs trials until the time or the runs are used up. Outcomes come in the order of the trials, and a trial is chosen a
 * fixed number of outcomes ahead. So the same seed and jobs explore the same plans.
 */
async function* outcomesOf(context: Context, flags: ExploreFlags, next: (number: number) => Trial) {
  const runners = new PlanRunners(context.executable, flags.jobs);
  const stop = (): void => runners.stop();
  const timer = setTimeout(stop, flags.budget * 1000);
  context.interrupt.addEventListener('abort', stop);
  const open: { readonly trial: Trial; readonly text: string; readonly ended: Promise<Outcome | undefined> }[] = [];
  try {
    for (let begun = 0; !context.interrupt.aborted;) {
      // Enough that a long run seldom leaves the other processes idle.
      while (open.length < 4 * flags.jobs - 3 && begun < (flags.runs ?? Infinity)) {
        const trial = next(begun++);
        const text = formatPlan(trial.plan);
        open.push({ trial, text, ended: runners.run({ seed: trial.seed, text, canary: flags.canary }) });
      }
      const first = open.shift();
      const outcome = await first?.ended;
      if (first === undefined || outcome === undefined) return;
      yield { ...first, outcome };
    }
  } finally {
    clearTimeout(timer);
    context.interrupt.removeEventListener('abort', stop);
    stop();
  }
}
