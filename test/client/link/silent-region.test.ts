import { expect } from 'chai';
import { VirtualSocket } from '../../../sim/clients/virtual-socket.ts';
import { MemoryCluster } from '../../support/api/memory-cluster.ts';

/** Its silent nodes don't complete a handshake either. */
class Regions extends MemoryCluster {
  readonly attempts: VirtualSocket[] = [];

  override connect(url: string): VirtualSocket {
    const isSilent = this.nodes.some((node) => node.isSilent && new URL(node.url).host === new URL(url).host);
    const socket = isSilent ? this.#unanswered() : super.connect(url);
    this.attempts.push(socket);
    return socket;
  }

  silence(count: number): void {
    for (const node of this.nodes.slice(0, count)) node.isSilent = true;
  }

  get unclosed(): number {
    return this.attempts.filter(({ readyState }) => readyState <= 1).length;
  }

  #unanswered(): VirtualSocket {
    return VirtualSocket.connect(
      () => {},
      () => undefined,
    );
  }
}

describe('client: a silent region', () => {
  it('is left within 4 s, although its nodes are neighbours in the list and the others still name its leader', async () => {
    const cluster = new Regions(8);
    cluster.leader = cluster.nodes[0]?.url;
    const client = cluster.client({ timeoutMs: 4000 });
    await cluster.outcome(client.kv.put('k', 'v'));

    cluster.silence(3);

    expect(await cluster.outcome(client.kv.put('k', 'w'))).to.have.property('version');
    expect(cluster.unclosed).to.equal(1);
    client.close();
  });

  it('delays a new client by less than 2.5 s, wherever that begins', async () => {
    for (const first of [0, 1, 3]) {
      const cluster = new Regions(8);
      const urls = cluster.nodes.map(({ url }) => url);
      cluster.leader = urls[0];
      cluster.silence(3);
      const client = cluster.client({ endpoints: [...urls.slice(first), ...urls.slice(0, first)], timeoutMs: 2500 });

      expect(await cluster.outcome(client.kv.put('k', 'v'))).to.have.property('version');
      client.close();
    }
  });

  it('does not hide that the other nodes refuse the token', async () => {
    const cluster = new Regions(9);
    cluster.silence(4);
    for (const node of cluster.nodes) node.isDown = true;
    const connect = cluster.connect.bind(cluster);
    cluster.connect = (url) =>
      connect(url).on('error', (error: Error) => {
        error.message = 'Unexpected server response: 401';
      });
    const client = cluster.client();

    expect(await cluster.outcome(client.kv.put('k', 'v').catch((error: unknown) => error))).to.include({ code: 'unauthorized' });
    client.close();
  });

  it('keeps no connection of a client that was closed while it tried them', async () => {
    const cluster = new Regions(8);
    cluster.silence(8);
    const client = cluster.client();
    void client.kv.put('k', 'v').catch(() => {});
    await cluster.run(600);

    client.close();
    await cluster.run(5000);

    expect([cluster.attempts.length, cluster.unclosed]).to.deep.equal([3, 0]);
  });
});

/** All nodes but the last take 0.6 s to accept a connection. */
class FarNodes extends MemoryCluster {
  override connect(url: string): VirtualSocket {
    if (!url.includes('n3')) this.travelMs = 600;
    const socket = super.connect(url);
    this.travelMs = 1;
    return socket;
  }
}

describe('client: far nodes', () => {
  it('serve when the near one, which overtakes them, has no majority or hangs', async () => {
    for (const trouble of [{ refusal: 'no_quorum' }, { isSilent: true }]) {
      const cluster = new FarNodes();
      for (const node of cluster.nodes.slice(2)) Object.assign(node, trouble);
      const client = cluster.client();

      expect(await cluster.outcome(client.kv.put('k', 'v'))).to.have.property('version');
      client.close();
    }
  });

  it('get the writes if one is the leader, although it was overtaken', async () => {
    const cluster = new FarNodes();
    cluster.leader = cluster.nodes[0]?.url;
    const client = cluster.client();

    await cluster.outcome(client.kv.put('k', 'v'));

    expect(cluster.nodes[0]?.asked).to.include('PutKey');
    client.close();
  });
});
