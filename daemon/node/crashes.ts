import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { fieldsIn } from '../../src/core/permit.ts';
import { writeDurably } from '../../src/index.ts';

const maxKept = 10;

/**
 * Counts the runs of a daemon that ended without a clean stop, for `upgrade check`. Its file says whether a daemon
 * runs. The start doesn't wait for it, and no error with it stops a node.
 */
export class Crashes {
  readonly #path: string;
  /** For each crash the time of the start that followed it. */
  #times: readonly number[] = [];
  #noted: Promise<void> | undefined;

  constructor(dataDir: string) {
    this.#path = join(dataDir, 'crashes.json');
  }

  /** Call it only when the store is open, because its lock keeps other daemons out. */
  noteStart(): void {
    this.#noted = this.#begin();
  }

  readonly agesMs = (): readonly number[] => this.#times.map((ms) => Math.max(0, Date.now() - ms));

  async noteStop(): Promise<void> {
    if (this.#noted === undefined) return;
    await this.#noted;
    await this.#write(false);
  }

  async #begin(): Promise<void> {
    const { isRunning, times } = fieldsIn(await readFile(this.#path, 'utf8').catch(() => undefined));
    const earlier = Array.isArray(times) ? times.filter((ms): ms is number => Number.isSafeInteger(ms)) : [];
    this.#times = [...earlier, ...(isRunning === true ? [Date.now()] : [])].slice(-maxKept);
    await this.#write(true);
  }

  #write(isRunning: boolean): Promise<void> {
    return writeDurably(this.#path, JSON.stringify({ isRunning, times: this.#times })).catch(() => {});
  }
}
