import { type ChildProcessWithoutNullStreams, spawn } from 'node:child_process';
import { fileURLToPath } from 'node:url';

const ownLibrary = fileURLToPath(new URL('../../../../sdk', import.meta.url));

/** Starts a Python program that can import `quorate` from this folder. It ends with the tests at the latest. */
export function startPython(program: string, env: NodeJS.ProcessEnv, library = ownLibrary): ChildProcessWithoutNullStreams {
  const child = spawn(process.env['PYTHON'] ?? 'python3', ['-B', '-X', 'utf8', '-c', program], {
    env: { ...process.env, PYTHONPATH: library, ...env },
  });
  const kill = (): void => void child.kill('SIGKILL');
  process.once('exit', kill);
  child.once('exit', () => process.off('exit', kill));
  return child;
}
