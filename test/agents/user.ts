import { execFile } from 'node:child_process';
import { chmodSync, mkdirSync, readFileSync, realpathSync, symlinkSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { promisify } from 'node:util';
import { executable } from '../support/processes/executable.ts';
import type { Home } from '../support/coding-tools/home.ts';
import type { ToolName } from '../support/coding-tools/tools.ts';

const nobody = 65_534;
/** Without root, the suites run in a user namespace that has only one user. */
const hasUsers = readFileSync('/proc/self/uid_map', 'utf8').includes('4294967295');

/** The folders that an ordinary user may have no way to, by their places below the root of a `Home`. */
const mounted = Object.entries({
  package: process.env['PACKAGE'] ?? join(executable, '../..'),
  tools: process.env['TOOLS'],
  node: join(realpathSync(process.execPath), '../..'),
  rust: process.env['RUST'],
}).filter(([, path]) => path);

/** Runs a line of the shell as an ordinary user. */
export async function asUser({ root, cwd, env }: Home, line: string): Promise<string> {
  const mounts = mounted.map(([name, path]) => `mount --bind '${path}' ${root}/${name}`);
  const user = hasUsers ? `setpriv --reuid ${nobody} --regid ${nobody} --clear-groups` : 'unshare --map-user 1000 --map-group 1000';
  const args = ['--mount', 'sh', '-ec', `${mounts.join('; ')}; exec ${user} sh -ec "$0"`, line];
  const PATH = `${root}/bin:${root}/node/bin:${root}/rust/bin:${root}/home/.local/bin:/usr/bin:/bin`;
  return (await promisify(execFile)('unshare', args, { cwd, env: { ...env, PATH, SECRET: 'hunter2' } })).stdout;
}

/** Installs Quorate and a tool, writes files relative to the home, and gives everything to the ordinary user. */
export async function handOver({ root }: Home, tool: ToolName, files: Readonly<Record<string, string>>): Promise<void> {
  for (const name of ['bin', ...mounted.map(([each]) => each)]) mkdirSync(join(root, name), { recursive: true });
  for (const [name, text] of Object.entries(files)) {
    const path = join(root, 'home', name);
    mkdirSync(dirname(path), { recursive: true });
    writeFileSync(path, text, { mode: text.startsWith('#!') ? 0o755 : 0o644 });
  }
  symlinkSync('../package/bin/quorate.js', join(root, 'bin/quorate'));
  const { stdout: program } = await promisify(execFile)('sh', ['-c', `readlink "$(command -v ${tool})"`]);
  symlinkSync(program.trim().replace(process.env['TOOLS'] ?? '', '../tools'), join(root, 'bin', tool));
  chmodSync(join(root, '..'), 0o755);
  if (hasUsers) await promisify(execFile)('chown', ['-Rh', `${nobody}:${nobody}`, root]);
}
