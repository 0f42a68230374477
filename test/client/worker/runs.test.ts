import { expect } from 'chai';
import { simulate } from '../../../sim/testing/simulate.ts';
import type { QuorateClient } from '../../../src/client/client.ts';
import type { ClaimedTask } from '../../../src/client/types.ts';
import { gathered } from '../../../src/client/worker/gathered.ts';
import type { TaskHandler } from '../../../src/client/worker/handler.ts';
import { Runs } from '../../../src/client/worker/runs.ts';
import { createWorker } from '../../../src/client/worker/worker.ts';
import { taskId } from '../../../src/core/ids.ts';
import { MemoryCluster } from '../../support/api/memory-cluster.ts';

const claimed = (id: string, fence: number, leaseMs = 1000): ClaimedTask => ({
  taskId: id,
  type: 't',
  payload: '',
  attempt: 1,
  fence,
  leaseMs,
});

describe('client: the runs of a worker', () => {
  it('are the tasks of one answer with leases of one length, and end with their last attempt', () => {
    const runs = new Runs();

    const attempts = runs.add([claimed('a', 1), claimed('b', 2, 5000), claimed('c', 3)], 0);
    expect(attempts.map(({ run }) => Array.from(run.attempts.keys()))).to.deep.equal([[1, 3], [2], [1, 3]]);
    for (const attempt of attempts.slice(0, 2)) runs.delete(attempt);

    const leases: number[] = [];
    expect(runs.attempts(({ leaseMs }) => leases.push(leaseMs) > 0)).to.deep.equal(attempts.slice(2));
    expect([runs.size, leases]).to.deep.equal([1, [1000]]);
  });

  it('take an assignment once, but also the same task under a new fence, and the same fence of another cell', () => {
    const runs = new Runs();
    runs.add([claimed('a', 1), claimed('b', 2)], 0);

    const added = runs.add([claimed('b', 2), claimed('a', 3), claimed('c', 1)], 0);

    expect(added.map(({ task }) => task)).to.deep.equal([claimed('a', 3), claimed('c', 1)]);
  });
});

describe('client: gathered items', () => {
  it('are passed on together if their promises have settled together', async () => {
    const groups: (readonly number[])[] = [];
    const add = gathered<number>((items) => groups.push(items));

    for (const items of [[1, 2, 3], [4]]) await Promise.all(items.map((item) => Promise.resolve(item).then(add)));

    expect(groups).to.deep.equal([[1, 2, 3], [4]]);
  });
});

describe('client: a worker with a run of tasks', () => {
  const ids = ['a', 'b', 'c'];
  let cluster: MemoryCluster;
  let client: QuorateClient;

  beforeEach(() => {
    cluster = new MemoryCluster();
    client = cluster.client();
  });

  afterEach(() => client.close());

  const wait = (ms: number): Promise<void> => new Promise((resolve) => cluster.after(ms, resolve));
  const results = () => ids.map((id) => cluster.state.tasks.get(taskId(id))?.result);

  async function work(handler: TaskHandler, concurrency = 3): Promise<void> {
    await cluster.outcome(client.tasks.submitAll(ids.map((id, payload) => ({ id, type: 't', payload }))));
    await cluster.outcome(
      createWorker({ client, agent: { id: 'w', capabilities: [], concurrency } })
        .onTask('t', handler)
        .start(),
    );
    await cluster.run(500);
  }

  it('renews each slow task by itself, and no quick one', async () => {
    const { heartbeat } = client.tasks;
    const renewed: string[] = [];
    client.tasks.heartbeat = (id, ...rest) => (renewed.push(id), heartbeat(id, ...rest));

    await work(({ id }) => wait(id === 'b' ? 0 : 300));

    expect(renewed).to.deep.equal(['a', 'c']);
  });

  it('serializes each result once, before the next handler can change it', async () => {
    let last = '';
    let calls = 0;
    const result = { toJSON: () => (calls++, last) };

    await work(async ({ id }) => ((last = id), result), 1);

    // One call checks a result, and one writes it.
    expect([results(), calls]).to.deep.equal([['"a"', '"b"', '"c"'], 2 * 3]);
  });

  it('sends the result that a wrapper of complete passes on', async () => {
    const { complete } = client.tasks;
    client.tasks.complete = (id, fence, result, options) => complete(id, fence, [result], options);

    await work(async ({ payload }) => payload);

    expect(results()).to.deep.equal(['[0]', '[1]', '[2]']);
  });

  it('aborts the signal in a copy of the context, and one that is first read afterwards', async () => {
    const contexts: { readonly signal: AbortSignal }[] = [];
    await work(({ id }, context) => (contexts.push(id === 'a' ? context : { ...context }), wait(60_000)));

    client.close();

    expect(contexts.map(({ signal }) => signal.aborted)).to.deep.equal([true, true, true]);
  });

  it('keeps its claim open while its handlers only wait for a slow receipt', async () => {
    const { claim } = client.agents;
    const signals: (AbortSignal | undefined)[] = [];
    client.agents.claim = (...given) => (signals.push(given[3]?.signal), claim(...given));
    const { receive } = client.tasks;
    await work(({ payload }) => wait(Number(payload)), 1);
    await cluster.outcome(client.tasks.submit({ type: 't', payload: 40 }));
    await cluster.run(10);
    client.tasks.receive = (...given) => wait(150).then(() => receive(...given));

    await cluster.outcome(client.tasks.submitAll(Array.from({ length: 20 }, () => ({ type: 't', payload: 0 }))));
    await cluster.run(500);

    expect(cluster.state.tasks.counts().succeeded).to.equal(24);
    expect(signals.filter((signal) => signal?.aborted)).to.deep.equal([]);
  });

  it('feeds 50 handlers with 10,000 tasks a second if an answer takes 20 ms, and returns none @slow', async () => {
    const beganMs: number[] = [];
    cluster.travelMs = 10;
    await cluster.outcome(client.tasks.submitAll(Array.from({ length: 3000 }, () => ({ type: 't' }))));

    await work(async () => void beganMs.push(cluster.now()), 50);

    const last = beganMs.slice(-2000);
    expect(cluster.state.tasks.counts().succeeded).to.equal(3003);
    expect(Math.max(...last) - Math.min(...last)).to.be.at.most(200);
    expect(cluster.events.filter((event) => event.kind === 'task' && event.state === 'assigned')).to.have.length(3003);
  });
});

describe('client: an idle worker @slow', () => {
  it('begins a task two commits after its submission', () =>
    simulate({ nodes: 3, seed: 1, faults: 'none', pictures: false }, async ({ client, worker, run, now, fault }) => {
      const writeMs = 20;
      const writes: number[] = [];
      worker({ concurrency: 1 }).onTask('t', async ({ payload }) => void writes.push(Math.floor((now() - Number(payload)) / writeMs)));
      await client.kv.put('session', 'open');
      await run('1 s');
      for (const node of ['n1', 'n2', 'n3']) fault(`at 0s for 2s slow ${node} ${writeMs}ms`);

      for (let i = 0; i < 3; i++) await run('300 ms').then(() => client.tasks.submit({ type: 't', payload: now() }));
      await run('300 ms');

      expect(writes).to.deep.equal([2, 2, 2]);
    }));
});
