// Writes THIRD-PARTY-NOTICES.txt into each folder of bundles. Bundling drops the licence files of the packages, and
// the MIT, BSD and ISC licences require them beside every copy. The lists of inputs come from esbuild.
import { readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { z } from 'zod';

const metafiles = 'dist/metafiles';
const metafile = z.object({ outputs: z.record(z.string(), z.object({ inputs: z.record(z.string(), z.unknown()) })) });
const manifest = z.object({ name: z.string(), version: z.string(), license: z.string() });

const jsonOf = (file: string): unknown => JSON.parse(readFileSync(file, 'utf8'));

/** The directory of the innermost package that has the file. Undefined for the project's own files. */
const packageOf = (file: string): string | undefined => /^.*node_modules\/(?:@[^/]+\/)?[^/]+/.exec(file)?.[0];

function noticeOf(directory: string): string {
  const { name, version, license } = manifest.parse(jsonOf(join(directory, 'package.json')));
  const texts = readdirSync(directory)
    .filter((file) => /^(licen[cs]e|notice|copying)/i.test(file))
    .toSorted()
    .map((file) => readFileSync(join(directory, file), 'utf8').trim());
  if (texts.length === 0) texts.push(`The package has no licence file. See https://www.npmjs.com/package/${name}.`);
  return [`${name} ${version} (${license})`, ...texts].join('\n\n');
}

const packagesIn = new Map<string, Set<string>>();
for (const file of readdirSync(metafiles))
  for (const [output, { inputs }] of Object.entries(metafile.parse(jsonOf(join(metafiles, file))).outputs)) {
    const packages = Object.keys(inputs).flatMap((input) => packageOf(input) ?? []);
    packagesIn.set(dirname(output), new Set([...(packagesIn.get(dirname(output)) ?? []), ...packages]));
  }

const heading = 'The files in this folder contain code of the packages below.\nApache-2.0: https://www.apache.org/licenses/LICENSE-2.0';
for (const [folder, packages] of packagesIn) {
  const notices = [...packages].map(noticeOf).toSorted();
  writeFileSync(join(folder, 'THIRD-PARTY-NOTICES.txt'), `${[heading, ...notices].join(`\n\n${'-'.repeat(80)}\n\n`)}\n`);
}
