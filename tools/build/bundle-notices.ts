// Writes THIRD-PARTY-NOTICES.txt into each folder of bundles. Bundling drops the licence files of the packages, and
// the MIT, BSD and ISC licences require them beside every copy. The lists of inputs come from esbuild.
import { readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { z } from 'zod';
import { noticesOf } from './notices.ts';

const metafiles = 'dist/metafiles';
const metafile = z.object({ outputs: z.record(z.string(), z.object({ inputs: z.record(z.string(), z.unknown()) })) });

const inputsIn = new Map<string, string[]>();
for (const file of readdirSync(metafiles)) {
  const { outputs } = metafile.parse(JSON.parse(readFileSync(join(metafiles, file), 'utf8')));
  for (const [output, { inputs }] of Object.entries(outputs))
    inputsIn.set(dirname(output), [...(inputsIn.get(dirname(output)) ?? []), ...Object.keys(inputs)]);
}

for (const [folder, inputs] of inputsIn) writeFileSync(join(folder, 'THIRD-PARTY-NOTICES.txt'), noticesOf(inputs));
