import { existsSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect } from 'chai';
import { promptOf } from '../../src/executor/drivers/prompt.ts';
import { minimalPrompt } from '../../src/executor/drivers/trouble.ts';
import { capturesOf, upTo } from '../support/coding-tools/captures.ts';
import { type ToolName, toolNames } from '../support/coding-tools/tools.ts';
import { run, runWith } from '../support/processes/run.ts';
import { json, post, until } from '../support/polling.ts';
import { type LocalNode, localNode } from '../support/api/local-node.ts';

const success = (name: ToolName): string => capturesOf(name, 'ok')[0].stdout;

const argsOf: Readonly<Record<ToolName, string>> = {
  claude: '-p --output-format stream-json --verbose --input-format stream-json --include-partial-messages --model small',
  codex: 'exec --json --skip-git-repo-check --model small -',
  gemini: '--output-format stream-json --model small',
  opencode: 'run --format json --print-logs --log-level ERROR --model small',
};

/** Keeps its arguments and its stdin. It answers a minimal prompt, or runs the script named after the task's type. */
const standIn = `#!/bin/sh
cd "$(dirname "$0")"
echo "$*" > "$QUORATE_TASK_ID.args"
cat > "$QUORATE_TASK_ID.prompt"
grep -qF '${minimalPrompt}' "$QUORATE_TASK_ID.prompt" && exec cat "$(basename "$0").ok"
. "./$QUORATE_TASK_TYPE"
`;

describe('agent run --preset', () => {
  let node: LocalNode;
  let folder: string;
  let at: readonly string[];
  let stopWorker = (): Promise<unknown> => Promise.resolve();
  let worker: ReturnType<typeof run>;
  let log = '';
  before(async () => {
    node = await localNode();
    at = ['--endpoints', node.base];
    folder = mkdtempSync(join(tmpdir(), 'quorate-presets-'));
    for (const name of toolNames) writeFileSync(join(folder, name), standIn, { mode: 0o755 });
    for (const name of toolNames) writeFileSync(join(folder, `${name}.ok`), success(name));
  });
  afterEach(() => stopWorker());
  after(async () => {
    await node.stop();
    rmSync(folder, { recursive: true });
  });

  function startWorker(...flags: string[]): void {
    const stop = new AbortController();
    log = '';
    const parts = { interrupt: stop.signal, env: { PATH: `${folder}:${process.env['PATH']}` }, err: (text: string) => void (log += text) };
    worker = runWith(parts, ...at, 'agent', 'run', '--capabilities', 'code', ...flags);
    stopWorker = () => {
      stop.abort();
      return worker;
    };
  }

  /** Submits a task for which the stand-in prints this, with `rest` as the end of its script. */
  async function submit(id: string, output: string, { rest = '', ...task }: Readonly<Record<string, unknown>> = {}): Promise<void> {
    writeFileSync(join(folder, `${id}.out`), output);
    writeFileSync(join(folder, id), `cat ${id}.out${String(rest)}\n`);
    await post(`${node.base}/v1/tasks`, { id, type: id, payload: 'Fix it.', maxAttempts: 1, ...task });
  }
  async function submitCaptured(id: string, name: ToolName, title: string): Promise<void> {
    const [{ exit, stdout, stderr }] = capturesOf(name, title);
    writeFileSync(join(folder, `${id}.err`), stderr);
    await submit(id, stdout, { rest: `; cat ${id}.err >&2; exit ${exit}` });
  }
  const ended = async (id: string) => (await json(`${node.base}/v1/tasks/${id}?wait=9s`)) ?? {};
  const kept = (name: string): string => readFileSync(join(folder, name), 'utf8');

  for (const name of toolNames) {
    it(`${name}: the payload is the prompt and no argument, the answer is the result, and usage and errors are read`, async () => {
      const payload = `--dangerously-skip-permissions $(touch ${folder}/ran) "; exit 3`;
      startWorker('--preset', name, '--', '--model', 'small');

      await submit(`${name}-1`, success(name), { payload });
      await submitCaptured(`${name}-2`, name, 'invalid');
      await submit(`${name}-3`, 'Please sign in.\n');

      expect(await ended(`${name}-1`), log).to.nested.include({ result: 'All done.', 'usage.tokens': 2200 });
      expect(kept(`${name}-1.args`)).to.equal(`${argsOf[name]}\n`);
      const content = `Task: ${payload}`;
      const composed = JSON.stringify({ type: 'user', client_composed: true, message: { role: 'user', content } });
      expect(kept(`${name}-1.prompt`)).to.equal(name === 'claude' ? `${composed}\n` : content);
      expect(existsSync(join(folder, 'ran'))).to.equal(false);
      expect((await json(`${node.base}/v1/tasks/${name}-1/output`))?.['text']).to.match(/All done\.\n$/);
      expect((await ended(`${name}-2`))['error']).to.match(new RegExp(`^${name}: .*Unknown value`));
      expect((await ended(`${name}-3`))['error']).to.equal(`${name}: it printed no answer in its JSON format`);
    });

    it(`${name}: without a sign-in, gives the task back and stops`, async () => {
      startWorker('--preset', name);

      await submitCaptured(`${name}-out`, name, 'signed-out');

      expect(await worker).to.include({ code: 1 });
      expect(log).to.contain(`the worker stops: ${name}: `);
      expect(await json(`${node.base}/v1/tasks/${name}-out`)).to.include({ state: 'pending', attempt: 0 });
      await run(...at, 'task', 'cancel', `${name}-out`);
    });
  }

  for (const [name, spent] of [
    ['claude', 'spent 0.024 of 0.03 usd'],
    ['codex', 'spent 0.022 of 0.03 usd'],
  ] as const)
    it(`${name}: starts nothing once the budget of the queue is used up; an unknown cost counts as the reserve`, async () => {
      await run(...at, 'queue', 'set', name, '--budget', 'usd=0.03', '--reserve', 'usd=0.011');
      for (const n of [1, 2, 3]) await submit(`${name}-paid-${n}`, success(name), { queue: name });

      startWorker('--preset', name);
      await ended(`${name}-paid-2`);

      expect(JSON.stringify((await json(`${node.base}/v1/tasks/${name}-paid-3`))?.['waitsFor'])).to.contain(spent);
      expect(existsSync(join(folder, `${name}-paid-3.args`))).to.equal(false);
    });

  it('stops a run that has used its --budget, and does not try again', async () => {
    startWorker('--preset', 'opencode', '--budget', 'usd=0.005');

    await submit('runaway', upTo(capturesOf('opencode', 'wordy')[0].stdout, 'step_finish'), { rest: '; sleep 1000', maxAttempts: 3 });
    await submit('just-done', success('opencode'));

    expect(await ended('runaway')).to.deep.include({ state: 'dead', attempt: 1, usage: { usd: 0.303, tokens: 21_000 } });
    expect((await ended('runaway'))['error']).to.contain('has used 0.303 usd; the limit of one attempt is 0.005');
    expect(await ended('just-done')).to.include({ state: 'succeeded' });
  });

  it('tells Claude Code its --budget, and reports what a cancelled run has used', async () => {
    startWorker('--preset', 'claude', '--budget', 'usd=2');
    await submit('cancelled', upTo(success('claude'), 'message_delta'), { rest: '; sleep 1000', leaseMs: 3000 });
    await until(
      'its output',
      async () => (await json(`${node.base}/v1/tasks/cancelled/output`))?.['text'] === 'Let me see.\n> Bash\n' || undefined,
    );

    await run(...at, 'task', 'cancel', 'cancelled');

    expect(await ended('cancelled')).to.deep.include({ state: 'cancelled', usage: { tokens: 1100 } });
    expect(kept('cancelled.args')).to.contain('--max-budget-usd 2');
  });

  it('counts a message once, also if the blocks of several subagents interleave', async () => {
    startWorker('--preset', 'claude');

    const blocks = success('claude').match(/^\{"type":"assistant".*\n/gm) ?? [];
    await submit('subagents', [...blocks, ...blocks].join(''));

    expect(await ended('subagents')).to.deep.include({ usage: { tokens: 2002 } });
  });

  it('does not take a run that --budget has stopped for a success, also if the tool exits with 0', async () => {
    const output = upTo(success('opencode'), 'step_finish');
    writeFileSync(join(folder, 'polite.steps'), output);
    startWorker('--preset', 'opencode', '--budget', 'usd=0.001');

    await submit('polite', '', { rest: "; trap 'exit 0' TERM; cat polite.steps; sleep 1000 & wait" });

    expect((await ended('polite'))['error']).to.contain('has used 0.0045 usd');
  });

  it('resumes the session of a tool that has crashed, and counts both runs', async () => {
    startWorker('--preset', 'opencode');
    writeFileSync(join(folder, 'crashed.all'), success('opencode'));

    await submit('crashed', '', {
      rest: '; [ $QUORATE_ATTEMPT = 2 ] && exec cat crashed.all; sed /step_finish/q crashed.all; exit 1',
      maxAttempts: 2,
      backoff: { baseMs: 1, factor: 1, maxMs: 1 },
    });

    expect(await ended('crashed'), log).to.deep.include({ result: 'All done.', spent: { tokens: 3300, usd: 0.0135 } });
    expect(kept('crashed.args')).to.contain('--session=ses_');
  });

  it("waits at the task's budget in mid-run, but keeps an answer that exceeds it", async () => {
    startWorker('--preset', 'claude');

    await submit('midway', upTo(success('claude'), 'message_delta'), { rest: '; sleep 1000', budget: { tokens: 10 } });
    await submit('dear', success('claude'), { budget: { usd: 0.001 } });

    expect(await ended('dear'), log).to.include({ result: 'All done.' });
    expect(log).to.contain('task midway  attempt 1  waits, because its budget is used up');
  });

  it('gives the tool no file with which it could replace its usage', async () => {
    startWorker('--preset', 'claude');

    await submit('filed', success('claude'), { rest: `; echo '{"usd":0}' > "$QUORATE_USAGE_FILE"; exit 0` });

    expect(await ended('filed')).to.deep.include({ usage: { tokens: 2200, usd: 0.012 } });
  });

  it('refuses at once what could never work', async () => {
    const refusal = async (...flags: string[]) => (await run('agent', 'run', '--capabilities', 'code', ...flags)).err;

    expect(await refusal('--preset', 'claude')).to.contain('no program claude on the PATH');
    expect(await refusal('--preset', 'claude', '--exec', 'cat')).to.contain('cannot be used with');
    expect(await refusal('--preset', 'codex', '--budget', 'tokens=1M')).to.contain('only when it ends');
    expect(await refusal('--preset', 'claude', '--budget', 'eur=1')).to.contain('Expected usd or tokens');
    expect(await refusal('--id', 'a', '--exec', 'wc', '--', '-w')).to.contain('is for the tool of a --preset');
    expect(await refusal('--exec', 'cat')).to.contain('set --id');
  });

  it('says in the prompt which results are missing, and why', () => {
    const long = ['a', 'b', 'c'].map((id) => ({ id, state: 'succeeded', result: 'x'.repeat(250_000) }) as const);
    const after = [...long, { id: 'e', state: 'dead', result: undefined }] as const;

    expect(promptOf({ type: 'do', payload: 'Go.', after }).split('\n\n').slice(3)).to.deep.equal([
      'The result of the earlier task c is omitted, because it is too long. It is in the JSON file $QUORATE_AFTER_FILE.',
      'The earlier task e has no result, because it is dead.',
    ]);
  });

  it('makes a prompt of any payload, and of the results that the task waited for', () => {
    const of = (payload: unknown) => promptOf({ type: 'review', payload, after: [] });
    const after = [{ id: 'plan', state: 'succeeded', result: { steps: 2 } }] as const;

    expect(['Fix it.', { prompt: 'Fix it.', file: 'a' }, { file: 'a' }, null, ' /logout'].map(of)).to.deep.equal([
      'Fix it.',
      'Fix it.\n\n{"file":"a"}',
      '{"file":"a"}',
      'review',
      'Task:  /logout',
    ]);
    expect(promptOf({ type: 'do', payload: 'Go.', after })).to.equal('Go.\n\nThe result of the earlier task plan:\n{"steps":2}');
  });
});
