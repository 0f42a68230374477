// Makes dist/client, the npm package `quorate-client`, from the compiled libraries of `quorate`. The packages that they
// use are bundled, so an install runs no script, and has the versions of package-lock.json.
import { copyFileSync, mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { dirname, join, relative } from 'node:path';
import { build } from 'esbuild';
import { z } from 'zod';
import { noticesOf } from './notices.ts';

const target = 'dist/client';
/** The entries of `quorate` that need no server. */
const entryNames = ['.', './verify', './linearizability'] as const;

const entry = z.object({ types: z.string(), default: z.string() });
const { exports, ...shared } = z
  .object({
    version: z.string(),
    license: z.string(),
    type: z.string(),
    engines: z.object({ node: z.string() }),
    exports: z.looseRecord(z.enum(entryNames), entry),
  })
  .parse(JSON.parse(readFileSync('package.json', 'utf8')));
const entries = entryNames.map((name) => ({ name, ...exports[name] }));

/** The place in the package of a file of dist. */
const placeOf = (file: string): string => `./${relative('dist', file)}`;

function write(place: string, text: string): void {
  mkdirSync(dirname(join(target, place)), { recursive: true });
  writeFileSync(join(target, place), text);
}

/** Copies the declarations that the entries reach. */
function copyDeclarations(): void {
  const files = new Set(entries.map(({ types }) => join(types)));
  for (const file of files) {
    const text = readFileSync(file, 'utf8');
    write(placeOf(file), `/// <reference types="node" />\n${text}`);
    for (const [, module = ''] of text.matchAll(/(?:^(?:import|export)\b.* from |^import |\bimport\()['"]([^'"]+)['"]/gm)) {
      if (module.startsWith('.')) files.add(join(dirname(file), module.replace(/\.[jt]s$/, '.d.ts')));
      else if (!module.startsWith('node:')) throw new Error(`${file} needs the types of ${module}, which quorate-client lacks`);
    }
  }
}

rmSync(target, { recursive: true, force: true });
const { metafile } = await build({
  entryPoints: entries.map((each) => each.default),
  outbase: 'dist',
  outdir: target,
  bundle: true,
  splitting: true,
  format: 'esm',
  platform: 'node',
  target: 'node26',
  // Errors and logs show the names of classes, which the bundler would change.
  keepNames: true,
  // This entry of msgpackr doesn't look for its native add-on.
  alias: { msgpackr: './node_modules/msgpackr/index.js' },
  metafile: true,
  logLevel: 'warning',
});
copyDeclarations();

const manifest = {
  name: 'quorate-client',
  description: 'The client and the worker of Quorate, without its server',
  ...shared,
  exports: Object.fromEntries(entries.map((each) => [each.name, { types: placeOf(each.types), default: placeOf(each.default) }])),
  peerDependencies: { '@types/node': '*' },
};
write('package.json', `${JSON.stringify(manifest, undefined, 2)}\n`);
write('THIRD-PARTY-NOTICES.txt', noticesOf(Object.values(metafile.outputs).flatMap(({ inputs }) => Object.keys(inputs))));
copyFileSync('tools/build/client-readme.md', join(target, 'README.md'));
copyFileSync('LICENSE', join(target, 'LICENSE'));
