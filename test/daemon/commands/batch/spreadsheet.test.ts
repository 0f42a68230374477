import { expect } from 'chai';
import { readXlsx } from 'hucre/xlsx';
import type { Context } from '../../../../daemon/cli/context.ts';
import { createClient, createWorker, FatalTaskError, type QuorateClient, type Worker } from '../../../../src/client/index.ts';
import { taskId } from '../../../../src/core/ids.ts';
import { type LocalNode, localNode } from '../../../support/api/local-node.ts';
import { saved, sheetOf, tableIn } from '../../../support/executor/workbooks.ts';
import { runWith } from '../../../support/processes/run.ts';

const asked = '--prompt Rate:{{firm}} --fields by:text';
/** A table as pandas writes it, with an index. */
const firms = (...names: string[]): string => [',firm', ...names.map((name, at) => `${at},${name}`)].join('\n');

describe('a spreadsheet as a batch @slow', () => {
  let local: LocalNode;
  let client: QuorateClient;
  let worker: Worker;
  const runs: string[] = [];

  before(async () => {
    local = await localNode();
    client = createClient({ endpoints: [local.base] });
    worker = createWorker({ client, agent: { id: 'rater', capabilities: ['a', 'b'], concurrency: 40 } });
    worker.onTask('rate', async (task) => {
      runs.push(task.id);
      task.usage({ usd: 0.25 });
      if (JSON.stringify(task.payload).includes('bad')) throw new FatalTaskError('no such firm');
      return { by: JSON.stringify(task.payload).includes('long') ? task.id.padEnd(200_000) : task.id };
    });
    await worker.start();
    await client.queues.set('archived', { keepMs: 0, dead: { keep: 0 } });
  });
  after(async () => {
    await worker.drain();
    client.close();
    await local.stop();
  });

  const quorate = (line: string, stdin: string | Buffer = '', parts: Partial<Context> = {}) =>
    runWith({ env: { QUORATE_ENDPOINTS: local.base }, readStdin: async () => stdin, ...parts }, ...line.split(' '));
  const submit = (flags: string, file: string | Buffer) => quorate(`task submit rate --from - --wait ${flags}`, file);
  const rowsOf = async (id: string): Promise<Record<string, unknown>[]> =>
    JSON.parse((await quorate(`batch results ${id} --expand -o json`)).out).items;
  const runsOf = (id: string): readonly string[] => runs.filter((each) => each.startsWith(`${id}-`)).toSorted();
  /** Lets the queues drop their ended tasks. The deadline of a task brings the `Tick` for that. */
  const archive = async () => await client.tasks.result((await client.tasks.submit({ type: 'idle', payload: 0, deadlineMs: 1 })).id);

  it('goes in and out as a workbook, and has columns for fields only on request', async () => {
    const input = await tableIn(saved('libreoffice.xlsx'));
    const pieces = [] as Uint8Array[];
    await submit('--id book --sheet Titled', saved('sheets.xlsx'));

    await quorate('batch results book --expand --bom -o xlsx', '', { outBytes: (bytes) => pieces.push(bytes) });

    const output = await tableIn(Buffer.concat(pieces));
    for (const [at, row] of input.rows.entries()) expect(output.rows[at]).to.include({ ...row, by: `book-${at + 1}` });
    expect(output.formats?.[1]).to.equal('00000');
    expect((await quorate('batch results book -o csv')).out).to.contain(
      `${input.columns.join()},state,result,error,attempts,duration,cost\n`,
    );
    expect(await quorate('batch results book -o xlsx', '', { stdoutIsTerminal: true })).to.include({ code: 2, out: '' });
  });

  it('ends with 1 after a workbook in which a text is cut', async () => {
    await submit(`--id cut ${asked}`, firms('long'));

    const { code, err } = await quorate('batch results cut -o xlsx', '', { outBytes: () => {} });

    expect(code).to.equal(1);
    expect(err).to.contain('longer texts are cut: by of row 1');
  });

  it('comes back with its hidden decimals, also after a retry from the history and with reused answers', async () => {
    const exported = async (id: string) => {
      const pieces: Uint8Array[] = [];
      await quorate(`batch results ${id} -o xlsx`, '', { outBytes: (bytes) => pieces.push(bytes) });
      const [sheet] = (await readXlsx(Buffer.concat(pieces))).sheets;
      return [sheet?.name, ...(sheet?.rows.slice(1).map((row) => row[1]) ?? [])];
    };
    await submit(`--id exact --queue archived ${asked}`, await sheetOf('firm,rate\na,0.0349@1\nbad,0.0251@1\nc,2@1'));
    await archive();

    await quorate('task retry --batch exact');
    await client.batches.wait('exact');
    const again = await submit(`--id exact2 --reuse exact --limit 1 ${asked}`, await sheetOf('firm,rate\na,0.0301@1\nc,2@1'));

    expect(await exported('exact')).to.deep.equal(['Results', 0.0349, 0.0251, 2]);
    expect(runsOf('exact')).to.have.length(4);
    expect(again.err).to.contain('1 answer reused');
    expect(await exported('exact2')).to.deep.equal(['1 of 2 rows', 0.0301]);
  });

  it('is tried on its first rows, and then pays for no row twice', async () => {
    const file = firms('a', 'b', 'c', 'd', 'e');

    const trial = await submit(`--id try ${asked} --limit 2`, file);

    expect(trial.out).to.match(/firm +by +state.*\n0 +a +try-1 +succeeded.*\n1 +b +try-2 .*\n$/);
    expect(trial.err).to.match(/Estimate for all 5 rows: cost about usd=1.25; about .* for the 3 left to run, 40 at a time/);
    expect(runsOf('try')).to.have.length(2);
    expect((await quorate('batch get try')).out).to.contain('2 succeeded; a trial of 2 of 5 rows');
    expect((await quorate('batch list')).out).to.match(/try .* 2\/5 /);
    expect((await quorate('batch results try -o csv')).err).to.contain('only the first 2 of 5 rows');
    expect((await submit(`--id try ${asked}`, file)).out).to.contain('5 succeeded; cost usd=1.25');
    expect(await submit(`--id try ${asked} --limit 2`, file)).to.include({ code: 0, out: trial.out });
    expect(runsOf('try')).to.have.length(5);
    expect((await submit('--limit 2', file)).err).to.contain('--limit needs --id');
  });

  for (const id of ['default', 'archived'])
    it(`pays only for rows that are new, changed or have failed, in the queue ${id}`, async () => {
      const flags = `--queue ${id} ${asked}`;
      await submit(`--id ${id} ${flags}`, firms('a', 'b', 'gone', 'bad', 'twin', 'twin'));
      await archive();
      expect(local.node.service.state().tasks.get(taskId(`${id}-1`)) === undefined).to.equal(id === 'archived');
      const corrected = firms('new', 'twin', 'B', 'bad', 'twin', 'a');

      const trial = await submit(`--id ${id}2 --reuse ${id} ${flags} --limit 2`, corrected);
      const all = await submit(`--id ${id}2 --reuse ${id} ${flags}`, corrected);
      await archive();

      expect(trial.err).to.contain('cost about usd=0.75');
      expect(all.out).to.contain('5 succeeded, 1 dead; 3 reused; cost usd=0.75');
      expect(runsOf(`${id}2`)).to.deep.equal([1, 3, 4].map((row) => `${id}2-${row}`));
      const rows = await rowsOf(`${id}2`);
      for (const [at, from] of [
        [1, 5],
        [4, 6],
        [5, 1],
      ] as const)
        expect(rows[at]).to.include({ by: `${id}-${from}`, reused_from: `${id}-${from}`, cost: null, attempts: 0 });
    });

  it('reuses a reversed list from the history, also if its answers exceed one command', async () => {
    const names = Array.from({ length: 600 }, (_, at) => (at % 20 === 0 ? `long${at}` : `firm${at}`));
    await submit(`--id up --queue archived ${asked}`, firms(...names));
    await archive();

    await submit(`--id down --reuse up ${asked}`, firms(...names.toReversed()));

    expect((await rowsOf('down')).map(({ by }) => String(by).trim())).to.deep.equal(names.map((_, at) => `up-${600 - at}`));
  });

  it('says that a trial leaves nothing to pay if all rows can be reused', async () => {
    await submit(`--id paid ${asked}`, firms('a', 'b'));

    expect((await submit(`--id free --reuse paid --limit 1 ${asked}`, firms('a', 'b'))).err).to.contain('All other rows can be reused');
  });

  it('reuses the answers of races without starting a runner', async () => {
    await submit(`--id raced --race a,b ${asked}`, firms('a'));

    expect((await submit(`--id again --race a,b --reuse raced ${asked}`, firms('a'))).out).to.contain('1 succeeded; 1 reused');
    expect(runsOf('again')).to.deep.equal([]);
  });

  it('refuses to reuse the answers to another question, before it submits a row', async () => {
    await submit(`--id first ${asked}`, firms('a'));

    for (const [flags, why] of [
      [`judge ${asked}`, 'it has the type rate'],
      ['rate --prompt Judge:{{firm}} --fields by:text', 'another prompt'],
      ['rate --prompt Rate:{{firm}} --fields by:int', 'other fields'],
      [`rate ${asked} --race a,b`, 'the option race'],
      [`rate ${asked} --requires a`, 'did not require a'],
      [`rate ${asked} --approval person`, 'an approval'],
    ] as const)
      expect((await quorate(`task submit ${flags} --from - --id other --reuse first`, firms('z', 'a'))).err).to.contain(why);
    expect((await submit(`--id other --reuse first ${asked}`, 'firm,by\na,x')).err).to.contain('only this file has the column by');
    expect((await quorate('batch get other')).code).to.equal(3);
  });

  it('names the rows that put nothing into the prompt', async () => {
    expect((await submit(`--id blank ${asked}`, 'firm,city\na,Oslo\n,Rome\nc,Bern')).err).to.contain('empty in 1 row, first in row 2');
    const { err } = await submit(`--id spaces ${asked}`, 'firm,city\na,Oslo\n"  ",Rome');
    expect(err).to.contain('empty in 1 row, first in row 2');
  });

  it('runs a row for which a client suggests a different, failed or absent row', async () => {
    await submit('--id lines', 'a\nbad');
    const body = { task: { type: 'rate' }, total: 4, payloads: ['z', 'bad', 'a', 'a'], reuse: { batch: 'lines', rows: [1, 2, 9, 1] } };

    await fetch(`${local.base}/v1/batches/hinted/rows`, {
      method: 'POST',
      headers: { 'content-type': 'application/json' },
      body: JSON.stringify(body),
    });
    await client.batches.wait('hinted');

    expect(runsOf('hinted')).to.deep.equal(['hinted-1', 'hinted-2', 'hinted-3']);
  });
});
