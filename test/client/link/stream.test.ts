import { expect } from 'chai';
import { VirtualSocket } from '../../../sim/clients/virtual-socket.ts';
import { QuorateClient } from '../../../src/client/client.ts';
import { realSurroundings } from '../../../src/client/surroundings.ts';
import { type FailureCode, QuorateError } from '../../../src/core/errors.ts';
import { taskId } from '../../../src/core/ids.ts';
import { MemoryCluster, type MemoryNode } from '../../support/api/memory-cluster.ts';

const codeOf = (error: unknown): string => (error instanceof QuorateError ? error.code : String(error));
const failureOf = async (promise: Promise<unknown>): Promise<QuorateError> => {
  const error = await promise.then(
    () => 'no failure',
    (failed: unknown) => failed,
  );
  if (!(error instanceof QuorateError)) throw new Error(`no QuorateError but ${String(error)}`);
  return error;
};

describe('client: a call where a node cannot serve', () => {
  /** A node's response to every request: a rejection, an answer, a closed connection, or silence. */
  type AttackKind = FailureCode | 'ok' | 'break' | 'silent';
  const calls: Record<string, (client: QuorateClient) => Promise<unknown>> = {
    write: (client) => client.kv.put('k', 'v'),
    read: (client) => client.kv.get('k'),
  };

  function behave(node: MemoryNode, manner: AttackKind): void {
    node.isSilent = manner === 'silent';
    node.breaks = manner === 'break';
    node.refusal = manner === 'ok' || manner === 'silent' || manner === 'break' ? undefined : manner;
  }

  async function outcome(call: string, ...manners: AttackKind[]): Promise<string> {
    const cluster = new MemoryCluster(manners.length);
    const client = cluster.client();
    for (const [i, node] of cluster.nodes.entries()) behave(node, manners[i] ?? 'ok');
    const ended = await cluster.outcome((calls[call]?.(client) ?? Promise.resolve()).then(() => 'ok', codeOf));
    client.close();
    return ended;
  }

  for (const call of ['write', 'read']) {
    it(`${call}: goes on to a node that can`, async () => {
      expect(await outcome(call, 'no_quorum', 'ok')).to.equal('ok');
      expect(await outcome(call, 'outcome_unknown', 'unavailable', 'ok')).to.equal('ok');
      expect(await outcome(call, 'silent', 'ok')).to.equal('ok');
    });

    it(`${call}: leaves a frozen node also if each caller gives up after a second`, async () => {
      const cluster = new MemoryCluster(2);
      const client = cluster.client({ timeoutMs: 1000 });
      const attempt = (): Promise<string> => cluster.outcome(Promise.resolve(calls[call]?.(client)).then(() => 'ok', codeOf));
      await attempt();
      for (const node of cluster.nodes.slice(0, 1)) node.isFrozen = true;

      expect(await attempt()).to.equal('timeout');
      await cluster.run(2500);

      expect(await attempt()).to.equal('ok');
      client.close();
    });

    it(`${call}: passes a refusing node again after a node that served has broken the connection`, async () => {
      const cluster = new MemoryCluster(3);
      const client = cluster.client();
      const attempt = (): Promise<string> => cluster.outcome(Promise.resolve(calls[call]?.(client)).then(() => 'ok', codeOf));
      const snap = (): void => {
        for (const { sockets } of cluster.nodes) for (const socket of sockets.splice(0)) socket.terminate();
      };
      for (const node of cluster.nodes.slice(0, 1)) node.refusal = 'unavailable';
      await attempt();
      snap();
      await attempt();
      await cluster.run(1500);
      snap();

      expect(await attempt()).to.equal('ok');
      client.close();
    });

    it(`${call}: passes a refusing node again after a node that served for a while has begun to refuse`, async () => {
      const cluster = new MemoryCluster(3);
      const client = cluster.client();
      const attempt = (...manners: AttackKind[]): Promise<string> => {
        for (const [i, node] of cluster.nodes.entries()) behave(node, manners[i] ?? 'ok');
        return cluster.outcome(Promise.resolve(calls[call]?.(client)).then(() => 'ok', codeOf));
      };
      await attempt('unavailable', 'unavailable', 'ok');
      await cluster.run(3000);

      expect(await attempt('unavailable', 'ok', 'unavailable')).to.equal('ok');
      client.close();
    });

    for (const serving of [0, 1, 2, 3, 4])
      it(`${call}: asks all nodes again after all have refused, and finds that n${serving + 1} serves`, async () => {
        const cluster = new MemoryCluster(5);
        const client = cluster.client();
        const attempt = (ok?: number): Promise<string> => {
          for (const [i, node] of cluster.nodes.entries()) behave(node, i === ok ? 'ok' : 'no_quorum');
          return cluster.outcome(Promise.resolve(calls[call]?.(client)).then(() => 'ok', codeOf));
        };
        expect(await attempt()).to.equal('no_quorum');
        await cluster.run(1500);

        expect(await attempt(serving)).to.equal('ok');
        client.close();
      });

    it(`${call}: fails for certain when every node refused it for certain`, async () => {
      expect(await outcome(call, 'no_quorum', 'no_quorum')).to.equal('no_quorum');
      expect(await outcome(call, 'no_quorum')).to.equal('no_quorum');
    });

    it(`${call}: does not go on where another node would say the same`, async () => {
      expect(await outcome(call, 'invalid_argument', 'ok')).to.equal('invalid_argument');
    });
  }

  for (const order of ['refusing dead hung', 'refusing hung dead', 'dead hung refusing', 'hung refusing dead'])
    it(`says that the quorum is lost if the nodes are: ${order}`, async () => {
      const cluster = new MemoryCluster(3);
      const manners = order.split(' ');
      for (const [i, node] of cluster.nodes.entries()) {
        node.refusal = 'no_quorum';
        node.isDown = manners[i] === 'dead';
      }
      const connect = cluster.connect.bind(cluster);
      const hung = (): VirtualSocket =>
        VirtualSocket.connect(
          () => {},
          () => undefined,
        );
      cluster.connect = (url) => (url.includes(`n${manners.indexOf('hung') + 1}:`) ? hung() : connect(url));
      const client = cluster.client();

      expect(await cluster.outcome(client.kv.get('k').catch(codeOf))).to.equal('no_quorum');
      expect(cluster.now()).to.be.below(3000);
      client.close();
    });

  it('refuses a controller in place of its signal, and leaves no timer that would throw', async () => {
    const cluster = new MemoryCluster(1);
    const client = cluster.client();
    const options = { signal: new AbortController() as never };

    const codes = await cluster.outcome(
      Promise.all([client.kv.put('k', 'v', options).catch(codeOf), client.tasks.get('t', options).catch(codeOf)]),
    );
    await cluster.run(60_000);

    expect(codes).to.deep.equal(['invalid_argument', 'invalid_argument']);
    client.close();
  });

  it('fails many writes for certain when every node refused them all for certain', async () => {
    for (const nodes of [1, 3]) {
      const cluster = new MemoryCluster(nodes);
      const client = cluster.client();
      await cluster.outcome(client.kv.put('k', 'v'));
      await cluster.run(5000);
      for (const node of cluster.nodes) node.refusal = 'no_quorum';

      const codes = Array.from({ length: 10 }, () => client.kv.put('k', 'v').catch(codeOf));

      expect(new Set(await cluster.outcome(Promise.all(codes))), `${nodes} nodes`).to.deep.equal(new Set(['no_quorum']));
      client.close();
    }
  });

  it('is of unknown outcome when a node may have taken the write, whatever the next one says', async () => {
    expect(await outcome('write', 'break', 'no_quorum', 'no_quorum')).to.equal('outcome_unknown');
  });

  it('writes again at a node that could not serve for a while, though reads there were answered', async () => {
    const cluster = new MemoryCluster(1);
    const [node] = cluster.nodes;
    const client = cluster.client();
    behave(node as MemoryNode, 'no_quorum');
    await cluster.outcome(client.kv.put('k', 'v').catch(codeOf));

    behave(node as MemoryNode, 'ok');
    await cluster.outcome(client.kv.get('k'));

    expect(await cluster.outcome(client.kv.put('k', 'v'))).to.have.property('version');
    client.close();
  });

  it('changes several keys at once, or says whose version differs', async () => {
    const cluster = new MemoryCluster(1);
    const client = cluster.client();
    const { version } = await cluster.outcome(client.kv.put('lock', 'me'));

    const done = await cluster.outcome(
      client.kv.txn([
        { key: 'lock', delete: true, ifVersion: version },
        { key: 'a', value: '1' },
      ]),
    );
    const stale = await cluster.outcome(
      failureOf(
        client.kv.txn([
          { key: 'lock', ifVersion: version },
          { key: 'a', value: '2' },
        ]),
      ),
    );

    expect(stale.failure).to.deep.include({ code: 'version_mismatch', data: { key: 'lock', version: 0 } });
    expect(await cluster.outcome(client.kv.get('a'))).to.deep.equal({ key: 'a', value: '1', ...done });
    client.close();
  });

  it('stays with a node that answers when the leader can not be reached from here', async () => {
    const cluster = new MemoryCluster(2);
    cluster.leader = cluster.nodes[1]?.url;
    cluster.nodes[1]?.crash();
    const client = cluster.client();

    expect(await cluster.outcome(client.kv.put('k', 'v'))).to.have.property('version');
    expect(cluster.now()).to.be.lessThan(1000);
    client.close();
  });

  it('leaves a node that is cut off from the others, also behind a load balancer', async () => {
    const cluster = new MemoryCluster(2);
    const [cutOff] = cluster.nodes;
    if (cutOff !== undefined) cutOff.refusal = 'no_quorum';
    const connect = cluster.connect.bind(cluster);
    let count = 0;
    cluster.connect = () => connect(`ws://n${1 + (count++ % 2)}:7401/v1/stream`);
    const client = cluster.client({ endpoints: ['http://balancer:7401'] });

    expect(codeOf(await cluster.outcome(failureOf(client.kv.put('k', 'v'))))).to.equal('no_quorum');
    await cluster.run(2000);

    expect(await cluster.outcome(client.kv.put('k', 'v'))).to.have.property('version');
    client.close();
  });

  it('says that its only node is cut off, however often it asks', async () => {
    const cluster = new MemoryCluster(1);
    for (const node of cluster.nodes) node.refusal = 'no_quorum';
    const client = cluster.client();

    for (let i = 0; i < 20; i++) {
      expect(codeOf(await cluster.outcome(failureOf(client.kv.put('k', 'v'))))).to.equal('no_quorum');
      await cluster.run(2000);
    }
    client.close();
  });

  it('says why no node could be reached, and that nothing was sent', async () => {
    const cluster = new MemoryCluster(2);
    for (const node of cluster.nodes) node.crash();
    const client = cluster.client({ timeoutMs: 3000 });

    const error = await cluster.outcome(failureOf(client.kv.put('k', 'v')));

    expect(error).to.include({ code: 'unavailable', isDefinite: true });
    expect(error.message).to.match(/within 3000 ms.*http:\/\/n\d:7401: connect ECONNREFUSED/);
    client.close();
  });

  it('sends a token without the line end of its file, which no header may have', async () => {
    const cluster = new MemoryCluster(1);
    const sent: unknown[] = [];
    const surroundings = {
      ...realSurroundings,
      connect: (url: string, headers: Readonly<Record<string, string>>) => {
        sent.push(headers);
        return cluster.connect(url);
      },
    };
    const client = new QuorateClient({ endpoints: ['http://n1:7401'], token: 'qt_1\n' }, surroundings);

    const put = client.kv.put('k', 'v');
    await cluster.run(100);
    client.close();

    await put;
    expect(sent).to.deep.equal([{ authorization: 'Bearer qt_1' }]);
  });

  it('refuses a token that no header can carry, without showing it', () => {
    for (const token of ['qt_secret\nqt_other', 'qt_secret…'])
      expect(() => new QuorateClient({ endpoints: ['http://n1:7401'], token }))
        .to.throw('invalid_argument')
        .with.property('message')
        .not.contain('qt_');
  });

  it('says at once that a node refused its token, whichever of the others is down', async () => {
    for (const refusing of ['n1', 'n2']) {
      const cluster = new MemoryCluster(2);
      for (const node of cluster.nodes) node.crash();
      const connect = cluster.connect.bind(cluster);
      cluster.connect = (url) => {
        const socket = connect(url);
        socket.on('error', (error: Error) => {
          if (url.includes(refusing)) error.message = 'Unexpected server response: 401';
        });
        return socket;
      };
      const client = cluster.client();

      expect(await cluster.outcome(client.kv.put('k', 'v').catch(codeOf)), refusing).to.equal('unauthorized');
      expect(cluster.now()).to.be.lessThan(1000);
      client.close();
    }
  });

  it('tries ever less often while no node answers', async () => {
    const cluster = new MemoryCluster(2);
    for (const node of cluster.nodes) node.crash();
    let connections = 0;
    const connect = cluster.connect.bind(cluster);
    cluster.connect = (url) => {
      connections++;
      return connect(url);
    };
    const client = cluster.client({ timeoutMs: 60_000 });
    void client.kv.put('k', 'v').catch(() => {});

    await cluster.run(50_000);

    expect(connections).to.be.within(40, 80);
    client.close();
  });
});

describe('client: signals and time limits', () => {
  it('does not send a request that was aborted before it began', async () => {
    const cluster = new MemoryCluster();
    const client = cluster.client();
    const signal = AbortSignal.abort();

    const codes = [client.kv.put('k', 'v', { signal }), client.kv.get('k', { signal })].map((call) => call.catch(codeOf));

    expect(await cluster.outcome(Promise.all(codes))).to.deep.equal(['aborted', 'aborted']);
    await cluster.run(1000);
    expect(cluster.state.keys.get('k')).to.equal(undefined);
    client.close();
  });

  it('tells a timeout from an abort', async () => {
    const cluster = new MemoryCluster(1);
    for (const node of cluster.nodes) node.isSilent = true;
    const client = cluster.client({ timeoutMs: 500 });
    const abort = new AbortController();
    const calls = [client.kv.put('k', 'v'), client.kv.get('k'), client.kv.put('k', 'v', { signal: abort.signal })];
    const codes = Promise.all(calls.map((call) => call.catch(codeOf)));

    await cluster.run(100);
    abort.abort();

    expect(await cluster.outcome(codes)).to.deep.equal(['timeout', 'timeout', 'aborted']);
    client.close();
  });

  it('keeps its connection when a claim is withdrawn, whatever the node answers to that', async () => {
    const cluster = new MemoryCluster(2);
    const client = cluster.client();
    const { generation } = await cluster.outcome(client.agents.register({ id: 'a', capabilities: [] }));
    const abort = new AbortController();
    const claim = client.agents.claim('a', generation, { waitMs: 10_000 }, { signal: abort.signal }).catch(codeOf);
    await cluster.run(100);
    for (const node of cluster.nodes) node.refusal = 'unavailable';

    abort.abort();

    expect(await cluster.outcome(claim)).to.equal('aborted');
    await cluster.run(1000);
    expect(cluster.nodes.flatMap(({ sockets }) => sockets)).to.have.length(1);
    expect(cluster.lost).to.deep.equal([]);
    client.close();
  });

  it('waits without a limit when told so', async () => {
    const cluster = new MemoryCluster(1);
    const [node] = cluster.nodes;
    (node as MemoryNode).isDown = true;
    const client = cluster.client();
    const put = client.kv.put('k', 'v', { timeoutMs: Infinity });

    await cluster.run(300_000);
    (node as MemoryNode).isDown = false;

    expect(await cluster.outcome(put)).to.have.property('version');
    client.close();
  });

  it('fails with a QuorateError, never at once, when the client is closed or a name is none', async () => {
    const cluster = new MemoryCluster();
    const client = cluster.client();

    expect(codeOf(await failureOf(client.tasks.cancel('no name!')))).to.equal('invalid_argument');
    expect(codeOf(await failureOf(client.agents.drain('')))).to.equal('invalid_argument');
    client.close();
    expect(codeOf(await failureOf(client.kv.put('k', 'v')))).to.equal('unavailable');
    expect(codeOf(await failureOf(client.kv.get('k')))).to.equal('unavailable');
    expect(codeOf(await failureOf(client.kv.watch('..').next()))).to.equal('invalid_argument');
    expect(await client.events().next()).to.include({ done: true });
  });

  it('wants endpoints that are addresses, however they are written', async () => {
    for (const endpoints of [[], 'http://n1:7401' as unknown as string[]])
      expect(() => new MemoryCluster().client({ endpoints })).to.throw(QuorateError, 'a client needs a list of endpoints');
    expect(() => new MemoryCluster().client({ endpoints: ['ftp://n1'] })).to.throw(QuorateError, '"ftp://n1" is not an endpoint');
    const cluster = new MemoryCluster(1);
    for (const endpoint of ['http://n1:7401/', 'n1:7401']) {
      const client = cluster.client({ endpoints: [endpoint] });
      expect(await cluster.outcome(client.kv.put('k', 'v'))).to.have.property('version');
      client.close();
    }
  });
});

describe('client: much at once @slow', () => {
  it('carries out each write once though 10 MB are in flight when the connection breaks', async () => {
    const cluster = new MemoryCluster(3);
    const client = cluster.client({ timeoutMs: 60_000 });
    const puts = Array.from({ length: 5000 }, (_, i) => client.kv.put(`k${i}`, 'v'.repeat(2000)));
    await cluster.run(2);

    client.reconnect();
    const versions = (await cluster.outcome(Promise.all(puts))).map(({ version }) => version);

    expect(cluster.events.flatMap((event) => (event.kind === 'key' ? [event.version] : []))).to.deep.equal(versions);
    client.close();
  });

  it('submits tasks that are large together', async () => {
    const cluster = new MemoryCluster();
    const client = cluster.client();

    const answers = await cluster.outcome(
      client.tasks.submitAll(Array.from({ length: 40 }, () => ({ type: 't', payload: 'x'.repeat(250_000) }))),
    );

    expect(answers).to.have.length(40);
    client.close();
  });

  it('refuses more writes than it may keep, and counts the values of transactions', async () => {
    const cluster = new MemoryCluster();
    const client = cluster.client();
    const value = 'v'.repeat(2 ** 20 - 1024);
    const all = Array.from({ length: 70 }, (_, i) => client.kv.txn([{ key: `k${i}`, value }]).then(() => 'ok', codeOf));

    const codes = await cluster.outcome(Promise.all(all));

    expect(codes.filter((code) => code === 'overloaded')).to.have.length.within(5, 6);
    client.close();
  });

  it('refuses what is too large before it is sent, with its size and the limit', async () => {
    const cluster = new MemoryCluster();
    const client = cluster.client();

    const error = await failureOf(client.tasks.submit({ type: 't', payload: 'x'.repeat(300 * 1024) }));

    expect(error.message).to.equal('too_large: the payload is 301 KiB; the limit is 256 KiB');
    expect(codeOf(await failureOf(client.kv.put('k', 'x'.repeat(2 ** 20 + 1))))).to.equal('too_large');
    expect(codeOf(await cluster.outcome(failureOf(client.kv.put('k', 'ü'.repeat(2 ** 20)))))).to.equal('too_large');
    client.close();
  });

  it('refuses a request that no node would take, and nothing else suffers', async () => {
    const cluster = new MemoryCluster();
    const client = cluster.client();
    const long = 'x'.repeat(5e6);
    const calls = [client.kv.get(long), client.agents.claim('a', 1, { types: [long] }), client.agents.heartbeat(long, 1)];
    const codes = Promise.all(calls.map((call) => call.catch(codeOf)));

    const put = client.kv.put('k', 'v');

    expect(await cluster.outcome(codes)).to.deep.equal(['invalid_argument', 'too_large', 'too_large']);
    expect(await cluster.outcome(put)).to.have.property('version');
    expect(cluster.nodes.flatMap(({ sockets }) => sockets)).to.have.length(1);
    client.close();
  });

  it('submits any number of tasks, and waits while the cluster has no room', async () => {
    const cluster = new MemoryCluster(3, { maxTasks: 1000 });
    const client = cluster.client({ timeoutMs: 60_000 });
    const submitted = client.tasks.submitAll(Array.from({ length: 1400 }, (_, i) => ({ id: `t${i}`, type: 't' })));
    await cluster.run(5000);
    expect(cluster.state.tasks.live).to.equal(1000);

    for (let i = 0; i < 1000; i++) cluster.apply({ op: 'CancelTask', task: taskId(`t${i}`) });
    const answers = await cluster.outcome(submitted);

    expect(answers.map(({ id }) => id)).to.deep.equal(Array.from({ length: 1400 }, (_, i) => `t${i}`));
    client.close();
  });

  it('goes on with a bulk submission for as long as the cluster takes some of it', async () => {
    const cluster = new MemoryCluster(3, { maxTasks: 100 });
    const client = cluster.client();
    const submitted = client.tasks.submitAll(Array.from({ length: 104 }, (_, i) => ({ id: `t${i}`, type: 't' })));

    for (let i = 0; i < 4; i++) {
      await cluster.run(6000);
      cluster.apply({ op: 'CancelTask', task: taskId(`t${i}`) });
    }

    expect(await cluster.outcome(submitted)).to.have.length(104);
    client.close();
  });

  it('submits many tasks with one signal, and Node.js warns of no leak', async () => {
    const cluster = new MemoryCluster();
    const client = cluster.client();
    const warnings: Error[] = [];
    const note = (warning: Error): void => void warnings.push(warning);
    process.on('warning', note);

    const { signal } = new AbortController();
    await cluster.outcome(
      client.tasks.submitAll(
        Array.from({ length: 50 }, () => ({ type: 't' })),
        { signal },
      ),
    );
    process.off('warning', note);

    expect(warnings).to.deep.equal([]);
    client.close();
  });

  it('names the task that ends a bulk submission, which had no effect only if no task was submitted', async () => {
    const cluster = new MemoryCluster();
    const client = cluster.client();
    const submit = (ids: readonly string[]) => cluster.outcome(failureOf(client.tasks.submitAll(ids.map((id) => ({ id, type: 't' })))));

    const partial = await submit(['a', 'no name!']);
    const none = await submit(['no name!']);

    expect(partial.failure).to.deep.include({ code: 'invalid_argument', data: { at: 1, isPartial: true } });
    expect(none.failure).to.deep.include({ code: 'invalid_argument', data: { at: 0 } });
    expect([partial.isDefinite, none.isDefinite]).to.deep.equal([false, true]);
    client.close();
  });
});

describe('client: arguments of programs without types', () => {
  const huge = (2n ** 70n) as unknown as number;
  const odd = Symbol('odd') as unknown as string;
  const calls: Record<string, (client: QuorateClient) => Promise<unknown>> = {
    heartbeat: (client) => client.agents.heartbeat('a', 1, { load: huge }),
    'heartbeat with a date': (client) => client.agents.heartbeat('a', 1, { since: new Date(0) } as object),
    get: (client) => client.kv.get('k', { consistency: odd as 'local' }),
    put: (client) => client.kv.put('k', 'v', { ifVersion: huge }),
    'put of a number': (client) => client.kv.put('k', 5 as unknown as string),
    register: (client) => client.agents.register({ id: 'a', capabilities: [odd] }),
    events: (client) => client.events({ kinds: [odd as 'task'] }).next(),
    'events from': (client) => client.events({ from: huge }).next(),
  };

  for (const [name, call] of Object.entries(calls)) {
    it(`${name}: what can't be sent is refused, and the client goes on`, async () => {
      const cluster = new MemoryCluster();
      const client = cluster.client();

      const before = failureOf(call(client));
      const put = client.kv.put('k', 'v');
      expect(codeOf(await cluster.outcome(before))).to.equal('invalid_argument');
      await cluster.outcome(put);

      expect(codeOf(await cluster.outcome(failureOf(call(client))))).to.equal('invalid_argument');
      expect(await cluster.outcome(client.kv.put('k', 'w'))).to.have.property('version');
      client.close();
    });
  }
});

describe('client: sessions @slow', () => {
  const hourMs = 3_600_000;

  it('writes after a night without a write', async () => {
    const cluster = new MemoryCluster();
    const client = cluster.client();
    await cluster.outcome(client.kv.put('k', 'evening'));

    await cluster.run(2 * hourMs);
    cluster.apply({ op: 'Tick' });
    await cluster.outcome(Promise.all([client.kv.put('k', 'morning'), client.kv.put('l', 'morning')]));

    expect(cluster.state.keys.get('k')?.value).to.equal('morning');
    client.close();
  });

  it('knows the new session at another node, though several writes found the old one expired', async () => {
    const cluster = new MemoryCluster();
    const client = cluster.client();
    await cluster.outcome(client.kv.put('k', 'evening'));
    await cluster.run(2 * hourMs);
    cluster.apply({ op: 'Tick' });
    await cluster.outcome(Promise.all(['a', 'b', 'c'].map((key) => client.kv.put(key, 'morning'))));

    for (const node of cluster.nodes) if (node.sockets.length > 0) node.breaks = true;

    expect(await cluster.outcome(client.kv.put('k', 'noon'))).to.have.property('version');
    client.close();
  });

  it('opens a new session if the commands of a liar have filled its own', async () => {
    const cluster = new MemoryCluster(1, { maxSessionResults: 4 });
    const client = cluster.client();
    const { version } = await cluster.outcome(client.kv.put('k', 'v'));
    const command = { op: 'PutKey', key: 'forged', value: '', ifVersion: undefined } as const;
    for (let seq = 1000; seq < 1005; seq++) cluster.apply({ session: version - 1, seq, acked: 1, idempotencyKey: undefined, command });

    await cluster.outcome(client.kv.put('k', 'w', { ifVersion: version }));

    expect(cluster.state.keys.get('k')?.value).to.equal('w');
    client.close();
  });

  it('does not know what became of a write whose session expired on the way', async () => {
    const cluster = new MemoryCluster(1);
    const client = cluster.client({ timeoutMs: Infinity });
    const [node] = cluster.nodes;
    await cluster.outcome(client.kv.put('k', 'v'));
    (node as MemoryNode).breaks = true;
    const put = client.kv.put('k', 'w');
    await cluster.run(100);

    await cluster.run(2 * hourMs);
    cluster.apply({ op: 'Tick' });
    Object.assign(node as MemoryNode, { breaks: false, isDown: false });

    expect(codeOf(await cluster.outcome(failureOf(put)))).to.equal('outcome_unknown');
    expect(await cluster.outcome(client.kv.put('k', 'x'))).to.have.property('version');
    client.close();
  });
});
