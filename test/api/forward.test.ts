import { expect } from 'chai';
import { type CellPorts, Forwarder } from '../../src/api/cells/forward.ts';
import type { RouteContext } from '../../src/api/route.ts';
import type { CellBook } from '../../src/node/cell-book.ts';
import { MemoryCluster } from '../client/memory-cluster.ts';

describe('api: a read that goes to another cell', () => {
  it('passes over each node that hangs in the time that it has for one', async () => {
    const time = new MemoryCluster();
    const book = { endpointsOf: () => [1, 2, 3, 4, 5].map((node) => `http://n${node}`) } as unknown as CellBook;
    const context = { signal: new AbortController().signal, header: () => undefined } as unknown as RouteContext;
    const fetch: CellPorts['fetch'] = (url, { signal }) =>
      /n[12]/.test(url)
        ? new Promise((_resolve, reject) => signal.addEventListener('abort', () => reject(new Error('aborted'))))
        : Promise.resolve({ ok: true, status: 200, body: null, text: () => Promise.resolve('{}') });
    const ports: CellPorts = { fetch, now: () => time.now(), after: (ms, job) => time.after(ms, job), defer: (job) => time.defer(job) };

    const sending = { method: 'GET', path: '/v1/status', query: {}, body: undefined, eachMs: 1000 } as const;
    const { status } = await time.outcome(new Forwarder(book, ports).send(1, sending, context));

    expect([status, time.now() < 3000]).to.deep.equal([200, true]);
  });
});
