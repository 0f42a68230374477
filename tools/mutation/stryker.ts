// Installs StrykerJS on demand, and loads it. Only `test:mutation` needs it, so it is no dependency.

import { execFileSync } from 'node:child_process';
import { existsSync, mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import type { Mutator } from './mutators.ts';

/** Exact, because `mutators` below is a list inside Stryker, and `runner.ts` knows the code that Stryker writes. */
const version = '10.3.0';

export interface Place {
  readonly line: number;
  readonly column: number;
}

export interface MutantResult {
  readonly fileName: string;
  /** Lines and columns count from 1. */
  readonly location: { readonly start: Place; readonly end: Place };
  readonly mutatorName: string;
  readonly replacement: string;
  readonly status: string;
}

export interface Stryker {
  /** The mutators that Stryker uses. Changes of this list take effect. */
  readonly mutators: Mutator[];
  /** Shows each node of these files to the mutators. */
  visit(files: readonly { name: string; content: string }[]): Promise<void>;
  run(options: object): Promise<MutantResult[]>;
}

function install(folder: string): void {
  const dependencies = { '@stryker-mutator/core': version };
  mkdirSync(folder, { recursive: true });
  writeFileSync(join(folder, 'package.json'), JSON.stringify({ private: true, dependencies }));
  const flags = ['--ignore-scripts', '--no-audit', '--no-fund', '--loglevel=error'];
  execFileSync('npm', ['install', '--prefix', folder, ...flags], { stdio: 'inherit' });
}

export async function loadStryker(home: string): Promise<Stryker> {
  const folder = join(home, `stryker-${version}`);
  if (!existsSync(join(folder, 'package-lock.json'))) install(folder);
  const urlOf = (name: string, file = 'index.js'): string =>
    pathToFileURL(join(folder, 'node_modules/@stryker-mutator', name, 'dist/src', file)).href;
  const core = await import(urlOf('core'));
  const { Instrumenter } = await import(urlOf('instrumenter'));
  const { allMutators } = await import(urlOf('instrumenter', 'mutators/mutate.js'));
  const silent = { debug: () => {}, info: () => {}, warn: () => {}, isDebugEnabled: () => false };
  return {
    mutators: allMutators,
    visit: (files) =>
      new Instrumenter(silent).instrument(
        files.map((file) => ({ ...file, mutate: true })),
        { plugins: null, excludedMutations: [], ignorers: [] },
      ),
    run: (options) => new core.Stryker(options).runMutationTest(),
  };
}
