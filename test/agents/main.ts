import { execFileSync, spawnSync } from 'node:child_process';
import { existsSync, mkdirSync, mkdtempSync, rmSync, symlinkSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join, resolve } from 'node:path';

// `npm run test:agents`: installs the four coding tools, and runs the suites of this folder where they can reach
// nothing but loopback. Arguments go to mocha. TOOLS names a folder that keeps the tools for the next run.
// PACKAGE names another built checkout, which the suites of the sandbox then run in place of this one.

const packages = ['@anthropic-ai/claude-code@2.1.361', '@openai/codex@0.183.0', '@google/gemini-cli@0.72.0', 'opencode-ai@1.19.6'];

/** Install scripts would run outside the namespace, so the native programs are taken from their own packages. */
const programs = {
  claude: `@anthropic-ai/claude-code-linux-${process.arch}/claude`,
  codex: '.bin/codex',
  gemini: '.bin/gemini',
  opencode: `opencode-linux-${process.arch}/bin/opencode`,
};

if (process.platform !== 'linux') throw new Error('test:agents needs the namespaces of Linux, `unshare` and `ip`');

const scratch = mkdtempSync(join(tmpdir(), 'quorate-agents-'));
try {
  const prefix = resolve(process.env['TOOLS'] ?? scratch);
  const bin = join(scratch, 'bin');
  if (!existsSync(join(prefix, 'node_modules')))
    execFileSync('npm', ['install', '--ignore-scripts', '--no-audit', '--prefix', prefix, ...packages], { stdio: 'inherit' });
  mkdirSync(bin);
  for (const [name, path] of Object.entries(programs)) symlinkSync(join(prefix, 'node_modules', path), join(bin, name));
  const PATH = `${bin}:${dirname(process.execPath)}:/usr/bin:/bin:/usr/sbin:/sbin`;
  const RUST = spawnSync('rustc', ['--print', 'sysroot'], { encoding: 'utf8' }).stdout?.trim();
  const env = {
    PATH,
    HOME: scratch,
    TMPDIR: scratch,
    TOOLS: prefix,
    RUST,
    REWRITE: process.env['REWRITE'],
    PACKAGE: process.env['PACKAGE'],
  };
  // The PID namespace ends whatever a failed test leaves running.
  const namespaces = [...(process.getuid?.() === 0 ? [] : ['--map-root-user']), '--net', '--pid', '--kill-child', '--mount-proc'];
  const mocha = ['node_modules/.bin/mocha', '--no-config', '--exit', '-t', '300000', 'dist/test/agents/*.suite.js'];
  const args = [...namespaces, 'sh', '-c', 'ip link set lo up && "$@"; exit', 'sh', ...mocha, ...process.argv.slice(2)];
  const { status, error } = spawnSync('unshare', args, { env, stdio: 'inherit' });
  if (error !== undefined) throw error;
  process.exitCode = status ?? 1;
} finally {
  rmSync(scratch, { recursive: true, force: true });
}
