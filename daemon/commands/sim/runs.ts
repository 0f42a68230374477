import type { Recording } from '../../../sim/picture/recording.ts';
import type { RunResult } from '../../../sim/run.ts';
import { messageOf } from '../../../src/core/errors.ts';
import type { Context } from '../../cli/context.ts';
import { failWith, worstOf } from '../../sim/seed-runs.ts';
import { lineOf, runHere, runInProcesses, type SimFlags, worldFlags } from '../../sim/runs.ts';
import { save } from '../../sim/save.ts';

/** Runs seeds and prints a summary. @throws CliError if a run failed, with the exit code of the worst. */
export async function runSeeds(context: Context, name: string, flags: SimFlags, json: boolean): Promise<void> {
  const { isFailure } = await import('../../../sim/run.ts');
  const print = (line: string): void => context.out(`${line}\n`);
  const startedMs = performance.now();
  const results: RunResult[] = [];
  // Its failure is printed below its story.
  const isSingle = flags.seeds === 1 && name !== 'all';
  const report = (result: RunResult): void => {
    results.push(result);
    if (json) print(lineOf(result));
    else if (isFailure(result.verdict) && !isSingle) print(describe(result, flags));
  };
  const drawn = flags.jobs > 1 ? await runInProcesses(context, name, flags, report) : await runHere(context, name, flags, report);
  const bad = results.filter(({ verdict }) => isFailure(verdict));
  if (!json && results.length > 0) {
    const failures = isSingle ? bad.map((result) => describe(result, flags)) : [];
    const { summaryLines } = await import('./summary-lines.ts');
    print(summaryLines(results, failures, performance.now() - startedMs, flags.verbose === true).join('\n'));
  }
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
