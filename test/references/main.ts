import { execFileSync, spawnSync } from 'node:child_process';
import { existsSync } from 'node:fs';
import { join, resolve } from 'node:path';

// `npm run test:references`: compares our readers of inputs with well-known programs. It installs Python's packages
// and R into the folder that TOOLS names. Arguments go to mocha.

const prefix = resolve(process.env['TOOLS'] ?? 'dist-references');
const packages = ['python', 'pandas', 'openpyxl', 'croniter', 'r-base'];

if (spawnSync('soffice', ['--version']).status !== 0)
  throw new Error('test:references needs LibreOffice: apt-get install libreoffice-calc-nogui');
if (!existsSync(join(prefix, 'bin/Rscript')))
  execFileSync('micromamba', ['create', '-y', '-p', prefix, '-c', 'conda-forge', ...packages], { stdio: 'inherit' });
const env = { ...process.env, PATH: `${join(prefix, 'bin')}:${process.env['PATH']}` };
const args = ['--no-config', '--exit', '-t', '600000', 'dist/test/references/*.suite.js'];
process.exitCode = spawnSync('node_modules/.bin/mocha', [...args, ...process.argv.slice(2)], { env, stdio: 'inherit' }).status ?? 1;
