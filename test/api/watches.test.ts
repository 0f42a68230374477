import { expect } from 'chai';
import { createClient, createWorker, type QuorateClient } from '../../src/index.ts';
import { type LocalNode, localNode } from '../support/api/local-node.ts';

describe('api: watches and options of the library', () => {
  let node: LocalNode;
  let client: QuorateClient;

  before(async () => {
    node = await localNode();
    client = createClient({ endpoints: [node.base] });
  });

  after(async () => {
    client.close();
    await node.stop();
  });

  async function warningsOf(run: () => Promise<void>): Promise<readonly string[]> {
    const warnings: string[] = [];
    const emitWarning: unknown = Reflect.get(process, 'emitWarning');
    Reflect.set(process, 'emitWarning', (warning: string) => warnings.push(warning.replace(/; .*/, '')));
    await run().finally(() => Reflect.set(process, 'emitWarning', emitWarning));
    return warnings;
  }

  it('a watch of a prefix yields its keys, their changes and their ends, until the signal aborts', async () => {
    const end = new AbortController();
    const { version } = await client.kv.put('app/a', 'old');
    const watch = client.kv.watch('app/', { prefix: true, signal: end.signal });

    expect((await watch.next()).value).to.deep.equal({ key: 'app/a', value: 'old', version });
    await client.kv.put('apple', 'no');
    await client.kv.put('app/b c', 'new');
    expect((await watch.next()).value).to.include({ key: 'app/b c', value: 'new' });
    await client.kv.delete('app/a');
    expect((await watch.next()).value).to.deep.equal({ key: 'app/a', deleted: true });
    const last = watch.next();
    end.abort();
    expect(await last).to.include({ done: true });
  });

  it('a name that ends with a slash is still one key, with a warning', async () => {
    const warnings = await warningsOf(async () => {
      expect(await client.kv.watch('app/').next()).to.deep.equal({ done: false, value: undefined });
      client.kv.watch('quiet/', { prefix: false });
    });

    expect(warnings).to.deep.equal(['quorate watches only the key "app/"']);
  });

  it('server-sent events have a proof on request, after the events before it', async () => {
    const { version } = await client.kv.put('proved', '');
    const { body } = await fetch(`${node.base}/v1/events?kinds=key&from=${version - 1}&proofs=true`);
    let text = '';
    for await (const piece of body ?? []) if ((text += Buffer.from(piece).toString()).includes('current"')) break;

    expect(text.match(/^event: \w+/gm)).to.deep.equal(['event: key', 'event: current']);
  });

  it('a call warns of each option that it ignores, and goes on', async () => {
    await client.kv.put('short', '', { ttlMs: 60_000 });

    const warnings = await warningsOf(async () => {
      await client.kv.touch('short', { ttlMs: 1, timeoutMs: 5000, other: undefined } as never);
      await client.tasks.submit({ type: 't' }, { priority: 9 } as never);
      await client.tasks.list({ limit: 1 } as never).next();
      const { generation } = await client.agents.register({ id: 'a', capabilities: [] });
      await client.agents.heartbeat('a', generation, { labels: {} } as never);
      await client.agents.claim('a', generation, { type: 't' } as never);
      await client.agents.claim('a', generation, 1, 0, ['t']);
      createWorker({ client, agent: { id: 'w', capabilities: [] }, concurrency: 4 } as never);
      createClient({ endpoints: [node.base], timeout: 1 } as never).close();
    });

    expect(warnings.map((warning) => warning.replace('quorate ignores the ', ''))).to.deep.equal([
      'option ttlMs of kv.touch',
      'option priority of tasks.submit',
      'limit of a list, which yields all items',
      'option labels of agents.heartbeat',
      'option type of agents.claim',
      'option concurrency of createWorker',
      'option timeout of createClient',
    ]);
  });
});
