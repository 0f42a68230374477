import { expect } from 'chai';
import * as z from 'zod';
import type { QuorateClient } from '../../../src/client/client.ts';
import { defineTask } from '../../../src/client/task-definition.ts';
import { FatalTaskError, type TaskContext, TaskFailedError } from '../../../src/client/worker/handler.ts';
import { createWorker } from '../../../src/client/worker/worker.ts';
import { failure, QuorateError } from '../../../src/core/errors.ts';
import { taskId } from '../../../src/core/ids.ts';
import { logbookOf } from '../../../src/tasks/task.ts';
import { MemoryCluster } from '../../support/api/memory-cluster.ts';

const double = defineTask({ type: 'double', requires: ['sums'], payload: z.object({ n: z.int() }), result: z.int() });

describe('client: calls and combined waits', () => {
  let cluster: MemoryCluster;
  let client: QuorateClient;
  let runs: number;
  let isBroken: boolean;

  afterEach(() => client.close());

  const task = (id = 'p') => cluster.state.tasks.get(taskId(id));
  const result = () => JSON.parse(task()?.result ?? JSON.stringify(`${task()?.state}: ${task()?.error}`));
  const children = () => [...cluster.state.tasks].filter(({ extras }) => extras?.parent !== undefined);
  const delay = (ms: number) => new Promise<void>((resolve) => cluster.after(ms, resolve));
  const signal = (name: string, value?: unknown) => cluster.outcome(client.tasks.signal('p', name, value));

  async function pass(seconds: number) {
    for (let k = 0; k < 4 * seconds; k++) {
      await cluster.run(250);
      cluster.apply({ op: 'Tick' });
    }
  }

  /** A worker with one slot runs the task `p` and its children for three seconds. */
  async function run(handler: (ctx: TaskContext) => Promise<unknown>, concurrency = 1) {
    cluster = new MemoryCluster(3);
    client = cluster.client();
    runs = 0;
    isBroken = true;
    const worker = createWorker({ client, agent: { id: 'w', capabilities: ['sums'], concurrency } });
    worker.onTask('t', async (_, ctx) => {
      runs++;
      return await handler(ctx);
    });
    worker.onTask(double, ({ payload }) => 2 * payload.n);
    worker.onTask('long', ({ payload }) => 'x'.repeat(Number(payload)));
    worker.onTask('flaky', () => (isBroken ? Promise.reject(new FatalTaskError('boom')) : 'mended'));
    await cluster.outcome(worker.start());
    await cluster.outcome(client.tasks.submit({ id: 'p', type: 't' }));
    await pass(3);
  }

  it('return typed results, and give each child its defaults and the name of its call', async () => {
    await run(async (ctx) => {
      const one: number = await ctx.call('one', double, { n: 1 }, { priority: 3, requires: undefined });
      await ctx.spawn('more', [
        { type: double, payload: { n: 2 } },
        { type: 'long', payload: 1 },
      ]);
      return [one, (await ctx.join('all', 'more')).map((child) => child.result), await ctx.call('named', 'long', 2)];
    });

    expect(result()).to.deep.equal([2, [4, 'x'], 'xx']);
    expect(children().map(({ extras, requires, priority }) => [extras?.parent?.call, requires, priority])).to.deep.equal([
      ['one', ['sums'], 3],
      [undefined, ['sums'], 0],
      [undefined, [], 0],
      ['named', [], 0],
    ]);
  });

  it('may be a thousand in one Promise.all, which share commands and runs', async () => {
    const numbers = Array.from({ length: 1000 }, (_, n) => n);

    await run((ctx) => Promise.all(numbers.map((n) => ctx.call(`c${n}`, double, { n }))), 200);
    await pass(3);

    expect(result()).to.deep.equal(numbers.map((n) => 2 * n));
    expect(new Set(children().map(({ createdIndex }) => createdIndex)).size).to.equal(4);
    expect(runs).to.be.below(20);
  }).timeout(20_000);

  it('return results that exceed the room of the logbook', async () => {
    await run(async (ctx) => {
      const texts = await Promise.all(Array.from({ length: 12 }, (_, n) => ctx.call(`c${n}`, 'long', 250_000 + n)));
      return texts.map((text) => String(text).length - 250_000);
    }, 20);

    expect(result()).to.deep.equal([0, 1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11]);
  });

  it("throw the child's failure in each run", async () => {
    await run(async (ctx) => {
      const error = await ctx.call('c', 'flaky', null, { id: 'kid' }).catch((thrown: unknown) => thrown);
      await ctx.sleep('nap', 100);
      return error instanceof TaskFailedError && [error.task, error.state, error.message];
    });

    expect(result()).to.deep.equal(['kid', 'dead', 'boom']);
  });

  it('retry the same child when their parent is retried', async () => {
    await run((ctx) => Promise.all([ctx.call('c', 'flaky', null), ctx.call('d', double, { n: 1 })]));
    expect(result()).to.equal('dead: boom');

    isBroken = false;
    await cluster.outcome(client.tasks.retry('p'));
    await pass(2);

    expect([result(), children().length]).to.deep.equal([['mended', 2], 2]);
  });

  it('keep the winner of a race when the loser ends later', async () => {
    await run(async (ctx) => {
      const first = await Promise.race([ctx.waitFor('late'), ctx.sleep('nap', 100).then(() => 'nap')]);
      await ctx.waitFor('end');
      return first;
    });
    await signal('late');
    await pass(1);
    await signal('end');
    await pass(1);

    expect(result()).to.equal('nap');
  });

  it('keep the winner of a race whose result takes long to check', async () => {
    const slow = defineTask({ ...double, result: z.int().refine(() => delay(1000).then(() => true)) });

    await run((ctx) => Promise.race([ctx.call('c', slow, { n: 1 }), ctx.step('s', () => delay(500))]), 2);

    expect(result()).to.equal(2);
  });

  it('reach a handler whose step still runs', async () => {
    await run((ctx) => Promise.race([ctx.step('endless', () => delay(60_000)), ctx.waitFor('stop')]));
    await signal('stop', 7);
    await pass(1);

    expect([result(), runs]).to.deep.equal([{ name: 'stop', value: 7 }, 1]);
  });

  it('reject when the task is cancelled during a step', async () => {
    let hasUnwound = false;
    await run((ctx) => Promise.all([ctx.step('endless', () => delay(60_000)), ctx.waitFor('go')]).finally(() => (hasUnwound = true)));

    await cluster.outcome(client.tasks.cancel('p'));
    await pass(4);

    expect([task()?.state, hasUnwound]).to.deep.equal(['cancelled', true]);
  });

  it('let a handler finish work of its own beside the loser of a race', async () => {
    await run(async (ctx) => {
      await Promise.race([ctx.call('c', double, { n: 1 }), ctx.waitFor('never')]);
      await delay(300);
      await delay(300);
      return 'done';
    });

    expect(result()).to.equal('done');
  });

  it('free the slot once the own work of a branch is done, and when the handler awaits earlier calls', async () => {
    await run(async (ctx) => {
      const calls = [1, 2].map((n) => ctx.call(`c${n}`, double, { n }, { delayMs: 200 * n }));
      await ctx.step('between', () => 1);
      await Promise.all(calls);
      return await Promise.all([3, 4].map((n) => ctx.call(`c${n}`, double, { n }, { delayMs: 100 * n * n }).finally(() => delay(50))));
    });
    await pass(2);

    expect(result()).to.deep.equal([6, 8]);
  });

  it('begin one wait after the steps if the cluster is not upgraded yet', async () => {
    await run(async (ctx) => {
      const { save } = client.steps;
      client.steps.save = (...write) =>
        write[1].op === 'OpenWaits' ? Promise.reject(new QuorateError(failure('upgrade_unfinished', 'too new'))) : save(...write);
      return await Promise.all([ctx.step('a', () => delay(100)), ctx.sleep('nap', 100)]);
    });

    expect(result()).to.deep.equal([null, null]);
  });

  for (const [error, handler] of [
    // @ts-expect-error The payload is misspelt.
    ["step c can't be saved: payload.n:", (ctx) => ctx.call('c', double, { m: 1 })],
    // @ts-expect-error The payload has another type.
    ["step c can't be saved: payload.n:", (ctx) => ctx.spawn('c', [{ type: double, payload: { n: 'one' } }])],
    ['step c occurs twice in one run', (ctx) => Promise.all([ctx.call('c', 'long', 1), ctx.call('c', 'long', 1)])],
    // @ts-expect-error The option is misspelt.
    ['unknown option require of ctx.call', (ctx) => ctx.call('c', 'long', 1, { require: [] })],
    ['step c1000 exceeds the limit of 1000', (ctx) => Promise.all(Array.from({ length: 1001 }, (_, n) => ctx.call(`c${n}`, 'long', 1)))],
    ['without awaiting ctx.call("c")', async (ctx) => void ctx.call('c', 'long', 1)],
  ] satisfies [string, (ctx: TaskContext) => Promise<unknown>][])
    it(`kill the task with "${error}", and make no child`, async () => {
      await run(handler);

      expect(result())
        .to.match(/^dead: /)
        .and.include(error);
      expect([children(), logbookOf({ extras: task()?.extras }).waits]).to.deep.equal([[], []]);
    });

  it('throw for a result that the definition refuses', async () => {
    await run((ctx) => ctx.call('c', defineTask({ type: 'long', result: z.int() }), 1));

    expect(result()).to.include('dead: step c has a wrong result: result:');
  });

  it('are the same outside a handler, with run', async () => {
    await run(() => Promise.resolve());

    const doubled: number = await cluster.outcome(client.task(double).run({ n: 4 }));
    const failed = await cluster.outcome(
      client
        .task(defineTask({ type: 'flaky' }))
        .run(null, { id: 'kid' })
        .catch((thrown: unknown) => thrown),
    );

    expect(doubled).to.equal(8);
    expect(failed).to.be.instanceOf(TaskFailedError).and.include({ task: 'kid', state: 'dead', message: 'boom' });
  });
});
