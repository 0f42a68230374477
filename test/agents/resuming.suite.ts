import { execSync, spawnSync } from 'node:child_process';
import { cpSync, existsSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';
import { expect } from 'chai';
import { type LocalNode, localNode } from '../support/api/local-node.ts';
import { run } from '../support/processes/run.ts';
import { json, post, until } from '../support/polling.ts';
import { done, permitting } from '../support/coding-tools/cases.ts';
import { type Home, homeFor } from '../support/coding-tools/home.ts';
import { type Model, shell, startModel, type Step } from '../support/coding-tools/model.ts';
import { toolNames } from '../support/coding-tools/tools.ts';
import { WorkerProcess } from '../support/coding-tools/worker-process.ts';

const first: Step = { ...shell('printf %s-%s first result'), tokens: [3000, 70] };
const endless = shell('touch started; tail -f /dev/null');
const last = [shell('touch finished'), done];

for (const tool of toolNames)
  describe(`resuming ${tool}`, () => {
    let node: LocalNode;
    let model: Model;
    let home: Home;
    let worker: WorkerProcess;
    /** The model's next answers. Without one, it keeps the tool waiting. */
    let answers: Step[];
    beforeEach(async () => {
      [node, model] = await Promise.all([localNode(), startModel(() => answers.shift() ?? new Promise(() => {}))]);
      home = homeFor(tool, model.url);
      await post(`${node.base}/v1/tasks`, { id: 't', type: 'code', payload: 'Mend the parser.' });
    });
    afterEach(async () => {
      await worker.stop();
      model.close();
      await node.stop();
    });

    function startWorker(given: readonly Step[], ...flags: string[]): void {
      answers = [...given];
      worker = new WorkerProcess(node.base, ['--id', 'a', '--preset', tool, '--grace', '0s', ...flags, '--', ...permitting[tool]], home);
    }
    const task = async (query = '') => (await json(`${node.base}/v1/tasks/t${query}`)) ?? {};
    const prompts = (): string => model.heard.at(-1)?.prompts.join('\n') ?? '';
    const results = (): string => model.heard.at(-1)?.results.join('\n') ?? '';
    const usageIsCounted = () =>
      until('its usage', async () => JSON.stringify(await task()).includes(`"tokens":${model.billed(tool).tokens}`) || undefined);

    async function interrupt(signal: NodeJS.Signals): Promise<void> {
      // OpenCode tells the cost of a step only after its commands.
      startWorker(tool === 'opencode' ? [first] : [first, endless]);
      await until('the second step', () => (tool === 'opencode' ? model.heard[1] : existsSync(join(home.cwd, 'started')) || undefined));
      await usageIsCounted();
      // Claude Code writes its session with a delay.
      await until(
        'the stored session',
        () => spawnSync('grep', ['-rq', 'first-result', join(home.root, 'home')]).status === 0 || undefined,
      );
      await worker.stop(signal);
      await until('the end of all processes', () => worker.othersIn(home.cwd).length === 0 || undefined);
    }

    async function expectSuccess(): Promise<void> {
      while (!['succeeded', 'dead'].includes(String((await task())['state']))) await pause(200);
      expect(await task(), worker.log).to.deep.include({ state: 'succeeded', spent: model.billed(tool) });
      expect(prompts().match(/Mend the parser\./g)).to.have.length(1);
    }

    for (const signal of ['SIGKILL', 'SIGTERM'] as const)
      it(`goes on after ${signal}, with the user's arguments`, async () => {
        await interrupt(signal);

        startWorker(last);

        await expectSuccess();
        expect(results()).to.contain('first-result');
        expect(existsSync(join(home.cwd, 'finished'))).to.equal(true);
      });

    it('has told its whole cost when it is cancelled, as the loser of a race is', async () => {
      startWorker([first]);
      await until('the second step', () => model.heard[1]);
      await usageIsCounted();

      await json(`${node.base}/v1/tasks/t`, { method: 'DELETE' });

      await until('its end', async () => (await task())['state'] === 'cancelled' || undefined);
      expect(await task(), worker.log).to.deep.include({ spent: model.billed(tool) });
    });

    it('begins a new session if the old one is gone', async () => {
      await interrupt('SIGKILL');
      const fresh = homeFor(tool, model.url);
      // Without its identity, the machine would count as another one, and the tool would not be asked to resume.
      const identity = 'home/.local/state/quorate';
      cpSync(join(home.root, identity), join(fresh.root, identity), { recursive: true });
      home = { ...fresh, cwd: home.cwd };

      startWorker(last);

      await expectSuccess();
      expect(prompts()).to.contain('An earlier session began this task');
      expect((await task('/output'))['text']).to.contain("can't be resumed");
    });

    it('hears of a failed check in its session', async () => {
      execSync('git init -q && git -c user.name=Test -c user.email=test@example.org commit -qm Begin --allow-empty', home);

      startWorker([first, done, ...last], '--worktree', '--check', 'ls finished');

      await expectSuccess();
      expect(prompts()).to.contain('No such file');
      expect(results()).to.contain('first-result');
    });

    it('goes on after a usage limit', async () => {
      home = homeFor(tool, model.url, 'subscription');
      startWorker([first, { refuse: 'limit' }, ...last]);
      while ((await json(`${node.base}/v1/agents/a`))?.['rest'] === undefined) await pause(200);

      await run('--endpoints', node.base, 'agent', 'wake', 'a');

      await expectSuccess();
      expect(await task()).to.include({ attempt: 1 });
      expect(results()).to.contain('first-result');
    });
  });
