import { mkdtempSync, readFileSync, rmSync, symlinkSync } from 'node:fs';
import { createRequire } from 'node:module';
import { tmpdir } from 'node:os';
import { join, relative } from 'node:path';
import type * as Esbuild from 'esbuild';
import { type Mutant, MutantError } from '../../sim/mutants/mutant.ts';
import { type Switch, switchesOf, withSwitches } from '../../sim/mutants/switches.ts';
import { messageOf } from '../../src/core/errors.ts';
import { plantIn } from './mutants.ts';

/** A bundle of the sources with bugs in it, in a temporary folder. */
export interface PlantedProgram {
  readonly folder: string;
  /** The executable. */
  readonly main: string;
  /** The script of `daemon/hunter-main.ts`. */
  readonly hunter: string;
}

/** esbuild is a tool of the checkout, and no dependency of the package. */
function esbuildOf(root: string): typeof Esbuild {
  const load: (name: 'esbuild') => typeof Esbuild = createRequire(join(root, 'package.json'));
  return load('esbuild');
}

/** @throws MutantError if the text has a syntax error. */
async function withoutTypes(root: string, name: string, text: string): Promise<string> {
  const tsconfigRaw = { compilerOptions: { verbatimModuleSyntax: true } };
  try {
    return (await esbuildOf(root).transform(text, { loader: 'ts', tsconfigRaw })).code;
  } catch (error) {
    throw new MutantError(`${name} does not compile: ${messageOf(error)}`);
  }
}

/** Bundles the sources with this bug alone. */
export async function programWith(root: string, mutant: Mutant): Promise<PlantedProgram> {
  const texts = new Map<string, string>();
  for (const [file, text] of plantIn(root, mutant)) texts.set(file, await withoutTypes(root, mutant.name, text));
  return bundle(root, texts);
}

/** Bundles the sources with a switch for each of these bugs that can have one. `switched` names them. */
export async function programWithSwitches(
  root: string,
  mutants: readonly Mutant[],
): Promise<PlantedProgram & { readonly switched: ReadonlySet<string> }> {
  const files = new Map<string, { readonly clean: string; readonly switches: Switch[] }>();
  const switched = new Set<string>();
  for (const mutant of mutants) {
    const found: (readonly [Switch[], readonly Switch[] | undefined])[] = [];
    for (const [file, text] of plantIn(root, mutant)) {
      const known = files.get(file) ?? { clean: await withoutTypes(root, file, readFileSync(join(root, file), 'utf8')), switches: [] };
      files.set(file, known);
      found.push([known.switches, switchesOf(mutant.name, known.clean, await withoutTypes(root, mutant.name, text))]);
    }
    if (found.some(([, own]) => own === undefined)) continue;
    switched.add(mutant.name);
    for (const [all, own = []] of found) all.push(...own);
  }
  const texts = new Map([...files].map(([file, { clean, switches }]) => [file, withSwitches(clean, switches)]));
  return { ...(await bundle(root, texts)), switched };
}

/** @param texts JavaScript in place of some of the sources, by path. */
async function bundle(root: string, texts: ReadonlyMap<string, string>): Promise<PlantedProgram> {
  const folder = mkdtempSync(join(tmpdir(), 'quorate-mutant-'));
  const outdir = join(folder, 'dist/bundle');
  const setup = (build: Esbuild.PluginBuild): void =>
    build.onLoad({ filter: /\.ts$/ }, ({ path }) => {
      const contents = texts.get(relative(root, path));
      return contents === undefined ? undefined : { contents };
    });
  try {
    for (const part of ['sim', 'package.json', 'node_modules']) symlinkSync(join(root, part), join(folder, part));
    await esbuildOf(root).build({
      absWorkingDir: root,
      entryPoints: { main: 'daemon/main.ts', hunter: 'daemon/hunter-main.ts' },
      bundle: true,
      splitting: true,
      format: 'esm',
      platform: 'node',
      packages: 'external',
      outdir,
      logLevel: 'silent',
      plugins: [{ name: 'bugs', setup }],
    });
  } catch (error) {
    rmSync(folder, { recursive: true });
    throw new MutantError(`a planted bug does not compile: ${messageOf(error)}`);
  }
  return { folder, main: join(outdir, 'main.js'), hunter: join(outdir, 'hunter.js') };
}
