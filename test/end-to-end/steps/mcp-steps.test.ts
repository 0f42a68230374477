import { Client } from '@modelcontextprotocol/client';
import { StdioClientTransport } from '@modelcontextprotocol/client/stdio';
import { expect } from 'chai';
import { defined } from '../../../src/core/assert.ts';
import { run } from '../../support/processes/run.ts';
import { type LocalNode, localNode } from '../../support/api/local-node.ts';
import { joinAs, modernAt, modernOnly, type Use, useOf } from '../../support/api/mcp-clients.ts';
import { json, until } from '../../support/polling.ts';
import { executable } from '../../support/processes/executable.ts';
import { ProcessCluster } from '../../support/processes/process-cluster.ts';

/** An agent that holds a piece of work. Both have this name, and so has their capability. */
async function holder(client: Client, name: string, more = {}): Promise<Use> {
  const use = await joinAs(client, name, { capabilities: [name] });
  await use('submit_work', { items: [{ id: name, type: 'job', requires: [name], ...more }] });
  await use('take_work');
  return use;
}

describe('end to end: steps over MCP', () => {
  let cluster: ProcessCluster;
  let base = '';
  let client: Client;
  before(async () => {
    cluster = await ProcessCluster.up(1);
    [base = ''] = cluster.endpoints;
    client = await modernAt(base);
  });
  after(async () => {
    await client.close();
    await cluster.down();
  });

  it('gives the checkpoint and the steps of a killed session to the next one', async () => {
    const transport = new StdioClientTransport({
      command: process.execPath,
      args: [executable, 'mcp', '--endpoints', base],
      cwd: cluster.directory,
    });
    const bridge = new Client({ name: 'test', version: '1' }, modernOnly);
    await bridge.connect(transport);
    const ada = await holder(bridge, 'ada');
    await ada('finish', { work: 'ada', outcome: 'wait', seconds: 0.01 });
    await ada('take_work');
    await ada('report', { work: 'ada', saved: { page: 7 } });

    process.kill(defined(transport.pid ?? undefined, 'the bridge runs'), 'SIGKILL');
    await bridge.close();

    expect(await useOf(client)('join', { name: 'ada', capabilities: ['ada'] })).to.nested.include({
      'holding[0].saved.page': 7,
      'holding[0].steps[0].kind': 'sleep',
    });
  });

  it('waits for a signal at no cost, and never shows the capability for steps', async () => {
    const bob = await holder(client, 'bob');

    expect(await bob('finish', { work: 'bob', outcome: 'wait', signal: 'go', seconds: 0, saved: 'half' })).to.include({ state: 'blocked' });
    await bob('say', { to: 'bob', signal: 'go', text: 'now' });
    const other = await joinAs(client, 'bob');
    const shown = [other('work'), other('work', { work: 'bob' }), other('colleagues'), other('take_work', { work: 'bob' })];

    expect(JSON.stringify(await Promise.all([...shown, client.readResource({ uri: 'quorate://work/bob' })]))).not.to.contain(
      'quorate.steps',
    );
    const { work } = await (await joinAs(client, 'bob', { capabilities: ['bob'] }))('take_work');
    expect(work).to.deep.nested.include({ attempt: 1, saved: 'half', 'steps[0].value': { name: 'go', value: 'now' } });
  });

  it('reads all results of its items, beyond the limit of one step', async () => {
    const jo = await holder(client, 'jo');
    const results = ['a', 'b'].map((letter) => letter.repeat(140_000));
    await jo('finish', { work: 'jo', outcome: 'wait', items: results.map(() => ({ type: 'part', requires: ['jo'] })) });
    for (const result of results) await jo('finish', { work: (await jo('take_work')).work?.id, outcome: 'done', result });

    const { parts } = await jo('take_work');
    let text = '';
    for (let part = 1; part <= Number(parts); part++) text += String((await jo('take_work', { part }))['text']);

    expect(results.map((result) => text.includes(result))).to.deep.equal([true, true]);
  });

  it('waits for items and for a person, and a repeat adds no child', async () => {
    const cy = await holder(client, 'cy');
    const split = { work: 'cy', outcome: 'wait', items: [{ type: 'part', requires: ['cy'] }] };

    for (let call = 0; call < 2; call++) expect(await cy('finish', split)).to.include({ state: 'blocked' });
    await cy('finish', { work: (await cy('take_work')).work?.id, outcome: 'done', result: 1 });
    await cy('take_work');
    const { children } = await cy('finish', { work: 'cy', outcome: 'wait', question: '😀'.repeat(200) });
    await run('answer', String(children), 'yes', '--endpoints', base);

    expect((await cy('take_work')).work).to.nested.include({ 'steps[1].value[0].result': 1, 'steps[3].value[0].result': 'yes' });
  });

  it('gives work back once its budget is used up', async () => {
    const di = await holder(client, 'di', { budget: { usd: 1 } });

    expect(await di('report', { work: 'di', saved: 1, usage: { usd: 0.5 } })).to.include({ next: 'go on, then finish' });
    expect(await di('report', { work: 'di', saved: 2, usage: { usd: 1 } })).to.include({ released: true, next: 'take_work' });
    await run('task', 'budget', 'di', 'usd=2', '--endpoints', base);

    expect((await di('take_work')).work).to.include({ saved: 2, attempt: 1 });
  });

  it('refuses bad arguments and an heir without steps, and leaves the work with its holder', async () => {
    const eve = await holder(client, 'eve');
    await json(`${base}/v1/agents/old`, { method: 'PUT', body: JSON.stringify({ capabilities: ['eve'] }) });
    await joinAs(client, 'new', { capabilities: ['eve'] });

    for (const flaw of [
      {},
      { signal: 'a\nb' },
      { signal: 'a', question: 'b' },
      { seconds: 1e9 },
      { items: [{}] },
      { outcome: 'done', signal: 'a' },
    ])
      expect(await eve('finish', { work: 'eve', outcome: 'wait', ...flaw })).to.include({ code: 'invalid_argument' });
    expect(await eve('report', { work: 'eve', saved: 'x'.repeat(300_000) })).to.include({ code: 'too_large' });
    expect(await eve('finish', { work: 'eve', outcome: 'hand_over', to: 'old', saved: { a: 'x'.repeat(20_000) } })).to.include({
      code: 'not_found',
    });

    expect(await eve('take_work')).to.deep.include({ omitted: ['work.saved'] });
    expect(await eve('finish', { work: 'eve', outcome: 'hand_over', to: 'new' })).to.include({ state: 'pending' });
  });
});

describe('end to end: steps over MCP, with a token for the work of one swarm', () => {
  let node: LocalNode;
  before(async () => {
    node = await localNode({ asksTokens: true, operatorToken: 'qo_first' });
    await until('the key of handles', () => node.node.service.state().handleKey);
  });
  after(() => node.stop());

  it('saves and waits, but spawns nothing', async () => {
    const as = async (token: string, ...args: string[]) => (await run(...args, '--endpoints', node.base, '--token', token)).out.trim();
    const admin = await as('qo_first', 'token', 'create', '--can', 'admin');
    await as(admin, 'task', 'submit', 'job', '--id', 'a', '--swarm', 's');
    const client = await modernAt(node.base, { token: await as(admin, 'token', 'create', '--can', 'work', '--swarm', 's') });
    const fay = await joinAs(client, 'fay', { swarm: 's' });
    await fay('take_work');

    expect(await fay('finish', { work: 'a', outcome: 'wait', question: 'May I?' })).to.include({ code: 'forbidden' });
    await fay('finish', { work: 'a', outcome: 'wait', seconds: 0, saved: 1 });

    expect((await fay('take_work')).work).to.nested.include({ saved: 1, 'steps[0].kind': 'sleep' });
    await client.close();
  });
});
