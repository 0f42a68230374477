import { expect } from 'chai';
import type { QuorateClient } from '../../../src/client/client.ts';
import { FatalTaskError, type TaskContext } from '../../../src/client/worker/handler.ts';
import type { WorkerOptions } from '../../../src/client/worker/worker-options.ts';
import { createWorker } from '../../../src/client/worker/worker.ts';
import { failure } from '../../../src/core/errors.ts';
import { agentId, taskId } from '../../../src/core/ids.ts';
import { maxTags } from '../../../src/state/bounds.ts';
import type { Task } from '../../../src/tasks/task.ts';
import { maxClaimWaitMs } from '../../../src/wire/limits.ts';
import { MemoryCluster } from '../../support/api/memory-cluster.ts';

const w = agentId('w');

describe('client: worker', () => {
  let cluster: MemoryCluster;
  let client: QuorateClient;
  let errors: unknown[];

  beforeEach(() => {
    cluster = new MemoryCluster();
    client = cluster.client();
    errors = [];
  });

  afterEach(() => client.close());

  const worker = (agent: Partial<WorkerOptions['agent']> = {}) =>
    createWorker({ client, agent: { id: 'w', capabilities: [], ...agent }, onError: (error) => errors.push(error) });
  const submit = (id: string, fields: object = {}) => cluster.outcome(client.tasks.submit({ id, type: 't', ...fields }));
  const task = (id: string): Task | undefined => cluster.state.tasks.get(taskId(id));
  /** A handler that ends with the signal, or after this time. */
  const work =
    (ms: number) =>
    (_task: unknown, { signal }: Pick<TaskContext, 'signal'>): Promise<string> =>
      new Promise((resolve) => {
        cluster.after(ms, () => resolve('done'));
        signal.addEventListener('abort', () => resolve(String(signal.reason)));
      });

  for (const [what, progress, note] of [
    ['no number', 0 / 0],
    ['a number as text', (0.5).toFixed(2)],
    ['noted with half a character', 0.5, 'done 😀'.slice(0, 6)],
    ['noted with a text that the limit cuts within a character', 0.5, `x${'😀'.repeat(5000)}`],
  ] as const)
    it(`keeps a task whose handler says a progress that is ${what}`, async () => {
      const running = worker().onTask('t', async (given, context) => {
        context.progress(progress as number, note);
        return await work(8000)(given, context);
      });
      await cluster.outcome(running.start());

      await submit('a');
      await cluster.run(10_000);

      expect(task('a')).to.include({ state: 'succeeded', attempt: 1 });
      await cluster.outcome(running.drain());
    });

  it('hands the deadline to its handlers, and their progress to the cluster', async () => {
    let deadlineMs: number | undefined;
    const running = worker().onTask('t', async (given, context) => {
      ({ deadlineMs } = context);
      context.progress(0.5);
      return await work(8000)(given, context);
    });
    await cluster.outcome(running.start());

    await submit('a');
    await cluster.run(10_000);

    expect(deadlineMs).to.equal(1234);
    expect(cluster.progress).to.include(0.5);
    expect(task('a')).to.include({ state: 'succeeded', result: '"done"' });
    await cluster.outcome(running.drain());
  });

  it('reports progress within a second or so, however long the lease is', async () => {
    const running = worker().onTask('t', async (given, context) => {
      await work(3000)(given, context);
      context.progress(0.5);
      return await work(3000)(given, context);
    });
    await cluster.outcome(running.start());

    await submit('a', { leaseMs: 600_000 });
    await cluster.run(4500);

    expect(cluster.progress).to.include(0.5);
    await cluster.outcome(running.drain());
  });

  it('hears a message to its swarm at once, and not with its next regular heartbeat', async () => {
    const heard: unknown[] = [];
    const agent = { id: 'w', capabilities: [], ttlMs: 300_000 };
    const running = createWorker({ client, agent, onCommands: (commands) => heard.push(...commands) });
    running.onTask('t', work(10));
    await cluster.outcome(running.start());
    await cluster.run(100);

    cluster.broadcast('hello');
    await cluster.run(100);

    expect(heard).to.deep.equal([{ type: 'message', swarm: 's', message: 'hello' }]);
    await cluster.outcome(running.drain());
  });

  it('tells whether an attempt may be repeated', async () => {
    const running = worker({ concurrency: 2 })
      .onTask('t', () => Promise.reject(new Error('try again')))
      .onTask('fatal', () => Promise.reject(new FatalTaskError('not possible')));
    await cluster.outcome(running.start());

    await submit('a');
    await submit('b', { type: 'fatal' });
    await cluster.run(500);

    expect(task('a')).to.include({ state: 'retry_wait', error: 'try again' });
    expect(task('b')).to.include({ state: 'dead', error: 'not possible' });
    await cluster.outcome(running.drain());
  });

  it('goes on after a handler has thrown something that is no error', async () => {
    const unreadable = Object.defineProperty(new Error('x'), 'message', {
      get() {
        throw new Error('not readable');
      },
    });
    const noMessage = Object.assign(new Error(''), { message: { code: 6 } });
    const { proxy, revoke } = Proxy.revocable({}, {});
    revoke();
    const thrown = [{ code: 5 }, Object.create(null), noMessage, unreadable, proxy, new TypeError('')];
    const running = worker().onTask('t', ({ payload }) => Promise.reject(thrown[Number(payload)]));
    await cluster.outcome(running.start());

    for (const payload of thrown.keys()) await submit(`t-${payload}`, { payload, maxAttempts: 1 });
    await cluster.run(500);

    const said = [...thrown.keys()].map((i) => task(`t-${i}`)?.error?.split('\n')[0]);
    expect(said).to.deep.equal([
      '{ code: 5 }',
      '[Object: null prototype] {}',
      '{ code: 6 }',
      'the handler threw an error that has no readable message',
      'the handler threw an error that has no readable message',
      'TypeError',
    ]);
    expect(errors).to.deep.equal([]);
    await cluster.outcome(running.drain());
  });

  it('goes on after an error whose handler throws', async () => {
    const thrown: unknown[] = [];
    const before = process.listeners('unhandledRejection');
    process.removeAllListeners('unhandledRejection').on('unhandledRejection', (error) => thrown.push(error));
    const onError = (): void => {
      throw new Error('the log is full');
    };
    const fragile = createWorker({ client, agent: { id: 'w', capabilities: [] }, onError });
    await cluster.outcome(fragile.onTask('t', () => Promise.resolve(1)).start());
    for (const node of cluster.nodes) node.refusal = 'forbidden';
    await cluster.run(5000);
    for (const node of cluster.nodes) node.refusal = undefined;

    await submit('t');
    await cluster.run(20_000);

    process.removeAllListeners('unhandledRejection');
    for (const listener of before) process.on('unhandledRejection', listener);
    expect(thrown).not.to.be.empty;
    expect(task('t')?.state).to.equal('succeeded');
  });

  it('fails a task whose result is too large, with the size and the limit', async () => {
    const running = worker().onTask('t', () => Promise.resolve('x'.repeat(2 ** 20)));
    await cluster.outcome(running.start());

    await submit('a');
    await cluster.run(500);

    expect(task('a')?.state).to.equal('dead');
    expect(task('a')?.error).to.match(/the result of a is 1025 KiB; the limit is \d+ KiB/);
    await cluster.outcome(running.drain());
  });

  it('leaves the signal alone once the handler has ended, though the cluster refuses a renewal that was on its way', async () => {
    const signals: AbortSignal[] = [];
    const running = worker().onTask('t', (given, context) => {
      signals.push(context.signal);
      return work(100)(given, context);
    });
    await cluster.outcome(running.start());

    await submit('a');
    await cluster.run(500);

    expect(task('a')).to.include({ state: 'succeeded', result: '"done"' });
    expect(signals.map(({ aborted }) => aborted)).to.deep.equal([false]);
    await cluster.outcome(running.drain());
  });

  it('stops a handler whose task is cancelled', async () => {
    const running = worker().onTask('t', work(60_000));
    await cluster.outcome(running.start());
    await submit('a', { leaseMs: 3000 });
    await cluster.run(500);

    await cluster.outcome(client.tasks.cancel('a'));
    await cluster.run(1500);

    expect(task('a')?.state).to.equal('cancelled');
    await cluster.outcome(running.drain());
  });

  it('stops a handler whose task is cancelled with its next heartbeat, however long the lease is', async () => {
    const running = worker().onTask('t', work(3_600_000));
    await cluster.outcome(running.start());
    await submit('a', { leaseMs: 3_600_000 });
    await cluster.run(500);

    await cluster.outcome(client.tasks.cancel('a'));
    await cluster.run(5000);

    expect(task('a')?.state).to.equal('cancelled');
    await cluster.outcome(running.drain());
  });

  it('takes nothing more while it drains, and loses nothing', async () => {
    const running = worker({ concurrency: 2 }).onTask('t', work(3000));
    await cluster.outcome(running.start());
    await submit('a');
    await cluster.run(500);

    const drained = running.drain();
    await submit('b');
    await cluster.outcome(drained);

    expect(task('a')).to.include({ state: 'succeeded' });
    expect(task('b')).to.include({ state: 'pending', attempt: 0 });
    expect(cluster.state.registry.get(w)).to.equal(undefined);
  });

  it('gives back what has not ended when it must go, without a penalty', async () => {
    const running = worker().onTask('t', work(60_000));
    await cluster.outcome(running.start());
    await submit('a', { maxAttempts: 1 });
    await cluster.run(500);

    await cluster.outcome(running.drain({ deadlineMs: 1000 }));

    expect(task('a')).to.include({ state: 'pending' });
  });

  it('drains in time and without an error though no node answers', async () => {
    const running = worker().onTask('t', work(60_000));
    await cluster.outcome(running.start());
    await submit('a');
    await cluster.run(500);
    for (const node of cluster.nodes) node.isSilent = true;
    const startedMs = cluster.now();

    const drained = running.drain({ deadlineMs: 1000 });
    await cluster.run(4000);
    client.close();
    await cluster.outcome(drained);

    expect(cluster.now() - startedMs).to.be.lessThan(5000);
    expect(errors, 'the cluster marks the agent down by itself').to.deep.equal([]);
  });

  it('ends when it is drained while it starts, and says that it can not start again', async () => {
    const running = worker().onTask('t', work(10));

    const started = running.start().catch((error: unknown) => error);
    await cluster.outcome(running.drain());
    expect(await cluster.outcome(started)).to.have.property('code', 'aborted');
    const { messages } = cluster;
    await cluster.run(60_000);

    expect(cluster.messages, 'no heartbeats').to.equal(messages);
    expect(await cluster.outcome(running.start().catch((error: unknown) => error))).to.have.property('code', 'wrong_state');
  });

  it('ends although a handler ignores its signal, and says so', async () => {
    const running = worker().onTask('t', () => new Promise(() => {}));
    await cluster.outcome(running.start());
    await submit('a');
    await cluster.run(500);
    await cluster.outcome(client.tasks.cancel('a'));
    await cluster.run(60_000);

    expect(errors.map(String)).to.deep.equal([
      'Error: the handler of task a still runs 10 s after its signal aborted, so its slot goes to the next task',
    ]);
    expect(task('a')?.state, 'nobody waits for the end of the lease').to.equal('cancelled');
    await cluster.outcome(running.drain());
    client.close();
    expect(await cluster.timersIn(60_000), 'nothing keeps the process running').to.equal(0);
  });

  it('frees the slot of a cancelled handler that hangs', async () => {
    const running = worker().onTask('t', ({ id }) => (id === 'a' ? new Promise(() => {}) : Promise.resolve()));
    await cluster.outcome(running.start());
    await submit('a');
    await submit('b');
    await cluster.run(500);

    await cluster.outcome(client.tasks.cancel('a'));
    await cluster.run(19_000);

    expect([task('a')?.state, task('b')?.state]).to.deep.equal(['cancelled', 'succeeded']);
  });

  it('ends each of two drains as soon as the tasks have ended', async () => {
    const running = worker().onTask('t', work(1000));
    await cluster.outcome(running.start());
    await submit('a');
    await cluster.run(500);
    const startedMs = cluster.now();

    await cluster.outcome(Promise.all([running.drain(), running.drain()]));

    expect(cluster.now() - startedMs).to.be.lessThan(1000);
  });

  it('ends a patient drain with a hasty one, although a handler never ends', async () => {
    const running = worker().onTask('t', () => new Promise(() => {}));
    await cluster.outcome(running.start());
    await submit('a');
    await cluster.run(500);
    const startedMs = cluster.now();

    await cluster.outcome(Promise.all([running.drain({ deadlineMs: 30_000 }), running.drain({ deadlineMs: 0 })]));

    expect(cluster.now() - startedMs).to.be.lessThan(5000);
    expect(errors).to.deep.equal([]);
  });

  it('says which result came too late', async () => {
    const running = worker().onTask('t', ({ id }) => {
      if (errors.length === 0) cluster.apply({ op: 'ExpireLeases', leases: [{ task: taskId(id), fence: task(id)?.fence ?? 0 }] });
      return Promise.resolve();
    });
    await cluster.outcome(running.start());
    await submit('a');
    await cluster.run(500);

    expect(errors.map(String)).to.have.length(1);
    expect(String(errors[0])).to.match(/^QuorateError: stale_fence: reporting attempt 1 of task a failed: the task/);
    expect(task('a')?.state).to.equal('succeeded');
    await cluster.outcome(running.drain());
  });

  it('keeps its tasks when it is started a second time', async () => {
    const running = worker().onTask('t', work(3000));
    const [first, second] = await cluster.outcome(Promise.allSettled([running.start(), running.start()]));
    await submit('a');
    await cluster.run(500);

    const third = await cluster.outcome(running.start().catch((error: unknown) => error));
    await cluster.run(3000);

    expect([first.status, second.status]).to.deep.equal(['fulfilled', 'rejected']);
    expect(String(third)).to.equal('QuorateError: wrong_state: this worker has started already');
    expect(task('a')).to.include({ state: 'succeeded', attempt: 1 });
    await cluster.outcome(running.drain());
  });

  it('takes tasks for handlers that were added after its start', async () => {
    const running = worker();
    await cluster.outcome(running.start());
    running.onTask('t', work(10));
    await submit('a');
    await cluster.run(500);
    running.onTask('u', work(10));
    await submit('b', { type: 'u' });
    await cluster.run(500);

    expect([task('a')?.state, task('b')?.state]).to.deep.equal(['succeeded', 'succeeded']);
    await cluster.outcome(running.drain());
  });

  it('says how many types of tasks it can ask for', async () => {
    const running = worker();
    for (let i = 0; i <= maxTags; i++) running.onTask(`type-${i}`, work(10));

    const error = await cluster.outcome(running.start().catch((thrown: unknown) => thrown));
    expect(String(error)).to.include('handlers for 65 types of tasks; the limit is 64; use one for the type *');

    await cluster.outcome(running.onTask('*', work(10)).start());
    await cluster.outcome(running.drain());
  });

  it('ends with its client', async () => {
    const signals: AbortSignal[] = [];
    const running = worker().onTask('t', async (_task, { signal }) => {
      signals.push(signal);
      await work(60_000)(_task, { signal });
    });
    await cluster.outcome(running.start());
    await submit('a');
    await cluster.run(500);

    client.close();

    expect(await cluster.timersIn(60_000), 'nothing keeps the process running').to.equal(0);
    expect(signals.map(({ aborted }) => aborted)).to.deep.equal([true]);
    expect(errors).to.deep.equal([]);
  });

  /** A handler that takes as many milliseconds as its payload says. */
  const timed = async ({ payload }: { readonly payload: unknown }): Promise<void> => {
    if (Number(payload) > 0) await new Promise<void>((resolve) => cluster.after(Number(payload), resolve));
  };

  it('writes nothing when its claim ends without a task @slow', async () => {
    const running = worker().onTask('t', work(10));
    await cluster.outcome(running.start());
    const { index } = cluster.state;

    await cluster.run(maxClaimWaitMs + 1000);

    expect(cluster.state.index).to.equal(index);
    await cluster.outcome(running.drain());
  });

  it("doesn't begin a task whose lease ended while another handler blocked the process", async () => {
    const begun: string[] = [];
    const running = worker().onTask('t', ({ id }) => {
      begun.push(id);
      if (id === 'slow') {
        const laterMs = cluster.now() + 60_000;
        cluster.now = () => laterMs;
      }
      return Promise.resolve();
    });
    await cluster.outcome(running.start());
    await submit('quick');
    await cluster.run(100);

    const tasks = ['slow', 'next'].map((id) => ({ id, type: 't', leaseMs: 30_000 }));
    await cluster.outcome(client.tasks.submitAll(tasks));
    await cluster.run(100);

    expect(begun.slice(0, 2)).to.deep.equal(['quick', 'slow']);
    expect(task('next')?.history[2]).to.include({ state: 'pending', reason: 'released' });
  });

  it('returns tasks that came ahead, and goes on reporting, when handlers compute without a pause', async () => {
    const now = cluster.now.bind(cluster);
    let computedMs = 0;
    cluster.now = () => now() + computedMs;
    /** For each handler, how many earlier results the cluster lacked when it began. */
    const untold: number[] = [];
    const ids = Array.from({ length: 200 }, (_, i) => `t${i}`);
    const running = worker().onTask('t', ({ payload }) => {
      if (payload === 100) untold.push(untold.length - ids.filter((id) => task(id)?.state === 'succeeded').length);
      computedMs += Number(payload);
      return Promise.resolve();
    });
    await cluster.outcome(running.start());
    await submit('quick', { payload: 0 });
    await cluster.run(100);

    await cluster.outcome(client.tasks.submitAll(ids.map((id) => ({ id, type: 't', payload: 100, leaseMs: 60_000 }))));
    await cluster.run(500);

    expect(Math.max(...untold)).to.be.within(0, 3);
    expect(task('t50')?.history[2]).to.include({ state: 'pending', reason: 'released' });
    await cluster.outcome(running.drain());
  });

  it('begins the next task while the result of the last one is on its way', async () => {
    const running = worker().onTask('t', timed);
    await cluster.outcome(running.start());
    await submit('first', { payload: 0 });
    await cluster.run(100);
    const ids = Array.from({ length: 100 }, (_, i) => `t${i}`);

    const startedMs = cluster.now();
    await cluster.outcome(client.tasks.submitAll(ids.map((id) => ({ id, type: 't', payload: 0 }))));
    while (ids.some((id) => task(id)?.state !== 'succeeded')) await cluster.run(1);

    // With a claim and a completion after each other, every task would take 6 ms.
    expect(cluster.now() - startedMs).to.be.lessThan(400);
    await cluster.outcome(running.drain());
  });

  it('begins a task in the log first if an agent was lost with it before, or if it is the last attempt', async () => {
    const running = worker().onTask('t', timed);
    const { generation } = await cluster.outcome(client.agents.register({ id: 'other', capabilities: [], concurrency: 2 }));
    for (const id of ['lost', 'returned']) await submit(id, { payload: 0 });
    await cluster.outcome(client.agents.claim('other', generation, { max: 2 }));
    cluster.apply({ op: 'ExpireLeases', leases: [{ task: taskId('lost'), fence: task('lost')?.fence ?? 0 }] });
    await cluster.outcome(client.tasks.release('returned', task('returned')?.fence ?? 0));
    await submit('new', { payload: 0 });
    await submit('once', { payload: 0, maxAttempts: 1 });

    await cluster.outcome(running.start());
    await cluster.run(1000);

    const states = (name: string): readonly unknown[] => task(name)?.history.map(({ state }) => state) ?? [];
    expect(states('new')).to.deep.equal(['pending', 'assigned', 'succeeded']);
    expect(states('returned')).to.deep.equal(['pending', 'assigned', 'pending', 'assigned', 'succeeded']);
    for (const name of ['lost', 'once']) expect(states(name).slice(-3), name).to.deep.equal(['assigned', 'running', 'succeeded']);
    await cluster.outcome(running.drain());
  });

  it('returns tasks that came ahead, without an attempt, when a slow one holds them up', async () => {
    const running = worker().onTask('t', timed);
    await cluster.outcome(running.start());
    for (let i = 0; i < 10; i++) await submit(`quick-${i}`, { payload: 0 });
    await cluster.run(100);

    await cluster.outcome(client.tasks.submitAll([3000, 0, 0].map((payload, i) => ({ id: `t${i}`, type: 't', payload, leaseMs: 400 }))));
    await cluster.run(50);
    const ahead = task('t1')?.state;
    await cluster.run(1000);

    expect(ahead).to.equal('assigned');
    expect(task('t0')?.state).to.equal('running');
    expect(task('t1')).to.include({ state: 'pending', attempt: 0, releases: 1 });
    await cluster.run(3000);
    expect(task('t2')).to.include({ state: 'succeeded', attempt: 1 });
    await cluster.outcome(running.drain());
  });

  it('gets no task while a slow one holds it up, because dozens of such workers would return it until it is dead', async () => {
    const running = worker().onTask('t', timed);
    await cluster.outcome(running.start());
    for (let i = 0; i < 10; i++) await submit(`quick-${i}`, { payload: 0 });
    await submit('slow', { payload: 3000 });
    await cluster.run(1000);

    await submit('next', { payload: 0 });
    await cluster.run(5000);

    const states = task('next')?.history.map(({ state }) => state);
    expect(states).to.deep.equal(['pending', 'assigned', 'succeeded']);
    await cluster.outcome(running.drain());
  });

  it('reports no error if a node has taken back a task before its handler began', async () => {
    const running = worker().onTask('t', timed);
    await cluster.outcome(running.start());
    for (let i = 0; i < 10; i++) await submit(`quick-${i}`, { payload: 0 });
    await cluster.run(100);

    await cluster.outcome(client.tasks.submitAll([3000, 0].map((payload, i) => ({ id: `t${i}`, type: 't', payload }))));
    await cluster.run(50);
    const { state, fence = 0 } = task('t1') ?? {};
    cluster.apply({ op: 'ExpireLeases', leases: [{ task: taskId('t1'), fence }] });
    await cluster.run(5000);

    expect(state).to.equal('assigned');
    expect(task('t1')?.state).to.equal('succeeded');
    expect(errors).to.deep.equal([]);
    await cluster.outcome(running.drain());
  });

  it('ends a task that was cancelled while it waited for a handler, however long the lease is', async () => {
    const running = worker().onTask('t', timed);
    await cluster.outcome(running.start());
    for (let i = 0; i < 10; i++) await submit(`quick-${i}`, { payload: 0 });
    await cluster.run(100);

    const tasks = [3000, 0].map((payload, i) => ({ id: `t${i}`, type: 't', payload, leaseMs: 3_600_000 }));
    await cluster.outcome(client.tasks.submitAll(tasks));
    await cluster.run(50);
    expect((await cluster.outcome(client.tasks.cancel('t1'))).state).to.equal('cancelling');
    await cluster.run(5000);

    expect(task('t1')?.state).to.equal('cancelled');
    expect(errors).to.deep.equal([]);
    await cluster.outcome(running.drain());
  });

  it('begins a last attempt in the log only when a handler is free', async () => {
    const running = worker().onTask('t', timed);
    await cluster.outcome(running.start());
    for (let i = 0; i < 10; i++) await submit(`quick-${i}`, { payload: 0 });
    await cluster.run(100);

    await cluster.outcome(client.tasks.submitAll([300, 300, 0].map((payload, i) => ({ id: `t${i}`, type: 't', payload, maxAttempts: 1 }))));
    await cluster.run(3000);

    // It came ahead twice, and waited behind a slow one each time.
    const states = task('t2')?.history.map(({ state }) => state);
    expect(states).to.deep.equal(['pending', 'assigned', 'pending', 'assigned', 'pending', 'assigned', 'running', 'succeeded']);
    await cluster.outcome(running.drain());
  });

  it('claims once while there is no work', async () => {
    const running = worker().onTask('t', work(10));
    await cluster.outcome(running.start());

    await cluster.run(60_000);

    expect(cluster.nodes.flatMap(({ asked }) => asked).filter((what) => what === 'claim')).to.have.length(1);
    await cluster.outcome(running.drain());
  });

  it('claims again soon after a quorum has returned, however long there was none', async () => {
    const running = worker().onTask('t', work(10));
    await cluster.outcome(running.start());
    for (const node of cluster.nodes) {
      node.refusal = 'no_quorum';
      node.crash();
      node.isDown = false;
    }
    await cluster.run(60_000);

    for (const node of cluster.nodes) node.refusal = undefined;
    await submit('a');
    await cluster.run(2100);

    expect(task('a')?.state).to.equal('succeeded');
    await cluster.outcome(running.drain());
  });

  it('reports a result after an outage of minutes, if the task still has its lease @slow', async () => {
    const running = worker().onTask('t', work(1000));
    await cluster.outcome(running.start());
    await submit('a', { leaseMs: 3_600_000 });
    await cluster.run(500);

    for (const node of cluster.nodes) node.refusal = 'no_quorum';
    await cluster.run(300_000);
    for (const node of cluster.nodes) node.refusal = undefined;
    await cluster.run(5000);

    expect(task('a')).to.include({ state: 'succeeded', attempt: 1 });
    await cluster.outcome(running.drain());
  });

  it('keeps a result for as long as the disks of the cluster have no space for it @slow', async () => {
    const apply = cluster.apply.bind(cluster);
    let isFull = true;
    cluster.apply = (command) => {
      const { op } = 'op' in command ? command : command.command;
      if (!isFull || op !== 'CompleteTask') return apply(command);
      return { ok: false, index: cluster.state.index, failure: failure('overloaded', 'the disk is full') };
    };
    const running = worker().onTask('t', () => Promise.resolve('done'));
    await cluster.outcome(running.start());
    await submit('a', { leaseMs: 5000 });

    await cluster.run(300_000);
    // Nodes restart with larger disks.
    for (const node of cluster.nodes) node.refusal = 'no_leader';
    await cluster.run(3000);
    for (const node of cluster.nodes) node.refusal = undefined;
    isFull = false;
    await cluster.run(5000);

    expect(errors).to.deep.equal([]);
    expect(task('a')).to.include({ state: 'succeeded', attempt: 1, result: '"done"' });
    await cluster.outcome(running.drain());
  });

  it('returns a task that began in the log, but not here before an outage outlasted its lease', async () => {
    const running = worker().onTask('t', work(10));
    await cluster.outcome(running.start());
    await submit('a', { maxAttempts: 1 });
    while (task('a')?.state !== 'running') await cluster.run(1);

    for (const node of cluster.nodes) node.crash();
    await cluster.run(20_000);
    for (const node of cluster.nodes) node.isDown = false;
    await cluster.run(20_000);

    expect(task('a')).to.include({ state: 'succeeded', attempt: 1 });
    expect(errors.map(String).filter((error) => error.includes('task a'))).to.deep.equal([]);
    await cluster.outcome(running.drain());
  });

  it('says once that no node answers, when the cluster must have given it up, and once that one does again', async () => {
    let heard = 0;
    const agent = { id: 'w', capabilities: [] };
    const running = createWorker({ client, agent, onError: (error) => errors.push(error), onHeard: () => heard++ });
    running.onTask('t', work(10));
    await cluster.outcome(running.start());
    for (const node of cluster.nodes) node.crash();

    await cluster.run(9000);
    const early = errors.length;
    await cluster.run(60_000);

    expect(early).to.equal(0);
    expect(errors.map(String)).to.have.length(1);
    expect(heard).to.equal(0);
    for (const node of cluster.nodes) node.isDown = false;
    await cluster.run(20_000);
    expect(heard).to.equal(1);
    await cluster.outcome(running.drain());
  });

  for (const ttlMs of [10_000, 300_000]) {
    it(`leaves a node that vanished while it waits for work, with a ttl of ${ttlMs / 1000} s`, async () => {
      const running = worker({ ttlMs }).onTask('t', work(10));
      await cluster.outcome(running.start());
      await cluster.run(1000);
      const sockets = () => cluster.nodes.flatMap((node) => node.sockets);
      expect(sockets()).to.have.length(1);

      for (const socket of sockets()) socket.isCut = true;
      await cluster.run(25_000);

      expect(sockets()).to.have.length(2);
      await cluster.outcome(running.drain());
    });
  }

  it('learns why one of several heartbeats failed', async () => {
    const told: unknown[] = [];
    const options = { client, onError: (error: unknown) => told.push(error) };
    const workers = ['x', 'y'].map((id) => createWorker({ ...options, agent: { id, capabilities: [] } }));
    await Promise.all(workers.map((each) => cluster.outcome(each.start())));
    cluster.apply({ op: 'DeregisterAgent', agent: agentId('x') });

    await cluster.run(10_000);

    expect(cluster.state.registry.get(agentId('x'))?.state, 'registered again').to.equal('up');
    expect(told).to.deep.equal([]);
    for (const each of workers) await cluster.outcome(each.drain());
  });

  it('registers again when the cluster has forgotten it', async () => {
    const running = worker().onTask('t', work(10));
    await cluster.outcome(running.start());
    const { generation } = running;
    cluster.apply({ op: 'DeregisterAgent', agent: w });

    await submit('a');
    await cluster.run(20_000);

    expect(running.generation).to.be.greaterThan(generation);
    expect(task('a')?.state).to.equal('succeeded');
    await cluster.outcome(running.drain());
  });

  it('stops its handlers when the cluster has given its tasks to others, however long the leases are', async () => {
    const running = worker().onTask('t', work(3_600_000));
    await cluster.outcome(running.start());
    await submit('a', { leaseMs: 3_600_000 });
    await cluster.run(500);
    const { generation } = running;

    cluster.apply({ op: 'AgentsDown', agents: [{ agent: w, generation }] });
    await cluster.run(10_000);

    expect(running.generation).to.be.greaterThan(generation);
    expect(task('a')).to.include({ state: 'running', attempt: 2 });
    await cluster.outcome(running.drain({ deadlineMs: 0 }));
  });

  it('leaves its name and tasks to a process that took them over while it drained', async () => {
    const old = worker().onTask('t', work(5000));
    const next = worker().onTask('t', work(20_000));
    await cluster.outcome(old.start());
    await submit('a');
    await cluster.run(500);

    await cluster.outcome(next.start());
    await cluster.run(500);
    const { generation } = next;
    await cluster.outcome(old.drain());
    await cluster.run(30_000);

    expect(cluster.state.registry.get(w)).to.include({ state: 'up', generation });
    expect(task('a')).to.include({ state: 'succeeded', attempt: 2 });
    await cluster.outcome(next.drain());
  });

  it('waits while another process has its name, and goes on after that', async () => {
    const first = worker().onTask('t', work(8000));
    const second = worker().onTask('t', work(8000));
    await cluster.outcome(first.start());
    await cluster.outcome(second.start());
    await cluster.run(1000);
    const { generation } = second;

    await submit('a');
    await cluster.run(20_000);
    const shared = { state: task('a')?.state, attempt: task('a')?.attempt, generation: cluster.state.registry.get(w)?.generation };
    const said = String(errors[0]);
    await cluster.outcome(second.drain());
    await submit('b');
    await cluster.run(30_000);

    expect(shared).to.deep.equal({ state: 'succeeded', attempt: 1, generation });
    expect(said).to.include('another process has registered the agent w, so this one waits until that is gone');
    expect(task('b')).to.include({ state: 'succeeded', attempt: 1 });
    await cluster.outcome(first.drain());
  });
});
