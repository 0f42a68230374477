import type { Context } from '../../cli/context.ts';
import { failWith, worstOf } from '../../sim/seed-runs.ts';
import { type Exploration, explore, type ExploreFlags, type Failure } from '../../sim/explore.ts';

const kinds = { raft: 'transitions of Raft', command: 'results of commands', task: 'states of tasks', log: 'log messages' };

const again = ({ seed, file = './FILE' }: Failure): string => `quorate sim shrink ${seed} ${file}`;

/** Runs `sim explore` and prints what it finds. @throws CliError if a run failed, with the exit code of the worst. */
export async function showExploration(context: Context, name: string, flags: ExploreFlags, json: boolean): Promise<void> {
  const report = await explore(context, name, flags, {
    onReached(run, reached, firsts) {
      const others = firsts.length > 1 ? ` and ${firsts.length - 1} more` : '';
      if (!json) context.err(`run ${run}: ${reached} reached; new: ${firsts[0]}${others}\n`);
    },
    onFailure({ scenario, seed, file }) {
      const advice = file === undefined ? 'Save these lines as FILE. ' : '';
      if (!json) context.out(`${scenario}# ${advice}Again: quorate sim replay ${seed} ${file ?? './FILE'}\n\n`);
    },
  });
  context.out(json ? `${JSON.stringify(report)}\n` : summary(report));
  failWith(context, worstOf(report.failures), `${report.failed} of ${report.runs} runs failed`, again);
}

function summary({ seed, runs, failed, kept, reached, never }: Exploration): string {
  if (runs === 0) return 'no run has ended; give it more time with --budget\n';
  const counts = Object.entries(kinds).map(([kind, words]) => `${reached.filter((each) => each.startsWith(`${kind} `)).length} ${words}`);
  return [
    // The list would push a failure off the screen.
    ...(never.length === 0 || failed > 0 ? [] : ['never reached:', ...never.map((each) => `  ${each}`)]),
    `${runs - failed} of ${runs} runs ok from seed ${seed}, ${kept} plans kept`,
    `${reached.length} reached: ${counts.join(', ')}; ${never.length} never reached\n`,
  ].join('\n');
}
