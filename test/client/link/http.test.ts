import { Readable } from 'node:stream';
import { expect } from 'chai';
import type { QuorateClient } from '../../../src/client/client.ts';
import { HttpError } from '../../../src/client/link/http-error.ts';
import { ClusterHttp } from '../../../src/client/link/http.ts';
import type { HttpAnswer, HttpInit } from '../../../src/client/link/secure-fetch.ts';
import { MemoryCluster } from '../../support/api/memory-cluster.ts';

type Handler = (url: URL, init: HttpInit) => Promise<HttpAnswer> | HttpAnswer;

const answer = (body: unknown, status = 200): HttpAnswer => ({
  ok: status < 300,
  status,
  body: null,
  text: () => Promise.resolve(JSON.stringify(body)),
});
const problem = (status: number, code?: string): HttpAnswer => answer(code === undefined ? {} : { code, detail: 'said so' }, status);
/** A node that accepts connections and answers none. */
const hang: Handler = (_url, { signal }) =>
  new Promise((_resolve, reject) => {
    const end = (): void => reject(signal.reason as Error);
    if (signal.aborted) end();
    else signal.addEventListener('abort', end);
  });
const failing =
  (code: string): Handler =>
  () =>
    Promise.reject(Object.assign(new TypeError('fetch failed'), { cause: Object.assign(new Error(code), { code }) }));
const broken = failing('ECONNRESET');
/** A node that dies of the first request that does anything. */
const dying: Handler = (url, init) => (url.pathname === '/livez' ? answer('well') : broken(url, init));
/** A URL at which no node listens. */
const absent = failing('ECONNREFUSED');

describe('client: HTTP', () => {
  let cluster: MemoryCluster;
  let asked: string[];

  beforeEach(() => {
    cluster = new MemoryCluster(3);
    asked = [];
  });

  /** @param nodes the answers of n1, n2 and n3. */
  function serve(...nodes: Handler[]): void {
    cluster.fetch = async (url, init) => {
      const target = new URL(url);
      asked.push(`${target.hostname} ${target.pathname}${target.search}`);
      return await (nodes[Number(target.hostname.slice(1)) - 1] ?? hang)(target, init);
    };
  }

  const http = (timeoutMs = 9000): ClusterHttp =>
    new ClusterHttp({ endpoints: cluster.nodes.map(({ url }) => url), timeoutMs, surroundings: cluster });
  const codeOf = (promise: Promise<unknown>): Promise<unknown> =>
    cluster.outcome(
      promise.then(
        () => 'ok',
        (error: HttpError) => error.code,
      ),
    );

  it('sends nothing if the body is not JSON, and says so', async () => {
    for (const body of [{ count: 1n }, () => {}])
      expect(await codeOf(http().request('POST', '/v1/votes', { body }))).to.equal('invalid_argument');

    expect(asked).to.deep.equal([]);
  });

  it('sends a key with a DELETE, so that a late copy undoes nothing', async () => {
    serve((_url, { headers }) => answer(headers));
    const client = cluster.client();

    const sent = await cluster.outcome(client.queues.delete('q'));

    client.close();
    expect(new Headers(Object(sent)).has('idempotency-key')).to.equal(true);
  });

  it('goes on with events after a node that has no room for another reader', async () => {
    const telling = (id: number) => (): HttpAnswer => ({ ...answer(null), body: Readable.from([Buffer.from(`id: ${id}\ndata: 0\n\n`)]) });
    serve(telling(1), () => problem(429, 'overloaded'), telling(2));
    const events = http().events('/v1/events', {});

    await cluster.outcome(events.next());

    expect((await cluster.outcome(events.next())).value).to.include({ id: '2' });
    await events.return(undefined);
  });

  it('suspects TLS only if a node closes the connection before it has begun to answer', async () => {
    const reset = Object.assign(new Error('aborted'), { code: 'ECONNRESET' });
    const detailWith = (node: Handler): Promise<unknown> => {
      serve(node, node, node);
      const asking = http().request('GET', '/v1/status');
      return cluster.outcome(asking.catch((error: HttpError) => error.failure.detail));
    };

    expect(await detailWith(broken)).to.include('TLS');
    expect(await detailWith(() => ({ ...answer(null), text: () => Promise.reject(reset) }))).not.to.include('TLS');
  });

  it('names every node that is not there', async () => {
    serve(absent, absent, absent);

    const error: unknown = await cluster.outcome(
      http()
        .request('GET', '/x')
        .catch((why: unknown) => why),
    );

    for (const { url } of cluster.nodes) expect(error).to.have.property('message').that.includes(`no node answers at ${url}`);
  });

  it("says that it refuses a node's certificate, and that a write was not sent", async () => {
    serve(failing('SELF_SIGNED_CERT_IN_CHAIN'));
    const [{ url } = { url: '' }] = cluster.nodes;
    const client = new ClusterHttp({ endpoints: [url], timeoutMs: 9000, surroundings: cluster });

    const error = await cluster.outcome(client.request('POST', '/x').catch((why: unknown) => why));

    expect(error).to.include({ code: 'unavailable', status: 0 });
    expect(error).to.have.property('message').that.includes(`the certificate of ${url} is refused`);
  });

  it('passes a frozen node also if the caller has given up before its time was over', async () => {
    serve(hang, () => answer('well'));
    const client = http();
    const caller = new AbortController();
    cluster.after(500, () => caller.abort());
    expect(await codeOf(client.request('GET', '/v1/status', { signal: caller.signal }))).to.equal('aborted');
    await cluster.run(3500);
    asked = [];

    await cluster.outcome(client.request('GET', '/v1/status'));

    expect(asked).to.deep.equal(['n2 /v1/status']);
  });

  it('leaves a node that hangs time for the others, and remembers who answered', async () => {
    serve(hang, () => answer('well'));
    const client = http();

    expect(await cluster.outcome(client.request('GET', '/v1/status'))).to.equal('well');
    expect(cluster.now()).to.equal(3000);
    await cluster.outcome(client.request('GET', '/v1/status'));

    expect(asked.map((line) => line.slice(0, 2))).to.deep.equal(['n1', 'n2', 'n2']);
  });

  it('finds the node that answers, however many requests begin at one that is lost', async () => {
    serve(absent, () => answer('well'), absent);
    const client = http();

    const answers = await cluster.outcome(Promise.all(Array.from({ length: 20 }, () => codeOf(client.request('GET', '/v1/status')))));

    expect(new Set(answers)).to.deep.equal(new Set(['ok']));
  });

  it('has a bounded number of connections, however many requests there are @slow', async () => {
    const open = { now: 0, most: 0 };
    serve(async () => {
      open.most = Math.max(open.most, ++open.now);
      await new Promise<void>((resolve) => cluster.after(100, resolve));
      open.now--;
      return answer('well');
    });
    const client = http();
    const ask = (init: object) =>
      Array.from({ length: 1000 }, () =>
        client.request('GET', '/v1/tasks/t', init).catch((error: unknown) => (error instanceof HttpError ? error.code : error)),
      );
    const caller = new AbortController();

    const answers = Promise.all([...ask({}), ...ask({ waitMs: 1000 })]);
    const aborted = Promise.all(ask({ signal: caller.signal }));
    await cluster.run(50);
    caller.abort();
    const aborts = await cluster.outcome(aborted);

    expect(cluster.now()).to.equal(50);
    expect(new Set(aborts)).to.deep.equal(new Set(['aborted']));
    expect(new Set(await cluster.outcome(answers))).to.deep.equal(new Set(['well']));
    expect(open.most).to.equal(64 + 256);
  });

  it('gives the node the time that it was asked to wait', async () => {
    serve(async () => {
      await new Promise<void>((resolve) => cluster.after(30_000, resolve));
      return answer('late');
    });

    expect(await cluster.outcome(http().request('GET', '/v1/tasks/t', { waitMs: 30_000 }))).to.equal('late');
  });

  it('leaves a frozen node long before its wait is over', async () => {
    serve(hang, () => answer('ended'));

    const found = await cluster.outcome(http().request('GET', '/v1/tasks/t', { waitMs: 30_000 }));

    expect(found).to.equal('ended');
    expect(cluster.now()).to.be.below(10_000);
  });

  it('leaves a frozen node as soon when its timeout is long', async () => {
    serve(hang, () => answer('ended'));

    expect(await cluster.outcome(http(300_000).request('GET', '/v1/tasks/t', { waitMs: 30_000 }))).to.equal('ended');
    expect(cluster.now()).to.be.below(10_000);
  });

  it('takes a write past a frozen node within seconds, also when its timeout is long', async () => {
    serve(hang, () => answer('done'));

    expect(await cluster.outcome(http(300_000).request('POST', '/v1/tasks'))).to.equal('done');
    expect(cluster.now()).to.be.below(10_000);
  });

  it('takes a read past frozen nodes within seconds when its timeout is long, but leaves the last one its time', async () => {
    const slow: Handler = () => new Promise((resolve) => cluster.after(20_000, () => resolve(answer('read'))));
    serve(hang, hang, slow);

    expect(await cluster.outcome(http(300_000).request('GET', '/v1/kv/k'))).to.equal('read');
    expect(cluster.now()).to.be.below(40_000);
  });

  it('waits on when it has left a node, and the others have no majority either for a while', async () => {
    const other: Handler = () => (cluster.now() < 20_000 ? problem(503, 'no_quorum') : answer('ended'));
    serve((url, init) => (url.pathname === '/readyz' || cluster.now() > 0 ? other : hang)(url, init), other, other);

    expect(await cluster.outcome(http().request('GET', '/v1/tasks/t', { waitMs: 30_000 }))).to.equal('ended');
  });

  it('does not wait long for a frozen last node if another one has answered', async () => {
    serve(absent, () => problem(503, 'no_quorum'), hang);

    expect(await codeOf(http(300_000).request('GET', '/v1/tasks/t'))).to.equal('no_quorum');
    expect(cluster.now()).to.be.below(10_000);
  });

  it('waits once, not at each node in turn', async () => {
    const stuck: Handler = (url, init) => (url.pathname === '/readyz' ? answer('well') : hang(url, init));
    serve(stuck, stuck, () => answer('now'));

    expect(await cluster.outcome(http().request('GET', '/v1/tasks/t', { waitMs: 30_000 }))).to.equal('now');

    expect(cluster.now()).to.equal(30_000 + 6000);
    expect(asked.filter((each) => !each.endsWith('/readyz'))).to.deep.equal([
      'n1 /v1/tasks/t?wait=30000ms',
      'n2 /v1/tasks/t?wait=0ms',
      'n3 /v1/tasks/t?wait=0ms',
    ]);
  });

  it('goes on when a node stops, and repeats only what may be repeated', async () => {
    for (const stopping of [problem(499, 'aborted'), problem(503), problem(503, 'unavailable')]) {
      serve(
        () => stopping,
        () => answer('well'),
      );
      expect(await codeOf(http().request('GET', '/v1/status'))).to.equal('ok');
    }

    serve(broken, () => answer('well'));
    expect(await codeOf(http().request('GET', '/v1/status'))).to.equal('ok');
    expect(await codeOf(http().request('POST', '/v1/tasks', { isRepeatable: true }))).to.equal('ok');
    serve(dying, () => answer('well'));
    expect(await codeOf(http().request('POST', '/v1/tasks'))).to.equal('outcome_unknown');
  });

  it('leaves an address at which something else than a node answers', async () => {
    const page = (status: number): HttpAnswer => ({ ...answer('', status), text: () => Promise.resolve('<h1>Bad Gateway</h1>') });

    for (const foreign of [page(200), page(404), page(502), problem(500)]) {
      serve(
        () => foreign,
        () => answer('well'),
      );
      expect(await codeOf(http().request('GET', '/v1/status'))).to.equal('ok');
      expect(await codeOf(http().request('POST', '/v1/upgrade'))).to.equal('ok');

      serve(...Array.from({ length: 3 }, () => () => foreign));
      expect(await codeOf(http().request('GET', '/v1/status'))).to.equal('unavailable');
    }

    // The proxy may have lost its node after the node had the request.
    serve((url) => (url.pathname === '/livez' ? answer('well') : page(502)));
    expect(await codeOf(http().request('POST', '/v1/upgrade'))).to.equal('outcome_unknown');
  });

  describe('with a sole endpoint, which may be a load balancer', () => {
    const gateway: Handler = () => problem(503);
    const well: Handler = () => answer('well');
    function codeAfter(answers: readonly Handler[], method: 'GET' | 'POST', isRepeatable = false): Promise<unknown> {
      asked = [];
      serve((url, init) => (answers[Math.min(asked.length, answers.length) - 1] ?? hang)(url, init));
      const sole = new ClusterHttp({ endpoints: cluster.nodes.slice(0, 1).map(({ url }) => url), timeoutMs: 9000, surroundings: cluster });
      return codeOf(sole.request(method, '/v1/tasks', { isRepeatable }));
    }

    it('repeats a request that has lost its node, if that is harmless', async () => {
      expect(await codeAfter([broken, gateway, gateway, well], 'GET')).to.equal('ok');
      expect(await codeAfter([gateway, broken, well], 'POST', true)).to.equal('ok');
      expect(await codeAfter([gateway, well], 'POST')).to.equal('outcome_unknown');
    });

    it('gives up at its timeout, at a second broken connection, and at once if nothing listens', async () => {
      const beganMs = cluster.now();

      expect(await codeAfter([gateway], 'GET')).to.equal('unavailable');
      expect(cluster.now() - beganMs).to.be.within(8000, 9000);
      expect([await codeAfter([broken], 'GET'), asked.length]).to.deep.equal(['unavailable', 2]);
      expect([await codeAfter([absent], 'GET'), asked.length]).to.deep.equal(['unavailable', 1]);
    });

    it('does not take the refusal of a repeat for proof that the write had no effect', async () => {
      expect(await codeAfter([broken, () => problem(401, 'unauthorized')], 'POST', true)).to.equal('outcome_unknown');
    });
  });

  it('sends no write to a node that does not answer', async () => {
    serve(hang, () => answer('done'));
    expect(await codeOf(http().request('POST', '/v1/upgrade'))).to.equal('ok');
    expect(asked).to.deep.equal(['n1 /livez', 'n2 /livez', 'n2 /v1/upgrade']);

    // A paused node would carry it out when it wakes, although the others refused it.
    serve(hang, (url) => (url.pathname === '/livez' ? answer('well') : problem(503, 'no_quorum')), hang);
    expect(await codeOf(http().request('DELETE', '/v1/members/n1'))).to.equal('no_quorum');
    expect(asked.filter((request) => request.endsWith('/v1/members/n1'))).to.deep.equal(['n2 /v1/members/n1']);
  });

  for (const clientMs of [9000, Infinity])
    it(`ends a write at silent nodes by its own signal or timeout, if that of the client is ${clientMs}`, async () => {
      serve(hang, hang, hang);
      const abort = new AbortController();
      const codes: string[] = [];
      for (const limits of [{ signal: abort.signal }, { timeoutMs: 600 }])
        http(clientMs)
          .request('PUT', '/v1/queues/q', limits)
          .catch((error: HttpError) => codes.push(error.code));

      await cluster.run(100);
      abort.abort();
      await cluster.run(600);

      expect(codes).to.deep.equal(['aborted', 'unavailable']);
    });

  it('repeats a write without a time limit at the next node, if the first one freezes with it', async () => {
    serve(
      (url, init) => (url.pathname === '/livez' ? answer('well') : hang(url, init)),
      () => answer('done'),
    );
    const answers: unknown[] = [];

    void http()
      .request('PUT', '/v1/queues/q', { isRepeatable: true, timeoutMs: Infinity })
      .then((said) => answers.push(said));
    await cluster.run(8000);

    expect(answers).to.deep.equal(['done']);
  });

  it('tells a timeout, an abort and a refusal apart', async () => {
    serve(hang, hang, hang);
    expect(await codeOf(http().request('GET', '/'))).to.equal('timeout');
    expect(await codeOf(http().request('GET', '/', { signal: AbortSignal.abort() }))).to.equal('aborted');
    serve(() => problem(404, 'unknown_task'));
    expect(await codeOf(http().request('GET', '/'))).to.equal('unknown_task');
  });

  it('tells the failure that matters, not the last one', async () => {
    serve(() => problem(503, 'no_quorum'), absent, absent);
    expect(await codeOf(http().request('GET', '/'))).to.equal('no_quorum');
    expect(await codeOf(http().download('/'))).to.equal('no_quorum');

    // The first node may have applied it.
    serve(dying, absent, () => problem(503, 'no_quorum'));
    expect(await codeOf(http().request('POST', '/v1/tasks', { isRepeatable: true }))).to.equal('outcome_unknown');
  });

  it('does not call a write refused that another node may have executed', async () => {
    serve(dying, () => problem(429, 'overloaded'));
    expect(await codeOf(http().request('POST', '/v1/tasks', { isRepeatable: true }))).to.equal('outcome_unknown');
    expect(await codeOf(http().request('GET', '/v1/tasks'))).to.equal('overloaded');
  });

  it('gives a far node its time however many endpoints there are, and still keeps its timeout', async () => {
    cluster = new MemoryCluster(40);
    serve((url, init) =>
      Promise.race([hang(url, init), new Promise<HttpAnswer>((resolve) => cluster.after(400, () => resolve(answer(1))))]),
    );
    expect(await codeOf(http().request('GET', '/v1/status'))).to.equal('ok');
    expect(await codeOf(http().request('POST', '/v1/upgrade'))).to.equal('ok');

    serve();
    const beganMs = cluster.now();
    expect(await codeOf(http().request('GET', '/v1/status'))).to.equal('timeout');
    expect(cluster.now() - beganMs).to.equal(9000);
  });

  it('downloads from the next node when one takes the connection and says nothing', async () => {
    serve(hang, absent, () => ({
      ...answer(''),
      body: (async function* () {
        yield Buffer.from('all');
      })(),
    }));

    const beganMs = cluster.now();
    const pieces = await cluster.outcome(http().download('/v1/snapshot'));

    // Not the two minutes in which a node may write a large snapshot.
    expect(cluster.now() - beganMs).to.be.below(9000);

    expect(await cluster.outcome(pieces[Symbol.asyncIterator]().next())).to.have.property('value');
  });

  describe('server-sent events', () => {
    /** Sends the texts with a pause of `ms` after each, and then nothing more. */
    const stream =
      (...parts: readonly (readonly [text: string, pauseMs: number])[]): Handler =>
      (url, init) => ({ ...answer(''), body: body(parts, () => hang(url, init)) });
    async function* body(parts: readonly (readonly [string, number])[], rest: () => unknown): AsyncGenerator<Uint8Array> {
      for (const [text, pauseMs] of parts) {
        yield Buffer.from(text);
        await new Promise<void>((resolve) => cluster.after(pauseMs, resolve));
      }
      await rest();
    }

    /** The events that a reader has received after this time. */
    async function read(ms: number): Promise<readonly unknown[]> {
      const seen: unknown[] = [];
      const abort = new AbortController();
      const endpoints = cluster.nodes.map(({ url }) => url);
      const client = new ClusterHttp({ endpoints, timeoutMs: 9000, surroundings: cluster, signal: abort.signal });
      const reading = (async () => {
        for await (const { data } of client.events('/v1/events', {})) seen.push(data);
      })();
      await cluster.run(ms);
      abort.abort();
      expect(await codeOf(reading)).to.equal('aborted');
      return seen;
    }

    it('come from the next node when one takes the connection and says nothing', async () => {
      serve(hang, stream(['id: 1\ndata: 1\n\n', 0]));

      expect(await read(5000)).to.deep.equal([1]);
    });

    it('go on at the next node when one falls silent, but not while it shows that it is there', async () => {
      const sign = [':\n\n', 15_000] as const;
      serve(stream(['id: 1\ndata: 1\n\n', 15_000], sign, sign, sign), stream(['id: 2\ndata: 2\n\n', 0]));

      expect(await read(60_000)).to.deep.equal([1]);
      asked = [];
      expect(await read(110_000)).to.deep.equal([1, 2]);
      expect(asked.filter((each) => !each.endsWith('/readyz'))).to.have.length(2);
    });

    it('go on at the next node within seconds when one is frozen', async () => {
      const first = stream(['id: 1\ndata: 1\n\n', 0]);
      serve((url, init) => (url.pathname === '/readyz' ? hang : first)(url, init), stream(['id: 2\ndata: 2\n\n', 0]));

      expect(await read(10_000)).to.deep.equal([1, 2]);
    });

    it('go on at the next node when one stays cut off from the others, but not after an election', async () => {
      const first = stream(['id: 1\ndata: 1\n\n', 0]);
      let readyMs = Infinity;
      const node: Handler = (url, init) =>
        url.pathname === '/readyz' && cluster.now() < readyMs ? problem(503, 'unavailable') : first(url, init);
      serve(node, stream(['id: 2\ndata: 2\n\n', 0]));

      expect(await read(12_000)).to.deep.equal([1, 2]);
      readyMs = cluster.now() + 5000;
      expect(await read(30_000)).to.deep.equal([1]);
    });

    it('miss nothing when a node is lost before the first event', async () => {
      const start = stream(['id: 5.70\n\n', 0]);
      serve(start, (url, init) => stream([`data: "after ${init.headers['last-event-id']}"\n\n`, 0])(url, init));

      expect(await read(40_000)).to.deep.equal(['after 5.70']);
    });

    it('go on after all nodes were away for half a minute', async () => {
      const dies: Handler = (url, init) => ({ ...answer(''), body: body([['data: 1\n\n', 0]], () => broken(url, init)) });
      const answers = [dies];
      const back = stream(['data: 2\n\n', 0]);
      const node: Handler = (url, init) => (answers.shift() ?? (cluster.now() < 30_000 ? absent : back))(url, init);
      serve(node, node, node);

      expect(await read(40_000)).to.deep.equal([1, 2]);
    });
  });

  describe('behind the client', () => {
    let client: QuorateClient;

    beforeEach(() => {
      // The streams refuse the request, so results come by long polls.
      for (const node of cluster.nodes) node.refusal = 'invalid_argument';
      client = cluster.client();
    });
    afterEach(() => client.close());

    it('waits for a result as long as it takes, whatever fails meanwhile', async () => {
      const wait = async (): Promise<HttpAnswer> => {
        await new Promise<void>((resolve) => cluster.after(10_000, resolve));
        return answer({ id: 't', state: cluster.now() > 100_000 ? 'succeeded' : 'running', result: 42 });
      };
      serve(wait, () => problem(503, 'no_quorum'), broken);

      const result = client.tasks.result('t');
      await cluster.run(25_000);
      serve(hang, () => problem(503, 'no_quorum'), broken);
      await cluster.run(30_000);
      serve(hang, hang, wait);

      expect(await cluster.outcome(result)).to.include({ state: 'succeeded', result: 42 });
    });

    it('waits for a result when a node hangs, also if its calls have no time limit', async () => {
      client.close();
      client = cluster.client({ timeoutMs: Infinity });
      serve(hang, () => answer({ id: 't', state: 'succeeded' }));

      expect(await cluster.outcome(client.tasks.result('t'))).to.include({ state: 'succeeded' });
    });

    it('waits for a task as long as it is told to, though a node waits for a minute at most', async () => {
      serve(async ({ searchParams }) => {
        await new Promise<void>((resolve) => cluster.after(Math.min(60_000, Number.parseInt(searchParams.get('wait') ?? '', 10)), resolve));
        return answer({ id: 't', state: cluster.now() > 100_000 ? 'succeeded' : 'running' });
      });

      expect(await cluster.outcome(client.tasks.get('t', { waitMs: 80_000 }))).to.include({ state: 'running' });
      expect(cluster.now()).to.be.within(80_000, 81_000);
      expect(await cluster.outcome(client.tasks.get('t', { waitMs: 300_000 }))).to.include({ state: 'succeeded' });
    });

    it('gets the result of a quick task soon, although it waits for hundreds of slow ones', async () => {
      serve(async ({ pathname, searchParams }) => {
        if (!pathname.includes('slow')) return answer({ state: 'succeeded' });
        await new Promise<void>((resolve) => cluster.after(Number.parseInt(searchParams.get('wait') ?? '', 10), resolve));
        return answer({ state: 'running' });
      });
      for (let i = 0; i < 300; i++) client.tasks.result(`slow-${i}`).catch(() => {});

      await cluster.outcome(client.tasks.result('quick'));

      expect(cluster.now()).to.be.below(1500);
    });

    it('ends its waits at once when it is closed, also while no node answers', async () => {
      serve(absent, absent, absent);
      const { signal } = new AbortController();
      const waits = [client.tasks.result('t'), client.tasks.result('t', { signal }), client.kv.watch('k', { onStale: () => {} }).next()];
      const ended = Promise.allSettled(waits);
      await cluster.run(20_000);

      client.close();
      await cluster.run(10);

      expect(await Promise.race([ended, Promise.resolve('waiting')])).not.to.equal('waiting');
    });

    it('ends the wait for a result with its signal', async () => {
      serve(hang, hang, hang);
      const abort = new AbortController();
      const result = client.tasks.result('t', { signal: abort.signal });
      await cluster.run(5000);

      abort.abort();

      expect(await codeOf(result)).to.equal('aborted');
    });

    it('lists everything, a page at a time', async () => {
      serve(({ searchParams }) =>
        searchParams.get('cursor') === null ? answer({ items: [{ key: 'a' }], cursor: 'a' }) : answer({ items: [{ key: 'b' }] }),
      );
      const keys: string[] = [];

      const listed = (async () => {
        for await (const { key } of client.kv.list('p')) keys.push(key);
      })();
      await cluster.outcome(listed);

      expect(keys).to.deep.equal(['a', 'b']);
      expect(asked).to.deep.equal(['n1 /v1/kv?prefix=p&limit=1000', 'n1 /v1/kv?prefix=p&limit=1000&cursor=a']);
    });

    it('repeats a change of a queue with the same idempotency key, and gives the next change another', async () => {
      const keys: (string | undefined)[] = [];
      const noting =
        (node: Handler): Handler =>
        (url, init) => {
          if (init.method === 'PUT') keys.push(init.headers['idempotency-key']);
          return node(url, init);
        };
      serve(
        noting(dying),
        noting(() => answer({})),
      );

      await cluster.outcome(client.queues.set('q', { paused: true }));
      await cluster.outcome(client.queues.set('q', { paused: false }));

      expect(keys).to.deep.equal(['id-2', 'id-2', 'id-3']);
    });

    it('watches a key: its value, its changes and its end', async () => {
      const answers = [
        answer({ key: 'k', value: 'a', version: 3 }),
        answer({ key: 'k', value: 'b', version: 5 }),
        problem(404, 'not_found'),
      ];
      serve((url, init) => answers.shift() ?? hang(url, init));
      const values: (string | undefined)[] = [];
      const abort = new AbortController();
      const watching = (async () => {
        for await (const record of client.kv.watch('k', { signal: abort.signal })) values.push(record?.value);
      })();

      await cluster.run(1000);
      abort.abort();
      await cluster.outcome(watching);

      expect(values).to.deep.equal(['a', 'b', undefined]);
      expect(asked.slice(0, 4)).to.deep.equal([
        'n1 /v1/kv/k',
        'n1 /v1/kv/k?index=3&wait=2000ms',
        'n1 /v1/kv/k?index=5&wait=2000ms',
        'n1 /v1/kv/k?index=0&wait=2000ms',
      ]);
    });
  });
});
