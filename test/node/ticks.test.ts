import { once } from 'node:events';
import { connect, createServer } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { expect } from 'chai';
import { everyTick } from '../../src/core/system-time.ts';

describe('node: ticks', () => {
  it('come after the frames that arrived while the process was busy, and say how late they are', async () => {
    const { order, lateMs } = await firstTick(1, () => spin(5));
    expect(order).to.deep.equal(['frame', 'tick']);
    expect(lateMs).to.be.at.least(3);
  });

  it('wait for those frames also if other work takes so long that the next tick is on time', async () => {
    const { order } = await firstTick(20, () => {
      // A new timer makes the event loop read its clock, and run what is due then, before it polls.
      void sleep(25).then(() => {
        spin(21);
        return sleep(1);
      });
      spin(40);
    });
    expect(order).to.deep.equal(['frame', 'tick']);
  });
});

function spin(ms: number) {
  for (const startMs = performance.now(); performance.now() < startMs + ms;);
}

/** Starts ticks, sends a frame and calls `beBusy`. Returns what happened up to the first tick. */
async function firstTick(tickMs: number, beBusy: () => void) {
  // Not TCP, whose packets a busy kernel may deliver after the write has returned.
  const path = join(tmpdir(), `quorate-ticks-${process.pid}`);
  const server = createServer().listen(path);
  await once(server, 'listening');
  const [[near], far] = await Promise.all([once(server, 'connection'), connected(path)]);
  const order: string[] = [];
  near.on('data', () => order.push('frame'));

  const lateMs = await new Promise<number>((resolve) => {
    // Between two rounds of the event loop, so that the timer is due in the next one.
    setImmediate(() => {
      const end = everyTick(tickMs, (late) => {
        order.push('tick');
        end();
        resolve(late);
      });
      far.write('frame');
      beBusy();
    });
  });

  far.destroy();
  server.close();
  return { order, lateMs };
}

async function connected(path: string) {
  const socket = connect(path);
  await once(socket, 'connect');
  return socket;
}
