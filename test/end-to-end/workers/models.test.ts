import { execFile, spawn } from 'node:child_process';
import { copyFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { expect } from 'chai';
import { createClient, type QuorateClient } from '../../../src/client/index.ts';
import { type ModelCall, type ModelMove, ScriptedModel } from '../../support/executor/scripted-model.ts';
import { tinyModel } from '../../support/executor/tiny-model.ts';
import { until } from '../../support/polling.ts';
import { logTo } from '../../support/processes/daemon-logs.ts';
import { executable } from '../../support/processes/executable.ts';
import { freePorts } from '../../support/processes/ports.ts';
import { ProcessCluster } from '../../support/processes/process-cluster.ts';

const key = 'sk-made-up-for-this-test';
const question = `--prompt 'How exposed is {{Firm name}} to interest rates?' --fields 'score: int, risk: low|high, why: text'`;
const refusal = (status: number, message: string, headers = {}): ModelMove => ({ status, body: { error: { message } }, headers });

/** The answers for rows that can't succeed, by the last two digits of the row. */
const lastingFaults: Readonly<Record<number, ModelMove>> = {
  10: refusal(400, 'maximum context length exceeded'),
  30: { content: '{"score":1,"risk":"low","why":"cut"}', finish: 'length' },
  50: { content: null, refusal: 'No.' },
  70: { content: '{"score":1,"risk":"medium","why":""}' },
};
const passingFaults: readonly ModelMove[] = [
  refusal(500, 'oops'),
  { content: '{"score":' },
  'reset',
  refusal(503, 'busy'),
  { content: '' },
];

describe('end to end: a table and a model', () => {
  let cluster: ProcessCluster;
  let client: QuorateClient;

  before(async () => {
    cluster = await ProcessCluster.up(3);
    client = createClient({ endpoints: cluster.endpoints, timeoutMs: 60_000 });
  });
  afterEach(() => shell('quorate agent stop'));
  after(async () => {
    client.close();
    await cluster.down();
  });

  function shell(line: string) {
    const { directory: cwd, endpoints } = cluster;
    const env = { ...process.env, HOME: cwd, XDG_DATA_HOME: cwd, QUORATE_ENDPOINTS: endpoints.join(), OPENAI_API_KEY: key };
    return promisify(execFile)('sh', ['-ec', `quorate() { '${process.execPath}' '${executable}' "$@"; }\n${line}`], { cwd, env });
  }

  async function rowsOf(batch: string) {
    const rows = [];
    for await (const row of client.batches.results(batch)) rows.push(row);
    return rows;
  }

  it("rates a workbook with llama.cpp's server", async () => {
    const port = await freePorts(1);
    const file = join(cluster.directory, 'tiny.gguf');
    writeFileSync(file, tinyModel());
    copyFileSync(new URL('../../../../test/fixtures/workbooks/libreoffice.xlsx', import.meta.url), join(cluster.directory, 'firms.xlsx'));
    // The seed and the single slot fix the random answers.
    const flags = `--host 127.0.0.1 --port ${port} --offline --chat-template chatml --threads 1 --parallel 1 --seed 1 --api-key ${key}`;
    const server = spawn('llama-server', ['--model', file, ...flags.split(' ')], { stdio: logTo(cluster.directory, 'llama') });
    try {
      // The worker waits for a server that is still loading.
      await shell(`
        quorate agent run --model tiny --base-url http://127.0.0.1:${port}/v1 --concurrency 8 --detach
        quorate task submit rate --from firms.xlsx --id spring --wait ${question}
        quorate task results --batch spring -o xlsx > rated.xlsx
        quorate task submit read --from rated.xlsx --id table`);
      await client.tasks.submit({ id: 'long', type: 'rate', prompt: 'word '.repeat(1000) });

      const rows = await rowsOf('spring');
      expect(rows).to.have.length(3);
      expect((await rowsOf('table')).map(({ payload }) => Object(payload).risk)).to.deep.equal(
        rows.map(({ result }) => Object(result).risk),
      );
      for (const { result, usage } of rows) {
        expect(result).to.have.keys('score', 'risk', 'why');
        expect(usage?.['tokens']).to.be.above(100);
      }
      expect(await until('an error', async () => (await client.tasks.get('long'))?.error)).to.include('the prompt is too long');
    } finally {
      server.kill('SIGKILL');
    }
  });

  for (const [id, flags] of [
    ['denied', ''],
    ['racing', "--race m,other --agree 2 --fields 'risk: low|high'"],
  ])
    it(`tells the waiting user why a detached worker has stopped${flags && ', in a race'}`, async () => {
      const model = new ScriptedModel(() => refusal(401, 'Incorrect key'));

      const { stdout } = await shell(`
        quorate agent run --id ${id} --model m --base-url ${await model.start()} --detach
        echo A > one.txt; : > said
        quorate task submit rate --from one.txt --id ${id} --wait --prompt 'Rate this' ${flags} 2> said &
        until grep '${id} of this machine has stopped' said; do sleep 0.2; done
        quorate batch cancel ${id}; wait`).finally(() => model.stop());

      expect(stdout).to.match(new RegExp(`Agent ${id} of this machine has stopped: .*Incorrect key`));
    });

  for (const total of [300, 5000])
    it(`ends ${total} rows through limits, errors, bad JSON and a killed leader, at the cost of the bill${total > 300 ? ' @soak' : ''}`, async () => {
      const id = `rows${total}`;
      const leader = await cluster.leader();
      const seen = new Set<number>();
      const model = new ScriptedModel(({ prompt }: ModelCall) => {
        const row = Number(/\d+/.exec(prompt));
        const isFirst = seen.size < seen.add(row).size;
        if (isFirst && seen.size === total / 2) process.kill(cluster.pid(leader), 'SIGKILL');
        if (isFirst && row % 500 === 99) return refusal(429, 'slow down', { 'retry-after': '1' });
        const fault = lastingFaults[row % 100] ?? (isFirst ? passingFaults[row % 23] : undefined);
        return fault ?? { content: JSON.stringify({ score: row, risk: 'low', why: prompt }) };
      });
      const numbers = Array.from({ length: total }, (_, at) => at + 1);
      writeFileSync(join(cluster.directory, 'many.csv'), `Firm name,City\n${numbers.map((row) => `Firm ${row},Oslo\n`).join('')}`);
      try {
        await shell(`
          quorate agent run --model m --base-url ${await model.start()} --concurrency 50 --price in=0.15,out=0.6 --detach
          quorate task submit rate --from many.csv --id ${id} --wait ${question} || test $? = 1`);
      } finally {
        model.stop();
      }
      const { usage, counts } = await client.batches.get(id);
      const rows = await rowsOf(id);
      const { input, output } = model.billed;
      await cluster.dev('restart', leader);

      expect(rows.map(({ state, result }) => Object(result).score ?? state)).to.deep.equal(
        numbers.map((row) => (row % 100 in lastingFaults ? 'dead' : row)),
      );
      expect(counts).to.include({ waiting: 0, running: 0 });
      expect(usage['tokens']).to.equal(input + output);
      expect(usage['usd']).to.be.closeTo((0.15 * input + 0.6 * output) / 1e6, 0.6e-6);
    }).timeout(60_000 + 100 * total);
});
