import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { constants } from 'node:os';
import { Writable } from 'node:stream';
import type { Environment } from '../../core/environment.ts';
import { newMark, ProcessFamily, withMark } from './process-family.ts';
import { watchdog } from './watchdog.ts';

export interface CommandStops {
  /** The lock can soon pass, or the user insists. The command gets SIGTERM, and then SIGKILL. */
  readonly force: AbortSignal;
  /** Its reason is a signal that the command gets, and may take its time with. */
  readonly interrupt: AbortSignal;
}

/** The descriptor on which the command's shell waits for the word to begin. */
const gate = 3;

/**
 * Runs a command with this process's stdin, stdout and stderr. Resolves when all its descendants have ended too, with
 * its exit code as a shell reports it.
 */
export async function runLocked(command: readonly string[], env: Environment, { force, interrupt }: CommandStops): Promise<number> {
  const mark = newMark();
  const [program = '', ...args] = withMark(mark, command, gate);
  const child = spawn(program, args, { detached: true, env: { ...env }, stdio: ['inherit', 'inherit', 'inherit', 'pipe'] });
  const exit = new Promise<number>((resolve) => {
    child.once('exit', (code, signal) => resolve(code ?? 128 + constants.signals[signal ?? 'SIGKILL']));
  });
  await once(child, 'spawn');
  const word = child.stdio[gate];
  if (child.pid === undefined || !(word instanceof Writable)) throw new Error(`${program} has started without a process or its pipe`);
  const family = new ProcessFamily(child.pid, mark);
  const terminate = (): void => void family.terminate();
  const passOn = (): void => family.signalCommand(interrupt.reason === 'SIGINT' ? 'SIGINT' : 'SIGTERM');
  watchdog.watch(family);
  force.addEventListener('abort', terminate);
  interrupt.addEventListener('abort', passOn);
  // This process may have been frozen, or told to stop, since it got the lock.
  if (force.aborted || interrupt.aborted || watchdog.isOverdue) child.kill('SIGKILL');
  else word.on('error', () => {}).end('\n');
  const code = await exit;
  await family.terminate();
  while (await family.isAlive()) await family.kill();
  force.removeEventListener('abort', terminate);
  interrupt.removeEventListener('abort', passOn);
  watchdog.forget(family);
  return code;
}
