import type { Invariant } from '../invariants/invariant.ts';
import { ScenarioError } from '../plan/line-reader.ts';
import { placeHere, RealWaitError } from './ambient.ts';
import { waveMs } from './drawn-faults.ts';
import { type Settings, settingsOf } from './options.ts';
import { type Finding, failureOf } from './report.ts';
import { isAimed } from './script.ts';
import { wordsOf } from './story.ts';
import { Trial } from './trial.ts';
import type { SimulatedTest, SimulateOptions, SimulationSummary } from './types.ts';

/** Runs the test with these faults, by default with the current seed. */
type Replay = (faults: Settings['faults'], seed?: number) => Promise<Trial>;

// Bounds of shrinking. They count runs and simulated time, so that the result is the same on every machine.
const minShrinkRuns = 3;
const maxShrinkRuns = 12;
const maxShrinkMs = 300_000;

/** The last run that was asked for. Tests that run at the same time take turns, seed by seed. */
let lastRun: Promise<unknown> = Promise.resolve();

/**
 * Runs a test against a simulated cluster that fails, once for each seed (docs/guide/testing.md).
 *
 * @typeParam Result becomes `void` where a test runner's types allow no result, as those of node:test.
 * @throws SimulationFailure with the first seed that fails.
 */
export function simulate<Result extends SimulationSummary | void = SimulationSummary>(
  options: SimulateOptions,
  test: SimulatedTest,
): Promise<Result>;
export async function simulate(options: SimulateOptions, test: SimulatedTest): Promise<SimulationSummary> {
  if (typeof options !== 'object' || options === null || typeof test !== 'function')
    throw new TypeError('simulate takes options and a test: simulate({ seeds: 50 }, async ({ client, worker, run }) => …)');
  if (placeHere() !== undefined) throw new Error('simulate was called within a simulation; call it from the test itself');
  return search(settingsOf(options, process.env), test);
}

/** @param invariants makes further invariants of the cluster. */
export async function search(settings: Settings, test: SimulatedTest, invariants?: () => readonly Invariant[]): Promise<SimulationSummary> {
  const [first, last] = settings.seed === undefined ? [1, settings.seeds] : [settings.seed, settings.seed];
  const sums = { seeds: 0, simulatedMs: 0, faults: 0, calls: 0 };
  let unused: readonly string[] | undefined;
  for (let seed = first; seed <= last; seed++) {
    const replay: Replay = (faults, chosen = seed) => {
      const run = lastRun.then(() => new Trial({ ...settings, seed: chosen, faults, invariants: invariants?.() }).play(test));
      lastRun = Promise.allSettled([run]);
      return run;
    };
    const trial = await replay(settings.faults);
    if (trial.failureCause !== undefined) throw failureOf(settings, seed, await examine(settings, seed, trial, replay));
    sums.seeds++;
    sums.simulatedMs += Math.round(trial.nowMs);
    sums.faults += trial.faults.count;
    sums.calls += trial.story.calls;
    // The script of a failure is kept with its seed, and the mended test may end before its last faults.
    const isKept = settings.seed !== undefined && settings.faults !== 'random' && trial.faults.count > 0;
    unused = trial.faults.missed(isKept).filter((words) => unused?.includes(words) ?? true);
  }
  const [words] = unused ?? [];
  // Another test has failed with this seed, which need not suit this script.
  if (words !== undefined && !settings.isReplay) throw new ScenarioError(words);
  return sums;
}

/** Checks that the failure repeats, and drops the faults that it doesn't need. A replay of one seed runs only once. */
async function examine(settings: Settings, seed: number, found: Trial, replay: Replay): Promise<Finding> {
  const all = settings.faults === 'random' ? found.faults.drawn : settings.faults;
  let best: Finding = { trial: found, faults: all, dropped: 0, repeats: true };
  if (settings.seed !== undefined || found.failureCause?.error instanceof RealWaitError) return best;
  const again = await replay(settings.faults);
  if (again.failureCause?.error instanceof RealWaitError) return { ...best, trial: again };
  if (courseOf(again) !== courseOf(found)) return { ...best, repeats: false };
  let runs = Math.min(maxShrinkRuns, Math.max(minShrinkRuns, Math.floor(maxShrinkMs / Math.max(1, found.nowMs))));
  const attempt = async (faults: readonly string[]): Promise<boolean> => {
    if (faults.length === best.faults.length || runs-- <= 0) return false;
    const trial = await replay(faults);
    if (originOf(trial) !== originOf(found)) return false;
    best = { ...best, trial, faults, dropped: all.length - faults.length };
    return true;
  };
  // Most bugs of workers need no fault of a node.
  const aimed = all.filter(isAimed);
  await attempt(aimed);
  // A test that hangs gets faults until its limit. Once it is mended, it ends before them.
  await attempt(best.faults.filter((line) => Number(/^at ([\d.]+)s /.exec(line)?.[1] ?? 0) * 1000 < waveMs));
  for (let at = best.faults.length - 1; at >= 0; at--) await attempt(best.faults.toSpliced(at, 1));
  // The lines of drawn faults have their times only to the millisecond.
  if (settings.faults === 'random' && best.dropped === 0 && originOf(await replay(all)) !== originOf(found))
    return { ...best, isSeedOnly: true };
  // A test that needs no fault to fail may have kept state from the seed before, which then fails too.
  const keepsState = seed > 1 && best.faults.length === 0 && (await replay(settings.faults, seed - 1)).failureCause !== undefined;
  return { ...best, repeats: !keepsState };
}

/** Equal for two runs that have failed in the same way, perhaps with other values in the message. */
function originOf({ failureCause }: Trial): string | undefined {
  if (failureCause === undefined) return undefined;
  const { blame, error } = failureCause;
  const frames = error instanceof Error ? (error.stack?.match(/^ +at .*/gm) ?? []).filter((frame) => !frame.includes('node:')) : [];
  return [blame, ...frames.slice(0, 2)].join('\n');
}

const courseOf = ({ failureCause, world, story }: Trial): string =>
  JSON.stringify([wordsOf(failureCause?.error), world.trace.hash(), story.lines]);
