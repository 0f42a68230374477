import type { Recording } from '../../sim/picture/recording.ts';
import type { Scenario } from '../../sim/plan/scenarios.ts';
import type { RunResult } from '../../sim/run.ts';
import { messageOf } from '../../src/core/errors.ts';
import type { Context } from '../cli/context.ts';
import { usageError } from '../cli/errors.ts';
import { readSettingsSync } from '../cli/user-file.ts';
import { save } from './save.ts';
import { type JobFlags, seedsInProcesses, seedsOf, simulate } from './seed-runs.ts';

export interface SimFlags extends JobFlags {
  readonly nodes?: number;
  readonly steps?: number;
  readonly earlier?: string;
  readonly canary?: boolean;
  readonly svg?: string;
  readonly html?: string;
  readonly tla?: string;
  readonly junit?: string;
  readonly verbose?: boolean;
}

/**
 * Reads a scenario by its name, or from a file if the name has a dot or a slash.
 *
 * @throws CliError if it isn't a scenario, or doesn't fit the number of nodes.
 */
export async function chosen(name: string, { nodes, steps }: Pick<SimFlags, 'nodes' | 'steps'>): Promise<ReadonlyMap<string, Scenario>> {
  const { scenarios, scenarioOf } = await import('../../sim/plan/scenarios.ts');
  const { ScenarioError } = await import('../../sim/plan/line-reader.ts');
  const known = scenarios.get(name);
  if (known === undefined && name !== 'all' && !/[./]/.test(name))
    throw usageError(`there is no scenario ${name}`, '`quorate sim list --all` names them all');
  try {
    const found = name === 'all' ? scenarios : new Map([[name, known ?? scenarioOf(readSettingsSync(name))]]);
    for (const { plan } of found.values()) plan(0, nodes, steps);
    return found;
  } catch (error) {
    if (error instanceof ScenarioError) throw usageError(`${name}: ${error.message}`, 'docs/reference/scenarios.md describes the language');
    throw usageError(`${name} can't be read (${messageOf(error)})`, '`quorate sim list` names the built-in scenarios');
  }
}

/** Returns the plan of a seed, with the build that some of its nodes run. @throws CliError */
export async function setupsOf({ nodes, steps, earlier: folder }: Pick<SimFlags, 'nodes' | 'steps' | 'earlier'>) {
  const { besideEarlier } = await import('../../sim/world/build.ts');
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

/** Returns the run to draw: the first failed one, or else the first. */
export async function runHere(
  context: Context,
  name: string,
  flags: SimFlags,
  report: (result: RunResult) => void,
): Promise<Recording | undefined> {
  const { isFailure, run } = await import('../../sim/run.ts');
  const { Recorder, recordingOf } = await import('../../sim/picture/recording.ts');
  const isDrawn = flags.svg !== undefined || flags.html !== undefined;
  let drawn: Recording | undefined;
  const scenarios = await chosen(name, flags);
  const setupOf = await setupsOf(flags);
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
export const lineOf = (result: RunResult): string =>
  JSON.stringify(result.verdict === 'no-quorum' ? { ...result, verdict: 'ok', hadQuorum: false } : result);

function resultOf(line: string): RunResult {
  // Output of another process of this program.
  const { hadQuorum = true, ...result }: RunResult & { readonly hadQuorum?: boolean } = JSON.parse(line);
  return hadQuorum ? result : { ...result, verdict: 'no-quorum' };
}

/** Shares the seeds among `--jobs` processes. @throws CliError for flags that need a single process. */
export async function runInProcesses(
  context: Context,
  name: string,
  flags: SimFlags,
  report: (result: RunResult) => void,
): Promise<undefined> {
  if (flags.trace === true || flags.svg !== undefined || flags.html !== undefined)
    throw usageError('--trace, --svg and --html need a process of their own', 'leave out --jobs');
  await chosen(name, flags);
  await setupsOf(flags);
  const { isFailure } = await import('../../sim/run.ts');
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

/** The flags that another process needs to simulate the same world. */
export const worldFlags = (flags: SimFlags): readonly string[] =>
  (['nodes', 'steps', 'earlier'] as const).flatMap((name) => (flags[name] === undefined ? [] : [`--${name}`, String(flags[name])]));
