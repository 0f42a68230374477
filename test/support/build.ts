import { execFile, type ExecFileOptions } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath, pathToFileURL } from 'node:url';
import { promisify } from 'node:util';
import { freeRange } from '../../daemon/node/addresses.ts';
import type * as library from '../../src/quorate.ts';

type Entries = Readonly<Record<string, { readonly types: string; readonly default: string }>>;
type Library = typeof library;

/** A built checkout of any release. */
export class Build {
  readonly root: string;
  readonly executable: string;
  readonly entries: Entries;

  constructor(root: string) {
    this.root = root;
    this.executable = join(root, 'bin', 'quorate.js');
    this.entries = (JSON.parse(readFileSync(join(root, 'package.json'), 'utf8')) as { exports: Entries }).exports;
  }

  import(file: string): Promise<unknown> {
    return import(pathToFileURL(join(this.root, file)).href);
  }

  /** The entry `quorate`. Today's types describe all that the tests use of any release. */
  async library(): Promise<Library> {
    return (await this.import(this.entries['.']?.default ?? '')) as Library;
  }

  /** The output of its executable. Rejects unless the exit code is 0. */
  run(...args: readonly string[]): Promise<string> {
    return this.runIn({}, ...args);
  }

  /** The same in a folder, or with other variables. */
  async runIn(place: Pick<ExecFileOptions, 'cwd' | 'env'>, ...args: readonly string[]): Promise<string> {
    return (await promisify(execFile)(process.execPath, [this.executable, ...args], { ...place, encoding: 'utf8' })).stdout;
  }

  /** Creates a cluster by `dev up`, and returns the URLs of its nodes. */
  async createCluster(directory: string, nodes: number, ...flags: readonly string[]): Promise<readonly string[]> {
    const port = await freeRange(2 * nodes);
    await this.run(
      'dev',
      'up',
      '--detach',
      `--dir=${directory}`,
      `--nodes=${nodes}`,
      `--http-port=${port}`,
      `--peer-port=${port + nodes}`,
      ...flags,
    );
    return Array.from({ length: nodes }, (_, i) => `http://127.0.0.1:${port + i}`);
  }
}

export const today = new Build(fileURLToPath(new URL('../../..', import.meta.url)));
