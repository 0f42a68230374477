import { writeFile } from 'node:fs/promises';
import type { Recording } from '../../../sim/picture/recording.ts';
import type { Scenario } from '../../../sim/plan/scenarios.ts';
import type { RunCounts, RunResult } from '../../../sim/run.ts';
import type { Context } from '../../cli/context.ts';
import { CliError, exitCodes, messageOf, usageError } from '../../cli/errors.ts';
import { readSettingsSync } from '../../cli/user-file.ts';
import { checkLines, heldLines } from './check-lines.ts';
import { failWith, type JobFlags, seedsInProcesses, seedsOf, simulate, worstOf } from './seed-runs.ts';

export interface SimFlags extends JobFlags {
  readonly nodes?: number;
  readonly steps?: number;
  readonly earlier?: string;
  readonly canary?: boolean;
  readonly svg?: string;
  readonly html?: string;
  readonly tla?: string;
  readonly junit?: string;
}

/**
 * Reads a scenario by its name, or from a file if the name has a dot or a slash.
 *
 * @throws CliError if it isn't a scenario, or doesn't fit the number of nodes.
 */
export async function chosen(name: string, { nodes, steps }: Pick<SimFlags, 'nodes' | 'steps'>): Promise<ReadonlyMap<string, Scenario>> {
  const { scenarios, scenarioOf } = await import('../../../sim/plan/scenarios.ts');
  const { ScenarioError } = await import('../../../sim/plan/line-reader.ts');
  const known = scenarios.get(name);
  if (known === undefined && name !== 'all' && !/[./]/.test(name))
    throw usageError(`there is no scenario ${name}`, '`quorate sim list` names them all');
  try {
    const found = name === 'all' ? scenarios : new Map([[name, known ?? scenarioOf(readSettingsSync(name))]]);
    for (const { plan } of found.values()) plan(0, nodes, steps);
    return found;
  } catch (error) {
    if (error instanceof ScenarioError) throw usageError(`${name}: ${error.message}`, 'docs/internals/simulator.md describes the language');
    throw usageError(`${name} can't be read (${messageOf(error)})`, '`quorate sim list` names the built-in scenarios');
  }
}

/** Returns the plan of a seed, with the build that some of its nodes run. @throws CliError */
export async function setupsOf({ nodes, steps, earlier: folder }: Pick<SimFlags, 'nodes' | 'steps' | 'earlier'>) {
  const { besideEarlier } = await import('../../../sim/world/build.ts');
  const earlier = folder === undefined ? undefined : await (await import('./earlier-build.ts')).loadEarlier(folder);
  return (scenario: Scenario, seed: number) => {
    const plan = scenario.plan(seed, nodes, steps);
    try {
      return { plan: earlier === undefined ? plan : besideEarlier(plan, earlier), earlier };
    } catch (error) {
      throw usageError(`${folder} is too old for this scenario: ${messageOf(error)}`, 'choose another scenario');
    }
  };
}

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

/** Returns the run to draw: the first failed one, or else the first. */
async function runHere(
  context: Context,
  name: string,
  flags: SimFlags,
  report: (result: RunResult) => void,
): Promise<Recording | undefined> {
  const { isFailure, run } = await import('../../../sim/run.ts');
  const { Recorder, recordingOf } = await import('../../../sim/picture/recording.ts');
  const isDrawn = flags.svg !== undefined || flags.html !== undefined;
  let drawn: Recording | undefined;
  const [scenarios, setupOf] = [await chosen(name, flags), await setupsOf(flags)];
  for await (const seed of seedsOf(flags)) {
    for (const [scenario, known] of scenarios) {
      if (context.interrupt.aborted) return drawn;
      const { plan, earlier } = setupOf(known, seed);
      const startedMs = performance.now();
      const recorder = isDrawn && (drawn === undefined || !isFailure(drawn.verdict)) ? new Recorder() : undefined;
      const onLine = flags.trace === true ? (line: string): void => context.out(`${line}\n`) : undefined;
      const tla: string[] = [];
      const onTla = flags.tla === undefined ? undefined : (line: string): void => void tla.push(`${line}\n`);
      const result = await simulate(context, () =>
        run({ seed, scenario, plan, earlier, onLine, onMark: recorder?.add, onTla, canary: flags.canary }),
      );
      if (flags.tla !== undefined) await save(flags.tla, tla.join(''));
      if (recorder !== undefined && (drawn === undefined || isFailure(result.verdict))) drawn = recordingOf(result, plan, recorder);
      report({ ...result, wallMs: Math.round(performance.now() - startedMs) });
      if (flags.firstFailure === true && isFailure(result.verdict)) return drawn;
    }
  }
  return drawn;
}

/**
 * Converts a run to JSON. A run without a quorum at the end broke no invariant, so its verdict is `ok`, with a remark.
 */
const lineOf = (result: RunResult): string =>
  JSON.stringify(result.verdict === 'no-quorum' ? { ...result, verdict: 'ok', hadQuorum: false } : result);

function resultOf(line: string): RunResult {
  // Output of another process of this program.
  const { hadQuorum = true, ...result }: RunResult & { readonly hadQuorum?: boolean } = JSON.parse(line);
  return hadQuorum ? result : { ...result, verdict: 'no-quorum' };
}

async function runInProcesses(context: Context, name: string, flags: SimFlags, report: (result: RunResult) => void): Promise<undefined> {
  if (flags.trace === true || flags.svg !== undefined || flags.html !== undefined)
    throw usageError('--trace, --svg and --html need a process of their own', 'leave out --jobs');
  await chosen(name, flags);
  await setupsOf(flags);
  const { isFailure } = await import('../../../sim/run.ts');
  await seedsInProcesses(context, flags, {
    command: ['sim', 'run', name],
    flags: [
      ...worldFlags(flags),
      ...(flags.firstFailure === true ? ['--first-failure'] : []),
      ...(flags.canary === true ? ['--canary'] : []),
    ],
    things: 'runs',
    portion: 1,
    onLine: (line) => {
      const result = resultOf(line);
      report(result);
      return flags.firstFailure !== true || !isFailure(result.verdict);
    },
  });
}

async function draw(recording: Recording, { svg, html }: SimFlags): Promise<void> {
  if (svg !== undefined) await save(svg, `${(await import('../../../sim/picture/svg.ts')).drawSvg(recording)}\n`);
  if (html !== undefined) await save(html, (await import('../../../sim/picture/html.ts')).drawHtml(recording));
}

export async function save(path: string, text: string): Promise<void> {
  try {
    await writeFile(path, text);
  } catch (error) {
    throw new CliError(exitCodes.error, `the file can't be written to ${path}: ${messageOf(error)}`, 'name a file in a folder that exists');
  }
}

const describe = (r: RunResult, flags: SimFlags): string =>
  `seed ${r.seed} ${r.scenario}: ${r.verdict}: ${r.violation ?? ''}\n  again: ${again(r, flags)}`;

const worldFlags = (flags: SimFlags): readonly string[] =>
  (['nodes', 'steps', 'earlier'] as const).flatMap((name) => (flags[name] === undefined ? [] : [`--${name}`, String(flags[name])]));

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
