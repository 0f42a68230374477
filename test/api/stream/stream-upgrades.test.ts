import { once } from 'node:events';
import { connect } from 'node:net';
import { expect } from 'chai';
import { browserGuard } from '../../../src/api/port/access.ts';
import { Access } from '../../../src/api/callers.ts';
import { clientServer, closeServer } from '../../../src/api/port/client-port.ts';
import { NodeDrain } from '../../../src/api/port/node-drain.ts';
import { attachStream } from '../../../src/api/stream/stream.ts';
import { silentLogger } from '../../../src/core/logger.ts';
import { type LocalNode, localNode } from '../../support/api/local-node.ts';

describe('api: a WebSocket that is refused', () => {
  let local: LocalNode;

  before(async () => {
    local = await localNode();
  });
  after(() => local.stop());

  for (const [what, host] of [
    ['a foreign host', 'evil.example'],
    ['a request without a key', 'localhost'],
  ])
    it(`is closed although its client does not read the answer to ${what}`, async () => {
      const { service } = local.node;
      const server = clientServer(() => {}, { silenceMs: 100 });
      const guard = browserGuard({ allowedHosts: [], allowedOrigins: [] });
      const access = new Access(service, { asksTokens: false, operatorToken: undefined });
      const closeStreams = attachStream(server, service, { guard, access, drain: new NodeDrain(service) }, silentLogger);
      const closed = new Promise((resolve) => {
        server.prependListener('upgrade', ({ socket }) => {
          // Like earlier answers that have filled the system's buffers.
          socket.write(Buffer.alloc(16 * 1024 * 1024));
          let wasSilent = false;
          socket.once('timeout', () => (wasSilent = true));
          socket.once('close', () => resolve(wasSilent));
        });
      });
      await once(server.listen(0, '127.0.0.1'), 'listening');
      const address = server.address();
      const client = connect(typeof address === 'object' ? (address?.port ?? 0) : 0, '127.0.0.1').pause();

      client.write(`GET /v1/stream HTTP/1.1\r\nHost: ${host}\r\nConnection: upgrade\r\nUpgrade: websocket\r\n\r\n`);

      const wasSilent = await closed;
      client.destroy();
      closeStreams();
      await closeServer(server, 0);

      expect(wasSilent).to.equal(true);
    });
});
