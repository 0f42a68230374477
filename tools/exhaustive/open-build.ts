import { readFileSync } from 'node:fs';
import { join, relative } from 'node:path';
import { fileURLToPath } from 'node:url';
import { build, type PluginBuild } from 'esbuild';
import { parseMutant, plant } from '../../sim/mutants/mutant.ts';
import type * as Transcript from '../../test/support/raft/transcript.ts';

const root = fileURLToPath(new URL('../../../', import.meta.url));

/** The runner of transcripts, with the `Raft` that it drives. */
export type Build = typeof Transcript;

/** The sources that a planted bug of `sim/mutants` changes, by path. */
function plantedTexts(name: string): ReadonlyMap<string, string> {
  const texts = new Map<string, string>();
  for (const change of parseMutant(name, readFileSync(join(root, 'sim/mutants', `${name}.txt`), 'utf8')).changes) {
    texts.set(change.file, plant(name, texts.get(change.file) ?? readFileSync(join(root, change.file), 'utf8'), change));
  }
  return texts;
}

/**
 * Compiles the sources of `src/raft` as they are now, with one difference: each `#name` becomes an ordinary property,
 * so that a fingerprint can read and write it.
 *
 * @param bug The name of a planted bug to compile in.
 */
export async function openBuild(bug?: string): Promise<Build> {
  const texts = bug === undefined ? undefined : plantedTexts(bug);
  const setup = (bundler: PluginBuild): void =>
    bundler.onLoad({ filter: /\.ts$/ }, ({ path }) => {
      const contents = texts?.get(relative(root, path));
      return contents === undefined ? undefined : { contents, loader: 'ts' };
    });
  const { outputFiles } = await build({
    absWorkingDir: root,
    entryPoints: ['test/support/raft/transcript.ts'],
    bundle: true,
    write: false,
    format: 'esm',
    // An older target would move private fields into WeakMaps, where no fingerprint sees them.
    target: 'esnext',
    logLevel: 'silent',
    plugins: [{ name: 'bug', setup }],
  });
  const code = outputFiles.map(({ text }) => text.replaceAll(/#(?=[A-Za-z_$])/g, 'private_')).join('');
  const load: (url: string) => Promise<Build> = (url) => import(url);
  return load(`data:text/javascript,${encodeURIComponent(`${code}\n//# sourceURL=open-build.js`)}`);
}
