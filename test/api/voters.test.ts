import { createServer } from 'node:http';
import { expect } from 'chai';
import { byVoter } from '../../src/api/votes/by-voter.ts';
import { route, type Route } from '../../src/api/route.ts';
import { noQuery } from '../../src/contract/requests/general.ts';
import { freePorts } from '../support/processes/ports.ts';

describe('api: a node that has no part in votes', () => {
  const own = route({
    method: 'GET',
    path: '/v1/votes',
    cell: 'own',
    needs: 'read',
    summary: '',
    query: noQuery,
    answers: { 200: 'text/plain' },
    handle: () => ({ body: 'own' }),
  });
  const asked: string[] = [];
  let bearer: string | undefined;
  let isEndless = false;
  const voter = createServer((request, response) => {
    asked.push(`${request.method} ${request.url}`);
    bearer = request.headers.authorization;
    if (request.headers['idempotency-key'] === 'breaks') return void response.destroy();
    if (request.headers['idempotency-key'] === 'hangs') return;
    if (request.headers['idempotency-key'] === 'redirects' && request.url !== '/private')
      return void response.writeHead(307, { location: '/private' }).end();
    const type = /^type (.*)/.exec(String(request.headers['idempotency-key']))?.[1];
    if (type !== undefined) return void response.writeHead(200, { 'content-type': type }).end('<script></script>');
    if (isEndless) {
      const send = (error?: Error | null): unknown => error ?? response.write(Buffer.alloc(2 ** 20), send);
      send();
      return;
    }
    response.writeHead(201, { 'content-type': 'text/plain', 'quorate-index': '7' }).end('a vote');
  });
  let http: string;

  before(async () => {
    await new Promise<void>((resolve) => voter.listen(0, '127.0.0.1', resolve));
    const address = voter.address();
    http = `http://127.0.0.1:${typeof address === 'object' ? address?.port : ''}`;
  });

  after(() => void voter.close());

  /** Sends a request to a learner that knows these voters. */
  function ask(method: string, voters: readonly string[], headers: Readonly<Record<string, string>> = {}): ReturnType<Route['handle']> {
    const members = voters.map((each) => ({ name: each, http: each, voter: true }));
    const partition = { reachable: headers['idempotency-key'] === 'hangs' ? [] : voters };
    const node = { votes: undefined, status: () => ({ members, leader: null, partition }) } as never;
    const request = { method, url: '/v1/votes?limit=1', body: method === 'GET' ? undefined : {} };
    const rest = { header: (name: string) => headers[name], reply: () => ({ request }), signal: new AbortController().signal } as never;
    return byVoter(node, own, () => false).handle({ params: {}, query: {}, body: undefined }, rest);
  }

  it('gives the answer of a voter', async () => {
    expect(await ask('POST', [http])).to.deep.equal({
      status: 201,
      headers: { 'quorate-index': '7' },
      contentType: 'text/plain',
      body: 'a vote',
    });
    expect(asked.at(-1)).to.equal('POST /v1/votes?limit=1');
  });

  it("passes a client's token on, and never that of an operator, with which the voter could cast this node's ballots", async () => {
    const ofClient = `Bearer qt_ci_${'x'.repeat(43)}`;

    await ask('GET', [http], { authorization: ofClient });
    expect(bearer).to.equal(ofClient);
    await ask('GET', [http], { authorization: `Bearer qo_${'x'.repeat(43)}` });
    expect(bearer).to.equal(undefined);
  });

  it('stops waiting for a voter that it no longer hears', async function () {
    this.timeout(6000);
    const hangs = { 'idempotency-key': 'hangs' };

    const failed = await Promise.all(
      ['POST', 'GET'].map((method) => Promise.resolve(ask(method, [http], hangs)).catch((error: unknown) => error)),
    );

    expect(failed[0]).to.include({ code: 'outcome_unknown' });
    expect(failed[1]).to.include({ code: 'unavailable' });
  });

  it('asks the next voter when one is away, but repeats no write', async () => {
    const away = `http://127.0.0.1:${await freePorts(1)}`;
    const breaks = { 'idempotency-key': 'breaks' };

    expect(await ask('GET', [away, http])).to.include({ status: 201 });
    expect(await ask('POST', [away, http])).to.include({ status: 201 });
    expect(await Promise.resolve(ask('POST', [http, http], breaks)).catch((error: unknown) => error)).to.include({
      code: 'outcome_unknown',
    });
    expect(await Promise.resolve(ask('GET', [away])).catch((error: unknown) => error)).to.include({ code: 'unavailable' });
  });

  it('does not read the answer of a voter that never ends it', async () => {
    isEndless = true;
    const answer = Promise.resolve(ask('GET', [http])).catch((error: unknown) => error);

    expect(await answer).to.include({ code: 'unavailable' });
    isEndless = false;
  });

  it('serves no page or script of a voter', async () => {
    const typeFor = async (type: string) => (await ask('GET', [http], { 'idempotency-key': `type ${type}` })).contentType;

    for (const type of ['text/html', 'image/svg+xml', 'text/javascript', 'application/json; charset=utf-8, text/html'])
      expect(await typeFor(type)).to.equal('text/plain');
    for (const type of ['application/json; charset=utf-8', 'application/problem+json']) expect(await typeFor(type)).to.equal(type);
  });

  it('follows no redirect of a voter', async () => {
    const answer = Promise.resolve(ask('POST', [http], { 'idempotency-key': 'redirects' })).catch((error: unknown) => error);

    expect(await answer).to.include({ code: 'outcome_unknown' });
    expect(asked).not.to.include('POST /private');
  });

  it('passes nothing on that was passed on', async () => {
    expect(await ask('GET', [http], { 'quorate-passed-on': '1' })).to.deep.equal({ body: 'own' });
  });

  it('rejects at once what was passed on to it as a learner', async () => {
    const node = { status: () => ({ nodeId: 'l', members: [{ nodeId: 'l', voter: false }] }) } as never;

    const answer = byVoter(node, own).handle({ params: {}, query: {}, body: undefined }, { header: () => '1' } as never);

    expect(await Promise.resolve(answer).catch((error: unknown) => error)).to.include({ code: 'unavailable' });
  });
});
