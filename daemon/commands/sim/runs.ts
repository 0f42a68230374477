import type { Recording } from '../../../sim/picture/recording.ts';
import type { RunCounts, RunResult } from '../../../sim/run.ts';
import type { Context } from '../../cli/context.ts';
import { messageOf } from '../../cli/errors.ts';
import { checkLines, heldLines } from './check-lines.ts';
import { failWith, worstOf } from '../../sim/seed-runs.ts';
import { lineOf, runHere, runInProcesses, type SimFlags, worldFlags } from '../../sim/runs.ts';
import { save } from '../../sim/save.ts';

/** Runs seeds and prints a summary. @throws CliError if a run failed, with the exit code of the worst. */
export async function runSeeds(context: Context, name: string, flags: SimFlags, json: boolean): Promise<void> {
  const { isFailure } = await import('../../../sim/run.ts');
  const print = (line: string): void => context.out(`${line}\n`);
  const startedMs = performance.now();
  const results: RunResult[] = [];
  const report = (result: RunResult): void => {
    results.push(result);
    if (json) print(lineOf(result));
    else if (isFailure(result.verdict)) print(describe(result, flags));
  };
  const drawn = flags.jobs > 1 ? await runInProcesses(context, name, flags, report) : await runHere(context, name, flags, report);
  if (!json && results.length > 0) print(summary(results, performance.now() - startedMs));
  const bad = results.filter(({ verdict }) => isFailure(verdict));
  const worst = worstOf(bad);
  try {
    if (flags.junit !== undefined) {
      const { junitOf } = await import('./junit.ts');
      const text = junitOf(results, (result) => describe(result, flags));
      await save(flags.junit, text);
    }
    if (drawn !== undefined) await draw(drawn, flags);
  } catch (error) {
    // Reports a failed run before a file that can't be written.
    if (worst === undefined) throw error;
    context.err(`${messageOf(error)}\n`);
  }
  failWith(context, worst, `${bad.length} of ${results.length} runs failed`, (result) => again(result, flags));
}

async function draw(recording: Recording, { svg, html }: SimFlags): Promise<void> {
  if (svg !== undefined) await save(svg, `${(await import('../../../sim/picture/svg.ts')).drawSvg(recording)}\n`);
  if (html !== undefined) await save(html, (await import('../../../sim/picture/html.ts')).drawHtml(recording));
}

const describe = (r: RunResult, flags: SimFlags): string =>
  `seed ${r.seed} ${r.scenario}: ${r.verdict}: ${r.violation ?? ''}\n  again: ${again(r, flags)}`;

const again = ({ seed, scenario }: RunResult, flags: SimFlags): string =>
  ['quorate sim replay', seed, scenario, ...worldFlags(flags)].join(' ');

type Counters = readonly (readonly [name: keyof RunCounts, words: string])[];

/** Counters of what a passing run has not shown. */
const doubts: Counters = [
  ['faultsLeftOut', 'faults left out'],
  ['gaveUp', 'histories not judged'],
];

/** Counters of all runs with their names. Low counts mean that the runs tested little. */
const summed: Counters = [
  ['elections', 'elections'],
  ['commits', 'entries committed'],
  ['writes', 'writes'],
  ['reads', 'reads'],
  ['completions', 'tasks completed'],
  ['failures', 'attempts failed'],
  ['errands', 'errands of people'],
  ['votesDecided', 'votes decided'],
  ['decisionsApplied', 'decisions applied'],
  ['snapshots', 'snapshots'],
  ['installs', 'installed'],
  ['configurationChanges', 'configuration changes'],
  ['crashes', 'crashes'],
  ['partitions', 'partitions'],
  ['lostFrames', 'lost frames'],
  ['pauses', 'pauses'],
  ['skews', 'starts as another version'],
  ['transfers', 'hand-overs'],
  ['diskFailures', 'failed disks'],
  ['lostDisks', 'lost disks'],
  ['bitFlips', 'flipped bits'],
  ['rewrittenLogs', 'rewritten logs'],
  ['repairedDisks', 'repaired'],
  ...doubts,
];

function summary(results: readonly RunResult[], wallMs: number): string {
  const hasExpectations = results.some(({ held, verdict }) => held.length > 0 || verdict === 'unmet');
  const sum = (of: (r: RunResult) => number): number => results.reduce((total, r) => total + of(r), 0);
  const good = sum(({ verdict }) => Number(verdict === 'ok'));
  const withoutQuorum = sum(({ verdict }) => Number(verdict === 'no-quorum'));
  const simulatedMs = sum((r) => r.simulatedMs);
  const countsOf = (counters: Counters): readonly string[] =>
    counters
      .map(([name, words]) => ({ count: sum((r) => r.counts[name]), words }))
      .flatMap(({ count, words }) => (count === 0 ? [] : `${count} ${words}`));
  const transitions = new Set(results.flatMap((r) => r.transitions)).size;
  const others = new Set(results.flatMap((r) => r.coverage)).size - transitions;
  const hash = results.length === 1 ? `\ntrace ${results[0]?.traceHash ?? ''}` : '';
  const headline = `${good} of ${results.length} runs ok${withoutQuorum === 0 ? '' : `, ${withoutQuorum} had no quorum to heal`}`;
  // The author of `expect` lines asks about those, and whether they prove anything. `-o json` has the rest.
  if (hasExpectations && new Set(results.map(({ scenario }) => scenario)).size === 1)
    return `${[headline, ...heldLines(results), ...countsOf(doubts)].join('\n')}${hash}`;
  return [
    headline,
    `${countsOf(summed).join(', ')}; ${transitions} kinds of transition, ${others} of log messages, results and task states`,
    ...checkLines(results),
    `${(simulatedMs / 1000).toFixed(0)} simulated seconds in ${(wallMs / 1000).toFixed(1)} s: ${(simulatedMs / wallMs).toFixed(0)} to 1${hash}`,
  ].join('\n');
}
