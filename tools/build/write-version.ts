// Writes the version of package.json into the files that repeat it. `npm version` runs this.
import { readFileSync, writeFileSync } from 'node:fs';
import { z } from 'zod';
import { versionPlaces } from './version-places.ts';

const { version } = z.object({ version: z.string() }).parse(JSON.parse(readFileSync('package.json', 'utf8')));
for (const { file, pattern } of versionPlaces) writeFileSync(file, readFileSync(file, 'utf8').replaceAll(pattern, version));
