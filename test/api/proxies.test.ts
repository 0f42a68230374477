import { expect } from 'chai';
import { QuorateClient } from '../../src/client/client.ts';
import { realSurroundings } from '../../src/client/surroundings.ts';
import { WebReceiver } from '../support/processes/web-receiver.ts';
import { MemoryCluster } from '../support/api/memory-cluster.ts';

describe('api: a client behind a proxy without WebSockets', () => {
  const proxy = new WebReceiver();
  let url: string;
  before(async () => (url = await proxy.start()));
  after(() => proxy.stop());

  for (const status of [200, 302, 400, 403, 404, 426, 502])
    it(`names the cause and the proxy's setting after HTTP ${status}`, async () => {
      proxy.answer = () => ({ status });
      // Real sockets in virtual time, which stands still until the proxy has answered.
      const time = new MemoryCluster(0);
      const closes: Promise<unknown>[] = [];
      time.connect = (address: string) => {
        const socket = realSurroundings.connect(address, {});
        closes.push(new Promise((resolve) => socket.on('close', resolve)));
        return socket as ReturnType<typeof time.connect>;
      };
      const client = new QuorateClient({ endpoints: [url], timeoutMs: 1 }, time);

      const refusal = client.agents.register({ id: 'a', capabilities: [] }).catch(String);
      await closes[0];

      expect(await time.outcome(refusal).finally(() => client.close()))
        .to.include('must pass on WebSockets')
        .and.include('proxy_set_header Upgrade');
    });
});
