import type { Client } from '@modelcontextprotocol/client';
import { expect } from 'chai';
import { type LocalNode, localNode } from '../support/api/local-node.ts';
import { joinAs, modernAt, type Use } from '../support/api/mcp-clients.ts';
import { until } from '../support/polling.ts';

/** The texts of all fields that a call leaves out. Checks that Codex would cut none of the results. */
async function omittedBy(use: Use, tool: string, input = {}): Promise<Record<string, string>> {
  const first = await use(tool, input);
  const parts = [];
  for (let part = 1; part <= Number(first['parts']); part++) parts.push(await use(tool, { ...input, part }));
  const texts: Record<string, string> = {};
  for (const { field, text } of parts) texts[String(field)] = `${texts[String(field)] ?? ''}${Buffer.from(String(text)).toString()}`;
  for (const each of [first, ...parts]) expect(Buffer.byteLength(JSON.stringify(each))).to.be.below(11_500);
  expect(first['omitted']).to.deep.equal(Object.keys(texts));
  return texts;
}

describe('api: an MCP result that is too long for its client', () => {
  const long = 'A "line" with é, 漢 and 😀.\n'.repeat(2000);
  let local: LocalNode;
  let client: Client;
  before(async () => {
    local = await localNode();
    await until('the key of handles', () => local.node.service.state().handleKey);
    client = await modernAt(local.base);
  });
  after(async () => {
    await client.close();
    await local.stop();
  });

  it('has a payload and a result in parts, and tells a successor where the result is', async () => {
    const ada = await joinAs(client, 'ada');
    const result = { long, again: long };
    await ada('submit_work', {
      items: [
        { id: 'a', type: 't', payload: long },
        { id: 'b', type: 't', after: ['a'] },
      ],
    });

    expect(await omittedBy(ada, 'take_work')).to.deep.equal({ 'work.payload': long });
    expect(await ada('take_work', { part: 99 })).to.include({ code: 'invalid_argument' });
    await ada('finish', { work: 'a', outcome: 'done', result });

    expect(await ada('take_work', { part: 1 })).to.include({ code: 'stale_fence' });
    expect(await ada('take_work')).to.have.nested.property('work.after[0].read', 'call work or wait with work: a');
    expect(await omittedBy(ada, 'work', { work: 'a' })).to.deep.equal({ 'work.payload': long, 'work.result': JSON.stringify(result) });
    expect(await omittedBy(ada, 'wait', { work: 'a' })).to.deep.equal({ 'events[0].result': JSON.stringify(result) });
  });

  it('has notes in parts, and other tools point to them', async () => {
    const bob = await joinAs(client, 'bob');
    for (const key of ['rules/long', 'rules/more']) await bob('write_note', { key, text: long });

    const texts = await omittedBy(bob, 'notes', { prefix: 'rules/' });

    expect(texts['items[0].text']).to.equal(long);
    expect(JSON.parse(texts['items[1:]'] ?? '')).to.have.nested.property('[0].text', long);
    expect(await bob('write_note', { key: 'rules/long', text: '', ifVersion: 0 })).to.deep.include({
      omitted: ['text'],
      next: 'notes with this key',
    });
    expect(await bob('join', { capabilities: [], swarm: 'long' })).to.deep.include({
      omitted: ['rules'],
      next: 'notes with key: rules/long',
    });
  });

  it('begins with its messages, and leaves those unread that have no room', async () => {
    const cy = await joinAs(client, 'cy');
    const di = await joinAs(client, 'di');
    for (const letter of 'ab') await cy('say', { to: 'di', text: letter.repeat(8000) });

    const { content } = await client.callTool({ name: 'notes', arguments: { key: 'none', me: di.me } });

    expect(content)
      .to.have.nested.property('[1].text')
      .that.matches(/^\{"inbox":\[\{[^}]*a{8000}[^}]*\}\],"next":.*"moreUnread":1/);
    expect((await di('notes', { key: 'none' })).inbox.map(({ text }) => text)).to.deep.equal(['b'.repeat(8000)]);
  });
});
