import { existsSync, readFileSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { until } from '../../test/support/polling.ts';

// How a run gets a number from a probe that it has loaded into a daemon: the run sends SIGUSR2, and the probe writes
// the number to DATA_DIR.answer.

const signal = 'SIGUSR2';
const answerPath = (directory: string): string => `${directory}.answer`;

/** In a daemon, calls `start` with the data directory. The function that `start` returns gives each answer. */
export function installProbe(start: (directory: string) => () => number): void {
  const at = process.argv.indexOf('--data-dir');
  const directory = at < 0 ? undefined : process.argv[at + 1];
  if (directory === undefined) return;
  const answer = start(directory);
  const path = answerPath(directory);
  process.on(signal, () => {
    writeFileSync(`${path}.new`, String(answer()));
    renameSync(`${path}.new`, path);
  });
}

export function askProbe(pid: number, directory: string): Promise<number> {
  const path = answerPath(directory);
  rmSync(path, { force: true });
  process.kill(pid, signal);
  return until(`the probe of ${directory}`, () => (existsSync(path) ? Number(readFileSync(path, 'utf8')) : undefined));
}
