import { execFile } from 'node:child_process';
import { existsSync } from 'node:fs';
import { cp, mkdir, mkdtemp, readFile, rm, symlink, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { expect } from 'chai';
import { devDirectory } from '../../../src/client/contexts/cluster-choice.ts';
import { version } from '../../../src/core/version.ts';
import { freePorts } from '../../support/processes/ports.ts';
import { followsLocksGuide } from '../locks/locks-guide.ts';

const execute = promisify(execFile);
const root = fileURLToPath(new URL('../../../..', import.meta.url));
const teamsOutput = /^check succeeded$[^]*^ship succeeded\napprove\n$/m;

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
    await run(process.env['PYTHON'] ?? 'python3', '-m', 'venv', 'venv');
    await run('venv/bin/pip', 'install', '--no-index', '--no-cache-dir', './node_modules/quorate/sdk');
  });
  after(async () => {
    await quorate('dev', 'down').catch(() => {});
    await rm(folder, { recursive: true });
  });

  it('has the parts that users need, and not those that measure the project', async () => {
    const files = await run('sh', '-c', 'cd node_modules/quorate && find . -type f');

    expect(files).to.include('./bin/quorate.js').and.include('./README.md').and.include('./dist/src/client/index.d.ts');
    expect(files).to.not.match(/\/test\/|\.cache/);
    expect(files.match(/^\.\/dist\/.*\.map$/gm)).to.deep.equal(['./dist/bundle/daemon.js.map']);
  });

  it('has every page that its messages and its files for deployment name', async () => {
    const installed = join(app, 'node_modules/quorate');
    const named = await run(
      'grep',
      '-rIohE',
      'docs/[a-z0-9/-]+\\.md',
      ...['dist', 'deploy', 'README.md'].map((part) => join(installed, part)),
    );
    // Bundled libraries name pages of their own.
    const pages = [...new Set(named.trim().split('\n'))].filter((page) => existsSync(join(root, page)));

    expect(pages).to.include.members(['docs/operations.md', 'docs/guide/votes.md']);
    expect(pages.filter((page) => !existsSync(join(installed, page)))).to.deep.equal([]);
  });

  it('runs by npx, and has the client for Python', async () => {
    expect(await run('npx', '--offline', 'quorate', 'sdk', 'python')).to.equal(await readFile(join(root, 'sdk/quorate.py'), 'utf8'));
  });

  describe('the way in', () => {
    const pageOf = (path: string): Promise<string> => readFile(join(app, 'node_modules/quorate', path), 'utf8');
    const commandsIn = (page: string): string => [...page.matchAll(/^```sh\n([^`]*)```/gm)].map(([, block = '']) => block).join('');
    let ports: string;

    /** Runs a page's commands in one shell, as a reader would, but on free ports. Returns what they print. */
    async function follow(commands: string): Promise<string> {
      const script = `trap 'kill $(jobs -p) 2>/dev/null || :' EXIT
        PATH=$PWD/node_modules/.bin:$PATH
        ${commands.replace('dev up', `$& ${ports}`)}`;
      return (await run('bash', '-ec', script)).replaceAll(/ +/g, ' ');
    }

    before(async () => {
      const first = await freePorts(8);
      ports = `--http-port ${first} --peer-port ${first + 4}`;
    });

    it('begins with the quick start of the README, each line of which prints what its comment says', async () => {
      const commands = commandsIn(/^## Quick start$[^]*?^## /m.exec(await pageOf('README.md'))?.[0] ?? '');
      const marked = commands.replaceAll(/^(.*?) +# (.*)$/gm, `echo '<<$2'; $1; echo '>>'`).replace('kill %1', 'quorate dev status; $&');

      const output = await follow(marked);

      const parts = [...output.matchAll(/^<<(.*)\n([^]*?)^>>$/gm)];
      expect(commands).to.match(/dev up[^]*task submit[^]*agent query[^]*vote open[^]*sim run[^]*dev down/);
      expect(parts).to.have.length(commands.split(' # ').length - 1);
      for (const [, comment = '', printed] of parts) expect(printed).to.include(comment);
      expect(output).to.match(/node-[234] running .*leader[^]*stopped 3 nodes/);
      expect(await readFile(join(app, 'split.svg'), 'utf8')).to.match(/^<svg /);
      expect(await readFile(join(app, devDirectory, '.gitignore'), 'utf8')).to.equal('*\n');
      expect(await run('ls', 'node_modules/quorate/dist/bundle')).to.match(/^daemon\.js\.\d+\.cache$/m);
    });

    it('goes on with docs/start.md in the same folder, which leaves no task for the agents of a guide', async () => {
      const commands = commandsIn(await pageOf('docs/start.md'));

      // The page tells its reader to wait a few seconds there.
      const output = await follow(commands.replace('quorate task list', 'quorate batch wait page; $&'));

      expect(output.match(/^page-\d count succeeded 1 (ada|bob) /gm)).to.have.length(6);
      expect(output).to.match(/gate after: waits for draft \(pending\)[^]*publish is approved, but is still blocked[^]*stopped 4 nodes/);
      await quorate('dev', 'up', '--detach', '--votes-auto-approve', 'release');
      const { items } = JSON.parse(await quorate('task', 'list', '-o', 'json')) as { items: { state: string }[] };
      expect([...new Set(items.map(({ state }) => state))]).to.have.members(['succeeded', 'cancelled']);
    });
  });

  describe('quorate-client, installed in another empty folder, with that cluster', () => {
    const inProject = (...path: string[]): string => join(folder, 'project', ...path);
    const evaluate = async (program: string): Promise<string> => {
      await writeFile(inProject('program.js'), program);
      return await run(process.execPath, inProject('program.js'));
    };

    before(async () => {
      await mkdir(inProject());
      await writeFile(inProject('package.json'), '{ "name": "project", "type": "module", "private": true }\n');
      await execute(process.execPath, ['dist/tools/build/bundle-client.js'], { cwd: root });
      const tarball = (await run('npm', 'pack', '--silent', '--pack-destination', folder, join(root, 'dist/client'))).trim();
      await run('npm', 'install', '--prefix', inProject(), '--prefer-offline', '--no-audit', '--silent', join(folder, tarball));
    });

    it('takes less than 15 MB, and has no install script and no server', async () => {
      const [kibibytes] = (await run('du', '-sk', inProject('node_modules'))).split('\t');

      expect(1024 * Number(kibibytes)).to.be.below(15e6);
      expect(await readFile(inProject('package-lock.json'), 'utf8')).to.not.include('hasInstallScript');
      expect(await readFile(inProject('node_modules/quorate-client/THIRD-PARTY-NOTICES.txt'), 'utf8'))
        .to.match(/^msgpackr \d/m)
        .and.not.match(/^(fastify|libp2p|level|msgpackr-extract) \d/m);
    });

    for (const entry of ['', '/verify', '/linearizability'])
      it(`has the exports of quorate${entry}`, async () => {
        const names = Object.keys((await import(`quorate${entry}`)) as object);

        expect(await evaluate(`console.log(Object.keys(await import('quorate-client${entry}')).join())`)).to.equal(`${names.join()}\n`);
      });

    it('runs the client and the worker of the README', async () => {
      const [, example = ''] = /```js\n([^]*?)^```/m.exec(await readFile(join(root, 'README.md'), 'utf8')) ?? [];

      expect(await evaluate(example.replace("'quorate'", "'quorate-client'"))).to.match(teamsOutput);
    });

    it('runs the example of its own README', async () => {
      const [, example = ''] = /```js\n([^]*?)^```/m.exec(await readFile(inProject('node_modules/quorate-client/README.md'), 'utf8')) ?? [];

      expect(await evaluate(example)).to.equal('HELLO\n');
    });

    it('runs the lock of docs/guide/locks.md', async () => {
      const [, example = ''] = /```js\n([^]*?)^```/m.exec(await readFile(join(root, 'docs/guide/locks.md'), 'utf8')) ?? [];

      expect(await evaluate(example.replace("'quorate'", "'quorate-client'"))).to.equal('1\n');
      await quorate('kv', 'delete', 'count');
    });

    it('has complete types', async () => {
      const program = `
          import { createClient, type TaskRecord } from 'quorate-client';
          export * as verify from 'quorate-client/verify';
          export * as linearizability from 'quorate-client/linearizability';
          export const task: TaskRecord = await createClient().tasks.result('id');
          // @ts-expect-error
          await createClient().kv.put('key', 1);`;
      await writeFile(inProject('typed.ts'), program);
      const tsc = [join(root, 'node_modules/typescript/bin/tsc'), '--noEmit', '--strict', '--module', 'nodenext', 'typed.ts'];

      const { stdout } = await execute(process.execPath, tsc, { cwd: inProject() }).catch((error: unknown) => error as { stdout: string });

      expect(stdout).to.equal('');
    });
  });

  describe('docs/guide/locks.md, with that cluster', () => followsLocksGuide(() => app));

  describe('with that cluster running', () => {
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

    for (const [page, output] of [
      ['README.md', teamsOutput],
      ['docs/guide/workers.md', /^HELLO\n$/],
    ] as const) {
      it(`runs the worker of ${page}`, async () => {
        const [, example = ''] = /```js\n([^]*?)^```/m.exec(await readFile(join(app, 'node_modules/quorate', page), 'utf8')) ?? [];
        await writeFile(join(app, 'worker.js'), example);

        expect(await run(process.execPath, 'worker.js')).to.match(output);
      });
    }

    it('gives pip a package that runs a worker, and whose types mypy knows', async () => {
      const program = [
        'import threading, quorate',
        'worker, client = quorate.Worker(), quorate.Client()',
        'worker.on("double")(lambda task, ctx: 2 * task.payload)',
        'threading.Thread(target=worker.run, daemon=True).start()',
        'print(client.wait(client.submit("double", 21).id).result, quorate.__version__)',
      ];

      expect(await run('venv/bin/python', '-c', program.join('\n'))).to.equal(`42 ${version}\n`);
      expect(await run('mypy', '--strict', '--python-executable', 'venv/bin/python', '-c', program.join('\n'))).to.match(/^Success/);
    });

    it('stops the cluster also by another name of its directory', async () => {
      await symlink(app, join(folder, 'link'));

      expect(await quorate('dev', 'down', '--dir', join(folder, 'link', devDirectory))).to.include('stopped 4 nodes');
    });
  });

  describe('quorate/testing', () => {
    /** Runs a program of this project's dependencies in the app, and returns its exit code and output. */
    const outcomeOf = (seeds: number, ...args: string[]): Promise<{ readonly code?: number; readonly stdout: string }> =>
      execute(process.execPath, args, { cwd: app, env: { ...process.env, NO_COLOR: '1', QUORATE_SEEDS: String(seeds) } }).catch(
        (error: unknown) => error as { readonly code: number; readonly stdout: string },
      );
    const tool = (path: string): string => join(root, 'node_modules', path);
    const passes = async (...args: string[]): Promise<string> => {
      const { code, stdout } = await outcomeOf(1, ...args);
      expect(code, stdout).to.equal(undefined);
      return stdout;
    };

    before(async () => {
      // These tests need no daemons.
      await quorate('dev', 'down');
      await cp(join(root, 'examples/testing'), app, { recursive: true });
      for (const name of ['chai', 'vitest']) await symlink(tool(name), join(app, 'node_modules', name));
    });

    it('runs the example for mocha', async () => {
      expect(await passes(tool('mocha/bin/mocha.js'), 'mocha.test.js')).to.include('1 passing');
    });

    it('runs the example for node:test', async () => {
      expect(await passes('--test', '--test-reporter=tap', 'node.test.js')).to.include('# pass 1');
    });

    it('runs the example for vitest, and the first one of its page fails as it says', async () => {
      const [, example = ''] = /```ts\n([^`]*)```/.exec(await readFile(join(root, 'docs/guide/testing.md'), 'utf8')) ?? [];
      await writeFile(join(app, 'page.test.ts'), example);
      const flags = ['--globals', '--no-isolate', '--maxWorkers=1', '--testTimeout=120000', '--reporter=tap-flat'];

      const { code, stdout } = await outcomeOf(2, tool('vitest/vitest.mjs'), 'run', ...flags, 'page.test', 'vitest.test');

      const [, picture = ''] = /Picture: +(\S+\.svg)/.exec(stdout) ?? [];
      expect(code).to.equal(1);
      expect(stdout)
        .to.match(/^ok \d - vitest\.test\.js/m)
        .and.match(/^not ok \d - page\.test\.ts/m);
      expect(stdout).to.match(/seed (\d) fails: expected 2 to be 1[^]*QUORATE_SEED=\1 [^]*faults: \['after order-1 [^']*'\]/);
      expect(await readFile(picture, 'utf8')).to.match(/^<svg[^]*worker-1[^]*order-1 returned/);
    }).timeout(180_000);

    it('has complete types', async () => {
      const program = `
        import { simulate, SimulationFailure, type Simulation } from 'quorate/testing';
        const { calls } = await simulate({ faults: 'none' }, async ({ client, worker, run, until, real }: Simulation) => {
          worker({ concurrency: 2 }).onTask('charge', async ({ id }, { fence }) => id.length + fence);
          const { value } = await until(() => client.kv.get('key'), '1 min');
          (await real(async () => value)).toUpperCase();
          // @ts-expect-error
          await run('3 weeks');
          // @ts-expect-error
          await client.tasks.submit({});
        });
        console.log(calls.toFixed(), SimulationFailure.prototype.seed.toFixed());`;
      await writeFile(join(app, 'typed.ts'), program);
      const flags = [
        '--noEmit',
        '--strict',
        '--module',
        'nodenext',
        '--target',
        'es2023',
        '--types',
        'node',
        '--typeRoots',
        tool('@types'),
      ];

      expect(await passes(tool('typescript/bin/tsc'), ...flags, 'typed.ts')).to.equal('');
    });
  });
});

describe('end to end: a global install from git', () => {
  it('has the build tools, and leaves the package with its dependencies', async () => {
    const folder = await mkdtemp(join(tmpdir(), 'quorate-e2e-'));
    const cwd = join(folder, 'repository');
    // The real `prepare` in a small package, because an install of the whole project takes minutes.
    const { name, bin, scripts, config, bundleDependencies, dependencies, devDependencies } = JSON.parse(
      await readFile(join(root, 'package.json'), 'utf8'),
    );
    const manifest = {
      name,
      version,
      bin,
      scripts,
      config,
      bundleDependencies,
      dependencies: { 'eventsource-parser': dependencies['eventsource-parser'], ws: dependencies.ws },
      devDependencies: { anser: devDependencies.anser, chai: devDependencies.chai },
    };
    const program = `#!/usr/bin/env node\nconsole.log(require("ws").name)`;
    try {
      for (const file of ['tools/build/prepare.sh', 'package-lock.json', '.npmrc']) await cp(join(root, file), join(cwd, file));
      await writeFile(join(cwd, 'package.json'), JSON.stringify(manifest));
      await writeFile(
        join(cwd, 'tools/build/build.sh'),
        `test -d node_modules/anser && ! test -d node_modules/chai && mkdir -p bin && echo '${program}' >bin/quorate.js`,
      );
      const script = `npm install --package-lock-only --ignore-scripts --prefer-offline
        git init -q && git add . && git -c user.name=test -c user.email=test@example.org commit -qm package
        npm install --global --allow-git=root --prefer-offline --prefix "$1" "git+file://$PWD"`;

      await execute('sh', ['-ec', script, 'sh', folder], { cwd });

      expect((await execute(join(folder, 'bin/quorate'))).stdout).to.equal('WebSocket\n');
    } finally {
      await rm(folder, { recursive: true });
    }
  }).timeout(300_000);
});
