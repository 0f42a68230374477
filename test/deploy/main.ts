import { spawnSync } from 'node:child_process';
import { chmodSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join, resolve } from 'node:path';
import { Installation } from './rig/installation.ts';

// `npm run test:deploy`: installs the rig, builds the images, and runs the suites of this folder in namespaces that have
// no way out. RIG names the folder that keeps programs and images for the next run. Other arguments go to mocha.
//
//   --no-build  mounts this checkout over the last image's package, which saves the build
//   --stay      runs no suite, and prints how to enter the rig for a trial by hand

if (process.platform !== 'linux' || process.getuid?.() !== 0) throw new Error('test:deploy needs root on Debian');

const ownFlags = ['--no-build', '--stay'];
const given = process.argv.slice(2);
const installation = new Installation(resolve(process.env['RIG'] ?? 'dist-deploy'));
installation.complete({ mayKeepImage: given.includes('--no-build') });

const state = mkdtempSync(join(tmpdir(), 'quorate-rig-'));
chmodSync(state, 0o755);
const env = {
  PATH: [join(state, 'bin'), installation.programs, dirname(process.execPath), '/usr/sbin:/usr/bin:/sbin:/bin'].join(':'),
  HOME: state,
  RIG: installation.folder,
  RIG_STATE: state,
  ...(given.includes('--no-build') && { RIG_CHECKOUT: process.cwd() }),
};
const mocha = ['node_modules/.bin/mocha', '--no-config', '--exit', '-t', '600000', '--slow', '0', 'dist/test/deploy/*.suite.js'];
const program = given.includes('--stay')
  ? [process.execPath, 'dist/test/deploy/stay.js']
  : [...mocha, ...given.filter((argument) => !ownFlags.includes(argument))];
// The PID namespace ends all pods with the suite. The shell is its process 1, which reaps orphans.
const namespaces = ['--net', '--mount', '--pid', '--fork', '--kill-child', '--mount-proc'];
const { status, error } = spawnSync('unshare', [...namespaces, 'sh', '-c', '"$@"; exit', 'sh', ...program], { env, stdio: 'inherit' });
if (error !== undefined) throw error;
if (status === 0) rmSync(state, { recursive: true });
else process.stderr.write(`The logs of the rig and of its containers are in ${state}\n`);
process.exitCode = status ?? 1;
