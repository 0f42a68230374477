import { type ChildProcessWithoutNullStreams, spawn } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { fileURLToPath } from 'node:url';
import { expect } from 'chai';
import { ScriptedModel } from '../../support/executor/scripted-model.ts';
import { until } from '../../support/polling.ts';
import { executable } from '../../support/processes/executable.ts';
import { OwnMachine } from '../../support/processes/own-machine.ts';

const inCheckout = (path: string): string => fileURLToPath(new URL(`../../../../${path}`, import.meta.url));

/** Without compilers, whose code and notes grow with the number of calls. */
const probed = [
  process.execPath,
  ...'--expose-gc --no-opt --no-maglev --no-sparkplug --no-flush-bytecode --no-lazy-feedback-allocation'.split(' '),
  `--import=${import.meta.resolve('./leaks/probe.js')}`,
];

/** Room for caches that are bounded, and for code that first runs late. A leak of 1 kB in each of 300 rounds exceeds it. */
const slackBytes = 250_000;

(process.platform === 'linux' ? describe : describe.skip)(
  'end to end: processes that run for long keep nothing of ended work',
  function () {
    this.timeout(300_000);
    let machine: OwnMachine;
    let child: ChildProcessWithoutNullStreams;
    let lines: AsyncIterator<string>;
    let log = '';

    before(async () => {
      machine = new OwnMachine();
      await machine.up();
      await machine.must('git init -q shop; git -C shop -c user.name=t -c user.email=t@example.org commit -q --allow-empty -m base');
      await machine.must(`quorate sdk python > quorate.py`);
    });
    afterEach(async () => {
      if (child.kill() && child.exitCode === null) await once(child, 'exit');
    });
    after(() => machine.end());

    function start(...[program = '', ...args]: readonly string[]): void {
      const env = { ...machine.env, PROBES: machine.folder, PYTHONPATH: machine.home };
      child = spawn(program, args, { cwd: join(machine.home, 'shop'), env });
      lines = createInterface({ input: child.stdout })[Symbol.asyncIterator]();
      log = '';
      child.stderr.on('data', (text) => (log = `${log}${text}`.slice(-2000)));
    }

    async function nextLine(): Promise<string> {
      const line = await lines.next();
      return line.done === true ? expect.fail(`the process has ended: ${log}`) : line.value;
    }

    async function measure(): Promise<{ bytes: number; descriptors: number }> {
      const file = join(machine.folder, String(child.pid));
      rmSync(file, { force: true });
      child.kill('SIGURG');
      await until('the probe', () => existsSync(file) || undefined);
      return JSON.parse(readFileSync(file, 'utf8'));
    }

    /** Does the work `warmUps` times, and then measures what ten times `count` more leave behind. */
    async function expectFlat(count: number, work: (count: number) => Promise<unknown>, warmUps = count): Promise<void> {
      await work(warmUps);
      const warm = await measure();
      await work(10 * count);
      const later = await measure();

      expect(later.bytes - warm.bytes, 'bytes').to.be.below(slackBytes);
      // The pools of connections have any number of idle ones, up to a few.
      expect(later.descriptors - warm.descriptors, 'descriptors').to.be.below(5);
    }

    let round = 0;
    const inRounds = (step: (round: number) => Promise<unknown>) => async (count: number) => {
      for (let done = 0; done < count; done++) await step(++round);
    };

    describe('a worker', () => {
      async function expectFlatWorker(count: number, flags: readonly string[], submission = '', warmUps = count): Promise<void> {
        start(...probed, executable, 'agent', 'run', '--id', `worker-${++round}`, '--concurrency', '2', ...flags);
        await until('the worker', () => log.includes('registered') || undefined);

        const submit = async (tasks: number): Promise<void> => {
          writeFileSync(join(machine.home, 'list.jsonl'), Array.from({ length: tasks }, () => `"Task ${++round}"\n`).join(''));
          await machine.must(`quorate task submit work --from list.jsonl ${submission} --wait > /dev/null`);
        };
        await expectFlat(count, submit, warmUps);
        const isKept = (name: string): boolean => name.startsWith('quorate-user-');
        await until('the removal of the temporary files', () => readdirSync(join(machine.folder, 'tmp')).every(isKept) || undefined);
      }

      /** A `claude` that prints what the real one has printed. */
      function installTool(): void {
        const [{ stdout }] = JSON.parse(readFileSync(inCheckout('test/fixtures/agents/claude/ok.json'), 'utf8'));
        writeFileSync(join(machine.folder, 'answer'), stdout);
        writeFileSync(join(machine.folder, 'bin/claude'), `#!/bin/sh\ncat > prompt; cat ${machine.folder}/answer`, { mode: 0o755 });
      }

      it('of a command', () => expectFlatWorker(30, ['--exec', 'cat']));

      it('of a command, with a worktree @soak', () => expectFlatWorker(10, ['--worktree', '--exec', 'cat > file', '--check', 'true']));

      it('of a coding tool @soak', () => {
        installTool();
        return expectFlatWorker(30, ['--preset', 'claude']);
      });

      it('of a coding tool, with a worktree @soak', () => {
        installTool();
        return expectFlatWorker(10, ['--preset', 'claude', '--worktree']);
      });

      it('of a model @soak', async () => {
        const model = new ScriptedModel(() => ({ content: '{"score":1}' }));
        const flags = ['--model', 'm', '--base-url', await model.start()];
        // This worker grows by 200 kB in its first 500 tasks, and no more after them.
        await expectFlatWorker(50, flags, '--fields score:int', 500).finally(() => model.stop());
      });
    });

    for (const [language, program, count] of [
      ['TypeScript', [...probed, fileURLToPath(import.meta.resolve('./leaks/library.js'))], 30],
      ['Python @soak', [process.env['PYTHON'] ?? 'python3', '-S', '-B', inCheckout('test/end-to-end/workers/leaks/library.py')], 30],
    ] as const)
      for (const work of ['worker', 'lock', 'watch'])
        it(`a ${work} in ${language}`, async () => {
          start(...program, work);

          await expectFlat(
            count,
            inRounds((number) => {
              child.stdin.write(`${number}\n`);
              return nextLine();
            }),
          );
        });

    it('the bridge of MCP', async () => {
      start(...probed, executable, 'mcp');
      async function call(id: number, method: string, params: object): Promise<void> {
        child.stdin.write(`${JSON.stringify({ jsonrpc: '2.0', id, method, params })}\n`);
        const answer = JSON.parse(await nextLine());
        expect(answer.result?.isError ?? answer.error, JSON.stringify(answer)).not.to.be.ok;
      }
      await call(0, 'initialize', { protocolVersion: '2025-06-18', capabilities: {}, clientInfo: { name: 'test', version: '1' } });

      await expectFlat(
        30,
        inRounds((id) => call(id, 'tools/call', { name: 'write_note', arguments: { key: 'note', text: `${id}` } })),
      );
    });

    it('the dashboard on loopback', async () => {
      start(...probed, executable, 'ui', '--no-open');
      const url = await nextLine();
      const headers = { authorization: `Bearer ${/token=([\w-]+)/.exec(url)?.[1]}` };

      await expectFlat(
        20,
        inRounds(async () => {
          expect(await (await fetch(new URL('/v1/status', url), { headers })).json()).to.have.property('leader');
          await (await fetch(new URL('/v1/events', url), { headers })).body?.cancel();
        }),
      );
    });

    it('the keeper', async () => {
      start(...probed, '--import', import.meta.resolve('./leaks/quick-timers.js'), executable, 'service', 'keep');

      await expectFlat(100, inRounds(nextLine));
    });
  },
);
