import { expect } from 'chai';
import type { Context } from '../../../../daemon/cli/context.ts';
import { pastTime } from '../../../../daemon/commands/history/filter.ts';
import { createClient, createWorker, FatalTaskError, type QuorateClient, type Worker } from '../../../../src/client/index.ts';
import { type LocalNode, localNode } from '../../../support/api/local-node.ts';
import { until } from '../../../support/polling.ts';
import { runWith } from '../../../support/processes/run.ts';

const numbered = (count: number): string => Array.from({ length: count }, (_, at) => `row ${at + 1}`).join('\n');

async function all<T>(items: AsyncIterable<T>): Promise<T[]> {
  const found: T[] = [];
  for await (const item of items) found.push(item);
  return found;
}

describe('batches and their history @slow', () => {
  let local: LocalNode;
  let client: QuorateClient;
  let worker: Worker;
  /** The ids of all attempts. A payload with `bad` fails at its first. */
  const runs: string[] = [];

  before(async () => {
    local = await localNode();
    client = createClient({ endpoints: [local.base] });
    worker = createWorker({ client, agent: { id: 'clerk', capabilities: [], concurrency: 20 } });
    worker.onTask('look', async (task) => {
      const { id, payload } = task;
      const isFirst = !runs.includes(id);
      runs.push(id);
      task.usage({ usd: 0.25 });
      if (isFirst && JSON.stringify(payload).includes('bad')) throw new FatalTaskError('no such customer');
      return 'fine';
    });
    worker.onTask('nap', async ({ payload }, ctx) => {
      for (const name of ['one', 'two']) {
        await ctx.step(name, () => ctx.output(`${name} `));
        await ctx.sleep(`after-${name}`, '50ms');
      }
      ctx.output('end');
      if (payload === 'bad') throw new FatalTaskError('no such customer');
    });
    await worker.start();
  });
  after(async () => {
    await worker.drain();
    client.close();
    await local.stop();
  });

  const quorate = (line: string, stdin = '', parts: Partial<Context> = {}) =>
    runWith({ env: { QUORATE_ENDPOINTS: local.base }, readStdin: async () => stdin, ...parts }, ...line.split(' '));
  const json = async (line: string) => JSON.parse((await quorate(`${line} -o json`)).out);
  const statesOf = async (id: string): Promise<string> => (await all(client.batches.results(id))).map(({ state }) => state).join(' ');
  const runsOf = (id: string): readonly string[] => runs.filter((each) => each.startsWith(`${id}-`));
  const batchOf = (id: string) => local.node.service.state().batches.get(id);
  /** Lets the queues drop their ended tasks. The deadline of a task brings the `Tick` for that. */
  const archive = async () => await client.tasks.result((await client.tasks.submit({ type: 'idle', payload: 0, deadlineMs: 1 })).id);
  const forgetful = (name: string, more = {}) => client.queues.set(name, { keepMs: 0, dead: { keep: 0 }, ...more });

  for (const id of ['kept', 'archived'])
    it(`turn a table into one with results, and retry its failures, if they are ${id}`, async () => {
      await (id === 'kept' ? client.queues.set(id, {}) : forgetful(id));
      const submit = () => quorate(`task submit look --from - --id ${id} --queue ${id} --wait`, 'zip,state\n00037,=NY\n00074,bad\n');
      const table = async () => {
        await archive();
        return (await quorate(`task results --batch ${id} -o csv`)).out.replaceAll(/[\d.]+(?=,0\.2?5)/g, 'S').split('\n');
      };

      expect(await submit()).to.include({ code: 1, out: `batch ${id}: 1 succeeded, 1 dead; cost usd=0.5\n` });
      expect(await table()).to.deep.equal([
        'zip,state,task_state,result,error,attempts,duration,cost',
        "00037,'=NY,succeeded,fine,,1,S,0.25",
        '00074,bad,dead,,no such customer,1,S,0.25',
        '',
      ]);
      expect((await json(`task get ${id}-2`)).archived === true).to.equal(id === 'archived');
      expect(await json(`task retry --batch ${id}`)).to.deep.equal({ retried: 1, refused: 0 });
      expect(await submit()).to.include({ code: 0, out: `batch ${id}: 2 succeeded; cost usd=0.75\n` });
      expect((await table())[2]).to.equal('00074,bad,succeeded,fine,,1,S,0.5');
      expect((await quorate(`history --batch ${id} --state dead`)).out).to.contain('dead (retried)');
    });

  it('are submitted, read, retried and cancelled by the verbs of `batch` too', async () => {
    await quorate('batch submit look - --id verbs --wait', 'good\nbad');
    await quorate('batch submit idle --from - --id unwanted', 'one\ntwo');

    expect((await quorate('batch results verbs --state dead -o csv')).out).to.match(/^payload,state,.*\nbad,dead,.*\n$/);
    expect(await json('batch results verbs')).to.deep.equal(await json('task results --batch verbs'));
    expect(await json('batch retry verbs')).to.deep.equal({ retried: 1, refused: 0 });
    expect(await json('batch cancel unwanted')).to.deep.equal({ cancelled: 2, refused: 0 });
    for (const line of ['batch submit rows.csv', 'batch cancel --queue default', 'batch retry verbs --batch unwanted'])
      expect((await quorate(line)).err, line).to.match(/name one file|missing required argument|unknown option/);
  });

  it('have the output of all runs of an attempt, and of no other attempt', async () => {
    await quorate('task submit nap --from - --id naps', 'bad');

    for (const flag of [' --follow', '', ' --attempt 1'])
      expect(await quorate(`task output naps-1${flag}`)).to.include({ out: 'one two end', err: '' });
    const { earlierRuns = [] } = await client.tasks.output('naps-1');
    expect((await quorate(`task output naps-1 --fence ${earlierRuns[1]}`)).out).to.equal('two ');
    expect(await client.tasks.output('naps-1', { attemptFence: earlierRuns[0] })).to.include({ text: 'one ' });
    await quorate('task retry naps-1');
    await quorate('batch wait naps');
    expect((await quorate('task output naps-1')).out).to.equal('end');
  });

  it('say why no row starts while they are awaited', async () => {
    const stop = new AbortController();
    const err = (text: string) => /unfit-1 waits.*no agent has.*welding/s.test(text) && stop.abort();

    const line = 'task submit look --from - --id unfit --requires welding --wait --timeout 20s';

    expect(await quorate(line, 'a', { interrupt: stop.signal, err })).to.include({ code: 130 });
  });

  it('wait for a full queue, and go on after an interrupt', async () => {
    await quorate('queue set narrow --max-waiting 10');
    await quorate('queue pause narrow');
    const stop = new AbortController();
    const submit = (parts = {}) => quorate('task submit look --from - --id narrow --queue narrow --wait', numbered(45), parts);

    const first = await submit({ interrupt: stop.signal, err: (text: string) => text.includes('Waiting for room') && stop.abort() });
    await quorate('queue resume narrow');
    const second = await submit();

    expect([first.code, second.code, runsOf('narrow').length]).to.deep.equal([130, 0, 45]);
    expect(second.err).to.contain('submitted 35 tasks, 10 existed');
  });

  it("keep to the burst of their queue's intake, and give up after --wait-for-room", async () => {
    await client.queues.set('metered', { intake: { count: 1, perMs: 3_600_000, burst: 3 } });

    const { code } = await quorate('task submit idle --from - --id metered --queue metered --wait-for-room 1ms', numbered(9));

    expect({ code, ...(await client.batches.get('metered')) }).to.include({ code: 4, submitted: 3, state: 'submitting' });
  });

  it('take rows that were added at the end, and refuse every other change', async () => {
    const submit = (text: string, more = '') => quorate(`task submit idle --from - --id edited${more}`, text);
    await submit(numbered(1200));

    for (const text of [numbered(1300).replace('row 7\n', ''), numbered(1200).replace('row 7', 'row seven'), numbered(1199)])
      expect(await submit(text)).to.include({ code: 5 });
    expect((await submit(numbered(1200), ' --priority 1')).err).to.contain('other options');
    expect((await submit(numbered(1201))).out).to.contain('submitted 1 task, 1200 existed');
    expect(await json('task cancel --batch edited')).to.deep.equal({ cancelled: 1201, refused: 0 });
  });

  it('submit each row once if two clients send the list together', async () => {
    await Promise.all([1, 2].map(() => client.batches.submit('twice', { type: 'look' }, [{ b: 1 }, { a: 2 }])));

    expect(await client.batches.wait('twice')).to.deep.include({ submitted: 2, columns: ['b', 'a'], usage: { usd: 0.5 } });
  });

  it('submit nothing of a file whose last row is bad', async () => {
    const { code } = await quorate('task submit idle --from - --id flawed', `a,b\n${'1,2\n'.repeat(1500)}1,2,3`);

    expect([code, batchOf('flawed')]).to.deep.equal([2, undefined]);
  });

  it('get an id if they have none, and are listed with the newest first', async () => {
    const { err } = await quorate('task submit idle --from -', 'a');

    expect(err).to.contain(`--id ${(await json('batch list --limit 1')).items[0].id}\n`);
  });

  it('stop their submission when they are cancelled, and say what was never submitted', async () => {
    await quorate('queue set stuck --max-waiting 2');
    const submitting = quorate('task submit idle --from - --id stuck --queue stuck', numbered(9));
    await until('the first rows', () => batchOf('stuck'));

    await client.batches.cancel('stuck');

    expect((await submitting).err).to.contain('was cancelled');
    expect((await quorate('task results --batch stuck')).err).to.contain('2 cancelled, 7 not submitted');
    expect(await quorate('batch wait stuck')).to.include({ code: 1 });
  });

  it('hold up no other task while they are paused', async () => {
    await quorate('task submit look --from - --id paused --wait', 'a');
    await quorate('batch pause paused');
    await quorate('task submit look --from - --id paused', 'a\nb');

    expect(await quorate('task submit look --wait')).to.include({ code: 0 });
    expect((await quorate('explain task paused-2')).out).to.contain('quorate batch resume paused');
    await client.batches.resume('paused');
    expect(await quorate('batch wait paused')).to.include({ code: 0 });
  });

  it('may be of whole tasks with their own ids', async () => {
    await forgetful('whole');
    const tasks = '- { id: zebra, type: look, queue: whole, payload: bad }\n- { type: look, queue: whole, title: second }';

    expect(await quorate('task submit --from - --id whole --wait', tasks)).to.include({ code: 1 });
    await archive();
    expect((await quorate('task results --batch whole -o csv')).out).to.match(/^id,payload,state.*\nzebra,bad,dead.*\nwhole-2,,succeeded/);
    expect(await client.batches.retry('whole')).to.deep.equal({ changed: 1, refused: [] });
    expect(await quorate('task submit --from - --id whole --wait', tasks)).to.include({ code: 0 });
  });

  it('report a row whose success was not kept, and never take its old failure for its outcome', async () => {
    await forgetful('sparse', { history: 'failures' });
    await quorate('task submit look --from - --id sparse --queue sparse --wait', 'bad');
    await quorate('task retry --batch sparse');
    await quorate('task submit look --from - --id sparse --queue sparse --wait', 'bad\nbad');
    await archive();

    expect(await statesOf('sparse')).to.equal('missing dead');
    for (const filter of ['', ' --state succeeded'])
      expect((await quorate(`task results --batch sparse${filter}`)).err).to.contain('1 of 2 rows are missing');
    expect(await json('task retry --batch sparse')).to.include({ retried: 1 });
  });

  it('have rows that are too large for one request, page or command', async () => {
    await forgetful('large');
    const payloads = Array.from({ length: 20 }, (_, at) => String(at).padEnd(250_000));
    await client.batches.submit('large', { type: 'idle', queue: 'large' }, payloads);
    await client.batches.cancel('large');
    await archive();

    expect((await all(client.batches.results('large'))).map(({ payload }) => Number(payload))).to.deep.equal([...payloads.keys()]);
    expect(await json('task retry --batch large --state cancelled')).to.deep.equal({ retried: 20, refused: 0 });
  });

  it('let tasks be cancelled and retried by label or queue', async () => {
    await quorate('queue set mixed --weight 1');
    for (const labels of ['a=1,b=1', 'a=1,b=2']) await quorate(`task submit idle --queue mixed --labels ${labels}`);

    expect(await json('task cancel --label a=1 --label b=2')).to.include({ cancelled: 1 });
    expect(await json('task retry --queue mixed')).to.include({ retried: 0 });
    expect(await json('task retry --queue mixed --state cancelled')).to.include({ retried: 1 });
    for (const line of ['task cancel', 'task cancel --label ', 'task cancel x --queue mixed'])
      expect(await quorate(line)).to.include({ code: 2 });
  });

  it('keep a token to the batches of its swarm', async () => {
    const { token } = await json('token create --can submit --swarm red');
    const port = await local.serve({ asksTokens: true });
    const codeOf = async (line: string) => (await quorate(`${line} --token ${token} --endpoints http://127.0.0.1:${port.port}`, 'a')).code;
    await quorate('task submit idle --from - --id blue --swarm blue', 'a');
    const codes: number[] = [];

    for (const id of ['red', 'blue'])
      for (const line of [`task submit idle --from - --swarm ${id} --id`, 'batch pause', 'task cancel --batch', 'task retry --batch'])
        codes.push(await codeOf(`${line} ${id}`));
    await port.stop();

    expect(codes).to.deep.equal([0, 0, 0, 0, 7, 7, 7, 7]);
  });

  it('are listed, exported, explained, run again and erased by the commands of the history', async () => {
    await forgetful('past');
    await quorate('task submit look --from - --id past --queue past --labels tenant=acme --wait', 'good\nbad');
    await archive();

    expect((await quorate('history --since 1h --state dead --label tenant=acme')).out).to.match(
      /\npast-2 +look +past +dead +clerk .*usd=0.25 +no such/,
    );
    expect(JSON.parse((await quorate('history export --queue past --state succeeded')).out)).to.include({
      payload: 'good',
      result: 'fine',
    });
    expect((await quorate('history stats --since 1h --by queue')).out).to.match(/\npast +1 +1 +0 +0 .*usd=0.5\n[^]*past-2 +no such/);
    expect(JSON.parse((await quorate('history export past-2')).out)).to.include({ payload: 'bad', state: 'dead' });
    expect((await quorate('history export past-2 --queue past')).err).to.contain('either tasks, or a filter');
    expect((await quorate('history export past-3')).err).to.contain('no task past-3');
    expect((await quorate('history get past-2')).out).to.match(/\n1 +clerk .*no such customer/);
    expect((await quorate('explain task past-2')).out).to.contain('quorate task rerun past-2');
    expect((await quorate('task retry past-1')).err).to.contain('quorate task rerun past-1');
    expect((await quorate('task retry past-2 --from typo')).err).to.contain('no step typo');
    expect(await json('task rerun past-1 --wait')).to.deep.include({ payload: 'good', labels: { tenant: 'acme' }, state: 'succeeded' });
    expect((await quorate('history erase --label tenant=acme')).err).to.contain('would erase 3 tasks');
    expect(await json('history erase --label tenant=acme --yes')).to.deep.equal({ erased: 3 });
    const unknown = await quorate('history erase past-9');
    expect(unknown.code).to.equal(3);
    expect(unknown.err).to.contain('nothing was found of past-9');
    expect((await quorate('history erase past-8')).out).to.equal('erased all records of 0 ids\n');
    expect(await quorate('task results --batch past')).to.include({ code: 4 });
  });

  it('are the same in the client library', async () => {
    const { id } = await client.tasks.submit({ type: 'look', payload: 7, labels: { by: 'library' } });
    await client.tasks.result(id);
    await client.tasks.result((await client.tasks.rerun(id, { id: 'copy' })).id);

    await client.history.erase(id);

    const ends = await all(client.history.export({ label: { by: 'library' }, since: new Date(0) }));
    expect(ends.map((end) => [end.id, end.payload])).to.deep.equal([['copy', 7]]);
    expect(await client.history.stats({ label: 'by=library', by: 'agent' })).to.nested.include({
      'groups[0].key': 'clerk',
      'total.succeeded': 1,
    });
    expect((await client.history.get('copy')).attempts).to.have.length(1);
  });

  it('are kept for as long as `history set` says', async () => {
    await quorate('history set --keep 90d');

    expect((await quorate('history status')).out).to.match(/kept for 90d\nNODE.*\n.* 2048 MiB .* 0\n/);
    expect(await quorate('history set --keep 1m')).to.include({ code: 2 });
  });

  it('are not erased by a floor with a mistyped year', async () => {
    expect(await quorate(`history set --floor ${new Date().getFullYear() + 2}-01-01`)).to.include({ code: 2 });
    expect(await client.history.settings()).to.include({ floorTs: 0 });
    expect(await quorate('history set --floor now')).to.include({ code: 0 });
  });
});

describe('a time in the past', () => {
  it('is a duration ago, the last such time of day, or a date', () => {
    const dateOf = (text: string): string => new Date(pastTime(text, Date.parse('2027-03-04T08:00Z'))).toISOString().slice(8, 16);

    expect(['12h', '22:00Z', '7:00Z', 'yesterday 7:00Z', '2027-03-01T10:00+01:00'].map(dateOf).join()).to.equal(
      '03T20:00,03T22:00,04T07:00,03T07:00,01T09:00',
    );
    expect(() => pastTime('7')).to.throw('such as 12h');
  });
});
