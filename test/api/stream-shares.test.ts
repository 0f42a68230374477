import { once } from 'node:events';
import { setTimeout as sleep } from 'node:timers/promises';
import { expect } from 'chai';
import { pack } from 'msgpackr';
import { WebSocket } from 'ws';
import { createClient } from '../../src/index.ts';
import { localNode } from './local-node.ts';

describe('api: streams without a token', function () {
  this.timeout(60_000);

  it('delay no reads of another address, however many are not read', async () => {
    const local = await localNode();
    const client = createClient({ endpoints: [local.base] });
    const url = `${local.base.replace('http', 'ws')}/v1/stream`;
    const deaf = Array.from({ length: 48 }, () => new WebSocket(url, { localAddress: '127.0.0.2' }));
    try {
      await Promise.all(deaf.map((socket) => once(socket, 'open')));
      await client.kv.put('large', 'x'.repeat(250_000));
      for (const socket of deaf) {
        socket.pause();
        socket.send(pack(Array.from({ length: 80 }, (_, i) => [i + 1, 'get', 'large', 'local'])));
      }
      await sleep(500);

      expect((await client.kv.get('large', { timeoutMs: 5000 }))?.value).to.have.length(250_000);
    } finally {
      for (const socket of deaf) socket.terminate();
      client.close();
      await local.stop();
    }
  });
});
