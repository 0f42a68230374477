import { spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, mkdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { setTimeout as pause } from 'node:timers/promises';
import { Client } from '@modelcontextprotocol/client';
import { TasksClientExtension } from '@modelcontextprotocol/client/ext/tasks';
import { StdioClientTransport } from '@modelcontextprotocol/client/stdio';
import { Client as OldClient } from '@modelcontextprotocol/sdk/client/index.js';
import { StdioClientTransport as OldStdio } from '@modelcontextprotocol/sdk/client/stdio.js';
import { StreamableHTTPClientTransport as OldHttp } from '@modelcontextprotocol/sdk/client/streamableHttp.js';
import { ResourceUpdatedNotificationSchema } from '@modelcontextprotocol/sdk/types.js';
import { expect } from 'chai';
import { type Caller, joinAs, modernAt, modernOnly, poll, taskOf, tasksAt, type Use, useOf } from '../../support/api/mcp-clients.ts';
import { json, post, until } from '../../support/polling.ts';
import { executable } from '../../support/processes/executable.ts';
import { ProcessCluster, steady } from '../../support/processes/process-cluster.ts';

describe('end to end: MCP', function () {
  this.timeout(240_000);
  let cluster: ProcessCluster;
  let folder: string;
  const clients: { close(): Promise<void> }[] = [];

  const argsOf = (...flags: string[]): string[] => [executable, 'mcp', '--endpoints', cluster.endpoints.join(), ...flags];
  const bridge = (...flags: string[]) => ({ command: process.execPath, args: argsOf(...flags), cwd: folder });
  const node = (number: number): string => cluster.endpoints[number - 1] ?? '';
  const submit = (task: Record<string, unknown>) => post(`${node(1)}/v1/tasks`, { type: 'job', ...task });

  async function oldBridge(name: string, ...flags: string[]) {
    const client = new OldClient({ name, version: '1' });
    const transport = new OldStdio(bridge(...flags));
    clients.push(client);
    await client.connect(transport);
    return { client, use: useOf(client), pid: transport.pid ?? 0 };
  }

  async function run(input: string, ...flags: string[]) {
    const child = spawn(process.execPath, argsOf(...flags), { cwd: folder });
    child.stdin.end(input);
    const [stdout, stderr, [code]] = await Promise.all([text(child.stdout), text(child.stderr), once(child, 'exit')]);
    return { stdout, stderr, code: Number(code) };
  }

  /** A client of 2025 behind a load balancer: after a failure, it sends the same call to the next node. */
  function oldBalanced(): Caller {
    let at: number = 0;
    let client: OldClient | undefined = undefined;
    const tryOnce = async (params: Parameters<Caller['callTool']>[0]): Promise<unknown> => {
      if (client === undefined) {
        client = new OldClient({ name: 'old', version: '1' });
        clients.push(client);
        const transport: Omit<OldHttp, 'sessionId'> = new OldHttp(new URL('/mcp', node(1 + (at++ % 3))));
        await client.connect(transport);
      }
      return client.callTool(params);
    };
    return { callTool: (params) => until('a node to answer', () => tryOnce(params).catch(() => pause(100, (client = undefined)))) };
  }

  async function killLeader(): Promise<number> {
    const leader = await cluster.leader();
    process.kill(cluster.pid(leader), 'SIGKILL');
    return leader;
  }

  before(async () => {
    cluster = await ProcessCluster.up(3, ...steady);
    folder = join(cluster.directory, 'My Shop');
    mkdirSync(folder);
  });
  afterEach(() => Promise.all(clients.splice(0).map((client) => client.close())));
  after(() => cluster.down());

  it('keeps the work of a bridge that joins again with other words', async () => {
    const { use } = await oldBridge('again', '--name', 'again');
    await use('join', { capabilities: ['again'] });
    await submit({ id: 'again', requires: ['again'] });
    const { work } = await use('take_work');

    expect(await use('join', { capabilities: ['again'], note: 'new' })).to.have.nested.property('holding[0].fence', work?.fence);
    await use('finish', { work: 'again', outcome: 'done' });
  });

  it('shares 200 pieces of work between clients of both eras while leaders are killed: none twice, none lost @soak', async () => {
    const modern = new Client({ name: 'new', version: '1' }, modernOnly);
    clients.push(modern);
    await modern.connect(new StdioClientTransport(bridge('--name', 'new')));
    const agents = { new: useOf(modern), old: await joinAs(oldBalanced(), 'old', { capabilities: ['share'] }) };
    await agents.new('join', { capabilities: ['share'] });
    const ids = Array.from({ length: 200 }, (_, i) => `piece-${i}`);
    for (const some of [ids.slice(0, 100), ids.slice(100)])
      await agents.new('submit_work', { items: some.map((id) => ({ id, type: 'job', requires: ['share'] })) });
    const done: { readonly id: string; readonly by: string }[] = [];
    let faults = Promise.resolve();
    /** Repeats a call while the cluster has no leader, as the result tells a model to do. */
    const insist = (use: Use, tool: string, input: Record<string, unknown>) =>
      until(`${tool} to succeed`, async () => {
        const data = await use(tool, input);
        if (data.code !== undefined) expect(data.next, data.cause).to.contain('call again');
        return data.code === undefined ? data : pause(100, undefined);
      });

    await Promise.all(
      Object.entries(agents).map(async ([by, use]) => {
        while (done.length < ids.length) {
          const { work } = await insist(use, 'take_work', { waitSeconds: 0 });
          if (work === undefined) {
            await pause(100);
            continue;
          }
          // One agent is between `take_work` and `finish` at each kill, and the other one anywhere.
          if ([40, 100, 160].includes(done.push({ id: work.id, by }))) {
            const killed = faults.then(killLeader);
            faults = killed.then(async (leader) => void (await cluster.dev('restart', leader)));
            await killed;
          }
          await insist(use, 'finish', { work: work.id, outcome: 'done', result: by });
        }
      }),
    );
    await faults;
    for (const endpoint of cluster.endpoints)
      await until(`${endpoint} to serve`, async () => (await json(`${endpoint}/v1/kv?limit=1`))?.['items']);

    const { items } = (await json(`${node(await cluster.leader())}/v1/tasks?state=succeeded&limit=1000`)) as {
      items: { id: string; result: string }[];
    };
    expect(done.map(({ id }) => id)).to.have.members(ids);
    const pieces = items.filter(({ id }) => ids.includes(id));
    expect(pieces.map(({ id, result }) => ({ id, by: result }))).to.have.deep.members(done);
    for (const name of ['new', 'old']) expect(done.filter(({ by }) => by === name).length, name).to.be.above(10);
  });

  // Node 3 stays dead: the later tests don't need it.
  it('answers the poll of an MCP task at another node, after the one that made it was killed', async () => {
    const { me } = await joinAs(await modernAt(node(3)), 'poller', { capabilities: ['poll'] });
    const id = await taskOf(await tasksAt(node(3)), 'take_work', { me });
    const second = await tasksAt(node(1));
    const third = await tasksAt(node(2));

    process.kill(cluster.pid(3), 'SIGKILL');
    expect(await poll(second, id)).to.equal(undefined);
    await until('a submission', async () => (await submit({ id: 'polled', requires: ['poll'] }))?.['state']);

    const { work } = await until('the task to complete', () => poll(second, id));
    expect(work?.id).to.equal('polled');
    expect((await poll(third, id))?.work).to.include({ id: 'polled', fence: work?.fence });
  });

  it('keeps the lease of a model that never calls again, until its bridge is killed', async () => {
    const thinker = await oldBridge('Thinker');
    const rival = await joinAs(await modernAt(node(1)), 'rival', { capabilities: ['think'] });
    expect(await thinker.use('join', { capabilities: ['think'] })).to.include({ name: 'thinker-my-shop' });
    // The bridge renews after a third of the lease, so the rest outlasts a stall.
    await submit({ id: 'long', requires: ['think'], leaseMs: 3600, backoff: { baseMs: 0, factor: 1, maxMs: 0 } });
    await thinker.use('take_work');

    expect((await rival('take_work', { waitSeconds: 4 })).work).to.equal(undefined);
    process.kill(thinker.pid, 'SIGKILL');

    expect((await rival('take_work')).work).to.include({ id: 'long', attempt: 2 });
    expect(readFileSync(join(folder, '.quorate/agent'), 'utf8')).to.equal('thinker-my-shop\n');
  });

  it('makes two sessions in one folder colleagues, and gives the work of one that has ended to the next', async () => {
    const start = async () => {
      const session = await oldBridge('Twin');
      return { ...session, joined: await session.use('join', { capabilities: ['twin'] }) };
    };
    const first = await start();
    await submit({ id: 'shared', requires: ['twin'] });
    await first.use('take_work');
    await first.use('reserve', { paths: ['twin.ts'] });

    const second = await start();

    expect(second.joined).to.deep.include({ name: 'twin-my-shop.2', holding: [] });
    expect(await second.use('reserve', { paths: ['twin.ts'] })).to.have.nested.property('held[0].by', 'twin-my-shop');
    await first.client.close();
    expect(existsSync(join(folder, '.quorate/sessions/twin-my-shop'))).to.equal(false);
    expect((await start()).joined).to.nested.include({ name: 'twin-my-shop', 'holding[0].id': 'shared' });
  });

  it('leaves its name to a session that has named it in join, as a model does after its bridge was restarted', async () => {
    const [ended, restarted, next] = await Promise.all([oldBridge('Again'), oldBridge('Again'), oldBridge('Again')]);
    await ended.use('join', { capabilities: [] });
    await ended.client.close();
    await restarted.use('join', { name: 'again-my-shop', capabilities: [] });

    expect(await next.use('join', { capabilities: [] })).to.include({ name: 'again-my-shop.2' });
  });

  it('wakes an idle session by its hook, for a message and for work', async () => {
    const { use } = await oldBridge('claude-code');
    await use('join', { name: 'sleeper', capabilities: ['wake'] });

    await post(`${node(1)}/v1/agents/sleeper/messages`, { text: 'good morning' });
    const told = await run('', 'wake');
    const [woken] = await Promise.all([run('', 'wake'), submit({ id: 'morning', requires: ['wake'] })]);

    expect([told.code, woken.code]).to.deep.equal([2, 2]);
    expect(told.stderr).to.contain('good morning');
    expect(woken.stderr).to.contain('Work morning (job) is yours');
    expect(await use('take_work')).to.deep.nested.include({ 'work.id': 'morning', inbox: [] });
    expect(await run('', 'wake', '--timeout', '100ms')).to.include({ code: 0, stderr: '' });
  });

  it('ends its hook at once under `claude -p`, and leaves the news alone', async () => {
    const { use } = await oldBridge('claude-code');
    await use('join', { name: 'brief', capabilities: [] });
    await post(`${node(1)}/v1/agents/brief/messages`, { text: 'later' });
    const env = { CLAUDE_CODE_ENTRYPOINT: 'sdk-cli', CLAUDE_PID: String(process.pid) };

    expect(spawnSync(process.execPath, argsOf('wake'), { cwd: folder, env, encoding: 'utf8' })).to.include({ status: 0, stderr: '' });
  });

  it('wakes a session that has changed to a subfolder, where Claude Code then runs the hook', async () => {
    const { use } = await oldBridge('claude-code');
    await use('join', { name: 'wanderer', capabilities: [] });
    await post(`${node(1)}/v1/agents/wanderer/messages`, { text: 'come back' });
    const cwd = join(folder, 'src');
    mkdirSync(cwd);

    const { status, stderr } = spawnSync(process.execPath, argsOf('wake'), { cwd, env: { CLAUDE_PROJECT_DIR: folder }, encoding: 'utf8' });

    expect(stderr).to.contain('come back');
    expect(status).to.equal(2);
  });

  it('has MCP tasks and subscriptions in the bridge too', async () => {
    const tasks = new TasksClientExtension();
    const old = await oldBridge('reader');
    const uri = 'quorate://notes/news';
    const modern = new Client({ name: 'tasks', version: '1' }, { ...modernOnly, extensions: [tasks] });
    clients.push(modern);
    await modern.connect(new StdioClientTransport(bridge()));
    await useOf(modern)('join', { capabilities: [] });
    const changed = new Promise((resolve) =>
      old.client.setNotificationHandler(ResourceUpdatedNotificationSchema, ({ params }) => resolve(params.uri)),
    );
    await old.client.subscribeResource({ uri });
    const id = await taskOf(tasks, 'wait', { for: ['note'] });

    await old.use('write_note', { key: 'news', text: 'much' });

    expect(await changed).to.equal(uri);
    expect(await until('the task to complete', () => poll(tasks, id))).to.have.nested.property('events[0].key', 'news');
  });

  it('writes nothing but the protocol to stdout, whatever it reads', async () => {
    const call = { jsonrpc: '2.0', id: 2, method: 'tools/call', params: { name: 'notes', arguments: { key: 'none' } } };
    const lines = ['{broken', '[]', 'x'.repeat(8_000_000), '', '{"jsonrpc":"2.0","id":1,"method":"nothing"}', JSON.stringify(call)];

    const { code, stdout, stderr } = await run(lines.join('\n'));

    const answers = stdout
      .trim()
      .split('\n')
      .map((line) => JSON.parse(line) as { id?: number; error?: { code: number } });
    expect(answers.map(({ id, error }) => error?.code ?? id)).to.deep.equal([-32700, -32600, -32600, -32601, 2]);
    expect({ code, stderr }).to.deep.equal({ code: 0, stderr: '' });
  });
});
