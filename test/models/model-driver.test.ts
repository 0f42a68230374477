import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect } from 'chai';
import { createClient, createWorker, type QuorateClient, type TaskSubmission, type Worker } from '../../src/client/index.ts';
import { schemaOfFields } from '../../src/contract/answer-fields.ts';
import type { Driver } from '../../src/executor/drivers/driver.ts';
import { shellDriver } from '../../src/executor/drivers/shell.ts';
import { minimalPrompt } from '../../src/executor/drivers/trouble.ts';
import { createExecutor } from '../../src/executor/executor.ts';
import { ModelDriver } from '../../src/models/model-driver.ts';
import { type LocalNode, localNode } from '../support/api/local-node.ts';
import { type ModelCall, type ModelMove, ScriptedModel } from '../support/executor/scripted-model.ts';
import { json, posting, until } from '../support/polling.ts';
import { runWith } from '../support/processes/run.ts';

const key = 'sk-made-up-for-this-test';
const answerSchema = schemaOfFields('score: int');
const refusal = (status: number, message: string, headers = {}): ModelMove => ({ status, body: { error: { message } }, headers });

describe('model: a worker @slow', () => {
  let node: LocalNode;
  let client: QuorateClient;
  let worker: Worker | undefined;
  let url = '';
  let folder = '';
  let id = '';
  let tests = 0;
  let moves: ModelMove[] = [];
  let calls: ModelCall[] = [];
  let script: ((call: ModelCall) => ModelMove) | undefined;
  /** Hangs once it has no move left, and no script. */
  const model = new ScriptedModel((call) => {
    calls.push(call);
    return moves.shift() ?? script?.(call) ?? call.closed.then(() => 'reset' as const);
  });

  before(async () => {
    node = await localNode();
    url = await model.start();
    folder = mkdtempSync(join(tmpdir(), 'quorate-model-'));
    client = createClient({ endpoints: [node.base] });
  });
  beforeEach(() => {
    tests++;
    id = `t${tests}`;
    moves = [];
    calls = [];
    worker = undefined;
    script = undefined;
  });
  afterEach(() => worker?.drain());
  after(async () => {
    client.close();
    model.stop();
    await node.stop();
    rmSync(folder, { recursive: true });
  });

  const quorate = (...args: string[]) => runWith({ env: { OPENAI_API_KEY: key } }, '--endpoints', node.base, ...args);
  const submit = (fields: Partial<TaskSubmission> = {}) =>
    client.tasks.submit({ id, type: id, prompt: 'Rate {{name}}', payload: { name: 'A' }, answerSchema, ...fields });
  const driverAt = (base: string) => new ModelDriver({ model: 'm', baseUrl: new URL(base), key, keyVariable: 'KEY' });

  async function work(driver: Driver = driverAt(url), concurrency = 1, capabilities: string[] = []): Promise<void> {
    worker = createWorker({ client, agent: { id, capabilities, account: id, concurrency } });
    worker.onTask(id, await createExecutor({ client, driver, folder, env: process.env }));
    await worker.start();
  }

  const ended = (task = id) =>
    until(`the end of ${task}`, async () => {
      const record = await client.tasks.get(task);
      return record?.endedAt === undefined ? undefined : record;
    });

  it('sends a wrong answer back with its flaw, and reads a code block', async () => {
    moves = [{ content: 'Three' }, { content: '{"score":"3"}' }, { content: 'Sure:\n```json\n{"score":3}\n```' }];

    await Promise.all([work(), submit()]);

    expect(await ended()).to.deep.include({ result: { score: 3 }, attempt: 1 });
    expect(calls[0]).to.include({ prompt: 'Rate A', model: 'm', path: '/v1/chat/completions', authorization: `Bearer ${key}` });
    expect(calls[0]?.response_format?.json_schema).to.deep.include({ strict: true, schema: answerSchema });
    expect(calls[2]?.messages.map(({ content }) => content).join()).to.match(/Rate A,Three,.*not valid JSON.*"3".*score must be integer/);
  });

  it('gives up after two corrections', async () => {
    moves = [{ content: null }, { content: '[]' }, { content: '{}' }];

    await Promise.all([work(), submit()]);

    expect((await ended()).error).to.include("required property 'score'");
    expect(calls).to.have.length(3);
  });

  it('finds the route and the way to ask for JSON that the server has, and remembers both', async () => {
    const open = { ...answerSchema, required: [] };
    const good = { content: '{}' };
    moves = [refusal(400, 'no json_schema'), refusal(422, 'no response_format'), refusal(404, ''), good, good];

    await Promise.all([work(driverAt(new URL(url).origin)), submit({ answerSchema: open })]);
    await ended();
    await submit({ id: 'second', answerSchema: open });

    expect((await ended('second')).state).to.equal('succeeded');
    expect(calls.map((call) => call.response_format?.type).join()).to.equal('json_schema,json_object,,,');
    expect(calls[0]?.response_format?.json_schema?.strict).to.equal(false);
    expect(calls[4]).to.include({ path: '/chat/completions' }).and.have.property('prompt').that.includes('"score"');
  });

  it('rests the account at a limit, but keeps a paid answer through a short one', async () => {
    moves = [{ content: '' }, refusal(429, 'wait', { 'retry-after': '0.01' }), refusal(429, 'wait', { 'retry-after': '3600' })];
    const fromTs = Date.now();

    await Promise.all([work(), submit()]);
    const rest = await until('a rest', () => node.node.service.state().registry.accountRests.get(id));

    expect(rest.untilTs - 3_600_000).to.be.within(fromTs - 1000, Date.now() + 1000);
    expect(calls.map(({ messages }) => messages.length)).to.deep.equal([2, 4, 4]);
    expect(await client.tasks.get(id)).to.include({ state: 'pending', attempt: 0 });
  });

  it("lets a task die if its predecessors' results don't fit into a prompt, and asks no model", async () => {
    script = () => ({ content: 'x'.repeat(250_000) });
    const after = ['a', 'b', 'c'].map((name) => `${id}-${name}`);
    await work();

    for (const each of after) await submit({ id: each, answerSchema: undefined });
    await submit({ after });

    expect(await ended())
      .to.include({ state: 'dead', attempt: 1 })
      .and.have.property('error')
      .that.contains('have 750000 characters');
    expect(calls).to.have.length(3);
  });

  const good = { content: '{"score":1}' };
  const completion = (more: object): ModelMove => ({ status: 200, body: { choices: [{ message: good }], ...more } });

  for (const [status, message] of [
    [400, 'Please pass a valid API key'],
    [400, 'Model unloaded.'],
    [400, 'The model `m` has been decommissioned and is no longer supported.'],
    [422, 'Budget has been exceeded! Current cost: 5.1, Max budget: 5.0'],
    [400, 'You have reached your specified API usage limits. You will regain access on 2027-02-01 at 00:00 UTC.'],
    [500, 'Something new'],
  ] as const)
    it(`rests the account while each request gets ${status} "${message.slice(0, 30)}", and then goes on`, async () => {
      script = () => refusal(status, message);

      await Promise.all([work(), submit({ maxAttempts: 1 })]);
      const rest = await until('a rest', () => node.node.service.state().registry.accountRests.get(id));
      script = () => good;
      await json(`${node.base}/v1/agents/${id}/wake`, posting({}));

      expect(rest.reason).to.contain(message);
      expect(await ended()).to.include({ state: 'succeeded', attempt: 1 });
    });

  for (const status of [400, 403])
    it(`lets a run of rows that get ${status} die alone`, async () => {
      script = ({ prompt }) => (prompt.includes('bad') ? refusal(status, 'No.') : good);

      await client.batches.submit(id, { type: id, prompt: 'Rate {{payload}}' }, ['bad', 'bad', 'bad', 'bad', 'fine']);
      await work();

      expect((await client.batches.wait(id)).counts).to.include({ dead: 4, succeeded: 1 });
      expect(calls.filter(({ prompt }) => prompt.startsWith(minimalPrompt))).to.have.length(4);
    });

  const limitedTo = (length: number, message: string) => (call: ModelCall) =>
    call.messages.map(({ content }) => content).join('').length > length ? refusal(400, message) : good;
  /** Resolves once the worker has had an answer to a row of this length. */
  async function answered(length: number): Promise<void> {
    script = () => good;
    await Promise.all([work(), submit({ id: `${id}-first`, payload: { name: 'x '.repeat(length / 2) } })]);
    await ended(`${id}-first`);
  }

  for (const [when, length] of [
    ['from the start', 0],
    ['after some rows', 6000],
  ] as const)
    it(`rests the account if its credit suffices only for a tiny request ${when}`, async () => {
      await (length === 0 ? work() : answered(length));
      script = limitedTo(120 + length / 2, 'Your wallet is too light for this call.');

      await submit({ maxAttempts: 1, payload: { name: 'y'.repeat(length) } });
      const rest = await until('a rest', () => node.node.service.state().registry.accountRests.get(id));
      script = () => good;
      await json(`${node.base}/v1/agents/${id}/wake`, posting({}));

      expect(rest.reason).to.contain('Your wallet');
      expect(await ended()).to.include({ state: 'succeeded', attempt: 1 });
    });

  for (const [earlier, message] of [
    [3000, 'No.'],
    [9000, 'The prompt is too long.'],
  ] as const)
    it(`lets a long row that gets "${message}" die alone, after an answer to ${earlier} bytes`, async () => {
      await answered(earlier);
      script = limitedTo(5000, message);

      await submit({ payload: { name: 'y'.repeat(8000) } });

      expect(await ended()).to.include({ state: 'dead' });
    });

  it("doesn't blame a row for a fault that ends before the minimal request", async () => {
    moves = [refusal(400, 'Model unloaded.'), good, good];

    await Promise.all([work(), submit()]);

    expect(await ended()).to.include({ state: 'succeeded', attempt: 1 });
  });

  it('asks again if the server finds that an answer is wrong', async () => {
    moves = [{ status: 400, body: { error: { message: "JSON doesn't match the schema", code: 'json_validate_failed' } } }, good];

    await Promise.all([work(), submit()]);

    expect(await ended()).to.include({ state: 'succeeded', attempt: 1 });
    expect(calls.map((call) => call.response_format?.type)).to.deep.equal(['json_schema', 'json_schema']);
  });

  for (const [words, context, state, requests] of [
    [13_000, 2048, 'dead', 1],
    [13_000, 3000, 'dead', 2],
    [2000, 2048, 'dead', 2],
    [1600, Infinity, 'succeeded', 2],
    [1000, 2048, 'succeeded', 1],
  ] as const)
    it(`ends a row of ${words} words as ${state} if the server reads ${context} tokens`, async () => {
      script = ({ prompt }) => completion({ usage: { prompt_tokens: Math.min(context, Math.round(1.28 * prompt.split(' ').length)) } });

      await Promise.all([work(), submit({ answerSchema: undefined, payload: { name: 'word '.repeat(words) } })]);

      const task = await ended();
      expect([task.state, calls.length]).to.deep.equal([state, requests]);
      if (state === 'dead') expect(task.error).to.contain(`only ${context} tokens, which seems to be its context length`);
    });

  for (const [language, text, context, state, requests] of [
    ['Chinese', '这家酒店的位置很好，'.repeat(1610), 5002, 'dead', 2],
    ['Japanese', 'このホテルはとてもきれいでした。'.repeat(1000), 4500, 'dead', 2],
    ['Thai', 'สวัสดีครับ'.repeat(1610), 5002, 'dead', 2],
    ['Hindi', 'नमस्ते '.repeat(2300), 6144, 'dead', 2],
    ['Chinese', '这家酒店的位置很好，'.repeat(1610), Infinity, 'succeeded', 1],
  ] as const)
    it(`ends a row in ${language} as ${state} if the server reads ${context} tokens`, async () => {
      script = ({ prompt }) => completion({ usage: { prompt_tokens: Math.min(context, Math.round(0.7 * prompt.length)) } });

      await Promise.all([work(), submit({ answerSchema: undefined, payload: { name: text } })]);

      expect([(await ended()).state, calls.length]).to.deep.equal([state, requests]);
    });

  it('keeps the model that has answered each row, also for a race and a reused answer', async () => {
    script = ({ prompt }) => completion({ model: prompt.includes('B') ? 'small-0613' : undefined });
    const table = join(folder, 'cars.csv');
    writeFileSync(table, 'make,model\nA,x\nB,y\n');
    const send = (...more: string[]) => quorate('task', 'submit', id, '--from', table, '--prompt', '{{make}}', '--wait', ...more);
    await work(driverAt(url), 1, ['one', 'two']);

    await send('--id', id);
    await send('--id', `${id}.reused`, '--reuse', id);
    await send('--id', `${id}.raced`, '--race', 'one,two');

    for (const batch of [id, `${id}.reused`, `${id}.raced`])
      expect((await quorate('batch', 'results', batch, '-o', 'csv')).out).to.match(/,task_model\nA,.*,m\nB,.*,small-0613\n$/);
    expect((await quorate('batch', 'get', id)).out).to.match(/models +m, small-0613/);
  });

  it('stops at a 401 without costing an attempt, and hides the key', async () => {
    moves = [refusal(401, `Incorrect key ${key}`)];
    await submit();

    const { code, err } = await quorate('agent', 'run', '--model', 'org/m:7b', '--base-url', url, '--types', id);
    const task = await client.tasks.get(id);

    expect(code).to.equal(1);
    expect(err + JSON.stringify(task))
      .to.include('Incorrect key ***')
      .and.not.include(key);
    expect(task).to.include({ state: 'pending', attempt: 0 });
  });

  it('keeps further tasks ready without asking for them', async () => {
    const driver = new ModelDriver({ model: 'm', baseUrl: new URL(url), key, keyVariable: 'KEY', concurrency: 1 });
    await Promise.all([work(driver, 3), submit({ leaseMs: 2000 })]);
    await until('the request', () => calls[0]);
    moves = [{ content: '{"score":2}' }];
    for (const spare of ['dropped', 'next']) {
      await submit({ id: spare, leaseMs: 2000, payload: { name: spare } });
      await until('its start', async () => (await client.tasks.get(spare))?.state === 'running' || undefined);
    }

    await client.tasks.cancel('dropped');
    await ended('dropped');
    await client.tasks.cancel(id);

    expect((await ended('next')).result).to.deep.equal({ score: 2 });
    expect(calls.map(({ prompt }) => prompt)).to.deep.equal(['Rate A', 'Rate next']);
  });

  it('closes the request of a cancelled task', async () => {
    await Promise.all([work(), submit({ leaseMs: 2000 })]);
    const call = await until('the request', () => calls[0]);

    await client.tasks.cancel(id);
    await call.closed;

    expect((await ended()).state).to.equal('cancelled');
  });

  it("checks a command's answer too, and gives it the prompt", async () => {
    const command = `grep -q 'Rate A' && grep -q rejected "$QUORATE_PROMPT_FILE" && echo '{"score":1}' || echo '{}'`;

    await Promise.all([work(shellDriver({ command, stdin: 'text' })), submit()]);

    expect((await ended()).result).to.deep.equal({ score: 1 });
  });

  it('reads a prompt as Windows saves it, and submits nothing for a wrong column or file', async () => {
    const table = join(folder, 'firms.csv');
    const file = join(folder, 'my prompt.txt');
    writeFileSync(table, 'Firm name,City\nA,Oslo\n');
    writeFileSync(file, '\uFEFFRate\r\n{{Firm name}}\r\n');
    const send = (prompt: string) => quorate('task', 'submit', id, '--id', id, '--from', table, '--prompt', prompt);

    expect((await send('{{Firm nam}}')).err).to.include('did you mean {{Firm name}}?');
    expect((await send('promt.txt')).err).to.include("promt.txt can't be read");
    expect((await send(file)).code).to.equal(0);
    expect((await send('{{City}}')).err).to.include('choose another --id');
    expect(await client.tasks.get(`${id}-1`)).to.include({ prompt: 'Rate\n{{Firm name}}' });
  });
});
