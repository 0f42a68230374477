import { expect } from 'chai';
import type { VirtualSocket } from '../../sim/clients/virtual-socket.ts';
import type { QuorateClient } from '../../src/client/client.ts';
import type { TaskContext } from '../../src/client/worker/handler.ts';
import { createWorker } from '../../src/client/worker/worker.ts';
import { MemoryCluster } from '../support/api/memory-cluster.ts';
import { SlowLink } from './slow-uplink.ts';

/** The client's machine reads so many bytes in a millisecond from each connection. */
class SlowDownlink extends MemoryCluster {
  speed = 20;
  connections = 0;

  override connect(url: string): VirtualSocket {
    this.connections++;
    const socket = super.connect(url);
    const emit = socket.emit.bind(socket);
    let freeMs = 0;
    const arrive = (bytes: number, event: string, data: unknown): void => {
      freeMs = Math.max(freeMs, this.now()) + bytes / this.speed;
      this.after(freeMs - this.now(), () => socket.readyState === socket.OPEN && emit(event, data));
    };
    socket.emit = (event, data) => {
      if (!(data instanceof Buffer)) return emit(event, data);
      for (let left = data.length; left >= 1000; left -= 1000) arrive(1000, 'part', 1000);
      arrive(data.length % 1000, 'message', data);
      return true;
    };
    return socket;
  }
}

/** Starts workers whose handlers call `end` after half a second. Returns a function that runs tasks. */
async function working(link: SlowLink, client: QuorateClient, concurrencies: readonly number[], end: (context: TaskContext) => unknown) {
  let runs = 0;
  for (const [at, concurrency] of concurrencies.entries()) {
    const worker = createWorker({ client, agent: { id: `w${at}`, capabilities: [], concurrency }, onError: () => {} });
    worker.onTask('t', (_, context) => {
      runs++;
      return new Promise((resolve) => link.after(500, () => resolve(end(context))));
    });
    await link.outcome(worker.start());
  }
  return async (length: number) => {
    await link.outcome(client.tasks.submitAll(Array.from({ length }, () => ({ type: 't' }))));
    await link.run(60_000);
    return { succeeded: link.state.tasks.counts().succeeded, runs, doRenewalsPass: link.longestMs < 6000 };
  };
}

describe('client: a slow link @slow', () => {
  for (const ttlMs of [10_000, 300_000])
    it(`brings tasks that take it 11 s each, once, to a worker with a time to live of ${ttlMs} ms`, async () => {
      const link = new SlowDownlink();
      const client = link.client();
      const worker = createWorker({ client, agent: { id: 'w', capabilities: [], concurrency: 50, ttlMs }, onError: () => {} });
      const sizes = [1, 1, 1, 1, 1, 220_000, 220_000, 220_000, 220_000];
      await link.outcome(client.tasks.submitAll(sizes.map((size) => ({ type: 't', payload: 'x'.repeat(size) }))));
      let runs = 0;

      await link.outcome(worker.onTask('t', async () => runs++).start());
      await link.run(50_000);

      expect([link.state.tasks.counts().succeeded, runs, link.connections]).to.deep.equal([9, 9, 1]);
      client.close();
    });

  for (const [concurrency, length] of [
    [30, 50_000],
    [4, 200_000],
  ] as const)
    it(`carries ${concurrency} results of ${length} bytes that are ready together, and no task runs twice`, async () => {
      const link = new SlowLink(62);
      const client = link.client();
      const worker = createWorker({ client, agent: { id: 'w', capabilities: [], concurrency }, onError: () => {} });
      await link.outcome(client.tasks.submitAll(Array.from({ length: 2 * concurrency }, () => ({ type: 't' }))));
      let runs = 0;
      worker.onTask('t', () => {
        runs++;
        return new Promise((resolve) => link.after(500, () => resolve('x'.repeat(length))));
      });

      await link.outcome(worker.start());
      await link.run(60_000);

      expect([link.state.tasks.counts().succeeded, runs]).to.deep.equal([2 * concurrency, 2 * concurrency]);
      expect(link.connections).to.be.at.most(2);
      client.close();
    });

  it('gets no more output at once than the window holds', async () => {
    const link = new SlowLink(62);
    const client = link.client();
    const run = await working(link, client, [2], (context) => context.output('x'.repeat(60_000)));

    await run(4);

    expect(link.longestMs * link.speed).to.be.below(64 * 1024);
    client.close();
  });

  it('carries the large results of many workers of one client', async () => {
    const link = new SlowLink(62);
    const client = link.client();
    const run = await working(link, client, Array<number>(10).fill(2), () => 'x'.repeat(50_000));

    expect(await run(40)).to.deep.equal({ succeeded: 40, runs: 40, doRenewalsPass: true });
    client.close();
  });

  it('carries large results if it was fast before', async () => {
    const link = new SlowLink(100_000);
    const client = link.client();
    const run = await working(link, client, [30], () => 'x'.repeat(50_000));
    await run(120);

    link.speed = 62;

    expect(await run(30)).to.deep.equal({ succeeded: 150, runs: 150, doRenewalsPass: true });
    client.close();
  });

  it('carries results whose characters take three bytes', async () => {
    const link = new SlowLink(25);
    const client = link.client();
    const run = await working(link, client, [12], () => '語'.repeat(15_000));

    expect(await run(24)).to.deep.equal({ succeeded: 24, runs: 24, doRenewalsPass: true });
    client.close();
  });

  for (const [speed, count] of [
    [62, 20],
    [30, 10],
  ] as const)
    it(`renews the leases of handlers that write more than its ${speed} KB a second`, async () => {
      const link = new SlowLink(speed);
      const client = link.client();
      const run = await working(link, client, [count], async (context) => {
        for (let i = 0; i < 25; i++) {
          context.output('x'.repeat(10_000));
          await new Promise<void>((resolve) => link.after(1000, resolve));
        }
      });

      expect(await run(count)).to.deep.equal({ succeeded: count, runs: count, doRenewalsPass: true });
      client.close();
    });

  it('carries the last output although the stream leaves its node meanwhile', async () => {
    const link = new SlowLink(22);
    const client = link.client();
    const run = await working(link, client, [1], (context) => context.output('x'.repeat(60_000)));

    await run(1);

    expect(link.outputs.map(({ length }) => length)).to.deep.equal([60_000]);
    client.close();
  });

  for (const [speed, concurrency, length, seconds] of [
    [30, 10, 10_000, 25],
    [27, 20, 3000, 25],
    [21, 10, 10_000, 8],
  ] as const)
    it(`keeps the leases of ${concurrency} tasks until their output has left at ${speed} KB a second`, async () => {
      const link = new SlowLink(speed);
      link.travelMs = 30;
      const client = link.client();
      const { heartbeat } = client.tasks;
      const renewedMs = new Map<string, number>();
      let longestMs = 0;
      client.tasks.heartbeat = async (id, ...rest) => {
        const answer = await heartbeat(id, ...rest);
        longestMs = Math.max(longestMs, link.now() - (renewedMs.get(id) ?? link.now()));
        renewedMs.set(id, link.now());
        return answer;
      };
      const worker = createWorker({ client, agent: { id: 'w', capabilities: [], concurrency }, onError: () => {} });
      worker.onTask('t', async (_, context) => {
        for (let i = 0; i < seconds; i++) {
          context.output('x'.repeat(length));
          await new Promise<void>((resolve) => link.after(1000, resolve));
        }
      });
      await link.outcome(worker.start());

      await link.outcome(client.tasks.submitAll(Array.from({ length: concurrency }, () => ({ type: 't' }))));
      await link.run(90_000);

      expect(link.state.tasks.counts().succeeded).to.equal(concurrency);
      expect(longestMs).to.be.below(11_000);
      client.close();
    });

  it('carries the last output of handlers that end together', async () => {
    const link = new SlowLink(62);
    const client = link.client();
    const run = await working(link, client, [20], (context) => context.output('x'.repeat(50_000)));

    expect(await run(40)).to.deep.equal({ succeeded: 40, runs: 40, doRenewalsPass: true });
    client.close();
  });

  it('brings their tasks to many workers of one client', async () => {
    const link = new SlowDownlink();
    link.speed = 62;
    const client = link.client();
    let runs = 0;
    for (let i = 0; i < 10; i++) {
      const worker = createWorker({ client, agent: { id: `w${i}`, capabilities: [], concurrency: 2 }, onError: () => {} });
      await link.outcome(worker.onTask('t', async () => runs++).start());
    }
    const tasks = Array.from({ length: 60 }, () => ({ type: 't', payload: 'x'.repeat(50_000), maxAttempts: 1 }));
    const other = link.client();

    await link.outcome(other.tasks.submitAll(tasks));
    await link.run(90_000);

    // This cluster requeues none of the first answers, which come together and may be lost with their connection.
    expect(runs).to.be.within(50, 60);
    for (const each of [client, other]) each.close();
  });

  it('stops no handler if it was fast a moment ago', async () => {
    const link = new SlowDownlink();
    link.speed = 100_000;
    const client = link.client();
    const worker = createWorker({ client, agent: { id: 'w', capabilities: [], concurrency: 30 }, onError: () => {} });
    await link.outcome(client.tasks.submit({ type: 'long' }));
    await link.outcome(client.tasks.submitAll(Array.from({ length: 100 }, () => ({ type: 't', payload: 'x'.repeat(50_000) }))));
    let runs = 0;
    let stops = 0;
    worker.onTask('long', (_, { signal }) => new Promise(() => signal.addEventListener('abort', () => stops++)));
    worker.onTask('t', async () => {
      if (++runs === 40) link.speed = 62;
    });

    await link.outcome(worker.start());
    await link.run(60_000);

    expect([runs, stops]).to.deep.equal([100, 0]);
    client.close();
  });

  it('is left if an answer only trickles', async () => {
    const link = new SlowDownlink();
    const client = link.client();
    await link.outcome(client.kv.put('k', 'v'.repeat(100_000)));
    link.speed = 1;

    client.kv.get('k').catch(() => {});
    await link.run(6000);

    expect(link.connections).to.be.above(1);
    client.close();
  });

  it('carries a large value, although the node is silent until it has all of it', async () => {
    const link = new SlowLink(200);
    const client = link.client();

    for (const key of ['a', 'b', 'c', 'd', 'e', 'f']) await link.outcome(client.kv.put(key, 'v'.repeat(1_000_000)));

    expect(link.connections).to.equal(2);
    client.close();
  });

  it('does not make the client slow to leave the next frozen node', async () => {
    const cluster = new MemoryCluster(2);
    const client = cluster.client({ timeoutMs: 60_000 });
    const waits: number[] = [];

    for (let i = 0; i < 4; i++) {
      await cluster.outcome(client.kv.get('k'));
      const frozen = cluster.nodes.filter(({ sockets }) => sockets.some(({ readyState }) => readyState === 1));
      for (const node of frozen) node.isSilent = true;
      const beganMs = cluster.now();
      await cluster.outcome(client.kv.get('k'));
      waits.push(cluster.now() - beganMs);
      for (const node of frozen) node.isSilent = false;
      await cluster.run(10_000);
    }

    for (const wait of waits) expect(wait).to.be.within(2000, 3000);
    client.close();
  });

  it('carries many writes over one connection, because answers come in between', async () => {
    const link = new SlowLink(200);
    const client = link.client({ timeoutMs: 60_000 });

    await link.outcome(Promise.all(Array.from({ length: 40 }, (_, i) => client.kv.put(`k${i}`, 'v'.repeat(100_000)))));

    expect(link.connections).to.equal(1);
    client.close();
  });

  it('takes any number of large tasks at once', async () => {
    const link = new SlowLink(1000);
    const client = link.client();

    const submitted = client.tasks.submitAll(Array.from({ length: 60 }, () => ({ type: 't', payload: 'x'.repeat(250_000) })));

    expect(await link.outcome(submitted)).to.have.length(60);
    client.close();
  });

  it('brings many workers back after an outage, although each of their heartbeats has timed out', async () => {
    const cluster = new MemoryCluster();
    cluster.travelMs = 150;
    const client = cluster.client();
    const heard: string[] = [];
    for (const id of Array.from({ length: 20 }, (_, i) => `w${i}`)) {
      const worker = createWorker({ client, agent: { id, capabilities: [] }, onError() {}, onHeard: () => heard.push(id) });
      await cluster.outcome(worker.onTask('t', () => Promise.resolve()).start());
    }

    for (const node of cluster.nodes) node.isSilent = true;
    await cluster.run(20_000);
    for (const node of cluster.nodes) node.isSilent = false;
    await cluster.run(5000);

    expect(heard).to.have.length(20);
    client.close();
  });

  it('brings only a few tasks with large payloads at once, so that heartbeats are answered in between', async () => {
    const cluster = new MemoryCluster();
    const client = cluster.client();
    const worker = createWorker({ client, agent: { id: 'w', capabilities: [], concurrency: 30 } });
    await cluster.outcome(client.tasks.submitAll(Array.from({ length: 10 }, () => ({ type: 't', payload: 'x'.repeat(250_000) }))));
    await cluster.outcome(client.tasks.submitAll(Array.from({ length: 20 }, () => ({ type: 't' }))));

    await cluster.outcome(worker.onTask('t', () => new Promise(() => {})).start());
    await cluster.run(1000);

    const assigned = cluster.events.filter((event) => event.kind === 'task' && event.state === 'assigned').map(({ index }) => index);
    const claims = [...new Set(assigned)].map((index) => assigned.filter((other) => other === index).length);
    expect(claims, 'the limit doubles from 64 KiB').to.deep.equal([1, 1, 2, 2, 2, 2, 20]);
    client.close();
  });

  it('or a slow cluster gets the results of a few tasks at once if they are large, so that no lease ends meanwhile', async () => {
    const cluster = new MemoryCluster();
    const client = cluster.client({ timeoutMs: 60_000 });
    const worker = createWorker({ client, agent: { id: 'w', capabilities: [] } });
    await cluster.outcome(worker.onTask('t', () => Promise.resolve('x'.repeat(250_000))).start());
    await cluster.outcome(client.tasks.submitAll(Array.from({ length: 100 }, () => ({ type: 't' }))));
    cluster.bytesPerMs = 1000;

    let most = 0;
    while (cluster.state.tasks.counts().succeeded < 100) {
      await cluster.run(100);
      most = Math.max(most, cluster.state.tasks.counts().assigned);
    }

    expect(most).to.be.within(2, 10);
    client.close();
  });

  it('is no reason to return tasks that came ahead', async () => {
    const cluster = new MemoryCluster();
    cluster.travelMs = 110;
    const client = cluster.client();
    const worker = createWorker({ client, agent: { id: 'w', capabilities: [] } });
    await cluster.outcome(worker.onTask('t', () => new Promise((resolve) => cluster.after(1, () => resolve(1)))).start());

    await cluster.outcome(client.tasks.submitAll(Array.from({ length: 300 }, () => ({ type: 't' }))));
    await cluster.run(8000);

    expect(cluster.events.filter((event) => event.kind === 'task' && event.reason === 'released')).to.deep.equal([]);
    expect(cluster.state.tasks.counts()).to.include({ succeeded: 300 });
    client.close();
  });
});
