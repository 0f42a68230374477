import { cpSync, readFileSync, symlinkSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { expect } from 'chai';
import { build } from 'esbuild';

const root = fileURLToPath(new URL('../../../..', import.meta.url));

/** A copy of this release that a test modifies: another release, or one with a bug. */
export class ReleaseCopy {
  readonly #edited = new Map<string, string>();

  /** Replaces texts that must each occur once. */
  edit(path: string, ...changes: readonly (readonly [before: string, after: string])[]): void {
    const file = join(root, path);
    let source = this.#edited.get(file) ?? readFileSync(file, 'utf8');
    for (const [before, after] of changes) {
      expect(source.split(before), `${path}: ${before}`).to.have.length(2);
      source = source.replace(before, after);
    }
    this.#edited.set(file, source);
  }

  /** Bundles the copy like tools/build/bundle.sh, so that its starts share their compiled code. Returns its executable. */
  async bundle(directory: string): Promise<string> {
    cpSync(join(root, 'package.json'), join(directory, 'package.json'));
    symlinkSync(join(root, 'node_modules'), join(directory, 'node_modules'));
    const outdir = join(directory, 'dist/bundle');
    cpSync(join(root, 'dist/bundle/schema-checker.cjs'), join(outdir, 'schema-checker.cjs'));
    const common = { outdir, bundle: true, platform: 'node', target: 'node26', minifyWhitespace: true } as const;
    await build({ ...common, entryPoints: [join(root, 'dist/daemon/launch.js')], format: 'esm' });
    await build({
      ...common,
      entryPoints: { daemon: join(root, 'dist/daemon/main.js') },
      format: 'cjs',
      supported: { 'dynamic-import': false },
      external: ['level', 'msgpackr'],
      define: { 'import.meta.url': 'bundleUrl', 'import.meta.resolve': 'resolveImport' },
      banner: { js: '(function(require,bundleUrl,resolveImport){' },
      footer: { js: '})' },
      plugins: [
        {
          name: 'edits',
          setup: (bundler) => {
            for (const [file, contents] of this.#edited)
              bundler.onLoad({ filter: new RegExp(`${file.slice(root.length)}$`) }, () => ({ contents }));
          },
        },
      ],
    });
    return join(outdir, 'launch.js');
  }
}
