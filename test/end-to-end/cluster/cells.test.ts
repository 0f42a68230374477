import { type ChildProcess, execFile, spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { expect } from 'chai';
import * as z from 'zod';
import { createClient, createWorker } from '../../../src/client/index.ts';
import { Nodes } from '../../../src/client/link/nodes.ts';
import { secureFetch } from '../../../src/client/link/secure-fetch.ts';
import { ClientStream } from '../../../src/client/link/stream.ts';
import { realSurroundings } from '../../../src/client/surroundings.ts';
import { cellOf, drawnId } from '../../../src/core/cell.ts';
import { permitKey } from '../../../src/core/permit.ts';
import { until } from '../../support/polling.ts';
import { executable, inProcess } from '../../support/processes/executable.ts';
import { freePorts } from '../../support/processes/ports.ts';

const record = z.record(z.string(), z.unknown());
const itemsOf = (body: unknown) => z.object({ items: z.array(record) }).parse(body).items;
/** A name of this cell. */
const inCell = (name: string, number: number): string => drawnId(name, { number, of: 2 });

describe('end to end: two cells that ask for tokens', function () {
  this.timeout(90_000);
  const directory = join(mkdtempSync(join(tmpdir(), 'quorate-cells-')), 'cluster');
  const send = secureFetch({ keepAlive: false });
  const children: ChildProcess[] = [];
  let urls: string[] = [];
  let admin = '';

  /** A request at the node of a cell. */
  async function ask(at: number, line: string, body?: unknown, headers: Readonly<Record<string, string>> = {}) {
    const [method = '', path] = line.split(' ');
    const init = { method, headers: { authorization: `Bearer ${admin}`, ...headers }, signal: new AbortController().signal };
    const answer = await send(`${urls[at]}${path}`, body === undefined ? init : { ...init, body: JSON.stringify(body) });
    return { status: answer.status, cell: answer.rawHeaders?.['quorate-cell'], body: record.parse(JSON.parse(await answer.text())) };
  }

  async function everyPage(path: string): Promise<Record<string, unknown>[]> {
    const items = [];
    for (let cursor: unknown = '', page = 0; typeof cursor === 'string'; page++) {
      const { body } = await ask(page % 2, `GET ${path}${cursor === '' ? '' : `&cursor=${encodeURIComponent(cursor)}`}`);
      items.push(...itemsOf(body));
      cursor = body['cursor'];
    }
    return items;
  }

  const command = (...args: string[]) => inProcess(...args, '--endpoints', urls[0] ?? '', '--token', admin);

  before(async () => {
    const port = await freePorts(4);
    urls = [0, 1].map((cell) => `http://127.0.0.1:${port + cell}`);
    await inProcess(
      'cluster',
      'init',
      '--nodes',
      '1',
      '--cells',
      '2',
      '--dir',
      directory,
      '--http-port',
      `${port}`,
      '--peer-port',
      `${port + 2}`,
    );
    admin = readFileSync(join(directory, 'admin.token'), 'utf8').trim();
    for (const name of ['node-1', 'node-2'])
      children.push(
        spawn(process.execPath, [executable, 'start', '--data-dir', join(directory, name), '--auth', 'token'], { stdio: 'ignore' }),
      );
    for (const at of [0, 1])
      await until('the cell to serve', async () =>
        (await ask(at, 'GET /readyz').catch(() => undefined))?.status === 200 ? true : undefined,
      );
  });

  after(async () => {
    const running = children.filter((child) => child.kill('SIGKILL'));
    await Promise.all(running.map((child) => once(child, 'exit')));
    rmSync(join(directory, '..'), { recursive: true });
  });

  it('merges the histories by the time of the end, and gives each cell its settings and erasures', async () => {
    const ids = [0, 1, 1, 0, 1].map((cell, at) => inCell(`ended-${at}`, cell));
    for (const id of ids) await ask(0, 'POST /v1/tasks', { id, type: 'ended' });
    for (const id of ids) await ask(0, `DELETE /v1/tasks/${id}`);

    const ends = await everyPage('/v1/history?type=ended&limit=2');

    const times = ends.map((end) => Date.parse(String(end['endedAt'])));
    expect(ends.map((end) => end['id'])).to.have.members(ids);
    expect(times).to.deep.equal(times.toSorted((a, b) => b - a));
    expect(await ask(0, `GET /v1/history/tasks/${ids[1]}`)).to.include({ status: 200, cell: '1' });
    await ask(0, 'PUT /v1/history/settings', { keepMs: 7_200_000 });
    expect((await ask(1, 'GET /v1/history/settings')).body).to.include({ keepMs: 7_200_000 });
    expect((await ask(0, 'POST /v1/history/erase', { ids })).body).to.include({ erased: 5 });
    expect(await everyPage('/v1/history?type=ended')).to.deep.equal([]);
  });

  it('serve a key and a session through the other cell, and say whose log the index counts', async () => {
    const key = inCell('dir/a b?', 1);
    const path = `/v1/kv/${encodeURIComponent(key)}`;

    const put = await ask(0, `PUT ${path}`, { value: 'v', ifVersion: 0 }, { 'idempotency-key': 'once' });
    const repeat = await ask(1, `PUT ${path}`, { value: 'v', ifVersion: 0 }, { 'idempotency-key': 'once' });
    const late = await ask(0, `PUT ${path}`, { value: 'w', ifVersion: 0 });
    const sessions = await Promise.all([0, 1].map((at) => ask(at, 'PUT /v1/sessions/alice', { data: at, ttlMs: 60_000 })));

    expect(put).to.deep.equal(repeat).and.to.include({ status: 200, cell: '1' });
    expect(late.body).to.include({ status: 409, code: 'version_mismatch', version: put.body['version'] });
    expect(sessions.map(({ cell }) => Number(cell))).to.deep.equal([0, 1].map(() => cellOf('sessions/alice', 2)));
    expect((await ask(0, 'GET /v1/status?cell=1')).body['cell']).to.deep.equal({ number: 1, of: 2 });
    expect(await ask(0, `GET /v1/kv/${permitKey}?cell=1`)).to.include({ status: 404, cell: '1' });
    expect(await ask(0, 'GET /openapi.json')).to.have.nested.property('body.paths./v1/cells');
  });

  it('hold a lock in the cell of its name, and fence only the keys that share that cell', async () => {
    const name = inCell('deploy', 1);
    const client = createClient({ endpoints: [urls[0] ?? ''], token: admin });

    const seen = await client.lock(name, {}, async ({ fence }) => {
      const fenced = (key: string) => command('kv', 'put', key, 'v', '--if-held', `${name}:${fence}`);
      const rival = await ask(0, `PUT /v1/locks/${name}/tickets/${'t'.repeat(16)}`, { queue: false });
      const listed = await everyPage('/v1/locks?limit=1');
      return [rival.body['code'], listed.length, (await fenced(`{${name}}state`)).code, (await fenced(inCell('state', 0))).code];
    });
    await client.kv.delete(`{${name}}state`);
    client.close();

    expect(seen).to.deep.equal(['lock_busy', 1, 0, 2]);
  });

  it('refuse what is of another cell on a stream, if it was forwarded before, or if it names the wrong cell', async () => {
    const key = inCell('k', 1);
    const stream = new ClientStream(new Nodes([urls[0] ?? ''], realSurroundings), realSurroundings, admin);

    const written = await new Promise((resolve) =>
      stream.write({ op: 'PutKey', key, value: '', ifVersion: undefined }, undefined, { timeoutMs: 20_000 }, resolve),
    );
    const read = await stream.request('get', [key, 'local'], { timeoutMs: 20_000 }).catch((error: unknown) => error);
    stream.close();
    const again = await ask(0, `PUT /v1/kv/${key}`, { value: '' }, { 'quorate-forwarded': 'token' });
    const named = await ask(0, `PUT /v1/kv/${key}?cell=0`, { value: '' });
    const task = await ask(0, 'POST /v1/tasks?cell=0', { id: key, type: 't' });

    for (const answer of [written, read]) expect(answer).to.have.nested.property('failure.code', 'wrong_cell');
    expect([again, named, task].map(({ status }) => status)).to.deep.equal([421, 421, 421]);
  });

  it('keep a batch in the cell of its part in braces, and refuse one without', async () => {
    const id = `{${inCell('spring', 1)}}`;
    const rows = { task: { type: 'row' }, total: 2, payloads: ['a', 'b'] };

    const refused = await ask(0, 'POST /v1/batches/spring/rows', rows);
    await ask(0, `POST /v1/batches/${id}/rows`, rows);
    await command('task', 'cancel', '--batch', id);

    expect(refused.body['detail']).to.contain('{spring}');
    expect((await command('task', 'results', '--batch', id)).stdout).to.match(/\na +cancelled.*\nb +cancelled/);
    expect((await command('batch', 'list')).stdout).to.contain(id);
  });

  it('split a list of tasks, keep tied ones together, and list tasks and keys of both page by page', async () => {
    const ids = [1, 0, 0, 1, 0].map((cell, at) => inCell(`t${at}`, cell));
    const tasks = [...ids.map((id) => ({ id })), { id: '{g}a' }, { id: '{g}b', after: ['{g}a'] }].map((task) => ({
      ...task,
      type: 'listed',
    }));

    const submitted = await ask(0, 'POST /v1/tasks', tasks);
    const apart = await ask(0, 'POST /v1/tasks', [
      { id: 'x', type: 'listed' },
      { id: 'y', type: 'listed', after: ['x'] },
    ]);
    for (const id of ids) await ask(0, `PUT /v1/kv/${encodeURIComponent(`{${id}}`)}`, { value: id });
    const txn = await ask(0, 'POST /v1/txn', { changes: ids.slice(1, 3).map((key) => ({ key, value: '' })) });

    expect(itemsOf(submitted.body).map((item) => item['id'])).to.deep.equal(tasks.map(({ id }) => id));
    expect(apart.body).to.include({ status: 400, path: '1.after' });
    expect(txn.status).to.equal(400);
    for (const order of ['oldest', 'newest'])
      expect((await everyPage(`/v1/tasks?type=listed&limit=2&order=${order}`)).map((item) => item['id'])).to.have.members(
        tasks.map(({ id }) => id),
      );
    expect((await everyPage('/v1/kv?prefix=%7B&limit=2')).map((item) => item['value'])).to.deep.equal(ids);
  });

  it("hold a token to its limits in the other cell, end it in both, and don't pass on an operator's", async () => {
    const { token } = (await ask(1, 'POST /v1/tokens', { id: 'narrow', scopes: ['keys'], keys: 'mine/' })).body;
    const as = (bearer: unknown) => ({ authorization: `Bearer ${String(bearer)}` });
    const put = async (key: string) => (await ask(1, `PUT /v1/kv/${inCell(key, 0)}`, { value: '' }, as(token))).status;
    const operator = readFileSync(join(directory, 'node-1', 'operator.token'), 'utf8').trim();

    const before = [await put('mine/a'), await put('theirs/a')];
    await ask(0, 'DELETE /v1/tokens/narrow');
    const revoked = await Promise.all(
      [0, 1].map(async (at) => (await ask(at, `PUT /v1/kv/${inCell('mine/', at)}`, { value: '' }, as(token))).status),
    );
    const posing = await ask(0, `GET /v1/kv/${inCell('k', 0)}`, undefined, { authorization: '', 'quorate-forwarded': 'open' });
    const asOperator = await ask(0, 'GET /v1/status?cell=1', undefined, as(operator));

    expect([...before, ...revoked, posing.status]).to.deep.equal([200, 403, 401, 401, 401]);
    expect(asOperator.body).to.include({ status: 401 }).and.to.have.property('detail').that.contains('needs a token');
  });

  it('give one worker the tasks of both, also of a schedule, and merge their events', async () => {
    const client = createClient({ endpoints: [urls[0] ?? ''], token: admin });
    const worker = createWorker({ client, agent: { id: 'both', capabilities: [] } }).onTask('run', ({ id }) => Promise.resolve(id));
    const ids = [0, 1, 1, 0].map((cell, at) => inCell(`run${at}`, cell));
    const name = inCell('often', 1);
    const seen = new Map<string, unknown>();

    const keyed = await client.tasks.submit({ type: 'run' }, { idempotencyKey: inCell('key', 1) });
    await worker.start();
    await client.schedules.set(name, { cron: '* * * * * *', task: { type: 'run' } });
    await client.tasks.submitAll(ids.map((id) => ({ id, type: 'run' })));
    for await (const event of client.events({ kinds: ['task'] })) {
      if (event.kind === 'task' && event.state === 'succeeded') seen.set(event.task.replace(/@.*/, ''), event.cell);
      if (seen.size === ids.length + 2) break;
    }
    await client.schedules.delete(name);
    const agents = itemsOf((await ask(1, 'GET /v1/agents')).body);
    await worker.drain();
    client.close();

    expect([...ids, keyed.id, `{${name}}`].map((id) => seen.get(id))).to.deep.equal([0, 1, 1, 0, 1, 1]);
    expect(agents.map((agent) => [agent['id'], agent['cells']])).to.deep.equal([['both', [0, 1]]]);
  });

  it('give a whole watch the keys of both, and refuse a watch over HTTP that names no cell', async () => {
    const keys = [0, 1].map((cell) => inCell('whole/', cell)).toSorted();
    const own = createClient({ endpoints: urls.slice(0, 1), token: admin });
    for (const key of keys) await own.kv.put(key, 'old');
    const watch = own.kv.watch('whole/', { whole: true });
    const states = [(await watch.next()).value];

    for (const key of keys) {
      await own.kv.delete(key);
      states.push((await watch.next()).value);
    }
    own.close();

    expect(states.map((state) => [...state.keys()])).to.deep.equal([keys, keys.slice(1), []]);
    expect(await ask(0, 'GET /v1/watch?prefix=whole/')).to.include({ status: 400 });
  });

  it('let Python watch a prefix in both, and take a lock of the other one', async () => {
    const keys = [0, 1].map((cell) => inCell('python/', cell));
    const program = [
      'import sys, quorate',
      'client = quorate.Client(sys.argv[1], token=sys.argv[2])',
      'for key in sys.argv[3:]: client.put(key, "old")',
      'watch = client.watch_prefix("python/", on_stale=sys.exit)',
      'print(next(watch).value, next(watch).value)',
      'for key in sys.argv[3:]:',
      '    with client.lock(key) as lock: client.put(key, "new", if_held=lock)',
      '    print(next(watch).key)',
    ];
    const args = ['-B', '-c', program.join('\n'), urls[0] ?? '', admin, ...keys];
    const env = { ...process.env, PYTHONPATH: fileURLToPath(new URL('../../../../sdk', import.meta.url)) };

    const { stdout } = await promisify(execFile)(process.env['PYTHON'] ?? 'python3', args, { env });

    expect(stdout).to.equal(`old old\n${keys.join('\n')}\n`);
  });

  it('let the client, the command and Python follow a task of the other one', async () => {
    const id = inCell('followed', 1);
    await ask(0, 'POST /v1/tasks', { id, type: 'followed', requires: ['no one'] });
    await ask(0, `DELETE /v1/tasks/${id}`);
    await using own = createClient({ endpoints: [urls[0] ?? ''], token: admin });
    const program = [
      'import sys, quorate',
      'client = quorate.Client(sys.argv[1], token=sys.argv[2])',
      'print(*(update.state for update in client.follow(sys.argv[3])))',
      'print(next(event.cell for event in client.events(["task"]) if event.get("task") == sys.argv[3]))',
    ];
    const args = ['-B', '-c', program.join('\n'), urls[0] ?? '', admin, id];
    const env = { ...process.env, PYTHONPATH: fileURLToPath(new URL('../../../../sdk', import.meta.url)) };

    const { stdout } = await promisify(execFile)(process.env['PYTHON'] ?? 'python3', args, { env });

    expect(stdout).to.equal('pending cancelled\n1\n');
    expect((await Array.fromAsync(own.tasks.follow(id))).at(-1)).to.include({ state: 'cancelled' });
    expect((await command('task', 'watch', id)).stdout).to.contain('followed  cancelled');
  });

  it('find a plain agent and its mailbox through any node, and explain that it is in the wrong cell for a task', async () => {
    const agent = inCell('plain', 0);
    const id = inCell('rare', 0);
    const { generation } = (await ask(1, `PUT /v1/agents/${agent}`, { capabilities: ['rare'], ttlMs: 300_000 })).body;

    const beat = await ask(0, `POST /v1/agents/${agent}/heartbeat`, { generation });
    await ask(0, `POST /v1/agents/${agent}/messages`, { text: 'hello' });
    const mailbox = await ask(1, `GET /v1/agents/${agent}/messages`);
    await ask(1, 'POST /v1/tasks', { id, type: 'rare', requires: ['rare'] });

    expect(beat).to.include({ status: 200, cell: '1' });
    expect(mailbox.body).to.include({ unread: 1 });
    expect((await command('explain', 'task', id)).stdout).to.contain('it is in cell 0, and only cell 1 has a capable agent');
  });

  it('write queues and routes to both, and doctor names a difference', async () => {
    await ask(1, 'PUT /v1/queues/q', { maxRunning: 2 });
    const { version } = (await ask(1, 'GET /v1/routes')).body;
    const routes = await ask(1, 'PUT /v1/routes', { rules: [{ id: 'r', when: { type: 'x' }, to: 'q' }], ifVersion: version });
    await ask(0, 'PUT /v1/queues/q?cell=1', { maxRunning: 3 });

    const { code, stdout } = await command('doctor');

    expect([routes.status, code]).to.deep.equal([200, 8]);
    expect(stdout)
      .to.contain('q differs in cell 0 and cell 1')
      .and.to.match(/routes of cells.*the same/)
      .and.to.match(/tokens of cells.*the same/);
  });

  it('refuse a successor without an id if the part of its predecessor leaves no room for one', async () => {
    const id = 'L'.repeat(126);
    await ask(0, 'POST /v1/tasks', { id, type: 'long' });

    const answers = await Promise.all([0, 1].map((at) => ask(at, 'POST /v1/tasks', { type: 'long', after: [id] })));

    expect(answers.map(({ status }) => status)).to.deep.equal([400, 400]);
  });

  it('give a successor that the command line submits the part of its predecessor', async () => {
    await ask(0, 'POST /v1/tasks', { id: 'earlier', type: 'tied' });

    expect((await command('task', 'submit', 'tied', '--after', 'earlier')).stdout).to.contain('{earlier}');
  });

  it('revoke a token while cell 0 hangs, long before that request times out', async () => {
    await ask(1, 'POST /v1/tokens', { id: 'stolen', scopes: ['read'] });
    let isAnswered = false;
    children[0]?.kill('SIGSTOP');

    const revoking = ask(1, 'DELETE /v1/tokens/stolen').finally(() => (isAnswered = true));
    await until('cell 1 to drop the token', async () =>
      itemsOf((await ask(1, 'GET /v1/tokens')).body).some((item) => item['id'] === 'stolen') ? undefined : true,
    );
    const wasAnswered = isAnswered;
    children[0]?.kill('SIGCONT');

    expect([wasAnswered, (await revoking).status]).to.deep.equal([false, 200]);
  });

  it("don't take a key of another cell in a transaction that begins with a key of an upgrade", async () => {
    const part = `{${inCell('part', 1)}}`;
    const changes = [`quorate/upgrade/${part}`, part].map((key) => ({ key, value: '' }));

    expect(await ask(0, 'POST /v1/txn', { changes })).to.include({ status: 421 });
  });

  it('split a list of reports, and one of results, among the cells of its tasks', async () => {
    const ids = [0, 1].map((cell) => inCell('listed', cell));
    const reports = [];
    for (const [cell, id] of ids.entries()) {
      await ask(0, 'POST /v1/tasks', { id, type: 'listed', leaseMs: 600_000 });
      const { generation } = (await ask(cell, `PUT /v1/agents/lister-${cell}`, { capabilities: [] })).body;
      const [claimed] = itemsOf((await ask(cell, `POST /v1/agents/lister-${cell}/claims`, { generation, task: id })).body);
      reports.unshift({ id, fence: claimed?.['fence'], result: cell });
    }

    const completed = await ask(0, 'POST /v1/tasks/complete', reports);
    const read = await ask(1, 'POST /v1/tasks/results', [{ id: ids[0] }, { id: ids[1] }]);

    expect(itemsOf(completed.body).map(({ id, state }) => [id, state])).to.deep.equal(reports.map(({ id }) => [id, 'succeeded']));
    expect(itemsOf(read.body).map(({ result }) => result)).to.deep.equal([0, 1]);
    for (const cell of [0, 1]) await ask(0, `DELETE /v1/agents/lister-${cell}`);
  });

  it('pass on a file in both directions, and add up the figures of both histories', async () => {
    const ids = [0, 1].map((cell) => inCell('filed', cell));
    for (const id of ids) await ask(0, 'POST /v1/tasks', { id, type: 'filed', leaseMs: 600_000 });
    const { generation } = (await ask(1, 'PUT /v1/agents/filer', { capabilities: [] })).body;
    const [claimed] = itemsOf((await ask(1, 'POST /v1/agents/filer/claims', { generation, task: ids[1] })).body);
    const url = `${urls[0]}/v1/tasks/${ids[1]}/files/a.bin`;
    const headers = { authorization: `Bearer ${admin}` };
    const body = Buffer.alloc(2_000_000, Uint8Array.of(0, 255, 128));

    await fetch(`${url}?fence=${Number(claimed?.['fence'])}`, { method: 'PUT', headers, body });
    const download = await fetch(url, { headers });

    expect(body.equals(Buffer.from(await download.arrayBuffer()))).to.equal(true);
    expect(download.headers.get('content-disposition')).to.equal('attachment; filename="a.bin"');
    for (const path of [...ids.map((id) => `tasks/${id}`), 'agents/filer']) await ask(0, `DELETE /v1/${path}`);
    expect((await ask(0, 'GET /v1/history/stats?type=filed')).body).to.nested.include({ 'total.cancelled': 2 });
  });

  it('take maxAge in a merged listing', async () => {
    for (const path of ['kv', 'tasks']) expect(await ask(0, `GET /v1/${path}?maxAge=1s`), path).to.include({ status: 200 });
  });

  it("open a vote that ends a task by force in the task's cell, which alone can carry it out", async () => {
    const vote = { kind: 'force', subject: `end-task:${inCell('stuck', 1)}`, payload: 'p' };

    expect(await ask(0, 'POST /v1/votes', vote))
      .to.include({ cell: '1' })
      .and.to.have.nested.property('body.code', 'byzantine_unavailable');
  });

  for (const kind of ['evict', 'membership'])
    it(`open a vote of the kind ${kind} in the cell that is asked, whose members it is about`, async () => {
      const { cell, body } = await ask(1, 'POST /v1/votes', { kind, subject: 's' });

      expect(body['code']).to.equal('byzantine_unavailable');
      expect(cell).not.to.equal('0');
    });

  it('find the registration of a plain agent that has registered in both, as behind a load balancer', async () => {
    const register = async (at: number) => (await ask(at, 'PUT /v1/agents/moved', { capabilities: [], ttlMs: 300_000 })).body['generation'];
    const earlier = await register(0);
    let generation = await register(1);
    if (generation === earlier) generation = await register(1);

    const beat = await ask(0, 'POST /v1/agents/moved/heartbeat', { generation });
    const stale = await ask(0, 'POST /v1/agents/moved/heartbeat', { generation: 1 });

    expect(beat).to.include({ status: 200, cell: '1' });
    expect(stale.body).to.include({ code: 'stale_generation' });
  });

  it('make one task of a message of A2A, whatever else its parameters have', async () => {
    const message = { messageId: 'm', role: 'ROLE_USER', parts: [{ text: 'x' }] };
    const rpc = (cell: number) => ({ jsonrpc: '2.0', id: 1, method: 'SendMessage', params: { id: inCell('stray', cell), message } });

    const [first, repeat] = await Promise.all([0, 1].map((at) => ask(at, 'POST /a2a', rpc(at), { 'a2a-version': '1.0' })));

    expect(repeat).to.include({ status: 200, cell: first?.cell });
  });

  it('go on without a cell, name it in listings, and say that a revocation is not done', async () => {
    await ask(0, 'POST /v1/tokens', { id: 'leaked', scopes: ['read'] });
    const lost = children.pop();
    lost?.kill('SIGKILL');
    if (lost !== undefined) await once(lost, 'exit');

    const own = await ask(0, `PUT /v1/kv/${inCell('left', 0)}`, { value: '' });
    const other = await ask(0, `PUT /v1/kv/${inCell('left', 1)}`, { value: '' });
    const revoked = await ask(0, 'DELETE /v1/tokens/leaked');
    const listed = await command('kv', 'list', '--prefix', 'left');

    expect([own.status, other.status, revoked.status]).to.deep.equal([200, 503, 504]);
    expect(itemsOf((await ask(0, 'GET /v1/tokens')).body).map((item) => item['id'])).to.deep.equal(['admin']);
    expect(listed).to.include({ code: 4 });
    expect(listed.stdout).to.contain('left');
    expect(listed.stderr).to.contain('the items of cell 1 are missing');
    expect((await command('status', '--check')).code).to.equal(8);
  });
});
