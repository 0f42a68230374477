import { once } from 'node:events';
import { expect } from 'chai';
import { WebSocketServer } from 'ws';
import { sleeplessClock } from '../../src/client/real-time.ts';
import { realSurroundings } from '../../src/client/surroundings.ts';
import { createWorker } from '../../src/client/worker/worker.ts';
import { assert } from '../../src/core/assert.ts';
import { taskId } from '../../src/core/ids.ts';
import { MemoryCluster } from '../support/api/memory-cluster.ts';

describe('client: surroundings', () => {
  it('reports the parts of a message that has yet to end', async () => {
    const server = new WebSocketServer({ host: '127.0.0.1', port: 0 }).on('connection', (far) => far.send(Buffer.alloc(1_000_000)));
    await once(server, 'listening');
    const address = server.address();
    assert(typeof address === 'object' && address !== null, 'the server has a port');
    const socket = realSurroundings.connect(`ws://127.0.0.1:${address.port}`, {});
    let bytes = 0;

    socket.on('part', (length) => (bytes += length));
    await new Promise((resolve) => socket.on('message', resolve));
    socket.terminate();
    server.close();

    expect(bytes).to.be.within(800_000, 1_000_009);
  });

  it('runs the production client, stream and worker in virtual time', async () => {
    const cluster = new MemoryCluster();
    const client = cluster.client();
    const worker = createWorker({ client, agent: { id: 'w', capabilities: [] } }).onTask('double', ({ payload }) =>
      Promise.resolve(Number(payload) * 2),
    );

    await cluster.outcome(client.kv.put('k', 'v'));
    await cluster.outcome(worker.start());
    await cluster.outcome(client.tasks.submit({ id: 't', type: 'double', payload: 21 }));
    await cluster.run(60_000);

    expect(await cluster.outcome(client.kv.get('k'))).to.include({ value: 'v' });
    expect(cluster.state.tasks.get(taskId('t'))).to.include({ state: 'succeeded', result: '42' });
    await cluster.outcome(worker.drain());
    client.close();
    expect(cluster.now()).to.be.greaterThan(60_000);
  });

  it('have a clock that goes on while the machine sleeps, and not when the wall clock is set', () => {
    const time = { monotonic: 5000, wall: 1e12, uptime: 900_000 };
    const pass = (ms: Partial<typeof time>): void => {
      time.monotonic += ms.monotonic ?? 0;
      time.wall += ms.wall ?? 0;
      time.uptime += ms.uptime ?? 0;
    };
    const now = sleeplessClock(
      () => time.monotonic,
      () => time.wall,
      () => time.uptime,
    );
    const readings = [now()];

    pass({ monotonic: 1000, wall: 1000, uptime: 1000 });
    readings.push(now());
    pass({ wall: 3_600_000, uptime: 3_600_000 }); // The machine slept for an hour.
    readings.push(now());
    pass({ wall: -7_200_000 });
    readings.push(now());
    pass({ monotonic: 1000, wall: 9_000_000, uptime: 1000 });
    readings.push(now());

    expect(readings).to.deep.equal([5000, 6000, 3_606_000, 3_606_000, 3_607_000]);
  });
});
