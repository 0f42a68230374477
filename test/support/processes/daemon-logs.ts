import type { StdioOptions } from 'node:child_process';
import { closeSync, existsSync, mkdtempSync, openSync, readdirSync, readFileSync, rmSync } from 'node:fs';
import { readFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

// A test that fails once in a hundred runs must say at once what its daemons did. So it prints the ends of their logs.

const lastLines = 25;
const directories = new Set<string>();
/** The logs of the directories that the current test has removed. */
let removed: string[] = [];

/** A directory for the daemons of a test. */
export function makeDirectory(): string {
  const directory = mkdtempSync(join(tmpdir(), 'quorate-e2e-'));
  directories.add(directory);
  return directory;
}

export function removeDirectory(directory: string): void {
  removed.push(...logsIn(directory));
  directories.delete(directory);
  rmSync(directory, { recursive: true, force: true });
}

/** For a daemon that is spawned in this turn of the event loop. */
export function logTo(directory: string, name: string): StdioOptions {
  const file = openSync(join(directory, `${name}.log`), 'a');
  setImmediate(() => closeSync(file));
  return ['ignore', file, file];
}

function logsIn(directory: string): readonly string[] {
  const names = existsSync(directory) ? readdirSync(directory) : [];
  const paths = names.map((name) => join(directory, name, name.endsWith('.log') ? '' : 'log')).filter((path) => existsSync(path));
  return paths.map((path) => {
    const lines = readFileSync(path, 'utf8').trimEnd().split('\n').slice(-lastLines);
    return [`--- ${path}`, ...lines.map((line) => line.slice(0, 300))].join('\n');
  });
}

export const mochaHooks: Mocha.RootHookObject = {
  beforeEach() {
    removed = [];
  },
  afterEach(this: Mocha.Context) {
    if (this.currentTest?.state !== 'failed') return;
    const logs = [...removed, ...[...directories].flatMap(logsIn)];
    if (logs.length > 0) process.stderr.write(`${new Date().toISOString()} failed: ${this.currentTest.fullTitle()}\n${logs.join('\n')}\n`);
  },
};

/** The files below a directory that contain the text. */
export async function filesWith(directory: string, text: string): Promise<readonly string[]> {
  const found: string[] = [];
  for (const name of readdirSync(directory, { recursive: true, encoding: 'utf8' }))
    if ((await readFile(join(directory, name)).catch(() => undefined))?.includes(text) === true) found.push(name);
  return found;
}
