// Writes sdk/quorate.py, the modules of sdk/quorate as the one file that `quorate sdk python` prints.
import { readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { basename, join } from 'node:path';
import { onePythonFile } from './one-python-file.ts';

const folder = 'sdk/quorate';
const files = readdirSync(folder).filter((file) => file.endsWith('.py'));
const sources = new Map(files.map((file) => [basename(file, '.py'), readFileSync(join(folder, file), 'utf8')]));

writeFileSync('sdk/quorate.py', onePythonFile(sources));
