import { expect } from 'chai';
import { QuorateClient } from '../../../src/client/client.ts';
import { realSurroundings } from '../../../src/client/surroundings.ts';
import { type LocalNode, localNode } from '../../support/api/local-node.ts';

const valuesOf = (keys: ReadonlyMap<string, { value: string }>) => [...keys].map(([key, { value }]) => `${key}=${value}`);

describe('api: the watch of a prefix', () => {
  let node: LocalNode;
  let client: QuorateClient;
  /** The paths that the client has asked for. */
  let asked: string[];

  before(async () => {
    node = await localNode();
  });

  beforeEach(() => {
    asked = [];
    const fetchAs: typeof realSurroundings.fetch = (url, init) => {
      asked.push(new URL(url).pathname);
      return fetch(url, init);
    };
    client = new QuorateClient({ endpoints: [node.base], learnVoters: false }, { ...realSurroundings, fetch: fetchAs });
  });

  afterEach(() => client.close());
  after(() => node.stop());

  const get = async (query: string) => {
    const answer = await fetch(`${node.base}/v1/watch?${query}`);
    return { status: answer.status, ...JSON.parse(await answer.text()) };
  };

  it('yields a key before the pointer to it, at first and to a busy watcher', async () => {
    await client.kv.put('order/v2', '');
    await client.kv.put('order/current', 'v2');
    const watch = client.kv.watch('order/', { prefix: true });
    const keys = [(await watch.next()).value.key, (await watch.next()).value.key];

    await client.kv.put('order/current', 'none');
    await client.kv.put('order/v3', '');
    await client.kv.put('order/current', 'v3');
    await client.kv.delete('order/v2');
    for (let count = 0; count < 3; count++) keys.push((await watch.next()).value.key);

    expect(keys).to.deep.equal(['order/v2', 'order/current', 'order/v3', 'order/current', 'order/v2']);
  });

  it('brings 2,000 keys of 16 transactions in one answer', async () => {
    await client.kv.put('burst/first', '');
    const watch = client.kv.watch('burst/', { prefix: true });
    await watch.next();
    for (let part = 0; part < 16; part++)
      await client.kv.txn(Array.from({ length: 125 }, (_, at) => ({ key: `burst/${125 * part + at}`, value: 'v' })));
    asked = [];

    const keys = [];
    while (keys.length < 2000) keys.push((await watch.next()).value.key);

    expect(keys).to.deep.equal(Array.from({ length: 2000 }, (_, at) => `burst/${at}`));
    expect(asked).to.deep.equal(['/v1/watch']);
  });

  it('tells nothing of other prefixes but a later mark', async () => {
    const first = await get('prefix=quiet/');
    const { version } = await client.kv.put('quietly', '');

    const next = await get(`prefix=quiet/&wait=10ms&cursor=${first.cursor}`);

    expect(first).to.deep.include({ reset: true, changes: [] });
    expect(next).to.deep.include({ reset: false, changes: [] });
    expect(next.mark).to.be.at.least(version);
  });

  it('with whole, yields the entire prefix, also an empty one, and no part of a transaction', async () => {
    const watch = client.kv.watch('db/', { whole: true });
    const states = [(await watch.next()).value];

    for (const value of ['a', 'b']) {
      const next = watch.next();
      await client.kv.txn(['password', 'host'].map((name) => ({ key: `db/${name}`, value })));
      states.push((await next).value);
    }
    await client.kv.delete('db/host');
    states.push((await watch.next()).value);

    expect(states.map((keys) => valuesOf(keys).join().replaceAll('db/', ''))).to.deep.equal([
      '',
      'host=a,password=a',
      'host=b,password=b',
      'password=b',
    ]);
  });

  it("begins again with another cluster's cursor, and refuses a wrong one", async () => {
    const { cursor } = await get('prefix=none/');

    expect(await get(`prefix=none/&cursor=1${cursor}`)).to.include({ reset: true });
    expect(await get(`prefix=none/&cursor=${cursor}000`)).to.include({ reset: true });
    expect(await get('cursor=12')).to.include({ status: 400 });
    expect(await get(`cursor=${cursor}&consistency=local`)).to.include({ status: 400 });
    expect(() => client.kv.watch('a', { whole: true, prefix: false } as never)).to.throw('only for a prefix');
  });
});
