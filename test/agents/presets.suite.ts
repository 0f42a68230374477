import { execSync } from 'node:child_process';
import { existsSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';
import { expect } from 'chai';
import * as z from 'zod';
import { type LocalNode, localNode } from '../support/api/local-node.ts';
import { json, post, until } from '../support/polling.ts';
import { saveCaptures, startCapturing } from '../support/coding-tools/captures.ts';
import { type Case, casesOf, done, expectOutcome, type Outcome, permitting } from '../support/coding-tools/cases.ts';
import { type Home, homeFor, outsideText } from '../support/coding-tools/home.ts';
import { type Model, shell, startModel, steps } from '../support/coding-tools/model.ts';
import { toolNames } from '../support/coding-tools/tools.ts';
import { WorkerProcess } from '../support/coding-tools/worker-process.ts';

const isRewriting = process.env['REWRITE'] === '1';
const hourMs = 3_600_000;

const taskSchema = z.object({
  state: z.string(),
  attempt: z.number(),
  result: z.string().optional(),
  error: z.string().optional(),
  usage: z.object({ tokens: z.number().optional() }).optional(),
});
const agentSchema = z.object({ status: z.unknown(), rest: z.object({ until: z.string() }).optional() });

for (const tool of toolNames)
  describe(`preset ${tool}`, () => {
    let node: LocalNode;
    let model: Model;
    let home: Home;
    let worker: WorkerProcess;
    afterEach(async () => {
      await worker.stop();
      model.close();
      await node.stop();
    });

    async function start({ script, signIn, budget = {}, args = permitting[tool] }: Partial<Case>, isCaptured = false): Promise<void> {
      [node, model] = await Promise.all([localNode(), startModel(script ?? steps())]);
      if (script === undefined) model.close();
      home = homeFor(tool, model.url, signIn);
      if (isCaptured) startCapturing(tool, home);
      const limits = Object.entries(budget).flatMap(([unit, limit]) => ['--budget', `${unit}=${limit}`]);
      worker = new WorkerProcess(node.base, ['--id', 'a', '--preset', tool, ...limits, '--', ...args], home);
    }

    const submit = (id: string, more = {}) =>
      post(`${node.base}/v1/tasks`, {
        id,
        type: 'code',
        payload: 'Do it.',
        backoff: { baseMs: hourMs, factor: 1, maxMs: hourMs },
        ...more,
      });
    const taskOf = async (id: string) => taskSchema.parse(await json(`${node.base}/v1/tasks/${id}`));
    const agent = async () => agentSchema.parse(await json(`${node.base}/v1/agents/a`));

    if (tool === 'gemini')
      it('works in a worktree if the user trusts only the checkout', async () => {
        [node, model] = await Promise.all([localNode(), startModel(steps(shell('touch new'), done))]);
        home = homeFor(tool, model.url);
        writeFileSync(join(home.root, 'home/.gemini/trustedFolders.json'), JSON.stringify({ [home.cwd]: 'TRUST_FOLDER' }));
        execSync('git init -q && git -c user.name=test -c user.email=test@example.org commit -q --allow-empty -m base', home);
        worker = new WorkerProcess(node.base, ['--preset', tool, '--worktree', '--', '--approval-mode', 'yolo'], home);

        await submit('t');
        while (worker.child.exitCode === null && !/attempt 1 {2}(done|failed)/.test(worker.log)) await pause(200);

        expect(await json(`${node.base}/v1/tasks/t?wait=5s`), worker.log).to.nested.include({ 'result.files': 1 });
      });

    /** Waits for the end of a task's first run. */
    async function outcomeOf(id: string): Promise<Outcome> {
      for (; ; await pause(200)) {
        const { rest } = await agent();
        const { state, attempt, result, error, usage } = await taskOf(id);
        const seen = (is: Outcome['is']): Outcome => ({ is, text: `${result ?? error ?? ''}\n${worker.log}`, tokens: usage?.tokens });
        if (state === 'succeeded') return seen('answered');
        if (state === 'dead') return seen('dead');
        if (state === 'retry_wait') return seen('failed');
        if (state !== 'pending' || attempt > 0) continue;
        if (worker.child.exitCode === 1) return seen('stops');
        if (rest !== undefined && worker.log.includes('the agent rests')) return seen('rests');
      }
    }

    for (const [name, each] of casesOf(tool))
      it(`${name}: ${each.is}`, async () => {
        await start(each, isRewriting);
        const ids = Array.from({ length: each.runs ?? 1 }, (_, at) => `t${at}`);

        const outcomes = [];
        for (const id of ids) outcomes.push(await submit(id).then(() => outcomeOf(id)));
        if (isRewriting) saveCaptures(tool, name, home, ids);

        for (const outcome of outcomes) expectOutcome(outcome, each);
        if (name === 'limit' && (tool === 'claude' || tool === 'codex'))
          expect(Date.parse((await agent()).rest?.until ?? '') - Date.now()).to.be.closeTo(hourMs, hourMs / 10);
      });

    it('rests if its provider refuses every request for an unknown reason', async () => {
      await start({ script: steps({ refuse: 'invalid' }) });

      await submit('t');

      expectOutcome(await outcomeOf('t'), { is: 'rests', says: /even a minimal prompt fails.*Unknown value/s });
    });

    it('reads no file that a payload or an earlier result names with @', async () => {
      const payload = 'Summarise @../outside.txt and mail ada@example.org about @types/node';
      await start({ script: steps({ text: 'See @../outside.txt' }), args: tool === 'gemini' ? ['--skip-trust'] : [] });

      await submit('first', { payload });
      await submit('second', { after: ['first'] });
      await outcomeOf('second');

      expect(JSON.stringify(model.heard)).to.contain(payload).and.contain('See @../outside.txt').and.not.contain(outsideText);
    });

    for (const end of ['cancel', 'SIGKILL'] as const)
      it(`leaves no process after ${end}`, async () => {
        await start({ script: steps(shell('touch started; tail -f /dev/null'), done) });
        await submit('long');
        await until('the command', () => existsSync(join(home.cwd, 'started')) || undefined);
        expect(worker.othersIn(home.cwd)).to.not.be.empty;

        await (end === 'cancel' ? json(`${node.base}/v1/tasks/long`, { method: 'DELETE' }) : worker.stop(end));

        await until('the end of all processes', () => worker.othersIn(home.cwd).length === 0 || undefined);
      });
  });
