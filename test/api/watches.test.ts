import { expect } from 'chai';
import { createClient, type QuorateClient } from '../../src/index.ts';
import { type LocalNode, localNode } from '../support/api/local-node.ts';

describe('api: watches of the library', () => {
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

  it('a name that ends with a slash is refused, unless the call says whether it is a prefix', async () => {
    expect(() => client.kv.watch('app/')).to.throw('pass { prefix: true }');
    expect(await client.kv.watch('app/', { prefix: false }).next()).to.deep.equal({ done: false, value: undefined });
  });

  it('server-sent events have a proof on request, after the events before it', async () => {
    const { version } = await client.kv.put('proved', '');
    const { body } = await fetch(`${node.base}/v1/events?kinds=key&from=${version - 1}&proofs=true`);
    let text = '';
    for await (const piece of body ?? []) if ((text += Buffer.from(piece).toString()).includes('current"')) break;

    expect(text.match(/^event: \w+/gm)).to.deep.equal(['event: key', 'event: current']);
  });
});
