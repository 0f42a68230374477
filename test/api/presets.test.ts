import { existsSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect } from 'chai';
import { type PresetName, presetNames, promptOf } from '../../daemon/commands/agent/presets.ts';
import { run, runWith } from '../daemon/run.ts';
import { json, post, until } from '../end-to-end/dev-cluster.ts';
import { type LocalNode, localNode } from './local-node.ts';

const lines = (...events: object[]): string => events.map((event) => `${JSON.stringify(event)}\n`).join('');

const claudeTokens = { input_tokens: 1000, cache_read_input_tokens: 200, cache_creation_input_tokens: 0 };
const claudeBlock = (id: string, block: object) => ({
  type: 'assistant',
  message: { id, role: 'assistant', content: [block], usage: { ...claudeTokens, output_tokens: 1 } },
});
const opencodeStep = (reason: string) => ({
  type: 'step_finish',
  part: { reason, tokens: { total: 617, input: 500, output: 15, reasoning: 2, cache: { write: 0, read: 100 } }, cost: 0.2 },
});

interface Format {
  readonly args: string;
  readonly success: string;
  readonly failure: string;
  readonly usd?: number;
}

/**
 * The output of Claude Code 2.1.328, Codex 0.169, Gemini CLI 0.61 and OpenCode 1.18, without some of its fields. Each
 * success has 1234 tokens.
 */
const formats: Readonly<Record<PresetName, Format>> = {
  claude: {
    args: '-p --output-format stream-json --verbose --model small',
    success: lines(
      { type: 'system', subtype: 'init', tools: ['Read'] },
      claudeBlock('m1', { type: 'text', text: 'Let me see.' }),
      claudeBlock('m1', { type: 'tool_use', name: 'Read', input: {} }),
      { type: 'user', message: { content: [{ type: 'tool_result', content: 'text' }] } },
      claudeBlock('m2', { type: 'text', text: 'All done.' }),
      {
        type: 'result',
        subtype: 'success',
        is_error: false,
        result: 'All done.',
        total_cost_usd: 0.4,
        usage: { ...claudeTokens, output_tokens: 4, server_tool_use: { web_search_requests: 3 } },
        modelUsage: { large: { inputTokens: 1000, outputTokens: 4, cacheReadInputTokens: 200, costUSD: 0.3 }, small: { inputTokens: 30 } },
      },
    ),
    failure: lines({ type: 'result', subtype: 'success', is_error: true, result: 'API Error: 400 no credit', total_cost_usd: 0 }),
    usd: 0.4,
  },
  codex: {
    args: 'exec --json --skip-git-repo-check --model small -',
    success: lines(
      { type: 'thread.started', thread_id: 't' },
      { type: 'error', message: 'Reconnecting... 1/5' },
      { type: 'item.completed', item: { type: 'agent_message', text: 'Let me see.' } },
      { type: 'item.completed', item: { type: 'agent_message', text: 'All done.' } },
      { type: 'turn.completed', usage: { input_tokens: 1200, cached_input_tokens: 200, output_tokens: 34, reasoning_output_tokens: 4 } },
    ),
    failure: lines({ type: 'turn.started' }, { type: 'turn.failed', error: { message: 'no credit' } }),
  },
  gemini: {
    args: '--output-format json --model small',
    success: `Loaded cached credentials.\n${JSON.stringify(
      { response: 'All done.', stats: { models: { large: { tokens: { prompt: 1000, total: 1034 } }, small: { tokens: { total: 200 } } } } },
      undefined,
      2,
    )}`,
    failure: JSON.stringify({ error: { type: 'Error', message: 'no credit', code: 400 } }, undefined, 2),
  },
  opencode: {
    args: 'run --format json --model small',
    success: lines(
      { type: 'text', part: { text: 'Let me see.' } },
      opencodeStep('tool-calls'),
      { type: 'text', part: { text: 'All done.' } },
      opencodeStep('stop'),
    ),
    failure: lines({ type: 'error', error: { name: 'APIError', data: { message: 'no credit', statusCode: 400 } } }),
    usd: 0.4,
  },
};

/** Keeps its arguments and its stdin, and then runs the script with the name of the task's type. */
const standIn = `#!/bin/sh
cd "$(dirname "$0")"
echo "$*" > "$QUORATE_TASK_ID.args"
cat > "$QUORATE_TASK_ID.prompt"
. "./$QUORATE_TASK_TYPE"
`;

describe('agent run --preset', () => {
  let node: LocalNode;
  let folder: string;
  let at: readonly string[];
  let stopWorker = (): Promise<unknown> => Promise.resolve();
  let log = '';
  before(async () => {
    node = await localNode();
    at = ['--endpoints', node.base];
    folder = mkdtempSync(join(tmpdir(), 'quorate-presets-'));
    for (const name of presetNames) writeFileSync(join(folder, name), standIn, { mode: 0o755 });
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
    const worker = runWith(parts, ...at, 'agent', 'run', '--capabilities', 'code', ...flags);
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
  const ended = async (id: string) => (await json(`${node.base}/v1/tasks/${id}?wait=9s`)) ?? {};
  const kept = (name: string): string => readFileSync(join(folder, name), 'utf8');

  for (const name of presetNames) {
    const { args, success, failure, usd } = formats[name];

    it(`${name}: the payload is the prompt and no argument, the answer is the result, and usage and errors are read`, async () => {
      const payload = `--dangerously-skip-permissions $(touch ${folder}/ran) "; exit 3`;
      startWorker('--preset', name, '--', '--model', 'small');

      await submit(`${name}-1`, success, { payload });
      await submit(`${name}-2`, failure, { rest: `${name === 'gemini' ? ' >&2' : ''}; exit 1` });
      await submit(`${name}-3`, 'Please sign in.\n');

      expect(await ended(`${name}-1`), log).to.deep.include({ result: 'All done.', usage: { tokens: 1234, ...(usd && { usd }) } });
      expect(kept(`${name}-1.args`)).to.equal(`${args}\n`);
      expect(kept(`${name}-1.prompt`)).to.equal(`Task: ${payload}`);
      expect(existsSync(join(folder, 'ran'))).to.equal(false);
      expect((await json(`${node.base}/v1/tasks/${name}-1/output`))?.['text']).to.match(/All done\.\n$/);
      expect((await ended(`${name}-2`))['error']).to.match(new RegExp(`^${name}: (API Error: 400 )?no credit$`));
      expect((await ended(`${name}-3`))['error']).to.equal(`${name}: it printed no answer in its JSON format`);
    });
  }

  for (const [name, spent] of [
    ['claude', 'spent 0.8 of 1 usd'],
    ['codex', 'spent 0.7 of 1 usd'],
  ] as const)
    it(`${name}: starts nothing once the budget of the queue is used up; an unknown cost counts as the reserve`, async () => {
      await run(...at, 'queue', 'set', name, '--budget', 'usd=1', '--reserve', 'usd=0.35');
      for (const n of [1, 2, 3]) await submit(`${name}-paid-${n}`, formats[name].success, { queue: name });

      startWorker('--preset', name);
      await ended(`${name}-paid-2`);

      expect(JSON.stringify((await json(`${node.base}/v1/tasks/${name}-paid-3`))?.['waitsFor'])).to.contain(spent);
      expect(existsSync(join(folder, `${name}-paid-3.args`))).to.equal(false);
    });

  it('stops a run that has used its --budget, and does not try again', async () => {
    startWorker('--preset', 'opencode', '--budget', 'usd=0.3');

    await submit('runaway', lines(opencodeStep('tool-calls'), opencodeStep('tool-calls')), { rest: '; sleep 1000', maxAttempts: 3 });
    await submit('just-done', formats.opencode.success);

    expect(await ended('runaway')).to.deep.include({ state: 'dead', attempt: 1, usage: { usd: 0.4, tokens: 1234 } });
    expect((await ended('runaway'))['error']).to.contain('has used 0.4 usd; the limit of one attempt is 0.3');
    expect(await ended('just-done')).to.include({ state: 'succeeded' });
  });

  it('tells Claude Code its --budget, and reports what a cancelled run has used', async () => {
    const [text, tool] = [claudeBlock('m1', { type: 'text', text: 'Hm.' }), claudeBlock('m1', { type: 'tool_use', name: 'Read' })];
    startWorker('--preset', 'claude', '--budget', 'usd=2');
    await submit('cancelled', lines(text, tool), { rest: '; sleep 1000', leaseMs: 3000 });
    await until(
      'its output',
      async () => (await json(`${node.base}/v1/tasks/cancelled/output`))?.['text'] === 'Hm.\n> Read\n' || undefined,
    );

    await run(...at, 'task', 'cancel', 'cancelled');

    expect(await ended('cancelled')).to.deep.include({ state: 'cancelled', usage: { tokens: 1201 } });
    expect(kept('cancelled.args')).to.contain('--max-budget-usd 2');
  });

  it('counts a message once, also if the blocks of several subagents interleave', async () => {
    startWorker('--preset', 'claude');

    await submit('subagents', lines(...['a', 'b', 'a', 'b'].map((id) => claudeBlock(id, { type: 'tool_use', name: 'Read' }))));

    expect(await ended('subagents')).to.deep.include({ usage: { tokens: 2402 } });
  });

  it('does not take a run that --budget has stopped for a success, also if the tool exits with 0', async () => {
    const output = lines({ type: 'text', part: { text: 'Let me see.' } }, opencodeStep('tool-calls'));
    writeFileSync(join(folder, 'polite.steps'), output);
    startWorker('--preset', 'opencode', '--budget', 'usd=0.1');

    await submit('polite', '', { rest: "; trap 'exit 0' TERM; cat polite.steps; sleep 1000 & wait" });

    expect((await ended('polite'))['error']).to.contain('has used 0.2 usd');
  });

  it('gives the tool no file with which it could replace its usage', async () => {
    startWorker('--preset', 'claude');

    await submit('filed', formats.claude.success, { rest: `; echo '{"usd":0}' > "$QUORATE_USAGE_FILE"; exit 0` });

    expect(await ended('filed')).to.deep.include({ usage: { tokens: 1234, usd: 0.4 } });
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
