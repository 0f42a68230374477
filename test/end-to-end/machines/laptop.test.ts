import { type ChildProcess, execFile, execFileSync, spawn } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';
import { promisify } from 'node:util';
import { expect } from 'chai';
import { minPauseMs } from '../../../src/core/awake-timer.ts';
import { factsOf } from '../../../src/process/process-list.ts';
import { until } from '../../support/polling.ts';
import { executable } from '../../support/processes/executable.ts';
import { freePorts } from '../../support/processes/ports.ts';

const execute = promisify(execFile);

/** The arguments of `unshare` that run Node.js without `/proc`, with this host name and at most 3,000 open files. */
const hidden = (host: string, ...args: readonly string[]): string[] => [
  ...(process.getuid?.() === 0 ? [] : ['--map-root-user']),
  '--mount',
  '--uts',
  'sh',
  '-ec',
  // Without `/proc`, the loader must be told where a program is that has libraries beside it.
  `hostname ${host}; mount -t tmpfs none /proc; ulimit -n 3000; LD_ORIGIN_PATH='${dirname(process.execPath)}' exec "$@"`,
  'sh',
  process.execPath,
  ...args,
];

(process.platform === 'linux' ? describe : describe.skip)(
  'end to end: a machine without /proc that sleeps and changes its name',
  function () {
    this.timeout(120_000);
    let home: string;
    let place: { readonly cwd: string; readonly env: NodeJS.ProcessEnv };
    let port: number;
    const children: ChildProcess[] = [];

    const quorate = async (line: string): Promise<string> =>
      (await execute('unshare', hidden('home', executable, ...line.split(' ')), place)).stdout;
    const evaluate = async (file: string, code: string, options = place): Promise<string> => {
      const script = `import('${import.meta.resolve(`../../../src/${file}`)}').then(${code}).then(console.log)`;
      return (await execute('unshare', hidden('home', '--eval', script), options)).stdout.trim();
    };

    async function startWorker(host: string, ...flags: readonly string[]) {
      const child = spawn('unshare', hidden(host, executable, 'agent', 'run', '--worktree', ...flags), place);
      children.push(child);
      let log = '';
      child.stderr.on('data', (text) => (log += String(text)));
      return { child, id: await until('the worker', () => /agent (\S+) registered/.exec(log)?.[1]) };
    }

    before(async () => {
      home = mkdtempSync(join(tmpdir(), 'quorate-laptop-'));
      place = { cwd: join(home, 'shop'), env: { HOME: home, PATH: `${home}:${process.env['PATH']}` } };
      mkdirSync(place.cwd);
      // The `ps` of a Mac needs no `/proc`, so that of Linux gets it back.
      writeFileSync(join(home, 'ps'), `#!/bin/sh\nexec unshare --mount sh -c 'umount /proc && exec /bin/ps "$@"' sh "$@"`, { mode: 0o755 });
      writeFileSync(join(home, 'caffeinate'), '#!/bin/sh\ntouch ~/awake; cat; rm ~/awake', { mode: 0o755 });
      execFileSync(
        'sh',
        ['-c', 'git init -q && git -c user.name=test -c user.email=test@example.org commit -q --allow-empty -m base'],
        place,
      );
      port = await freePorts(2);
      await quorate(`dev up --nodes 1 --detach --http-port ${port} --peer-port ${port + 1}`);
    });
    after(async () => {
      for (const child of children) child.kill('SIGKILL');
      await quorate('dev down');
      rmSync(home, { recursive: true });
    });

    it('knows its limit of open files, and serves its metrics', async () => {
      expect(await evaluate('api/port/open-files.js', '(module) => module.openFilesLimit()')).to.equal('3000');
      expect(await (await fetch(`http://127.0.0.1:${port}/metrics`)).text()).to.match(/^process_resident_memory_bytes [1-9]/m);
    });

    it("can't tell who connects, so it asks for a token, which commands and programs find", async () => {
      const base = `http://127.0.0.1:${port}`;
      const read = `async ({ createClient }) => { const client = createClient(); const { value } = await client.kv.get('mine'); client.close(); return value }`;

      await quorate('kv put mine private');

      expect(await evaluate('quorate.js', read)).to.equal('private');
      expect((await fetch(`${base}/v1/kv/mine`)).status).to.equal(401);
      expect((await fetch(`${base}/v1/votes/any/ballots`, { method: 'POST', body: '{}' })).status).to.equal(401);
    });

    it('leaves a worktree to its living holder, also if `ps` fails', async () => {
      const takeTwice = `async ({ WorktreeLock }) => {
      const take = (task) => new WorktreeLock('../locks', { task, fence: 1 }).take();
      return [await take('a'), await take('b')].join();
    }`;

      for (const env of [place.env, process.env])
        expect(await evaluate('coding/git/worktree-lock.js', takeTwice, { ...place, env })).to.equal('true,false');
    });

    it("repeats a check that fails across a pause, and keeps its worker's id in another network", async () => {
      // Only the first check of the change fails, as a test does whose own timer has run on.
      const check = 'test ! -e new || test -e ~/woke || { touch ~/checking; until test -e ~/woke; do sleep 0.1; done; false; }';
      const flags = ['--exec', 'touch new; echo turn >>~/turns', '--check', check];
      const { child, id } = await startWorker('home', ...flags);
      await quorate('task submit fix --id fix --max-attempts 1');
      await until('the check', () => (existsSync(join(home, 'checking')) && existsSync(join(home, 'awake'))) || undefined);

      const node = Number(/"pid": (\d+)/.exec(readFileSync(join(place.cwd, '.quorate/dev/dev.json'), 'utf8'))?.[1]);
      process.kill(node, 'SIGSTOP');
      child.kill('SIGSTOP');
      // Clearly longer than the shortest pause, because a process on a busy machine stops late.
      const [status] = await Promise.all([quorate('dev status'), pause(2 * minPauseMs)]);
      writeFileSync(join(home, 'woke'), '');
      child.kill('SIGCONT');
      process.kill(node, 'SIGCONT');

      expect(status).to.contain('paused');
      expect(await quorate('task wait fix').catch(async () => expect.fail(await quorate('task get fix')))).to.contain(
        'succeeded  attempt 1',
      );
      expect(readFileSync(join(home, 'turns'), 'utf8')).to.equal('turn\n');
      child.kill('SIGKILL');
      await until('the end of the inhibitor', () => !existsSync(join(home, 'awake')) || undefined);
      expect((await startWorker('office', ...flags)).id)
        .to.equal(id)
        .and.contain('home');
    });

    it("spares a stranger that has a node's pid, as after a reboot", async () => {
      const stranger = spawn('sleep', ['600']);
      children.push(stranger);
      await once(stranger, 'spawn');
      await quorate('dev kill 1');
      const record = join(place.cwd, '.quorate/dev/dev.json');
      writeFileSync(record, readFileSync(record, 'utf8').replace(/"pid": \d+/, `"pid": ${stranger.pid}`));

      expect(await quorate('dev down')).to.contain('no node was running');
      expect(factsOf(Number(stranger.pid))).to.include({ commandLine: 'sleep 600 ' });
    });
  },
);
