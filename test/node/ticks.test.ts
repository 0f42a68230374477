import { once } from 'node:events';
import { connect, createServer } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect } from 'chai';
import { everyTick } from '../../src/core/system-time.ts';

describe('node: ticks', () => {
  it('come after the frames that arrived while the process was busy, and say how late they are', async () => {
    // Not TCP, whose packets a busy kernel may deliver after the write has returned.
    const path = join(tmpdir(), `quorate-ticks-${process.pid}`);
    const server = createServer().listen(path);
    await once(server, 'listening');
    const [[near], far] = await Promise.all([once(server, 'connection'), connected(path)]);
    const order: string[] = [];
    let lateMs = 0;
    near.on('data', () => order.push('frame'));

    await new Promise<void>((resolve) => {
      // Between two rounds of the event loop, so that the timer is due in the next one.
      setImmediate(() => {
        const end = everyTick(1, (late) => {
          lateMs = late;
          order.push('tick');
          end();
          resolve();
        });
        far.write('frame');
        for (const startMs = performance.now(); performance.now() < startMs + 5; );
      });
    });

    far.destroy();
    server.close();
    expect(order).to.deep.equal(['frame', 'tick']);
    expect(lateMs).to.be.at.least(3);
  });
});

async function connected(path: string) {
  const socket = connect(path);
  await once(socket, 'connect');
  return socket;
}
