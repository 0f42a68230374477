import { execFileSync } from 'node:child_process';

/**
 * The first seed of this run's simulations: `SEED`, or by default a number derived from the commit. So each commit
 * tries new seeds, and all runs of one commit try the same. Printed, so that a run can be repeated.
 */
export function firstSeed(): number {
  const asked = process.env['SEED'];
  const seed = asked === undefined ? commitNumber() : Number(asked);
  process.stdout.write(`\n  simulated seeds from ${seed} on (SEED=${seed} repeats them)\n`);
  return seed;
}

export const commitNumber = (): number => Number.parseInt(commit().slice(0, 7), 16);

/** A copy without git history tries the same seeds each time. */
function commit(): string {
  try {
    return execFileSync('git', ['rev-parse', 'HEAD'], { encoding: 'utf8', stdio: ['ignore', 'pipe', 'ignore'] });
  } catch {
    return '1';
  }
}
