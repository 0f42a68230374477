import { execFile } from 'node:child_process';
import { mkdir, mkdtemp, readFile, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { expect } from 'chai';
import { freePorts, until } from './dev-cluster.ts';

const execute = promisify(execFile);
const root = fileURLToPath(new URL('../../..', import.meta.url));

describe('end to end: the package, installed in an empty folder', function () {
  this.timeout(300_000);
  let folder: string;
  let app: string;

  const run = async (command: string, ...args: string[]): Promise<string> =>
    (await execute(command, args, { cwd: app, env: { ...process.env, NO_COLOR: '1' }, maxBuffer: 16 * 1024 * 1024 })).stdout;
  const quorate = (...args: string[]): Promise<string> => run(join(app, 'node_modules/.bin/quorate'), ...args);

  before(async () => {
    folder = await mkdtemp(join(tmpdir(), 'quorate-e2e-'));
    app = join(folder, 'app');
    await mkdir(app);
    await writeFile(join(app, 'package.json'), '{ "name": "app", "type": "module", "private": true }\n');
    // The tests have built it already.
    const { stdout } = await execute('npm', ['pack', '--ignore-scripts', '--silent', '--pack-destination', folder], { cwd: root });
    await run('npm', 'install', '--prefer-offline', '--no-audit', '--no-fund', '--silent', join(folder, stdout.trim()));
  });
  after(async () => {
    await quorate('dev', 'down').catch(() => {});
    await rm(folder, { recursive: true });
  });

  it('has the parts that users need, and not those that measure the project', async () => {
    const files = await run('sh', '-c', 'cd node_modules/quorate && find . -type f');

    expect(files).to.include('./bin/quorate.js').and.include('./README.md').and.include('./dist/src/client/index.d.ts');
    expect(files).to.not.match(/\/test\//);
  });

  it('runs by npx, and has the client for Python', async () => {
    expect(await run('npx', '--offline', 'quorate', 'sdk', 'python')).to.equal(await readFile(join(root, 'sdk/quorate.py'), 'utf8'));
  });

  it('runs the first five minutes of the README', async () => {
    const readme = await readFile(join(app, 'node_modules/quorate/README.md'), 'utf8');
    const first = await freePorts(6);
    const ports = ['--http-port', String(first), '--peer-port', String(first + 3)];

    await quorate('dev', 'up', '--nodes', '3', '--detach', ...ports);
    const agent = execFile(
      join(app, 'node_modules/.bin/quorate'),
      ['agent', 'run', '--id', 'reader', '--capabilities', 'text', '--exec', 'wc -w'],
      {
        cwd: app,
      },
    );
    const done = await quorate('task', 'submit', 'count', '--requires', 'text', '--payload', '"to be or not to be"', '--wait');
    agent.kill();
    await quorate('dev', 'kill', '1');
    const status = await until('another leader', async () => {
      const text = await quorate('status');
      return /node-[23] .*leader/.test(text) ? text : undefined;
    });

    expect(readme).to.include(`npx quorate task submit count --requires text --payload '"to be or not to be"' --wait`);
    expect(done).to.match(/succeeded[^]*result\s+6/);
    expect(status).to.match(/node-1 .*no answer/);
  });

  it('gives programs a client', async () => {
    const program = `
      import { createClient } from 'quorate';
      import { readFileSync } from 'node:fs';
      const { members } = JSON.parse(readFileSync('.quorate/dev/genesis.json', 'utf8'));
      const client = createClient({ endpoints: members.map(({ http }) => http) });
      await client.kv.put('greeting', 'hello');
      console.log((await client.kv.get('greeting')).value);
      client.close();`;
    await writeFile(join(app, 'program.js'), program);

    expect(await run(process.execPath, 'program.js')).to.equal('hello\n');
  });
});
