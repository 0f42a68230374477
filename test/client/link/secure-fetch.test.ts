import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { expect } from 'chai';
import { secureFetch } from '../../../src/client/link/secure-fetch.ts';

describe('client: requests with certificates of its own choice', () => {
  it('bring the body of a DELETE to the node, such as the certificate for a removal', async () => {
    const server = createServer((request, response) => void request.pipe(response)).listen(0, '127.0.0.1');
    await once(server, 'listening');
    const { port } = server.address() as AddressInfo;
    const init = { method: 'DELETE', headers: {}, body: '"é"', signal: new AbortController().signal };

    const answer = await secureFetch({ keepAlive: false })(`http://127.0.0.1:${port}/`, init).finally(() => server.close());

    expect(await answer.text()).to.equal('"é"');
  });
});
