import { cpSync, readFileSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { expect } from 'chai';
import { build } from 'esbuild';

const root = fileURLToPath(new URL('../../..', import.meta.url));

/** A copy of this release that a test modifies: another release, or one with a bug. */
export class ReleaseCopy {
  readonly executable: string;
  readonly #directory: string;

  constructor(directory: string) {
    this.#directory = directory;
    // Not the bundle, in which the files to modify are one.
    this.executable = join(directory, 'dist/daemon/main.js');
    for (const part of ['package.json', 'dist/src', 'dist/daemon', 'dist/sim', 'sim/scenarios'])
      cpSync(join(root, part), join(directory, part), { recursive: true });
    symlinkSync(join(root, 'node_modules'), join(directory, 'node_modules'));
  }

  write(path: string, source: string): void {
    writeFileSync(join(this.#directory, path), source);
  }

  /** Replaces texts that must each occur once. */
  edit(path: string, ...changes: readonly (readonly [before: string, after: string])[]): void {
    let source = readFileSync(join(this.#directory, path), 'utf8');
    for (const [before, after] of changes) {
      expect(source.split(before), `${path}: ${before}`).to.have.length(2);
      source = source.replace(before, after);
    }
    this.write(path, source);
  }

  /** Bundles the copy like tools/bundle.sh, which halves the cost of each start. Returns that executable. */
  async bundle(): Promise<string> {
    const outdir = join(this.#directory, 'dist/bundle');
    await build({
      entryPoints: [this.executable],
      outdir,
      bundle: true,
      splitting: true,
      format: 'esm',
      platform: 'node',
      external: ['level', 'msgpackr'],
      banner: { js: "const require=process.getBuiltinModule('module').createRequire(import.meta.url);" },
    });
    return join(outdir, 'main.js');
  }
}
