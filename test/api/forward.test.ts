import { Readable } from 'node:stream';
import { expect } from 'chai';
import { type CellPorts, Forwarder } from '../../src/api/cells/forward.ts';
import { routingOf } from '../../src/api/cells/ways.ts';
import type { RouteContext } from '../../src/api/route.ts';
import { codeOf, failure, QuorateError } from '../../src/core/errors.ts';
import type { CellBook } from '../../src/node/members/cell-book.ts';
import { MemoryCluster } from '../support/api/memory-cluster.ts';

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

describe('api: an answer of another cell', () => {
  async function forward(method: 'GET' | 'POST', bytes: number, room: number) {
    const seen = { asked: 0, kept: 0, turns: 0 };
    const book = { endpointsOf: () => ['http://n1', 'http://n2'] } as unknown as CellBook;
    const fetch: CellPorts['fetch'] = (url) => {
      if (!url.includes('livez')) seen.asked++;
      const text = '{}'.padEnd(bytes);
      return Promise.resolve({ ok: true, status: 200, body: Readable.from([Buffer.from(text)]), text: () => Promise.resolve(text) });
    };
    const keep = (more: number): void => {
      if (seen.kept + more > room) throw new QuorateError(failure('overloaded', ''));
      seen.kept += more;
    };
    const turn = () => Promise.resolve(seen.turns++);
    const context = { signal: new AbortController().signal, header: () => undefined, keep, turn } as unknown as RouteContext;
    const forwarder = new Forwarder(book, { fetch, now: () => 0, after: () => () => {}, defer: (job) => job() });
    const end = await forwarder
      .send(1, { method, path: '/v1/tasks', query: {}, body: undefined }, context)
      .then(({ status }) => status, codeOf);
    return { end, ...seen };
  }

  it('takes a turn and room only if it is large', async () => {
    expect(await forward('GET', 1000, 0)).to.deep.equal({ end: 200, asked: 1, kept: 0, turns: 0 });
    expect(await forward('GET', 1e6, 2e6)).to.deep.equal({ end: 200, asked: 1, kept: 1e6, turns: 1 });
  });

  it('is refused without room, and no other node is asked', async () => {
    expect(await forward('GET', 1e6, 0)).to.include({ end: 'overloaded', asked: 1 });
    expect(await forward('POST', 1e6, 0)).to.include({ end: 'outcome_unknown', asked: 1 });
  });
});

describe('api: answers of another cell that wait for their turn', () => {
  it('do not hold up the requests of other tokens, and none is refused', async () => {
    const time = new MemoryCluster();
    const book = { endpointsOf: () => ['http://n1'] } as unknown as CellBook;
    async function* page() {
      yield await Promise.resolve(Buffer.from('{}'.padEnd(9000)));
    }
    const fetch: CellPorts['fetch'] = () => Promise.resolve({ ok: true, status: 200, body: page(), text: () => Promise.resolve('') });
    const ports: CellPorts = { fetch, now: () => time.now(), after: (ms, job) => time.after(ms, job), defer: (job) => time.defer(job) };
    const forwarder = new Forwarder(book, ports);
    const list = (by: string, turnMs: number): Promise<unknown> => {
      const turn = () => new Promise<void>((resolve) => time.after(turnMs, resolve));
      const context = { by, signal: new AbortController().signal, header: () => undefined, turn } as unknown as RouteContext;
      const sending = { method: 'GET', path: '/v1/tasks', query: {}, body: undefined } as const;
      return forwarder.send(1, sending, context).then(({ status }) => status, codeOf);
    };

    const many = Promise.all(Array.from({ length: 2048 }, () => list('greedy', 1000)));

    expect([await time.outcome(list('other', 0)), time.now() < 1000]).to.deep.equal([200, true]);
    expect([...new Set(await time.outcome(many))]).to.deep.equal([200]);
  });
});

describe('api: requests that wait at another cell', () => {
  it('leave room for those of other tokens, and free their own when they end', async () => {
    const time = new MemoryCluster();
    const book = { endpointsOf: () => ['http://n1'] } as unknown as CellBook;
    const fetch: CellPorts['fetch'] = async (url) => {
      if (url.includes('absent')) await new Promise<void>((resolve) => time.after(1000, resolve));
      return { ok: true, status: 200, body: null, text: () => Promise.resolve('{}') };
    };
    const ports: CellPorts = { fetch, now: () => time.now(), after: (ms, job) => time.after(ms, job), defer: (job) => time.defer(job) };
    const forwarder = new Forwarder(book, ports);
    const wait = (by: string, key: string): Promise<unknown> => {
      const context = { by, signal: new AbortController().signal, header: () => undefined } as unknown as RouteContext;
      const sending = { method: 'GET', path: `/v1/kv/${key}`, query: {}, body: undefined, waitMs: 60_000 } as const;
      return forwarder.send(1, sending, context).then(({ status }) => status, codeOf);
    };

    const many = Promise.all(Array.from({ length: 2049 }, () => wait('greedy', 'absent')));

    expect([await time.outcome(wait('other', 'there')), time.now() < 1000]).to.deep.equal([200, true]);
    expect((await time.outcome(many)).slice(-2)).to.deep.equal([200, 'overloaded']);
    expect(await time.outcome(wait('greedy', 'there'))).to.equal(200);
  });

  it('do not tell an agent that it is unknown when there is no room for its claim', async () => {
    const codes = ['unknown_agent', 'overloaded', 'stale_generation'] as const;
    const at = (cell: number) => Promise.reject(new QuorateError(failure(codes[cell] ?? 'unknown_agent', '')));
    const { way } = routingOf('findAgent');

    expect(await way?.({ own: { number: 0, of: 4 }, at } as never).catch(codeOf)).to.equal('overloaded');
  });
});
