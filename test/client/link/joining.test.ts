import { expect } from 'chai';
import { QuorateError } from '../../../src/core/errors.ts';
import { commandsIn } from '../../../src/state/commands.ts';
import { MemoryCluster } from '../../support/api/memory-cluster.ts';

/** A client whose session is open at the first node. */
async function connected() {
  const cluster = new MemoryCluster();
  const client = cluster.client();
  const node = cluster.nodes[0] ?? expect.fail('there is a node');
  await cluster.outcome(client.kv.put('first', 'v'));
  node.written.length = cluster.events.length = 0;
  const codeOf = (error: unknown): string => (error instanceof QuorateError ? error.code : String(error));
  return {
    cluster,
    client,
    node,
    put: (key: string, options = {}) => client.kv.put(key, 'v', options),
    ends: (...calls: Promise<unknown>[]) => cluster.outcome(Promise.all(calls.map((call) => call.then(() => 'ok', codeOf)))),
    sizes: () => node.written.map((command) => commandsIn(command).length),
    keys: () => cluster.events.flatMap((event) => (event.kind === 'key' ? [event.key] : [])).join(''),
  };
}

describe('client: the writes of one turn', () => {
  it('are one command, in which each has its own outcome', async () => {
    const { put, ends, sizes } = await connected();

    expect(await ends(put('a'), put('b', { ifVersion: 9 }), put('c'))).to.deep.equal(['ok', 'version_mismatch', 'ok']);
    expect(sizes()).to.deep.equal([3]);
  });

  it('leave in the same message as its reads, and a lone one as the plain command', async () => {
    const { cluster, client, node, put, ends } = await connected();
    const { messages } = cluster;

    await ends(client.kv.get('first'), put('a'));

    expect([cluster.messages - messages, node.written[0]?.op]).to.deep.equal([1, 'PutKey']);
  });

  it('keep their order, and are cut at the same key and at another kind', async () => {
    const { client, put, ends, sizes, keys } = await connected();

    await ends(put('a'), put('b'), put('a'), put('c'), client.kv.delete('b'), client.kv.txn([{ key: 'd', value: '' }]), put('e'));

    expect([keys(), sizes()]).to.deep.equal(['abacbde', [2, 2, 1, 1, 1]]);
  });

  it('keep their order around one that no node accepts', async () => {
    const { put, ends, keys } = await connected();

    const codes = await ends(put('a'), put('b'), put('c', { ttlMs: 1 }), put('d'), put('a'));

    expect([codes, keys()]).to.deep.equal([['ok', 'ok', 'invalid_argument', 'ok', 'ok'], 'abda']);
  });

  it('are sent singly after a node has refused their batch', async () => {
    const { node, put, ends, sizes } = await connected();
    node.refusesBatches = true;

    expect(await ends(put('a'), put('b'))).to.deep.equal(['ok', 'ok']);
    expect(sizes()).to.deep.equal([2, 1, 1]);
  });

  it('are not sent singly if an earlier copy of their batch may have taken effect', async () => {
    const { cluster, node, put, ends } = await connected();
    node.breaks = true;
    for (const each of cluster.nodes) each.refusesBatches = true;

    expect(await ends(put('a'), put('b'))).to.deep.equal(['outcome_unknown', 'outcome_unknown']);
    expect(cluster.events).to.deep.equal([]);
  });

  it('each have their own time limit', async () => {
    const { node, put, ends } = await connected();
    node.isSilent = true;

    expect(await ends(put('a', { timeoutMs: 100 }), put('b'))).to.deep.equal(['timeout', 'ok']);
  });

  it('leave out one that is aborted within the turn', async () => {
    const { put, ends, keys } = await connected();
    const controller = new AbortController();

    const calls = [put('a'), put('b', { signal: controller.signal }), put('c')];
    controller.abort();

    expect([await ends(...calls), keys()]).to.deep.equal([['ok', 'aborted', 'ok'], 'ac']);
  });

  it('leave out one that has failed for certain while their batch waited for another node', async () => {
    const { cluster, node, put, ends, keys } = await connected();
    for (const each of cluster.nodes) each.isDown = true;
    node.refusal = 'no_quorum';
    cluster.after(1000, () => Object.assign(node, { isDown: false, refusal: undefined }));

    const codes = await ends(put('a'), put('b', { timeoutMs: 500 }), put('c'));

    expect([codes, keys()]).to.deep.equal([['ok', 'unavailable', 'ok'], 'ac']);
  });

  it('are sent as they were given, although the caller changes its objects', async () => {
    const { cluster, client, ends } = await connected();
    const task = { type: 't', requires: ['a'], labels: { n: '1' } };

    const first = client.tasks.submit(task);
    task.requires[0] = 'b';
    task.labels.n = '2';
    await ends(first, client.tasks.submit(task));

    expect([...cluster.state.tasks].map(({ requires, extras }) => `${requires.join()}${extras?.labels?.['n']}`)).to.deep.equal([
      'a1',
      'b2',
    ]);
  });
});
