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
  let release: '1.3.0' | 'present';

  before(async () => {
    node = await localNode();
  });

  beforeEach(() => {
    asked = [];
    release = 'present';
    const fetchAs: typeof realSurroundings.fetch = (url, init) => {
      asked.push(new URL(url).pathname);
      return fetch(release === 'present' ? url : url.replace('/v1/watch', '/v1/unknown'), init);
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

  for (const at of ['present', '1.3.0'] as const)
    it(`with whole, yields the entire prefix, also an empty one, and no part of a transaction: ${at}`, async () => {
      release = at;
      const watch = client.kv.watch(`${at}/`, { whole: true });
      const states = [(await watch.next()).value];

      for (const value of ['a', 'b']) {
        const next = watch.next();
        await client.kv.txn(['password', 'host'].map((name) => ({ key: `${at}/${name}`, value })));
        states.push((await next).value);
      }
      await client.kv.delete(`${at}/host`);
      states.push((await watch.next()).value);

      expect(states.map((keys) => valuesOf(keys).join().replaceAll(`${at}/`, ''))).to.deep.equal([
        '',
        'host=a,password=a',
        'host=b,password=b',
        'password=b',
      ]);
    });

  it('goes on through an older node and back, and yields no change twice', async () => {
    await client.kv.txn(['a', 'b'].map((name) => ({ key: `mixed/${name}`, value: '1' })));
    const watch = client.kv.watch('mixed/', { prefix: true });
    const next = async () =>
      Object.values((await watch.next()).value)
        .slice(0, 2)
        .join();
    const told = [await next(), await next()];

    release = '1.3.0';
    await client.kv.delete('mixed/a');
    told.push(await next());
    await client.kv.put('mixed/c', '2');
    told.push(await next());
    const askedOlder = asked.splice(0);
    release = 'present';
    const last = next();
    while (asked.filter((path) => path === '/v1/watch').length < 3) await client.kv.get('mixed/b');
    await client.kv.put('mixed/d', '3');
    told.push(await last);

    expect(told).to.deep.equal(['mixed/a,1', 'mixed/b,1', 'mixed/a,true', 'mixed/c,2', 'mixed/d,3']);
    expect(askedOlder).to.include('/v1/kv/mixed%2Fc');
    expect(asked).not.to.include('/v1/kv/mixed%2Fd');
  });

  it("refuses a whole watch that an older node can't list at once", async () => {
    for (let part = 0; part < 8; part++)
      await client.kv.txn(Array.from({ length: 128 }, (_, at) => ({ key: `large/${part}.${at}`, value: '' })));
    release = '1.3.0';

    const error = await client.kv
      .watch('large/', { whole: true })
      .next()
      .catch((thrown) => thrown);

    expect(error.code).to.equal('upgrade_unfinished');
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
