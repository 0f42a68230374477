import { type ChildProcess, execFileSync, spawn, type SpawnOptions } from 'node:child_process';
import { once } from 'node:events';
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { dirname } from 'node:path';
import { text } from 'node:stream/consumers';

export interface Outcome {
  readonly code: number;
  readonly stdout: string;
  readonly stderr: string;
}

export const quoted = (word: string): string => `'${word.replaceAll("'", "'\\''")}'`;

/** Runs a short script. @throws Error if it fails. */
export const sh = (script: string): string => execFileSync('sh', ['-ec', script], { encoding: 'utf8', stdio: 'pipe' });

export async function outcomeOf(child: ChildProcess): Promise<Outcome> {
  const streams = [child.stdout, child.stderr].map(async (stream) => (stream === null ? '' : await text(stream)));
  await once(child, 'close');
  const [stdout = '', stderr = ''] = await Promise.all(streams);
  return { code: child.exitCode ?? 137, stdout, stderr };
}

export const run = (program: string, args: readonly string[], options: SpawnOptions = {}): Promise<Outcome> =>
  outcomeOf(spawn(program, args, { stdio: ['ignore', 'pipe', 'pipe'], ...options }));

/** Writes a file, with its folder. Returns its path. */
export function putFile(path: string, content: string | Buffer, mode = 0o644): string {
  mkdirSync(dirname(path), { recursive: true });
  writeFileSync(path, content, { mode });
  return path;
}

/** Empty if the process has ended. */
export function processFile(pid: number, name: string): string {
  try {
    return readFileSync(`/proc/${pid}/${name}`, 'utf8').trim();
  } catch {
    return '';
  }
}

export const childrenOf = (pid: number): number[] => processFile(pid, `task/${pid}/children`).split(' ').filter(Boolean).map(Number);

/** Does nothing if the process has ended. A negative id means a process group. */
export function signal(pid: number, name: NodeJS.Signals): void {
  try {
    process.kill(pid, name);
  } catch {
    // It has ended by itself.
  }
}
