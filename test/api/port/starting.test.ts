import { createServer, type Server } from 'node:http';
import { expect } from 'chai';
import { answerStarting } from '../../../src/api/port/starting.ts';

function urlOf(server: Server): string {
  const address = server.address();
  if (typeof address !== 'object' || address === null) throw new Error('it listens');
  return `http://127.0.0.1:${address.port}`;
}

describe('api: a node that still reads its store', () => {
  it('is live and not ready, and answers every other request with that', async () => {
    const starting = await answerStarting('127.0.0.1', 0);
    const base = urlOf(starting);

    const [alive, ready, write] = await Promise.all([
      fetch(`${base}/livez?verbose`),
      fetch(`${base}/readyz`),
      fetch(`${base}/v1/kv/key`, { method: 'PUT', body: '{"value":"1"}' }),
    ]);
    starting.close();

    expect([alive.status, ready.status, write.status]).to.deep.equal([200, 503, 503]);
    expect(await alive.json()).to.deep.equal({ status: 'ok' });
    for (const answer of [ready, write]) {
      expect(answer.headers.get('content-type')).to.equal('application/problem+json');
      expect(await answer.json()).to.include({ code: 'unavailable', status: 503 });
    }
  });

  it('hands over its port without a moment in which requests fail', async () => {
    const starting = await answerStarting('127.0.0.1', 0);
    const base = urlOf(starting);
    const api = createServer((_request, response) => void response.end('the API'));

    const before = await fetch(base);
    await new Promise<void>((resolve) => api.listen(starting, resolve));
    const after = await fetch(base);
    const closed = new Promise((resolve) => api.close(resolve));
    starting.close();
    await closed;

    expect(before.status).to.equal(503);
    expect(await after.text()).to.equal('the API');
    const error: unknown = await fetch(base).catch((reason: unknown) => reason);
    expect(error).to.be.instanceOf(TypeError);
  });
});
