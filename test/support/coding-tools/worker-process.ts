import { type ChildProcess, spawn, type SpawnOptions } from 'node:child_process';
import { once } from 'node:events';
import { readdirSync, readlinkSync } from 'node:fs';
import { until } from '../polling.ts';
import { executable } from '../processes/executable.ts';

/** `quorate agent run` as a process of its own. */
export class WorkerProcess {
  readonly child: ChildProcess;
  readonly exited: Promise<unknown>;
  log = '';

  constructor(base: string, args: readonly string[], { cwd, env }: Pick<SpawnOptions, 'cwd' | 'env'>) {
    this.child = spawn(process.execPath, [executable, 'agent', 'run', '--endpoints', base, ...args], {
      cwd,
      env,
      stdio: ['ignore', 'ignore', 'pipe'],
    });
    this.child.stderr?.setEncoding('utf8').on('data', (text: string) => (this.log += text));
    this.exited = once(this.child, 'close');
  }

  async says(text: string): Promise<void> {
    await until(`the worker to say "${text}"`, () => this.log.includes(text) || undefined);
  }

  async stop(signal: NodeJS.Signals = 'SIGHUP'): Promise<void> {
    this.child.kill(signal);
    await this.exited;
  }

  /** The other processes that run in a folder. */
  othersIn(folder: string): string[] {
    return readdirSync('/proc').filter((pid) => {
      try {
        return Number(pid) !== this.child.pid && readlinkSync(`/proc/${pid}/cwd`) === folder;
      } catch {
        return false;
      }
    });
  }
}
