import { execFile } from 'node:child_process';
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { basename, join } from 'node:path';
import { fileURLToPath } from 'node:url';
import type { Client } from '@modelcontextprotocol/client';
import { Client as OldClient } from '@modelcontextprotocol/sdk/client/index.js';
import { StdioClientTransport as OldStdio } from '@modelcontextprotocol/sdk/client/stdio.js';
import { StreamableHTTPClientTransport as OldHttp } from '@modelcontextprotocol/sdk/client/streamableHttp.js';
import { expect } from 'chai';
import { nameFrom } from '../../src/mcp/tools/agents.ts';
import { type LocalNode, localNode } from '../support/api/local-node.ts';
import { dataOf, joinAs, modernAt, poll, taskOf, tasksAt, type Use, useOf } from '../support/api/mcp-clients.ts';
import { json, post, until } from '../support/polling.ts';
import { executable } from '../support/processes/executable.ts';

let local: LocalNode;
let client: Client;
let anyone: Use;

const mcp = 'io.modelcontextprotocol/';
const modern = '2026-07-28';

/** Each test has a capability of its own, so that no agent gets the work of another test. */
const submit = (capability: string, ...items: Record<string, unknown>[]) =>
  anyone('submit_work', { items: items.map((item) => ({ type: 'job', requires: [capability], ...item })) });
const able = (name: string, capability: string, more = {}) => joinAs(client, name, { capabilities: [capability], ...more });
const rpc = (body: unknown, query = '', headers = {}) =>
  fetch(`${local.base}/mcp${query}`, { method: 'POST', headers, body: JSON.stringify(body) });

describe('api: MCP', () => {
  before(async () => {
    local = await localNode();
    await until('the key of handles', () => local.node.service.state().handleKey);
    client = await modernAt(local.base);
    anyone = useOf(client);
  });
  after(async () => {
    await client.close();
    await local.stop();
  });

  describe('the list', () => {
    it('has the 14 tools in a fixed order, in less than 9 KB', async () => {
      const { tools } = await client.listTools();

      expect(tools.map(({ name }) => name).join(' ')).to.equal(
        'join colleagues take_work report finish submit_work work wait say notes write_note reserve ask_vote vote',
      );
      expect(JSON.stringify(tools).length).to.be.below(9000);
    });

    it('has a prompt that starts the work', async () => {
      expect(JSON.stringify(await client.getPrompt({ name: 'work', arguments: { capabilities: 'rust' } }))).to.contain(
        'capabilities: rust',
      );
    });

    it('has five with ?tools=core, and names an unknown one', async () => {
      const list = { jsonrpc: '2.0', id: 1, method: 'tools/list' };
      const { result } = (await (await rpc(list, '?tools=core')).json()) as { result: { tools: { name: string }[] } };

      expect(result.tools.map(({ name }) => name)).to.deep.equal(['join', 'take_work', 'report', 'finish', 'wait']);
      expect(await (await rpc(list, '?tools=jion')).text()).to.contain('there is no tool');
    });
  });

  describe('work', () => {
    it('counts the payload that each waiting call has read, until the call ends', async () => {
      const hal = await able('hal', 'heavy');
      // 256 KB of text, and 8 MB as lists.
      const payload: unknown = JSON.parse(`[${`${'['.repeat(50)}${']'.repeat(50)},`.repeat(2500)}0]`);
      await submit('heavy', { id: 'heavy', payload });
      // With a cursor, the note also ends a call that begins after it.
      const { cursor } = await hal('wait', { for: ['note'], seconds: 0 });
      await hal('take_work');

      const waits = Array.from({ length: 18 }, () => hal('wait', { for: ['note'], cursor }));
      expect(await Promise.race(waits)).to.include({ code: 'overloaded' });
      await json(`${local.base}/v1/kv/enough`, { method: 'PUT', body: JSON.stringify({ value: '' }) });
      await Promise.all(waits);

      expect(await hal('finish', { work: 'heavy', outcome: 'done' })).to.include({ state: 'succeeded' });
    });

    it('takes files with its end, which are resources like its output', async () => {
      const fay = await able('fay', 'filing');
      await submit('filing', { id: 'filed' });
      const body = JSON.stringify({ fence: (await fay('take_work')).work?.fence, output: { text: 'thinking' } });
      await json(`${local.base}/v1/tasks/filed/heartbeat`, { method: 'POST', body });
      const done = { work: 'filed', outcome: 'done', files: { 'notes.md': '# Grüße' } };
      const read = async (uri: string) => (await client.readResource({ uri })).contents[0];

      expect(await fay('finish', { ...done, files: { 'a/b': '' } })).to.include({ code: 'invalid_argument' });
      for (let call = 0; call < 2; call++) expect(await fay('finish', done)).to.include({ state: 'succeeded' });

      expect(await read('quorate://files/filed/notes.md')).to.include({ text: '# Grüße' });
      expect(await read('quorate://output/filed'))
        .to.have.property('text')
        .that.includes('thinking');
    });

    it('goes to one agent with the results that it waited for, and a repeat of take_work or finish changes nothing', async () => {
      const ada = await able('ada', 'a');
      const bob = await able('bob', 'a');
      await submit('a', { id: 'a1', title: 'First', payload: { n: 1 } }, { id: 'a2', after: ['a1'] });

      const { work } = await ada('take_work');
      expect(work).to.deep.include({ id: 'a1', title: 'First', payload: { n: 1 }, attempt: 1 });
      expect((await ada('take_work')).work).to.include({ id: 'a1', fence: work?.fence });
      expect(await bob('take_work', { work: 'a1' })).to.include({ holder: 'ada' });
      expect(await bob('finish', { work: 'a1', outcome: 'done' })).to.include({ code: 'stale_fence', holder: 'ada' });
      expect((await bob('take_work', { waitSeconds: 0 }))['why']).to.contain('a1');

      const done = { work: 'a1', outcome: 'done', result: 'one' };
      expect(await ada('finish', done)).to.deep.include({ state: 'succeeded', unblocked: ['a2'] });
      expect(await ada('finish', done)).to.include({ state: 'succeeded' });
      expect((await bob('take_work')).work).to.deep.include({ id: 'a2', after: [{ id: 'a1', state: 'succeeded', result: 'one' }] });
    });

    it('has a lease of 15 minutes, shows its progress to colleagues, and tells of its budget and its cancellation', async () => {
      const cy = await able('cy', 'b', { note: 'careful' });
      const other = await able('cy-2', 'other');
      await json(`${local.base}/v1/queues/paid`, { method: 'PUT', body: JSON.stringify({ budget: { usd: { limit: 10 } } }) });
      await post(`${local.base}/v1/tasks`, { id: 'b1', type: 'job', title: 'B', requires: ['b'], queue: 'paid' });

      const { work } = await cy('take_work');
      const report = await cy('report', { work: 'b1', progress: 0.5, note: 'half' });

      expect(Date.parse(work?.leaseUntil ?? '') - Date.now()).to.be.within(14 * 60_000, 15 * 60_000);
      expect(report).to.deep.include({ cancelRequested: false, budgetLeft: { usd: 10 } });
      // The leader passes progress on at its next tick.
      await until('the progress', () => [...local.node.service.allProgress()].find(({ task }) => task === 'b1'));
      expect(await other('colleagues', { capabilities: ['b'] }))
        .to.have.nested.property('items[0]')
        .that.deep.includes({ name: 'cy', note: 'careful', holds: [{ id: 'b1', title: 'B', progress: 0.5 }] });
      await json(`${local.base}/v1/tasks/b1`, { method: 'DELETE' });
      expect(await cy('report', { work: 'b1' })).to.include({ cancelRequested: true });
    });

    it('goes from a silent agent to one that asks, and the silent one cannot overwrite it', async () => {
      const silent = await able('silent', 'c');
      const next = await able('next', 'c');
      await post(`${local.base}/v1/tasks`, {
        id: 'c1',
        type: 'job',
        requires: ['c'],
        leaseMs: 200,
        backoff: { baseMs: 0, factor: 1, maxMs: 0 },
      });
      await silent('take_work');

      expect((await next('take_work')).work).to.include({ id: 'c1', attempt: 2 });
      expect(await silent('finish', { work: 'c1', outcome: 'done' })).to.include({ code: 'stale_fence', holder: 'next' });
    });

    it('is handed over to a named agent with the reason, and a failure counts once', async () => {
      const giver = await able('giver', 'd');
      const heir = await able('heir', 'd');
      const backoff = { baseMs: 60_000, factor: 1, maxMs: 60_000 };
      await post(`${local.base}/v1/tasks`, { id: 'd1', type: 'job', requires: ['d'], backoff });
      await giver('take_work');

      await giver('finish', { work: 'd1', outcome: 'hand_over', to: 'heir', reason: 'your field' });

      expect((await giver('take_work', { waitSeconds: 0 })).work).to.equal(undefined);
      expect((await heir('take_work')).work).to.deep.include({ id: 'd1', notes: ['giver handed it over: your field'] });
      const failed = { work: 'd1', outcome: 'failed', reason: 'no' };
      expect([(await heir('finish', failed))['state'], (await heir('finish', failed))['state']]).to.deep.equal([
        'retry_wait',
        'retry_wait',
      ]);
    });

    for (const how of ['falls silent', 'hands it over to anyone'])
      it(`is open to all again when the agent to which it was handed ${how}`, async () => {
        const work = how.replaceAll(' ', '-');
        const giver = await able(`${work}-1`, work);
        const heir = await able(`${work}-2`, work);
        await post(`${local.base}/v1/tasks`, { id: work, type: 'job', requires: [work], leaseMs: 500 });
        await giver('take_work');
        await giver('finish', { work, outcome: 'hand_over', to: `${work}-2` });
        await heir('take_work');

        if (how !== 'falls silent') await heir('finish', { work, outcome: 'hand_over' });

        expect((await giver('take_work')).work?.id).to.equal(work);
      });

    it('goes to a colleague if it is handed to anyone, and back to the giver only if no other can take it', async () => {
      const giver = await able('s-giver', 's');
      const handOver = { work: 's1', outcome: 'hand_over' };
      await submit('s', { id: 's1' });
      await giver('take_work');
      await giver('finish', handOver);
      expect((await giver('take_work')).work?.id).to.equal('s1');
      const heir = await able('s-heir', 's');

      await giver('finish', handOver);

      expect((await giver('take_work', { waitSeconds: 0 })).work).to.equal(undefined);
      expect((await giver('wait', { seconds: 0 }))['events']).to.deep.equal([]);
      expect((await heir('take_work')).work?.id).to.equal('s1');
    });

    it('stays with its holder if it is handed to a name that no one has', async () => {
      const giver = await able('t-giver', 't');
      const heir = await able('t-heir', 't', { capabilities: ['t', 't-more'] });
      await submit('t', { id: 't1' });
      await giver('take_work');
      const handTo = (to: string) => giver('finish', { work: 't1', outcome: 'hand_over', to });

      for (const to of ['t-hier', 'agent:t-hier']) expect(await handTo(to)).to.include({ code: 'not_found' });

      expect(await handTo('t-more')).to.include({ state: 'pending' });
      expect((await heir('take_work')).work?.id).to.equal('t1');
    });

    it('stays with its holder if the heir cannot do it, whatever an earlier hand-over asked for', async () => {
      const giver = await able('heirs-1', 'heirs', { capabilities: ['heirs', 'heirs-first'] });
      const heir = await able('heirs-2', 'heirs');
      await able('heirs-3', 'heirs-other');
      await submit('heirs', { id: 'heirs' });
      const handTo = async (to: string) => giver('take_work').then(() => giver('finish', { work: 'heirs', outcome: 'hand_over', to }));

      for (const to of ['heirs-3', 'heirs-other']) expect((await handTo(to))['cause']).to.contain('lacks heirs');

      for (const to of ['heirs-first', 'heirs-2']) expect(await handTo(to)).to.include({ state: 'pending' });
      expect((await heir('take_work')).work?.id).to.equal('heirs');
    });

    it('is open to all again when the agent to which it was handed leaves without taking it', async () => {
      const giver = await able('left-1', 'left');
      await able('left-2', 'left');
      await submit('left', { id: 'left' });
      await giver('take_work');
      await giver('finish', { work: 'left', outcome: 'hand_over', to: 'left-2' });
      const taking = giver('take_work', { waitSeconds: 5 });

      await fetch(`${local.base}/v1/agents/left-2`, { method: 'DELETE' });

      expect((await taking).work?.id).to.equal('left');
    });

    it('is named by a join that has lost it, as are the reservations', async () => {
      await submit('r', { id: 'r1' });
      await (await able('changed', 'r'))('take_work');

      const { content } = await client.callTool({ name: 'join', arguments: { name: 'changed', capabilities: [] } });

      expect(JSON.stringify(content)).to.contain('Work r1 is no longer yours').and.to.contain('reserve again');
    });

    it('stays with a name that joins again, and the first session is told', async () => {
      const first = await able('twice', 'e');
      await anyone('write_note', { key: 'rules/team', text: 'be brief' });
      await submit('e', { id: 'e1' });
      await first('take_work');

      const second = await anyone('join', { name: 'twice', capabilities: ['e'], swarm: 'team' });

      expect(second).to.include({ rules: 'be brief' }).and.to.have.nested.property('holding[0].id', 'e1');
      expect(await first('finish', { work: 'e1', outcome: 'done' })).to.include({ cause: 'another session joined as twice' });
      expect((await useOf(client, second.me)('work', { mine: true }))['items']).to.have.length(1);
    });
  });

  it('shows the rows of a batch page by page, and finds ended work', async () => {
    const send = (path: string, body = {}) =>
      fetch(`${local.base}/v1/batches/spring/${path}`, { method: 'POST', body: JSON.stringify(body) });
    await send('rows', { task: { type: 'row' }, total: 2, payloads: ['a', 'b'] });
    await send('cancel');

    const { cursor } = await anyone('work', { batch: 'spring', limit: 1 });

    expect(await anyone('work', { batch: 'spring', cursor })).to.nested.include({ 'batch.state': 'ended', 'items[0].payload': 'b' });
    expect(await anyone('work', { batch: 'spring', stats_by: 'type' })).to.nested.include({ 'groups[0].cancelled': 2 });
    expect(await anyone('work', { history: { search: 'RING-2' } })).to.nested.include({ 'items[0].id': 'spring-2', 'items.length': 1 });
  });

  it('submits a copy of ended work, with the given fields in place of its own', async () => {
    await anyone('submit_work', { items: [{ id: 'original', type: 'copied', payload: 7, title: 'old', requires: ['copying'] }] });
    const rerun = () => anyone('submit_work', { items: [{ id: 'copy', rerun: 'original', title: 'new' }] });

    expect(await rerun()).to.include({ code: 'wrong_state' });
    await fetch(`${local.base}/v1/tasks/original`, { method: 'DELETE' });
    await rerun();

    expect((await anyone('work', { work: 'copy' }))['work']).to.include({ type: 'copied', payload: 7, title: 'new', state: 'pending' });
    expect(await anyone('submit_work', { items: [{ id: 'typeless' }] })).to.include({ code: 'invalid_argument' });
    await fetch(`${local.base}/v1/tasks/copy`, { method: 'DELETE' });
  });

  it('erases ended work only if that tool was asked for by name', async () => {
    await anyone('submit_work', { items: [{ id: 'private', type: 'erased', requires: ['erasing'] }] });
    await fetch(`${local.base}/v1/tasks/private`, { method: 'DELETE' });
    const statusAfterErasing = async (tools: string): Promise<number> => {
      const params = { name: 'erase_work', arguments: { ids: ['private'] } };
      const headers = { 'content-type': 'application/json', accept: 'application/json, text/event-stream' };
      const body = JSON.stringify({ jsonrpc: '2.0', id: 1, method: 'tools/call', params });
      await (await fetch(`${local.base}/mcp?tools=${tools}`, { method: 'POST', headers, body })).text();
      return (await fetch(`${local.base}/v1/tasks/private`)).status;
    };

    expect([await statusAfterErasing('all'), await statusAfterErasing('all,erase_work')]).to.deep.equal([200, 404]);
  });

  describe('messages, notes and reservations', () => {
    it('gives the default rules to a swarm that has none of its own', async () => {
      await anyone('write_note', { key: 'rules/default', text: 'never push' });

      const joined = await anyone('join', { name: 'unruled', capabilities: [], swarm: 'unruled-swarm' });
      await fetch(`${local.base}/v1/kv/rules%2Fdefault`, { method: 'DELETE' });

      expect(joined).to.include({ rules: 'never push' });
    });

    it('puts three messages on each result, once and in order', async () => {
      const speaker = await able('speaker', 'f', { swarm: 'f' });
      const listener = await able('listener', 'f', { swarm: 'f' });
      for (const text of ['1', '2', '3']) await speaker('say', { to: 'listener', text });
      expect(await speaker('say', { to: 'f', text: '4' })).to.deep.include({ willBeReadBy: ['listener'] });
      await post(`${local.base}/v1/swarms/f/broadcast`, { message: '5' });

      const texts = async () => (await listener('notes', { key: 'none' })).inbox.map(({ text }) => text);

      expect([await texts(), await texts(), await texts()]).to.deep.equal([['1', '2', '3'], ['4', '5'], []]);
      expect(await speaker('say', { to: 'no-one', text: 'hello' })).to.include({ code: 'not_found' });
    });

    it('tells the writer of a note what it has become', async () => {
      const { version } = await anyone('write_note', { key: 'plan/a b?', text: 'one', ifVersion: 0 });

      expect(await anyone('write_note', { key: 'plan/a b?', text: 'two', ifVersion: 0 })).to.include({
        code: 'version_mismatch',
        text: 'one',
        version,
      });
      expect((await anyone('notes', { prefix: 'plan/' }))['items']).to.deep.equal([{ key: 'plan/a b?', text: 'one', version }]);
    });

    it('names the holder of files, and wakes the agent that waits for them', async () => {
      const owner = await able('owner', 'g');
      const late = await able('late', 'g');
      await owner('reserve', { paths: ['src/**'], why: 'renaming' });

      const refused = await late('reserve', { paths: ['src/a.ts', 'docs/a.md'] });
      const { cursor } = await late('wait', { for: ['reservation'], seconds: 0 });
      const waiting = late('wait', { for: ['reservation'], cursor });
      await owner('reserve', { paths: ['src/**'], release: true });

      expect(refused).to.nested.include({ 'granted[0].path': 'docs/a.md', 'held[0].by': 'owner', 'held[0].why': 'renaming' });
      expect(await waiting).to.have.nested.property('events[0].kind', 'reservation');
      expect((await late('reserve', { paths: ['src/a.ts'] }))['held']).to.deep.equal([]);
    });

    it('releases a pattern however it is spelled', async () => {
      const agent = await able('speller', 'sp');
      await agent('reserve', { paths: ['./sp/a.ts', 'sp/lib/', 'sp/b.ts'] });

      expect((await agent('reserve', { paths: ['sp/a.ts', 'sp\\lib'], release: true }))['released']).to.deep.equal(['sp/a.ts', 'sp/lib']);
    });

    it('refuses an absolute path, which would not conflict with the same file of a colleague', async () => {
      const agent = await able('rooted', 'v');

      for (const path of ['/home/ada/shop/v.ts', 'C:\\shop\\v.ts', '~/shop/v.ts'])
        expect((await agent('reserve', { paths: ['v.md', path] })).cause).to.contain(`${path} is absolute`);
    });

    it('tells of a release between a refusal and the wait, and not of what the agent has reserved itself', async () => {
      const owner = await able('u-owner', 'u');
      const late = await able('u-late', 'u');
      await owner('reserve', { paths: ['u/a'] });
      const { cursor } = await late('reserve', { paths: ['u/a', 'u/b'] });
      await owner('reserve', { paths: ['u/a'], release: true });

      const told = await late('wait', { for: ['reservation'], cursor, seconds: 0 });

      expect(told).to.nested.include({ 'events[0].path': 'u/a', 'events[0].change': 'released' });
    });
  });

  describe('waiting', () => {
    it('holds a call with a progress token, and reports progress', async () => {
      const { me } = await able('patient', 'h');

      const result = await client.callTool({ name: 'take_work', arguments: { me } }, { onprogress: () => void submit('h', { id: 'h1' }) });

      expect(dataOf(result).work?.id).to.equal('h1');
    });

    it('ends for a message, and misses no note after its cursor', async () => {
      const waiter = await able('waiter', 'i');
      const other = await able('waker', 'i');
      const { cursor } = await waiter('wait', { for: ['note'], seconds: 0 });
      await anyone('write_note', { key: 'between', text: '' });

      const noted = await waiter('wait', { for: ['note'], cursor });
      const later = await waiter('wait', { for: ['note'], cursor: noted['cursor'], seconds: 0 });
      const told = client.callTool(
        { name: 'wait', arguments: { me: waiter.me } },
        { onprogress: () => void other('say', { to: 'waiter', text: 'up' }) },
      );

      expect(noted).to.have.nested.property('events[0].key', 'between');
      expect(later['events']).to.deep.equal([]);
      expect(dataOf(await told)).to.nested.include({ 'events[0].kind': 'message', 'inbox[0].text': 'up' });
    });

    it('ends for the work of a silent colleague', async () => {
      const tasks = await tasksAt(local.base);
      const waiter = await able('relief', 'p');
      // Before there is work: once the lease has run out, the call would not wait.
      const id = await taskOf(tasks, 'wait', { me: waiter.me });
      await post(`${local.base}/v1/tasks`, { id: 'p1', type: 'job', requires: ['p'], leaseMs: 500 });
      const body = JSON.stringify({ capabilities: ['p'], soft: true, ttlMs: 1000 });
      const { generation } = (await json(`${local.base}/v1/agents/lost`, { method: 'PUT', body })) ?? {};
      expect(await post(`${local.base}/v1/agents/lost/claims`, { generation, task: 'p1' })).to.have.nested.property(
        'items[0].taskId',
        'p1',
      );

      expect(await until('the wait to end', () => poll(tasks, id))).to.have.nested.property('events[0].work', 'p1');
      expect((await waiter('take_work')).work?.id).to.equal('p1');
    });

    it('ends for the work of a colleague that this node has not heard since it started', async () => {
      const unaware = await localNode(
        {},
        (service) =>
          new Proxy(service, {
            get: (real, key) => {
              const value: unknown = key === 'agent' ? () => undefined : Reflect.get(real, key);
              return typeof value === 'function' ? value.bind(real) : value;
            },
          }),
      );
      const agents = `${unaware.base}/v1/agents`;
      const body = JSON.stringify({ capabilities: [], soft: true, ttlMs: 1000 });
      try {
        await json(`${agents}/relief`, { method: 'PUT', body: JSON.stringify({ capabilities: [], ttlMs: 60_000 }) });
        await post(`${unaware.base}/v1/tasks`, { id: 'p2', type: 'job', leaseMs: 500 });
        const { generation } = (await json(`${agents}/lost`, { method: 'PUT', body })) ?? {};
        expect(await post(`${agents}/lost/claims`, { generation, task: 'p2' })).to.have.nested.property('items[0].taskId', 'p2');

        expect(await until('ready work', async () => (await json(`${agents}/relief/tasks?ready=true`))?.['ready'])).to.equal('p2');
      } finally {
        await unaware.stop();
      }
    });

    it('ends for work behind much that is for others, and not for work that was handed to another', async () => {
      const giver = await able('q-giver', 'q');
      await able('q-heir', 'q');
      await submit('q', { id: 'q1' });
      await giver('take_work');
      await giver('finish', { work: 'q1', outcome: 'hand_over', to: 'q-heir' });
      expect((await giver('wait', { seconds: 0 }))['events']).to.deep.equal([]);

      await submit('for-others', ...Array.from({ length: 100 }, () => ({})));
      await submit('q', { id: 'q2' });

      expect(await giver('wait', { seconds: 0 })).to.have.nested.property('events[0].work', 'q2');
    });

    for (const tool of ['wait', 'take_work'])
      it(`ends a ${tool} that a client of 2025 has cancelled, so that it swallows no message and no work`, async () => {
        const name = `quit-${tool}`;
        const old = new OldClient({ name: 'old', version: '1' });
        const abort = new AbortController();
        const transport: Omit<OldHttp, 'sessionId'> = new OldHttp(new URL('/mcp', local.base));
        await old.connect(transport);
        const agent = await joinAs(old, name, { capabilities: [name] });
        const ended = async () =>
          (await local.node.service.metrics())
            .split('\n')
            .filter((line) => line.includes(`{tool="${tool}"`))
            .join();
        const before = await ended();
        await post(`${local.base}/v1/agents/${name}/messages`, { text: 'unread' });

        const input = { me: agent.me, ...(tool === 'wait' ? { for: ['work'] } : {}) };
        await old
          .callTool({ name: tool, arguments: input }, undefined, { signal: abort.signal, onprogress: () => abort.abort() })
          .catch(String);
        await until('the call to end', async () => (await ended()) !== before || undefined);
        await submit(name, { id: name });

        expect((await agent('work', { work: name })).inbox.map(({ text }) => text)).to.deep.equal(['unread']);
        expect((await anyone('work', { work: name })).work).to.include({ state: 'pending' });
        await old.close();
      });

    it('goes on as an MCP task, whose polls take one piece of work and never a second', async () => {
      const tasks = await tasksAt(local.base);
      const agent = await able('poller', 'j');
      const id = await taskOf(tasks, 'take_work', { me: agent.me });
      expect(id).to.match(/^w1\.take_work\./);
      expect(await poll(tasks, id)).to.equal(undefined);
      await submit('j', { id: 'j1' }, { id: 'j2' });

      expect([(await poll(tasks, id))?.work?.id, (await poll(tasks, id))?.work?.id]).to.deep.equal(['j1', 'j1']);
      await agent('finish', { work: 'j1', outcome: 'done' });
      expect(await poll(tasks, id)).to.not.have.property('work');
      expect((await anyone('work', { work: 'j2' })).work).to.include({ state: 'pending' });
      expect(await tasks.get(id.replace('take_work', 'wait')).catch(String)).to.contain('no such task');
    });

    it('completes a wait for a message, also for a later poll', async () => {
      const tasks = await tasksAt(local.base);
      const agent = await able('mailed', 'o');
      const id = await taskOf(tasks, 'wait', { me: agent.me });
      expect(await poll(tasks, id)).to.equal(undefined);

      await post(`${local.base}/v1/agents/mailed/messages`, { text: 'news' });

      expect(await poll(tasks, id)).to.have.nested.property('inbox[0].text', 'news');
      expect(await poll(tasks, id)).to.deep.nested.include({ 'events[0].kind': 'message', inbox: [] });
    });

    it("completes a question with the person's answer, and can be cancelled", async () => {
      const tasks = await tasksAt(local.base);
      const person = await able('person-1', 'person');
      const id = await taskOf(tasks, 'ask_vote', { subject: 'Ship it?', by: 'person' });

      const { work } = await person('take_work', { types: ['question'] });
      await person('finish', { work: work?.id, outcome: 'done', result: 'approve' });

      expect(await poll(tasks, id)).to.include({ state: 'decided', outcome: 'approve' });
      expect(await anyone('vote', { id: work?.id })).to.include({ outcome: 'approve' });
      await tasks.cancel(id);
      expect((await tasks.get(id)).status).to.equal('cancelled');
    });
  });

  describe('resources', () => {
    it('can be read, and tell of their changes', async () => {
      const uri = 'quorate://notes/watched/key';
      const changed = new Promise((resolve) =>
        client.setNotificationHandler('notifications/resources/updated', ({ params }) => resolve(params.uri)),
      );
      const subscription = await client.listen({ resourceSubscriptions: [uri] });

      await anyone('write_note', { key: 'watched/key', text: 'new' });

      expect(await changed).to.equal(uri);
      expect((await client.readResource({ uri })).contents).to.deep.equal([{ uri, mimeType: 'text/plain', text: 'new' }]);
      expect(JSON.stringify(await client.readResource({ uri: 'quorate://status' }))).to.contain('leader');
      await subscription.close();
    });
  });

  describe('wrong input', () => {
    it('is a result that says what to do, and is counted', async () => {
      const { me } = await able('wrong', 'k');

      expect(await anyone('take_work')).to.include({ code: 'unknown_agent', next: 'join' });
      expect(await anyone('take_work', { me: me.replace('wrong', 'ada') })).to.include({ code: 'unknown_agent' });
      expect((await anyone('finish', { me, work: 'x', outcome: 'maybe' })).cause).to.contain('outcome');
      for (const work of ['..', '../kv/x']) expect(await anyone('work', { work })).to.include({ code: 'invalid_argument' });
      expect(await anyone('ask_vote', { subject: 'one node' })).to.include({ code: 'byzantine_unavailable' });
      expect(await local.node.service.metrics()).to.contain('quorate_mcp_calls_total{tool="ask_vote",outcome="error"} 1');
    });

    it('is refused if it is no JSON-RPC, or comes from a foreign page', async () => {
      const ping = { jsonrpc: '2.0', id: 1, method: 'ping' };

      for (const body of [[ping], null, 7, { ...ping, id: {} }, undefined]) expect((await rpc(body)).status).to.equal(400);
      expect((await rpc(ping, '', { origin: 'http://some-site.example' })).status).to.equal(403);
      expect((await rpc(ping, '', { 'idempotency-key': 'k' })).status).to.equal(200);
    });
  });

  describe('the official conformance runner', () => {
    const pathOf = (file: string): string => fileURLToPath(new URL(file, import.meta.url));
    const runner = fileURLToPath(import.meta.resolve('@modelcontextprotocol/conformance/dist/index.js'));

    for (const revision of ['2025-11-25', '2026-07-28'])
      it(`passes for ${revision}, but for the listed checks`, async () => {
        const flags = [
          '--url',
          `${local.base}/mcp`,
          '--requirements',
          revision,
          '--expected-failures',
          pathOf('../../../test/mcp/expected-failures.yaml'),
        ];

        const { error, output } = await new Promise<{ error: unknown; output: string }>((resolve) => {
          execFile(process.execPath, [runner, 'server', ...flags], (failed, stdout, stderr) =>
            resolve({ error: failed?.code, output: stdout.slice(stdout.indexOf('SUMMARY')) + stderr }),
          );
        });

        expect(error, output).to.equal(undefined);
        expect(output).to.contain('✓ dns-rebinding-protection').and.to.contain('✓ tools-list');
      });
  });

  describe('with tokens', () => {
    let port: Awaited<ReturnType<LocalNode['serve']>>;
    const withToken = async (rights: Record<string, unknown>) =>
      modernAt(`http://127.0.0.1:${port.port}`, { token: String((await post(`${local.base}/v1/tokens`, rights))?.['token']) });

    before(async () => {
      port = await local.serve({ asksTokens: true });
    });
    after(() => port.stop());

    it('needs one', async () => {
      const answer = await fetch(`http://127.0.0.1:${port.port}/mcp`, {
        method: 'POST',
        body: '{"jsonrpc":"2.0","id":1,"method":"tools/list"}',
      });

      expect(answer.status).to.equal(401);
    });

    it("gives a bridge's name a suffix if the agent of another token has it", async () => {
      const folder = await mkdtemp(join(tmpdir(), 'quorate-mcp-'));
      const name = nameFrom(['editor', basename(folder)]);
      await joinAs(await withToken({ scopes: ['work'] }), name);
      const env = { QUORATE_TOKEN: String((await post(`${local.base}/v1/tokens`, { scopes: ['work'] }))?.['token']) };
      const args = [executable, 'mcp', '--endpoints', `http://127.0.0.1:${port.port}`];
      const editor = new OldClient({ name: 'editor', version: '1' });
      await editor.connect(new OldStdio({ command: process.execPath, args, env, cwd: folder }));

      const joined = await useOf(editor)('join', { capabilities: [] });

      await editor.close();
      await rm(folder, { recursive: true });
      expect(joined.cause).to.equal(undefined);
      expect(joined['name']).to.contain(`${name}-`);
    });

    it('lets the scope work do work under its names, and nothing else', async () => {
      const worker = await withToken({ scopes: ['work'], agents: 'rev-*' });
      const agent = await joinAs(worker, 'rev-1', { capabilities: ['l'] });
      await submit('l', { id: 'l1' });

      expect((await agent('take_work')).work?.id).to.equal('l1');
      expect(await agent('report', { work: 'l1', note: 'soon' })).to.include({ cancelRequested: false });
      expect(await agent('finish', { work: 'l1', outcome: 'done' })).to.include({ state: 'succeeded' });
      await agent('reserve', { paths: ['l/**'] });
      expect(await agent('reserve', { paths: ['l/**'], release: true })).to.deep.include({ released: ['l/**'] });
      for (const [tool, input] of Object.entries({
        join: { name: 'boss', capabilities: [] },
        colleagues: {},
        submit_work: { items: [{ type: 'x' }] },
        work: { work: 'a1' },
        wait: { for: ['note'] },
        say: { to: 'ada', text: 'x' },
        notes: {},
        write_note: { key: 'k', text: '' },
        ask_vote: { subject: 'x', by: 'person' },
        vote: { id: 'a1' },
      }))
        expect((await agent(tool, input)).code, tool).to.equal('forbidden');
      expect((await agent('join', { name: 'rev-2', capabilities: ['person'] })).code).to.equal('forbidden');
      expect(await worker.readResource({ uri: 'quorate://work/a1' }).catch(String)).to.contain('forbidden');
      expect(await worker.listen({ resourceSubscriptions: ['quorate://status'] }).catch(String)).to.contain('forbidden');
    });

    it('releases a pattern however it is spelled, also for a token that may not list reservations', async () => {
      const agent = await joinAs(await withToken({ scopes: ['work'] }), 'blind-speller');
      await agent('reserve', { paths: ['./blind/a.ts'] });

      await agent('reserve', { paths: ['blind/a.ts'], release: true });

      expect(await json(`${local.base}/v1/reservations?agent=blind-speller`)).to.deep.include({ items: [] });
    });

    it('releases a pattern that is shared with a colleague, for a token that may not list reservations', async () => {
      const worker = await withToken({ scopes: ['work'] });
      const first = await joinAs(worker, 'sharer-1');
      const second = await joinAs(worker, 'sharer-2');
      for (const agent of [first, second]) await agent('reserve', { paths: ['shared/a.ts'], shared: true });

      await first('reserve', { paths: ['shared/a.ts'], release: true });

      expect(await json(`${local.base}/v1/reservations?agent=sharer-1`)).to.deep.include({ items: [] });
    });

    it('warns of wider patterns at a release, for a token that may not list reservations', async () => {
      const worker = await withToken({ scopes: ['work'] });
      const { me } = await useOf(worker)('join', { name: 'blind-wide', capabilities: [] });
      await useOf(worker, me)('reserve', { paths: ['wide/**'] });

      const { content } = await worker.callTool({ name: 'reserve', arguments: { me, paths: ['wide/a.ts'], release: true } });

      expect(JSON.stringify(content)).to.contain('If you have a wider pattern, it stays reserved');
    });

    it("gives no right by another token's handle, and keeps to the token's swarm and keys", async () => {
      const all = ['read', 'submit', 'work', 'keys'];
      const mine = await joinAs(await withToken({ scopes: all, swarm: 'm', keys: 'm/' }), 'm-1', { swarm: 'm' });
      const thief = useOf(await withToken({ scopes: all }), mine.me);

      expect((await thief('take_work', { waitSeconds: 0 })).code).to.equal('forbidden');
      expect((await mine('write_note', { key: 'other', text: '' })).code).to.equal('forbidden');
      expect((await mine('notes', { key: 'between' })).code).to.equal('forbidden');
      await mine('submit_work', { items: [{ id: 'm1', type: 'job' }] });
      expect((await anyone('work', { work: 'm1' })).work).to.include({ swarm: 'm' });
    });

    it("wakes the agent of a swarm's token only for work of that swarm", async () => {
      const agent = await joinAs(await withToken({ scopes: ['work'], swarm: 'own' }), 'own-1', { capabilities: ['own'], swarm: 'own' });
      const woken = async () => (await agent('wait', { for: ['work'], seconds: 0 }))['events'];

      await submit('own', { id: 'of-none' });
      expect(await woken()).to.deep.equal([]);
      await post(`${local.base}/v1/tasks`, { id: 'of-own', type: 'job', requires: ['own'], swarm: 'own' });
      expect(await woken()).to.deep.equal([{ kind: 'work', work: 'of-own' }]);
    });

    it('shows no broadcast of another swarm to one who takes the name of an agent that has left', async () => {
      const first = await joinAs(await withToken({ scopes: ['work'], swarm: 'green' }), 'green-1', { swarm: 'green' });
      for (const message of ['1', '2', '3', '4']) await post(`${local.base}/v1/swarms/green/broadcast`, { message });
      expect((await first('take_work', { waitSeconds: 0 })).inbox).to.have.length(3);
      await json(`${local.base}/v1/agents/green-1`, { method: 'DELETE' });

      const heir = useOf(await withToken({ scopes: ['work'], swarm: 'red' }));

      expect(await heir('join', { name: 'green-1', capabilities: [], swarm: 'red' })).to.deep.include({ name: 'green-1', inbox: [] });
    });

    it("lets no token cancel the wait of another one's agent", async () => {
      const [owner, other] = await Promise.all([1, 2].map(() => post(`${local.base}/v1/tokens`, { scopes: ['work'] })));
      const ask = async (token: unknown, method: string, params: Record<string, unknown>) => {
        const meta = { [`${mcp}protocolVersion`]: modern, [`${mcp}clientCapabilities`]: { extensions: { [`${mcp}tasks`]: {} } } };
        const name = String(params['name'] ?? params['taskId']);
        const headers = {
          authorization: `Bearer ${String(token)}`,
          'mcp-protocol-version': modern,
          'mcp-method': method,
          'mcp-name': name,
        };
        const body = JSON.stringify({ jsonrpc: '2.0', id: 1, method, params: { ...params, _meta: meta } });
        return (await fetch(`http://127.0.0.1:${port.port}/mcp`, { method: 'POST', headers, body })).text();
      };
      const field = (text: string, name: string) => new RegExp(`"${name}":"([^"]+)"`).exec(text)?.[1];
      const me = field(await ask(owner?.['token'], 'tools/call', { name: 'join', arguments: { capabilities: [] } }), 'me');
      const taskId = field(await ask(owner?.['token'], 'tools/call', { name: 'wait', arguments: { me, for: ['message'] } }), 'taskId');

      expect(await ask(other?.['token'], 'tasks/cancel', { taskId })).to.contain('forbidden');
      expect(field(await ask(owner?.['token'], 'tasks/get', { taskId }), 'status')).to.equal('working');
      await ask(owner?.['token'], 'tasks/cancel', { taskId });
      expect(field(await ask(owner?.['token'], 'tasks/get', { taskId }), 'status')).to.equal('cancelled');
    });

    it('gives no work to a call whose token was revoked while it waited', async () => {
      const worker = await withToken({ id: 'short', scopes: ['work'] });
      const { me } = await joinAs(worker, 'revoked', { capabilities: ['n'] });
      const revoke = () => json(`${local.base}/v1/tokens/short`, { method: 'DELETE' }).then(() => submit('n', { id: 'n1' }));

      const result = await worker.callTool({ name: 'take_work', arguments: { me } }, { onprogress: () => void revoke() });

      expect(dataOf(result).code).to.equal('unauthorized');
    });
  });
});
