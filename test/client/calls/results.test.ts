import { getEventListeners } from 'node:events';
import { expect } from 'chai';
import type { QuorateClient } from '../../../src/client/client.ts';
import type { QuorateError } from '../../../src/core/errors.ts';
import { taskId } from '../../../src/core/ids.ts';
import { MemoryCluster, type MemoryNode } from '../../support/api/memory-cluster.ts';

const codeOf = (call: Promise<unknown>) => call.catch(({ code }: QuorateError) => code);

describe('client: results over the stream', () => {
  let cluster: MemoryCluster;
  let client: QuorateClient;

  async function submit(ids: readonly string[]): Promise<void> {
    const submitter = cluster.client();
    await cluster.outcome(submitter.tasks.submitAll(ids.map((id) => ({ id, type: 't' }))));
    submitter.close();
  }
  const end = (id: string) => cluster.apply({ op: 'CancelTask', task: taskId(id) });
  const openSockets = () => cluster.nodes.flatMap(({ sockets }) => sockets.filter(({ readyState, OPEN }) => readyState === OPEN));
  const servePolls = (): void => {
    cluster.fetch = () => Promise.resolve(new Response('{"state":"succeeded","result":"polled"}'));
  };

  beforeEach(async () => {
    cluster = new MemoryCluster();
    client = cluster.client();
    await submit(['t']);
  });
  afterEach(() => client.close());

  it('asks for the results of a turn with one message, one read and one listener', async () => {
    const ids = Array.from({ length: 300 }, (_, n) => `t-${n}`);
    const { signal } = new AbortController();
    await submit(ids);
    cluster.messages = 0;

    const results = Promise.all(ids.map((id) => client.tasks.result(id, { signal })));
    await cluster.run(100);
    expect(getEventListeners(signal, 'abort')).to.have.length(1);
    for (const id of ids.toReversed()) end(id);

    expect((await cluster.outcome(results)).map(({ id }) => id)).to.deep.equal(ids);
    expect(cluster.messages).to.equal(1);
    expect(cluster.nodes.flatMap(({ asked }) => asked.filter((what) => what === 'read'))).to.have.length(1);
  });

  const faults: Record<string, (node: MemoryNode) => unknown> = {
    crashes: (node) => node.crash(),
    freezes: (node) => Object.assign(node, { isFrozen: true, isSilent: true, refusal: 'no_quorum' }),
    'no longer follows the log': (node) => (node.refusal = 'no_quorum'),
  };
  for (const [name, strike] of Object.entries(faults))
    it(`waits beyond the client's time limit, and goes on elsewhere if its node ${name}`, async () => {
      const result = client.tasks.result('t');
      await cluster.run(60_000);

      cluster.nodes.filter(({ asked }) => asked.includes('read')).forEach(strike);
      end('t');

      expect(await cluster.outcome(result)).to.include({ state: 'cancelled' });
      expect(cluster.now()).to.be.below(70_000);
    });

  it('ends one wait with its signal and all with the client, and the node forgets them', async () => {
    const abort = new AbortController();
    const one = codeOf(client.tasks.result('t', abort));
    const other = codeOf(client.tasks.result('t'));
    await cluster.run(100);

    abort.abort();
    await cluster.run(100);
    expect([await one, cluster.listeners]).to.deep.equal(['aborted', 1]);
    client.close();
    await cluster.run(100);

    expect([await other, cluster.listeners]).to.deep.equal(['aborted', 0]);
    expect(cluster.nodes.map(({ room }) => room.results.items)).to.deep.equal([0, 0, 0]);
  });

  it('hangs up by itself if it has only awaited results, and connects again for the next', async () => {
    end('t');
    await cluster.outcome(client.tasks.result('t'));
    await cluster.run(1000);

    expect(openSockets()).to.have.length(0);
    expect(await cluster.outcome(client.tasks.result('t'))).to.include({ state: 'cancelled' });
  });

  it('polls if no stream opens', async () => {
    servePolls();
    for (const node of cluster.nodes) node.crash();

    for (const id of ['t', 'u']) expect(await cluster.outcome(client.tasks.result(id))).to.include({ result: 'polled' });
    expect(await cluster.timersIn(10_000)).to.equal(0);
  });

  it('polls if the node has no room for more waits, which holds up no write', async () => {
    servePolls();
    for (const { room } of cluster.nodes) room.results.add('others', 0, 100_000);

    expect(await cluster.outcome(client.tasks.result('t'))).to.include({ result: 'polled' });
    expect(await cluster.outcome(client.tasks.cancel('t'))).to.include({ state: 'cancelled' });
  });
});
