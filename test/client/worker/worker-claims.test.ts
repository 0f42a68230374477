import { once } from 'node:events';
import { expect } from 'chai';
import type { QuorateClient } from '../../../src/client/client.ts';
import type { TaskHandler } from '../../../src/client/worker/handler.ts';
import type { WorkerOptions } from '../../../src/client/worker/worker-options.ts';
import { createWorker } from '../../../src/client/worker/worker.ts';
import { failure, QuorateError } from '../../../src/core/errors.ts';
import { agentId, taskId } from '../../../src/core/ids.ts';
import { MemoryCluster } from '../../support/api/memory-cluster.ts';
import { submission } from '../../support/state/log.ts';

describe('client: claims of a worker', () => {
  let cluster: MemoryCluster;
  let client: QuorateClient;
  let errors: unknown[];

  beforeEach(() => {
    cluster = new MemoryCluster();
    client = cluster.client();
    errors = [];
  });

  afterEach(() => client.close());

  const worker = (agent: Partial<WorkerOptions['agent']>) =>
    createWorker({ client, agent: { id: 'w', capabilities: [], ...agent }, onError: (error) => errors.push(error) });
  /** Takes as many milliseconds as the payload says. */
  const timed: TaskHandler = ({ payload }) => new Promise<void>((resolve) => cluster.after(Number(payload), resolve));

  it('gets no task ahead if its handlers are slow, however many they are', async () => {
    const running = worker({ concurrency: 32 }).onTask('t', timed);
    await cluster.outcome(running.start());
    await cluster.outcome(client.tasks.submit({ type: 't', payload: 600 }));
    await cluster.run(1000);

    await cluster.outcome(client.tasks.submitAll(Array.from({ length: 33 }, (_, i) => ({ id: `t${i}`, type: 't', payload: 600 }))));
    await cluster.run(3000);

    expect(cluster.state.tasks.get(taskId('t32'))).to.include({ state: 'succeeded', releases: 0 });
    await cluster.outcome(running.drain());
  });

  it('begins no task that came ahead, once a heartbeat has said that it is cancelled', async () => {
    const running = worker({}).onTask('t', timed);
    await cluster.outcome(running.start());
    await cluster.outcome(client.tasks.submit({ type: 't', payload: 0 }));
    await cluster.run(100);
    await cluster.outcome(client.tasks.submitAll([160, 0].map((payload, i) => ({ id: `t${i}`, type: 't', payload }))));
    await cluster.run(30);

    expect((await cluster.outcome(client.tasks.cancel('t1'))).state).to.equal('cancelling');
    cluster.broadcast('{}');
    await cluster.run(1000);

    expect(cluster.state.tasks.get(taskId('t1'))?.state).to.equal('cancelled');
    expect(errors).to.deep.equal([]);
    await cluster.outcome(running.drain());
  });

  it('begins no task once it drains: the deadline could turn the result into a release', async () => {
    let begun = 0;
    const leaving = worker({}).onTask('t', async () => void begun++);
    const receive = client.tasks.receive.bind(client.tasks);
    client.tasks.receive = (...args) => receive(...args).finally(() => void leaving.drain({ deadlineMs: 0 }));
    await cluster.outcome(leaving.start());

    await cluster.outcome(client.tasks.submit({ id: 'a', type: 't' }));
    await cluster.run(1000);

    expect([begun, cluster.state.tasks.get(taskId('a'))?.state]).to.deep.equal([0, 'pending']);
  });

  for (const isSilent of [true, false])
    it(`${isSilent ? 'loses' : 'keeps'} a task within seconds if its node hears ${isSilent ? 'nothing' : 'it'}`, async () => {
      await cluster.outcome(worker({}).onTask('t', timed).start());
      await cluster.run(100);

      for (const node of cluster.nodes) node.isFrozen = isSilent;
      cluster.apply(submission({ type: 't', payload: '5000', leaseMs: 60_000 }));
      await cluster.run(3500);

      expect(cluster.takenBack).to.have.length(isSilent ? 1 : 0);
    });

  for (const [travelMs, most] of [
    [300, 64],
    [1, 256],
  ] as const)
    it(`asks for up to ${most} KiB of tasks if messages take ${travelMs} ms`, async () => {
      for (let i = 0; i < 120; i++) cluster.apply(submission({ task: taskId(`t${i}`), type: 't', payload: `"${'x'.repeat(20_000)}"` }));
      const asked: number[] = [];
      const { claim } = client.agents;
      client.agents.claim = (...given) => (asked.push((given[2]?.maxText ?? Infinity) / 1024), claim(...given));
      cluster.travelMs = travelMs;

      await cluster.outcome(
        worker({ concurrency: 100 })
          .onTask('t', async () => {})
          .start(),
      );
      await cluster.run(5000);

      expect(Math.max(...asked)).to.equal(most);
    });

  it('fails few of the tasks that came ahead, once its handler has broken', async () => {
    let failures = 0;
    const running = worker({}).onTask('t', async ({ payload }) => {
      if (payload === 'quick') return;
      failures++;
      throw new Error('broken');
    });
    await cluster.outcome(running.start());
    await cluster.outcome(client.tasks.submit({ type: 't', payload: 'quick' }));
    await cluster.run(100);

    await cluster.outcome(client.tasks.submitAll(Array.from({ length: 200 }, () => ({ type: 't', payload: 'bad' }))));
    await cluster.run(30);

    // Each further one takes a claim, which an open breaker can refuse.
    expect(failures).to.be.within(3, 12);
    await cluster.outcome(running.drain());
  });

  it('spends no reserve on a task that it returns between its start in the log and its handler', async () => {
    const patch = JSON.stringify({ budget: { units: { usd: { limit: 1, reserve: 1 } } } });
    cluster.apply({ op: 'PutQueue', queue: 'default', patch, paused: undefined, who: undefined, reason: undefined });
    const leaving = worker({}).onTask('t', timed);
    const heartbeat = client.tasks.heartbeat.bind(client.tasks);
    client.tasks.heartbeat = async (...args) => {
      client.tasks.heartbeat = heartbeat;
      const answer = await heartbeat(...args);
      void leaving.drain({ deadlineMs: 0 });
      await new Promise<void>((resolve) => cluster.after(20, resolve));
      return answer;
    };
    await cluster.outcome(leaving.start());
    await cluster.outcome(client.tasks.submit({ id: 'a', type: 't' }));
    await cluster.run(2000);

    const next = worker({ id: 'next' }).onTask('t', timed);
    await cluster.outcome(next.start());
    await cluster.run(2000);

    expect(cluster.state.tasks.get(taskId('a'))).to.include({ state: 'succeeded', agent: 'next' });
    await cluster.outcome(next.drain());
  });

  it('sends the results of quick tasks before a task with a longer lease may block the process', async () => {
    let isTurnOver = true;
    const running = worker({}).onTask('t', async ({ id }) => {
      if (id === 'long') return isTurnOver;
      isTurnOver = false;
      return cluster.defer(() => (isTurnOver = true));
    });
    const quick = Array.from({ length: 20 }, () => ({ type: 't' }));
    await cluster.outcome(client.tasks.submitAll([...quick, { id: 'long', type: 't', leaseMs: 120_000 }]));

    await cluster.outcome(running.start());
    await cluster.run(2000);

    expect(cluster.state.tasks.get(taskId('long'))).to.include({ result: 'true' });
    await cluster.outcome(running.drain());
  });

  it('also sends a result that waits for its last output, before a task with a longer lease begins', async () => {
    const completed: string[] = [];
    const complete = client.tasks.complete.bind(client.tasks);
    client.tasks.complete = (id, ...rest) => (completed.push(id), complete(id, ...rest));
    const running = worker({}).onTask('t', async ({ id }, context) => (id === 'long' ? completed.length : context.output('done')));
    const quick = Array.from({ length: 20 }, () => ({ type: 't' }));
    await cluster.outcome(client.tasks.submitAll([...quick, { id: 'long', type: 't', leaseMs: 120_000 }]));

    await cluster.outcome(running.start());
    await cluster.run(2000);

    expect(cluster.state.tasks.get(taskId('long'))).to.include({ result: '20' });
    await cluster.outcome(running.drain());
  });

  for (const leaseMs of [30_000, 60_000])
    it(`sends its renewals between handlers that block, after a task with a lease of ${leaseMs} ms`, async () => {
      let blockedMs = 0;
      let isUnsent = false;
      let isTurnOver = true;
      const now = cluster.now.bind(cluster);
      const after = cluster.after.bind(cluster);
      const { heartbeat } = client.tasks;
      cluster.now = () => now() + blockedMs;
      // Overdue timers fire together.
      cluster.after = (ms, job) => after(ms === 50 ? 1 : ms, job);
      client.tasks.heartbeat = (...given) => {
        isUnsent = true;
        cluster.defer(() => (isUnsent = false));
        return heartbeat(...given);
      };
      const wereSent: boolean[] = [];
      const running = worker({ concurrency: 4, ttlMs: 60_000 }).onTask('t', async ({ payload }) => {
        if (blockedMs > 0) wereSent.push(isTurnOver && !isUnsent);
        isTurnOver = false;
        cluster.defer(() => (isTurnOver = true));
        blockedMs += Number(payload);
      });
      await cluster.outcome(running.start());
      await cluster.outcome(client.tasks.submit({ type: 't', payload: 0, leaseMs }));
      await cluster.run(300);

      for (const id of 'abcd') cluster.apply(submission({ task: taskId(id), type: 't', payload: '1000', leaseMs: 60_000 }));
      await cluster.run(1000);

      expect(wereSent).to.deep.equal([true, true, true]);
    });

  it('leaves a handler half of its lease, also if the one before has blocked the process for as long', async () => {
    let blockedMs = 0;
    const now = cluster.now.bind(cluster);
    cluster.now = () => now() + blockedMs;
    const aborted: boolean[] = [];
    const running = worker({ ttlMs: 60_000 }).onTask('t', async (task, context) => {
      if (task.payload === null) return;
      blockedMs += 4700;
      if (task.payload !== 0) await timed(task, context);
      aborted.push(context.signal.aborted);
    });
    await cluster.outcome(client.tasks.submitAll([null, 0, 100].map((payload) => ({ type: 't', payload, leaseMs: 10_000 }))));
    // No renewal is answered between the two, unless the second waits for it.
    cluster.travelMs = 30;

    await cluster.outcome(running.start());
    await cluster.run(3000);

    expect(aborted).to.deep.equal([false, false]);
    await cluster.outcome(running.drain());
  });

  it('counts it as one return if the answers to the start of a task are lost', async () => {
    const running = worker({}).onTask('t', timed);
    const heartbeat = client.tasks.heartbeat.bind(client.tasks);
    client.tasks.heartbeat = async (...args) => {
      const answer = await heartbeat(...args);
      if (cluster.state.tasks.get(taskId('a'))?.releases === 0) throw new QuorateError(failure('unavailable', 'the answer is lost'));
      return answer;
    };
    await cluster.outcome(running.start());

    await cluster.outcome(client.tasks.submit({ id: 'a', type: 't', maxAttempts: 1, leaseMs: 1000 }));
    await cluster.run(5000);

    expect(cluster.state.tasks.get(taskId('a'))).to.include({ state: 'succeeded', releases: 1 });
    await cluster.outcome(running.drain());
  });

  it('begins a task with a budget in the log first, so that a crash costs its reserve', async () => {
    const patch = JSON.stringify({ budget: { units: { usd: { limit: 10, reserve: 1 } } } });
    cluster.apply({ op: 'PutQueue', queue: 'default', patch, paused: undefined, who: undefined, reason: undefined });
    const states: unknown[] = [];
    const running = worker({}).onTask('t', async ({ id }) => void states.push(cluster.state.tasks.get(taskId(id))?.state));
    await cluster.outcome(running.start());

    await cluster.outcome(client.tasks.submit({ type: 't' }));
    await cluster.run(100);

    expect(states).to.deep.equal(['running']);
    await cluster.outcome(running.drain());
  });

  it('reports each result as it was when its handler returned', async () => {
    const reused = { n: -1 };
    const running = worker({ concurrency: 1 }).onTask('t', async ({ payload }) => {
      reused.n = Number(payload);
      await new Promise<void>((resolve) => cluster.after(1, resolve));
      return reused;
    });
    const numbers = Array.from({ length: 12 }, (_, n) => n);
    await cluster.outcome(running.start());

    await cluster.outcome(client.tasks.submitAll(numbers.map((n) => ({ id: `t${n}`, type: 't', payload: n }))));
    await cluster.run(1000);

    expect(numbers.map((n) => cluster.state.tasks.get(taskId(`t${n}`))?.result)).to.deep.equal(numbers.map((n) => `{"n":${n}}`));
    await cluster.outcome(running.drain());
  });

  it('stops a handler with a long lease before its agent may be marked down, and releases the task later', async () => {
    const abortedMs: number[] = [];
    const running = worker({ ttlMs: 6000 }).onTask('t', async (_task, { signal }) => {
      if (abortedMs.length === 0) await once(signal, 'abort').then(() => abortedMs.push(cluster.now()));
    });
    await cluster.outcome(running.start());
    await cluster.outcome(client.tasks.submit({ id: 'a', type: 't', leaseMs: 3_600_000 }));
    await cluster.run(20_000);

    const cutMs = cluster.now();
    for (const node of cluster.nodes) node.isSilent = true;
    await cluster.run(30_000);
    for (const node of cluster.nodes) node.isSilent = false;
    await cluster.run(30_000);

    expect(abortedMs[0]).to.be.within(cutMs + 4100, cutMs + 4900);
    expect(errors.map(String).join()).to.include('task a is stopped');
    expect(cluster.state.tasks.get(taskId('a'))).to.include({ state: 'succeeded', attempt: 1 });
    await cluster.outcome(running.drain());
  });

  it('stops no handler with a long lease that has blocked the process for two thirds of the time to live', async () => {
    let runs = 0;
    let blockedMs = 0;
    const now = cluster.now.bind(cluster);
    cluster.now = () => now() + blockedMs;
    const running = worker({}).onTask('t', async (task, context) => {
      runs++;
      await timed(task, context);
      blockedMs += 6700;
      await timed(task, context);
    });
    await cluster.outcome(running.start());

    await cluster.outcome(client.tasks.submit({ id: 'a', type: 't', payload: 3000, leaseMs: 60_000 }));
    await cluster.run(10_000);

    expect([runs, cluster.state.tasks.get(taskId('a'))?.state]).to.deep.equal([1, 'succeeded']);
    await cluster.outcome(running.drain());
  });

  it('begins no task with a long lease that has waited while the process was blocked for the time to live', async () => {
    let blockedMs = 0;
    const now = cluster.now.bind(cluster);
    cluster.now = () => now() + blockedMs;
    const running = worker({ ttlMs: 3000 }).onTask('t', ({ payload }) => Promise.resolve(void (blockedMs += Number(payload))));
    await cluster.outcome(running.start());
    await cluster.outcome(client.tasks.submit({ type: 't', payload: 0 }));
    await cluster.run(100);

    await cluster.outcome(client.tasks.submitAll([6000, 0].map((payload, i) => ({ id: `t${i}`, type: 't', payload, leaseMs: 60_000 }))));
    await cluster.run(1000);

    expect(cluster.state.tasks.get(taskId('t1'))?.history[2]).to.include({ state: 'pending', reason: 'released' });
    await cluster.outcome(running.drain());
  });

  it('renews the lease of a cancelled task while the handler cleans up', async () => {
    const running = worker({}).onTask('t', timed);
    await cluster.outcome(running.start());
    await cluster.outcome(client.tasks.submit({ id: 'a', type: 't', payload: 7000, leaseMs: 2000 }));
    await cluster.run(500);

    await cluster.outcome(client.tasks.cancel('a'));
    await cluster.run(1000);
    const { heartbeat } = client.tasks;
    // A new leader may still hold the task after an outage that is longer than the lease.
    client.tasks.heartbeat = () => Promise.reject(new QuorateError(failure('no_leader', 'an election')));
    await cluster.run(2500);
    let renewals = 0;
    client.tasks.heartbeat = (...given) => (renewals++, heartbeat(...given));
    await cluster.run(3500);

    expect(renewals).to.be.within(3, 6);
    expect([cluster.state.tasks.get(taskId('a'))?.state, errors]).to.deep.equal(['cancelled', []]);
    await cluster.outcome(running.drain());
  });

  for (const how of ['closed', 'drained'])
    it(`leaves no timer behind if it is ${how} while the handler of a cancelled task hangs`, async () => {
      const running = worker({}).onTask('t', () => new Promise(() => {}));
      await cluster.outcome(running.start());
      await cluster.outcome(client.tasks.submit({ id: 'a', type: 't', leaseMs: 3000 }));
      await cluster.run(500);
      await cluster.outcome(client.tasks.cancel('a'));
      await cluster.run(2000);

      if (how === 'drained') await cluster.outcome(running.drain({ deadlineMs: 500 }));
      client.close();

      expect(await cluster.timersIn(1000)).to.equal(0);
      expect(cluster.state.tasks.get(taskId('a'))?.state).to.equal(how === 'drained' ? 'cancelled' : 'cancelling');
    });

  it('ends its drain when the client is closed, although a handler hangs', async () => {
    const running = worker({}).onTask('t', () => new Promise(() => {}));
    await cluster.outcome(running.start());
    await cluster.outcome(client.tasks.submit({ type: 't' }));
    await cluster.run(500);
    let isDrained = false;
    void running.drain({ deadlineMs: 600_000 }).then(() => (isDrained = true));
    await cluster.run(500);

    client.close();
    await cluster.run(10);

    expect(isDrained).to.equal(true);
  });

  for (const how of ['closed', 'drained'])
    it(`leaves no timer behind if it is ${how} while it first asks for the seat of its group`, async () => {
      const { heartbeat } = client.agents;
      client.agents.heartbeat = (...args) => {
        for (const node of cluster.nodes) node.isSilent = true;
        return heartbeat(...args);
      };
      const member = worker({ group: 'g', role: 'primary' }).onTask('t', timed);
      const started = member.start().catch(String);
      await cluster.run(100);

      if (how === 'closed') client.close();
      else await cluster.outcome(member.drain());
      for (const node of cluster.nodes) node.isSilent = false;
      const outcome = await cluster.outcome(started);
      client.close();
      await cluster.run(60_000);

      expect(await cluster.timersIn(10_000)).to.equal(0);
      expect(outcome).to.include('aborted');
    });

  it('stops claiming if it got a handler, and lost its client, during its first heartbeat', async () => {
    const running = worker({ group: 'g' });
    const { claim, heartbeat } = client.agents;
    let claims = 0;
    client.agents.claim = (...given) => (claims++, claim(...given));
    client.agents.heartbeat = (...given) => {
      running.onTask('t', timed);
      client.close();
      return heartbeat(...given);
    };

    await cluster.outcome(Promise.allSettled([running.start()]));
    await cluster.run(10_000);

    expect(claims).to.equal(1);
  });

  for (const hasHandler of [true, false])
    it(`registers once, and says that it is heard again, after it was marked down ${hasHandler ? 'with' : 'without'} a handler`, async () => {
      let heard = 0;
      const agent = { id: 'w', capabilities: [], group: 'g' };
      const running = createWorker({ client, agent, onError: (error) => errors.push(error), onHeard: () => heard++ });
      if (hasHandler) running.onTask('t', timed);
      await cluster.outcome(running.start());
      for (const node of cluster.nodes) node.crash();
      await cluster.run(20_000);
      cluster.apply({ op: 'DeregisterAgent', agent: agentId('w') });

      for (const node of cluster.nodes) node.isDown = false;
      await cluster.run(20_000);

      const registered = cluster.events.filter((event) => event.kind === 'agent' && event.state === 'up').length;
      expect({ registered, heard, errors: errors.map(String).slice(1) }).to.deep.equal({ registered: 2, heard: 1, errors: [] });
    });

  it('withdraws a claim also at a node that refuses requests as overloaded', async () => {
    const { generation } = await cluster.outcome(client.agents.register({ id: 'w', capabilities: [] }));
    const abort = new AbortController();
    const claimed = client.agents.claim('w', generation, { waitMs: 3_600_000 }, { signal: abort.signal }).catch(String);
    await cluster.run(100);

    for (const node of cluster.nodes) {
      node.room.requests.add('others', 2 ** 24);
      node.isSilent = true;
    }
    for (let reads = 0; reads < 500; reads++) void client.kv.get('k').catch(String);
    abort.abort();
    await cluster.run(200);
    for (const node of cluster.nodes) node.isSilent = false;
    // A stream without any answers would be left, which also ends the claim.
    for (let second = 0; second < 5; second++) await Promise.all([client.kv.get('k').catch(String), cluster.run(1000)]);

    expect(await Promise.race([claimed, Promise.resolve('still open')])).to.include('aborted');
  });

  it('leaves a frozen node within seconds while it waits for a task, however rare its heartbeats are', async () => {
    const sockets: ReturnType<typeof cluster.connect>[] = [];
    const connect = cluster.connect.bind(cluster);
    cluster.connect = (...args) => {
      const socket = connect(...args);
      sockets.push(socket);
      return socket;
    };
    const running = worker({ ttlMs: 300_000 }).onTask('t', timed);
    await cluster.outcome(running.start());
    await cluster.run(16_000);
    expect(sockets).to.have.length(1);

    for (const socket of sockets) socket.send = () => {};
    await cluster.run(9000);

    expect(sockets).to.have.length(2);
    await cluster.outcome(running.drain());
  });

  it('leaves no agent behind, at whatever moment of its start it is drained', async () => {
    for (let ms = 0; ms < 12; ms++) {
      const fresh = cluster.client();
      const running = createWorker({ client: fresh, agent: { id: 'w', capabilities: [] } });
      const started = running.start().catch(() => {});
      await cluster.run(ms);

      await cluster.outcome(Promise.all([running.drain(), started]));
      await cluster.run(100);

      expect([...cluster.state.registry.all()], `after ${ms} ms`).to.have.length(0);
      fresh.close();
    }
  });

  it('has its drain logged also when it is told to go at once', async () => {
    const running = worker({}).onTask('t', () => new Promise(() => {}));
    await cluster.outcome(running.start());
    await cluster.outcome(client.tasks.submit({ id: 'a', type: 't', payload: 10 }));
    await cluster.run(500);

    const drained = running.drain({ signal: AbortSignal.abort() });
    await cluster.run(100);

    expect(cluster.state.registry.get(agentId('w'))?.state).to.be.oneOf(['draining', undefined]);
    await cluster.outcome(drained);
  });

  it('registers again at once in a cluster that was restored with an earlier registration of its name', async () => {
    const running = worker({}).onTask('t', timed);
    await cluster.outcome(client.tasks.submit({ id: 'earlier', type: 't', payload: 10 }));
    await cluster.outcome(running.start());
    await cluster.run(500);

    Object.assign(cluster.state.registry.get(agentId('w')) ?? {}, { generation: 1 });
    await cluster.outcome(client.tasks.submit({ id: 'a', type: 't', payload: 10 }));
    await cluster.run(35_000);

    expect(errors).to.deep.equal([]);
    expect(cluster.state.tasks.get(taskId('a'))).to.include({ state: 'succeeded' });
    await cluster.outcome(running.drain());
  });

  it('says so when its claims are refused, ever less often', async () => {
    const running = worker({}).onTask('t', timed);
    await cluster.outcome(running.start());
    for (const node of cluster.nodes) node.refusal = 'invalid_argument';

    await cluster.run(60_000);

    expect(errors).to.have.length.within(5, 60);
    for (const node of cluster.nodes) node.refusal = undefined;
    await cluster.outcome(running.drain());
  });

  it('leaves its name to a process that came after it was marked down, if it hears of that late', async () => {
    // As in a frozen process, the refusal of its claim waits in the socket.
    const { claim } = client.agents;
    client.agents.claim = (...given) =>
      claim(...given).catch((error: unknown) => new Promise((_, reject) => cluster.after(3000, () => reject(error))));
    const old = worker({}).onTask('t', timed);
    const next = worker({}).onTask('t', timed);
    await cluster.outcome(old.start());
    cluster.apply({ op: 'AgentsDown', agents: [{ agent: agentId('w'), generation: old.generation }] });
    await cluster.run(1000);

    await cluster.outcome(next.start());
    const { generation } = next;
    await cluster.outcome(client.tasks.submit({ id: 'a', type: 't', payload: 8000, maxAttempts: 1 }));
    await cluster.run(20_000);

    expect(cluster.state.tasks.get(taskId('a'))).to.include({ state: 'succeeded', attempt: 1 });
    expect(cluster.state.registry.get(agentId('w'))).to.include({ state: 'up', generation });
    await cluster.outcome(Promise.all([old.drain(), next.drain()]));
  });

  for (const [timeoutMs, withinMs] of [
    [Infinity, 20_000],
    [1000, 6000],
  ] as const)
    it(`ends its drain within ${withinMs} ms when no node answers, if the client waits ${timeoutMs} ms`, async () => {
      client.close();
      client = cluster.client({ timeoutMs });
      const running = worker({}).onTask('t', timed);
      await cluster.outcome(running.start());
      for (const node of cluster.nodes) node.isSilent = true;
      let isDrained = false;

      void running.drain({ deadlineMs: 100 }).then(() => (isDrained = true));
      await cluster.run(withinMs);

      expect(isDrained).to.equal(true);
    });

  for (const leaseMs of [2000, 60_000])
    it(`releases a task with a lease of ${leaseMs} ms whose handler ignores the end of the drain`, async () => {
      const running = worker({}).onTask('t', () => new Promise(() => {}));
      await cluster.outcome(running.start());
      await cluster.outcome(client.tasks.submit({ id: 'deaf', type: 't', maxAttempts: 1, leaseMs }));
      await cluster.run(500);

      void running.drain({ deadlineMs: 100 });
      await cluster.run(Math.min(leaseMs - 510, 3000));

      expect(cluster.state.tasks.get(taskId('deaf'))).to.include({ state: 'pending', attempt: 0 });
    });

  it('says so if its drain ends before the cluster has taken a result', async () => {
    const running = worker({}).onTask('t', timed);
    await cluster.outcome(running.start());
    await cluster.outcome(client.tasks.submit({ id: 'a', type: 't', payload: 600 }));
    await cluster.run(300);
    for (const node of cluster.nodes) node.isSilent = true;

    void running.drain({ deadlineMs: 1000 }).then(() => client.close());
    await cluster.run(20_000);

    expect(errors.map(String).filter((text) => text.includes('task a'))).to.have.length(1);
    expect(errors.at(-1)).to.include({ code: 'outcome_unknown' });
  });

  it('stays drained if it was marked down before it heard of the drain', async () => {
    const running = worker({}).onTask('t', timed);
    await cluster.outcome(running.start());
    const { generation } = running;

    cluster.apply({ op: 'DrainAgent', agent: agentId('w') });
    cluster.apply({ op: 'AgentsDown', agents: [{ agent: agentId('w'), generation }] });
    await cluster.outcome(client.tasks.submit({ id: 'a', type: 't', payload: 10 }));
    await cluster.run(20_000);

    expect(running.generation).to.be.above(generation);
    expect(cluster.state.registry.get(agentId('w'))).to.include({ state: 'draining' });
    expect(cluster.state.tasks.get(taskId('a'))).to.include({ state: 'pending' });
    await cluster.outcome(running.drain());
  });

  it('does not say that the report of a failure had no effect, if only its answer was lost', async () => {
    const { fail } = client.tasks;
    client.tasks.fail = async (...given) => {
      client.tasks.fail = fail;
      await fail(...given);
      throw new QuorateError(failure('outcome_unknown', 'the answer was lost'));
    };
    const running = worker({}).onTask('t', () => Promise.reject(new Error('no')));
    await cluster.outcome(running.start());

    await cluster.outcome(client.tasks.submit({ id: 'a', type: 't', maxAttempts: 1 }));
    await cluster.run(2000);

    expect(cluster.state.tasks.get(taskId('a'))).to.include({ state: 'dead' });
    expect(errors.map((error) => error instanceof QuorateError && error.code)).to.deep.equal(['outcome_unknown']);
    await cluster.outcome(running.drain());
  });
});
