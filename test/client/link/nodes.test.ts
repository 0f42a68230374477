import { expect } from 'chai';
import type { QuorateClient } from '../../../src/client/client.ts';
import { Nodes, shunMs } from '../../../src/client/link/nodes.ts';
import { MemoryCluster, type MemoryNode } from '../../support/api/memory-cluster.ts';

describe('client: the order of nodes', () => {
  let nowMs: number;
  let nodes: Nodes;

  beforeEach(() => {
    nowMs = 0;
    nodes = new Nodes(['a', 'b', 'c', 'd'], { now: () => nowMs });
  });

  it('puts the nodes that failed last, the latest failure at the end', () => {
    nodes.report('b', 'shunned');
    nodes.report('a', 'silent');

    expect(nodes.inOrder()).to.deep.equal(['c', 'd', 'b', 'a']);
  });

  it('moves on once, however many calls report the same failure', () => {
    for (let i = 0; i < 3; i++) nodes.report('a', 'silent');

    expect(nodes.preferred).to.equal('b');
  });

  it('forgets a failure after a while, but stays with the node that serves', () => {
    nodes.report('c', 'silent');
    nodes.report('a', 'silent');

    nowMs += shunMs;

    expect(nodes.inOrder()).to.deep.equal(['b', 'c', 'd', 'a']);
  });

  it('names no endpoint that was replaced, even if a late call reports it', () => {
    nodes.report('b', 'silent');
    nodes.report('c', 'silent');

    nodes.use(['e', 'c', 'f']);
    nodes.report('d', 'silent');

    expect(nodes.inOrder()).to.deep.equal(['e', 'f', 'c']);
  });
});

describe('client: what the stream and HTTP learn from each other', () => {
  let cluster: MemoryCluster;
  let client: QuorateClient;
  let first: MemoryNode;
  let fetched: string[];

  beforeEach(() => {
    cluster = new MemoryCluster(3);
    client = cluster.client();
    first = cluster.nodes[0] as MemoryNode;
    fetched = [];
    cluster.fetch = async (url, { signal }) => {
      const { origin, hostname } = new URL(url);
      const node = cluster.nodes.find((each) => each.url === origin);
      fetched.push(hostname);
      if (node?.isFrozen === true) await new Promise((_, reject) => signal.addEventListener('abort', reject));
      const code = node?.refusal;
      return { ok: code === undefined, status: code === undefined ? 200 : 503, body: null, text: async () => JSON.stringify({ code }) };
    };
  });
  afterEach(() => client.close());

  const connections = (): number[] => cluster.nodes.map(({ sockets }) => sockets.length);

  for (const [name, fault] of Object.entries({ frozen: { isFrozen: true }, 'cut off': { refusal: 'no_quorum' } })) {
    it(`HTTP skips a node that the stream found ${name}`, async () => {
      Object.assign(first, fault);
      await cluster.outcome(client.kv.put('k', 'v'));

      await cluster.outcome(client.status());

      expect(fetched).to.deep.equal(['n2']);
    });

    it(`the stream skips a node that HTTP found ${name}`, async () => {
      Object.assign(first, fault);
      await cluster.outcome(client.status());

      await cluster.outcome(client.kv.put('k', 'v'));

      expect(connections()).to.deep.equal([0, 1, 0]);
    });
  }

  it('an idle stream leaves a node that HTTP found frozen, before a write has to wait for it', async () => {
    await cluster.outcome(client.kv.put('k', 'v'));
    first.isFrozen = true;

    await cluster.outcome(client.status());
    await cluster.run(3000);

    expect(await cluster.outcome(client.kv.put('k', 'w', { timeoutMs: 100 }))).to.have.property('version');
  });

  it('the stream keeps a node that answers it, although HTTP got no answer there', async () => {
    await cluster.outcome(client.kv.put('k', 'v'));
    cluster.fetch = () => Promise.reject(new Error('reset'));

    await cluster.outcome(client.status().catch(() => {}));
    await cluster.run(5000);
    await cluster.outcome(client.kv.put('k', 'w'));

    expect(connections()).to.deep.equal([1, 0, 0]);
  });

  it('the stream follows a new leader that refused HTTP during its election, and HTTP stays where it is', async () => {
    for (const node of cluster.nodes) node.refusal = 'no_leader';
    await cluster.outcome(client.status().catch(() => {}));
    for (const node of cluster.nodes) node.refusal = undefined;
    cluster.leader = cluster.nodes[2]?.url;

    await cluster.outcome(client.kv.put('k', 'v'));
    await cluster.outcome(client.status());

    expect(cluster.nodes[2]?.asked).to.include('PutKey');
    expect(fetched).to.deep.equal(['n1', 'n2', 'n3', 'n1']);
  });
});
