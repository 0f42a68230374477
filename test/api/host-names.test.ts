import { get } from 'node:http';
import { expect } from 'chai';
import { localNode } from '../support/api/local-node.ts';

describe('api: host names', () => {
  it('accepts none from the log, where a liar can write its domain into any record', async () => {
    const { node, base, stop } = await localNode();
    try {
      const { nodeId } = node.service.status();
      const member = { nodeId, name: 'n1', http: 'http://evil.example:7401', peer: '127.0.0.1:1', promote: false };
      await node.service.submit({ op: 'PutMember', member });

      const status = await new Promise((resolve, reject) => {
        get(`${base}/v1/status`, { headers: { host: 'evil.example:7401' } }, (answer) => resolve(answer.resume().statusCode)).on(
          'error',
          reject,
        );
      });

      expect(status).to.equal(421);
    } finally {
      await stop();
    }
  });
});
