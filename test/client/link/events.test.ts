import { expect } from 'chai';
import type { ClusterEvent, EventOptions } from '../../../src/client/types.ts';
import type { QuorateClient } from '../../../src/client/client.ts';
import { ClusterState } from '../../../src/state/state.ts';
import { MemoryCluster } from '../../support/api/memory-cluster.ts';

/** Reads until the iterator ends. */
function read(client: QuorateClient, options?: EventOptions): { readonly seen: ClusterEvent[]; readonly end: Promise<void> } {
  const seen: ClusterEvent[] = [];
  const end = (async () => {
    for await (const event of client.events(options)) seen.push(event);
  })();
  return { seen, end };
}

const indices = (events: readonly ClusterEvent[]): number[] => events.map(({ index }) => index);
const put = (cluster: MemoryCluster, key: string): number => cluster.apply({ op: 'PutKey', key, value: 'v', ifVersion: undefined }).index;

describe('client: events', () => {
  it('has iterators that know nothing of each other', async () => {
    const cluster = new MemoryCluster();
    const client = cluster.client();
    const keys = read(client, { kinds: ['key'] });
    const tasks = read(client, { kinds: ['task'] });

    await cluster.run(100);
    put(cluster, 'k');
    await cluster.outcome(client.tasks.submit({ type: 't' }));
    await cluster.run(100);

    expect([keys, tasks].map(({ seen }) => seen.map(({ kind }) => kind))).to.deep.equal([['key'], ['task']]);
    client.close();
    await Promise.all([keys.end, tasks.end]);
  });

  it('ends with its signal, also one that was aborted before', async () => {
    const cluster = new MemoryCluster();
    const client = cluster.client();
    const abort = new AbortController();
    const events = read(client, { signal: abort.signal });
    await cluster.run(100);

    abort.abort();

    await cluster.outcome(events.end);
    await cluster.outcome(read(client, { signal: abort.signal }).end);
    client.close();
  });

  it('leaves a node that is cut off from the others, which have new events', async () => {
    const cluster = new MemoryCluster(3);
    const client = cluster.client();
    const events = read(client, { from: put(cluster, 'before') });
    await cluster.run(100);

    for (const node of cluster.nodes) node.isCutOff = node.sockets.length > 0;
    const missed = put(cluster, 'k');
    await cluster.run(30_000);

    expect(indices(events.seen)).to.deep.equal([missed]);
    client.close();
    await events.end;
  });

  it('tells each event once, whatever nodes are lost', async () => {
    const cluster = new MemoryCluster(3);
    const client = cluster.client();
    const events = read(client, { from: put(cluster, 'k0') });
    const written: number[] = [];

    for (const [i, node] of [cluster.nodes[0], cluster.nodes[1]].entries()) {
      await cluster.run(100);
      written.push(put(cluster, `a${i}`));
      node?.crash();
      written.push(put(cluster, `b${i}`));
    }
    await cluster.run(5000);

    expect(indices(events.seen)).to.deep.equal(written);
    client.close();
    await events.end;
  });

  it('goes on at another node when the connection died without a word', async () => {
    const cluster = new MemoryCluster(2);
    const client = cluster.client();
    const events = read(client, { from: put(cluster, 'k') });
    await cluster.run(20_000);

    for (const socket of cluster.nodes[0]?.sockets ?? []) socket.isCut = true;
    const index = put(cluster, 'l');
    await cluster.run(60_000);

    expect(indices(events.seen)).to.deep.equal([index]);
    client.close();
    await events.end;
  });

  it('waits for room at the next node, and fails only if its first subscription has none', async () => {
    const cluster = new MemoryCluster(2);
    const client = cluster.client();
    const events = read(client);
    await cluster.run(100);

    cluster.nodes[1]?.room.requests.add('others', 2 ** 24);
    cluster.nodes[0]?.crash();
    const index = put(cluster, 'k');
    const end = events.end.catch((error: unknown) => error);
    await cluster.run(5000);
    expect(await cluster.outcome(read(client).end.catch((error: unknown) => error))).to.have.property('code', 'overloaded');
    cluster.nodes[1]?.room.requests.leave('others');
    await cluster.run(5000);

    expect(indices(events.seen)).to.deep.equal([index]);
    client.close();
    expect(await end).to.equal(undefined);
  });

  it('goes on after a time in which only a removed node has answered', async () => {
    const cluster = new MemoryCluster(2);
    const client = cluster.client();
    const events = read(client);
    const end = events.end.catch((error: unknown) => error);
    await cluster.run(100);
    const before = put(cluster, 'k');
    await cluster.run(100);

    // The removed node lacks the last entry, and can't ask a leader about it.
    Object.assign(cluster, { state: new ClusterState() });
    Object.assign(cluster.nodes[1] ?? {}, { refusal: 'unavailable' });
    cluster.nodes[0]?.crash();
    await cluster.run(5000);
    put(cluster, 'k');
    Object.assign(cluster.nodes[1] ?? {}, { refusal: undefined });
    const after = put(cluster, 'l');
    await cluster.run(5000);

    expect(indices(events.seen)).to.deep.equal([before, after]);
    client.close();
    expect(await end).to.equal(undefined);
  });

  it('says where events are missing', async () => {
    const cluster = new MemoryCluster();
    const client = cluster.client();
    put(cluster, 'k');
    cluster.forget();
    const index = put(cluster, 'l');

    const events = read(client);
    await cluster.run(100);

    expect(events.seen.map(({ kind }) => kind)).to.deep.equal(['gap', 'key']);
    expect(events.seen[1]?.index).to.equal(index);
    client.close();
    await events.end;
  });

  it('tells the past in parts, because all of it may be too much for one message @slow', async () => {
    const cluster = new MemoryCluster();
    const client = cluster.client();
    const written = Array.from({ length: 6000 }, (_, i) => put(cluster, `${'k'.repeat(1000)}${i}`));

    const events = read(client);
    await cluster.run(1000);
    written.push(put(cluster, 'k'));
    await cluster.run(100);

    expect(indices(events.seen)).to.deep.equal(written);
    client.close();
    await events.end;
  });

  it('leaves a frozen node within seconds, and stays at one that only has no events', async () => {
    const cluster = new MemoryCluster(3);
    const sockets: ReturnType<typeof cluster.connect>[] = [];
    const connect = cluster.connect.bind(cluster);
    cluster.connect = (...args) => {
      const socket = connect(...args);
      sockets.push(socket);
      return socket;
    };
    const client = cluster.client();
    const { end } = read(client);
    await cluster.run(20_000);
    expect(sockets).to.have.length(1);

    for (const socket of sockets) socket.send = () => {};
    await cluster.run(7000);

    expect(sockets).to.have.length(2);
    client.close();
    await end;
  });

  it('holds a bounded number for a slow reader, who misses none @slow', async () => {
    const cluster = new MemoryCluster();
    const client = cluster.client();
    const iterator = client.events();
    const first = iterator.next();
    await cluster.run(100);
    for (let i = 0; i < 50; i++) {
      for (let k = 0; k < 500; k++) put(cluster, `k${k}`);
      await cluster.run(10);
    }
    const pushed = cluster.pushed;

    const seen = [await first];
    while (seen.length < 25_000) seen.push(await cluster.outcome(iterator.next()));

    expect(pushed).to.be.lessThan(12_000);
    expect(seen.map(({ value }) => (value as ClusterEvent).index)).to.deep.equal(Array.from({ length: 25_000 }, (_, i) => i + 1));
    await iterator.return(undefined);
    client.close();
  });
});
