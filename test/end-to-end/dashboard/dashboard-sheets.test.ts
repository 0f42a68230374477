import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect } from 'chai';
import type { Browser } from 'playwright-core';
import { createClient, createWorker, type QuorateClient, type Worker } from '../../../src/client/index.ts';
import { startBrowser } from '../../support/dashboard/browser.ts';
import { Tab } from '../../support/dashboard/dashboard-tab.ts';
import { sheetOf } from '../../support/executor/workbooks.ts';
import { until } from '../../support/polling.ts';
import { servedCommand } from '../../support/processes/executable.ts';
import { ProcessCluster } from '../../support/processes/process-cluster.ts';

const hostile = '<img src=x onerror=alert(1)>';
const models = ['small', 'medium', 'large'];
/** More rows than a node reads for one request. */
const firms = [
  `${hostile} {{Zip}}`,
  'Split',
  'Odd Mining',
  'Odd Shipping',
  ...Array.from({ length: 255 }, (_, at) => `Firm ${at + 5}`),
  'Café Zürich',
];
const csv = ['Firm name,Zip,Change', ...firms.map((firm, at) => `${firm},00${at + 1},-3.5%`)].join('\r\n');

/** No two models agree on the odd firms, and only the last two on Split. */
const scoreOf = (firm: string, model: number): number => (firm.startsWith('Odd') ? model : firm === 'Split' && model === 0 ? 1 : 7);

// The tests tell one story. The queue keeps no ended task in the state, so ended rows and runners come from the history.
describe('end to end: a spreadsheet in the dashboard, with answers by agreement', function () {
  this.timeout(180_000);
  let cluster: ProcessCluster;
  let browser: Browser;
  let client: QuorateClient;
  let workers: readonly Worker[] = [];
  let tab: Tab;
  const cli = async (...args: string[]) => (await servedCommand(...args, '--endpoints', cluster.endpoints.join())).stdout;
  const fill = (name: string, text: string) => tab.page.getByRole('textbox', { name, exact: true }).fill(text);
  const drop = (name: string, bytes: Buffer) =>
    tab.page.evaluate(`{
      const dataTransfer = new DataTransfer();
      dataTransfer.items.add(new File([new Uint8Array([${bytes.join()}])], ${JSON.stringify(name)}));
      document.querySelector('main').dispatchEvent(new DragEvent('drop', { dataTransfer, bubbles: true, cancelable: true }));
    }`);
  const downloaded = async (button: string): Promise<Buffer> => {
    const [file] = await Promise.all([tab.page.waitForEvent('download'), tab.button(button).click()]);
    return readFileSync(await file.path());
  };

  before(async () => {
    [cluster, browser] = await Promise.all([ProcessCluster.up(1), startBrowser()]);
    client = createClient({ endpoints: cluster.endpoints });
    await client.queues.set('default', { keepMs: 0 });
    workers = models.map((id, at) =>
      createWorker({ client, agent: { id, capabilities: [id], concurrency: 64 } }).onTask('ask', async (task) => {
        task.usage({ usd: 0.01 });
        return { score: scoreOf((task.payload as Record<string, string>)['Firm name'] ?? '', at), why: `${id} says ${hostile}` };
      }),
    );
    await Promise.all(workers.map((worker) => worker.start()));
    tab = await Tab.open(browser, `${cluster.endpoints[0]}/ui/#/batches`);
    await tab.sees('Drop a CSV file');
  });

  afterEach(async () => {
    expect(tab.faults.splice(0)).to.deep.equal([]);
    expect(await tab.page.locator('img').count()).to.equal(0);
  });

  after(async () => {
    await browser?.close();
    await Promise.all(workers.map((worker) => worker.drain({ deadlineMs: 0 })));
    client?.close();
    await cluster?.down();
  });

  it('refuses a damaged workbook and an unknown column, and previews the prompt', async () => {
    await drop('firms.xlsx', Buffer.from('PK\u0003\u0004 and no more'));
    await tab.sees(/can't be used yet: .*damaged/);
    await drop('firms.csv', Buffer.from(csv));
    await fill('Prompt', 'Rate {{Firm nam}}');
    await tab.button('Start 260 rows').click();
    await tab.sees('did you mean {{Firm name}}?', 'Nothing was submitted');

    await fill('Prompt', 'Rate {{Firm name}} in ');
    await tab.button('Zip').click();

    await tab.sees(`Rate ${hostile} {{Zip}} in 001`);
  });

  it('tries five rows, starts the others, and asks the third model only where two differ', async () => {
    await fill('Fields of the answer', 'why: text');
    await fill('Models, with commas', models.join(', '));
    await fill('How many must agree', '2');
    await tab.button('Try 5 rows').click();
    await tab.sees('nothing to agree on');
    await fill('Fields of the answer', 'score: int, why: text');
    await tab.check('new-batch', 'light');
    await tab.button('Try 5 rows').click();
    await tab.sees(
      'a trial of 5 of 260 rows',
      /Estimate for all 260 rows: cost about \$6\.76; about .* for the 255 left to run, 64 at a time/,
    );
    await tab.page.getByRole('link', { name: 'Start the other rows' }).click();
    await tab.button('Start 260 rows').click();

    await tab.sees('258 of 260 rows', "don't agree on 2 rows", '$5.23', /Split0027medium says <img[^>]*>succeededmedium, large/);
    expect((await tab.page.locator('.sheet th').allInnerTexts()).join()).to.include('Row,Firm name,Zip,score,why,State,Agreed,Change');
  });

  it('finds a row by any cell in the whole batch, and not by the name of a column', async () => {
    await fill('find', 'CAFE\u0301 zür');
    await tab.button('Filter').click();
    await tab.sees('260Café Zürich');
    expect(await tab.page.locator('.sheet tbody tr').count()).to.equal(1);

    await tab.go('/batches/firms?find=score', 'No such rows');
    await tab.go('/batches/firms?find=medium+says', '2Split');
  });

  it('shows the answers of a disputed row side by side, and takes a pick from the CLI and from the page', async () => {
    await tab.go('/now', /No agreementfirms-3No 2 agents agree on score/);
    expect(await cli('waiting')).to.include('next: quorate answer firms-3\n');
    expect(await cli('answer', 'firms-3')).to.match(/FIELD +small +medium +large\nscore \* +0 +1 +2\nwhy +small says/);
    await cli('answer', 'firms-3', 'large', '--by', 'kim');

    await tab.go('/batches/firms?state=disputed', 'Pick an answer for row 4', 'Rate Odd Shipping in 004', 'score differs012');
    await tab.check('dispute', 'phone', 'light');
    expect(await tab.doubleClick(tab.button('Pick medium'))).to.deep.equal(['POST tasks/firms-4/pick']);

    await until('the end of the batch', async () => (await client.batches.get('firms')).state === 'ended' || undefined);
    expect(await client.tasks.get('firms-4')).to.nested.include({ 'result.score': 1, winner: 'firms-4.medium' });
  });

  it('keeps the agents of reused answers, and ends a trial without waiting for a pick', async () => {
    const file = join(cluster.directory, 'firms.csv');
    writeFileSync(file, csv.replace('Odd Shipping', 'Odd Rail'));
    const question = [
      '--prompt',
      'Rate {{Firm name}} in {{Zip}}',
      '--fields',
      'score: int, why: text',
      '--race',
      models.join(),
      '--agree',
      '2',
    ];

    const table = await cli('task', 'submit', 'ask', '--from', file, '--id', 'again', '--reuse', 'firms', '--limit', '4', ...question);

    expect(table).to.match(/small, medium.*\n.*medium, large.*\n.*large, picked by kim.*\nOdd Rail.*no agreement/);
  });

  it('downloads the table of the CLI, and a workbook that can be dropped again', async () => {
    await tab.sees('260 of 260 rows');
    const table = await cli('task', 'results', '--batch', 'firms', '-o', 'csv');

    expect((await downloaded('Download CSV')).toString().trim()).to.equal(table.trim());
    expect(table).to.match(/^Odd Mining,003,-3\.5%,2,.*,succeeded,"large, picked by kim"/m);
    await drop('rated.xlsx', await downloaded('Download workbook'));
    await fill('Prompt', '{{Zip}} {{Change}} {{score}} by {{agreed}}');
    await tab.sees('Preview of row 1 of 260', '001 -3.5% 7 by small, medium');
  });

  it('guesses no encoding, and reads the one that a person chooses', async () => {
    await drop('towns.csv', Buffer.from('name,town\nJo,\u00a3\u00f3d\u009f\n', 'latin1'));
    await tab.sees('line 2 has invalid bytes; save it as UTF-8, or choose its encoding');

    await tab.page.getByRole('combobox', { name: 'encoding' }).selectOption('windows-1250');
    await fill('Prompt', 'In {{town}}');

    await tab.sees('In Łódź');
  });

  it('leaves out what a sheet hides, unless a person includes it', async () => {
    await drop('staff.xlsx', await sheetOf('Name,Salary\nJo,900\n~Al,800', '', '<col min="2" max="2" hidden="1"/>'));
    await fill('Prompt', '{{payload}}');
    await tab.sees('left out: column "Salary"; row 3', 'Preview of row 1 of 1');
    expect(await tab.page.locator('.draft').innerText()).not.to.match(/Salary|900/);

    await tab.page.getByRole('checkbox', { name: 'hidden cells' }).check();

    await tab.sees('Preview of row 1 of 2', '900');
  });

  it('asks for the sheet of a workbook, and says why no row of its batch runs', async () => {
    await drop('sheets.xlsx', readFileSync(new URL('../../../../test/fixtures/workbooks/sheets.xlsx', import.meta.url)));
    await tab.page.getByRole('combobox', { name: 'sheet' }).selectOption({ index: 1 });
    await fill('Prompt', 'Rate this');
    await fill('Models, with commas', 'huge');
    await fill('How many must agree', '');
    await tab.page.getByRole('button', { name: /^Start/ }).click();

    await tab.sees('No row is running. sheets-1: no agent has huge');
  });
});
