import { expect } from 'chai';
import * as z from 'zod';
import type { QuorateClient } from '../../../src/client/client.ts';
import { defineTask } from '../../../src/client/task-definition.ts';
import { FatalTaskError, type TaskContext } from '../../../src/client/worker/handler.ts';
import { createWorker, type Worker } from '../../../src/client/worker/worker.ts';
import { taskId } from '../../../src/core/ids.ts';
import { logbookOf } from '../../../src/tasks/task.ts';
import { MemoryCluster } from '../memory-cluster.ts';

describe('client: the steps of a handler', () => {
  let cluster: MemoryCluster;
  let client: QuorateClient;
  let worker: Worker;
  let ran: unknown[];

  afterEach(() => client.close());

  const task = (id = 'p') => cluster.state.tasks.get(taskId(id));
  const names = () => logbookOf({ extras: task()?.extras }).steps.map(({ name }) => name);
  const delay = (ms: number) => new Promise<void>((resolve) => cluster.after(ms, resolve));

  async function pass(seconds: number) {
    for (let k = 0; k < seconds; k++) {
      await cluster.run(1000);
      cluster.apply({ op: 'Tick' });
    }
  }

  /** One worker with one slot runs the task `p` for five seconds. */
  async function run(handler: (ctx: TaskContext) => Promise<unknown>, fields = {}, version?: number) {
    cluster = new MemoryCluster(3, {}, version);
    client = cluster.client();
    ran = [];
    worker = createWorker({ client, agent: { id: 'w', capabilities: ['person'] }, onError: (error) => ran.push(error) });
    worker.onTask('t', (_, ctx) => handler(ctx));
    for (const type of ['echo', 'question']) worker.onTask(type, ({ payload }) => Promise.resolve(payload));
    await cluster.outcome(worker.start());
    await cluster.outcome(client.tasks.submit({ id: 'p', type: 't', ...fields }));
    await pass(5);
  }

  it('run once around sleeps, signals, children and a question, within one attempt', async () => {
    await run(
      async ({ step, sleep, waitFor, spawn, join, ask }) => {
        const date: string = await step('date', () => (ran.push('date'), new Date(0)));
        await sleep('nap', '1s');
        const late = await waitFor('late', 'never', { timeout: 500 });
        const go = await waitFor('go');
        await spawn('kids', [{ type: 'echo', payload: 7 }]);
        const [kid] = await join('all', 'kids');
        return [date.slice(0, 4), late === undefined, go, kid?.result, await ask('help', 'Why?')];
      },
      { maxAttempts: 1 },
    );
    await cluster.outcome(client.tasks.signal('p', 'go', { a: 1 }));
    await pass(2);

    expect([task()?.result, ran]).to.deep.equal(['["1970",true,{"name":"go","value":{"a":1}},7,"Why?"]', ['date']]);
  });

  it('clean up after the open steps and before a wait, while the task is still held', async () => {
    await run(async (ctx) => {
      ctx.onPause((why) => delay(100).then(() => ctx.save([why, names()])));
      await Promise.all([ctx.step('a', () => delay(500)), ctx.sleep('nap', 1)]);
      return ctx.saved;
    });

    expect(task()?.result).to.equal('["waits at step nap",["a"]]');
  });

  it('fail the attempt if the clean-up begins a step', async () => {
    await run((ctx) => {
      ctx.onPause(() => ctx.step('late', () => 1));
      return ctx.sleep('nap', 1);
    });

    expect(task()?.error).to.contain('step late is inside step onPause()');
  });

  it('end the attempt at an error that no handler can catch, and run again with the same key', async () => {
    await run((ctx) =>
      ctx.step('a', ({ key }) => (ran.push(key) === 1 ? Promise.reject(new Error('busy')) : 'done')).catch(() => 'caught'),
    );

    const key = `p/${task()?.createdIndex}/0/a`;
    expect([task()?.result, task()?.attempt, ran]).to.deep.equal(['"done"', 2, [key, key]]);
  });

  it('throw a fatal error again in each run', async () => {
    await run(async (ctx) => {
      await ctx
        .step('a', () => (ran.push('a'), Promise.reject(new FatalTaskError('declined'))))
        .catch((error: unknown) => ran.push(String(error)));
      await ctx.sleep('nap', 0);
    });

    expect(ran).to.deep.equal(['a', 'FatalTaskError: declined', 'FatalTaskError: declined']);
  });

  it('are saved before a parallel wait aborts the signal, also beyond a lease', async () => {
    await run(
      ({ signal, step, sleep }) => {
        signal.addEventListener('abort', () => ran.push(names()));
        return Promise.all([step('slow', () => delay(3000)).then(() => step('next', () => ran.push('next'))), sleep('nap', '1d')]);
      },
      { leaseMs: 1000 },
    );

    expect([task()?.state, ran]).to.deep.equal(['blocked', [['slow']]]);
  });

  it('come back in several pages, with the checkpoint', async () => {
    await run(async (ctx) => {
      ran.push(ctx.saved);
      for (const name of 'abc') await ctx.step(name, () => (ran.push(name), name.repeat(200_000)));
      await ctx.save({ turn: 1 });
      await ctx.sleep('nap', 0);
    });

    expect([task()?.state, ran]).to.deep.equal(['succeeded', [undefined, 'a', 'b', 'c', { turn: 1 }]]);
  });

  it('stop at the budget, and go on once it is raised', async () => {
    await run(
      async (ctx) => {
        for (const name of 'abcd') await ctx.step(name, ({ spend }) => (spend({ usd: 1 }), ran.push(name)));
      },
      { budget: { usd: 2 }, maxAttempts: 1 },
    );
    expect([task()?.state, ran.join('')]).to.deep.equal(['blocked', 'ab']);

    await cluster.outcome(client.tasks.setBudget('p', { usd: 4 }));
    await pass(1);

    expect([task()?.state, ran.join('')]).to.deep.equal(['succeeded', 'abcd']);
  });

  it('keep the value of a cancelled task, begin no other, and let the handler clean up', async () => {
    await run(async (ctx) => {
      await ctx.step('a', () => void cluster.apply({ op: 'CancelTask', task: taskId('p') }));
      await ctx.step('b', () => ran.push('b')).finally(() => ran.push('cleaned'));
    });

    expect([task()?.state, names(), ran]).to.deep.equal(['cancelled', ['a'], ['cleaned']]);
  });

  it('say how to ask again after a question without an answer', async () => {
    await run((ctx) => ctx.sleep('nap', '6s').then(() => ctx.ask('help', 'Why?')));
    worker.onTask('question', () => Promise.reject(new FatalTaskError('no idea')));
    await pass(4);

    expect(task()?.error).to.equal('step help got no answer: its question is dead; to ask again, retry the task with --from help');
  });

  it('do not run during an upgrade', async () => {
    await run((ctx) => ctx.step('a', () => ran.push('a')), { maxAttempts: 1 }, 5);

    expect(task()?.error).to.contain('upgrade finish');
    expect(ran).to.deep.equal([]);
  });

  const misuses: Record<string, (ctx: TaskContext) => Promise<unknown>> = {
    'step a occurs twice': (ctx) => ctx.step('a', () => 1).then(() => ctx.step('a', () => 1)),
    'the name of a step must match': (ctx) => ctx.step('a b', () => 1),
    'the waits a and b are open at once': (ctx) => Promise.race([ctx.sleep('a', 1), ctx.waitFor('b')]),
    'step b is inside step a': (ctx) => ctx.step('a', () => delay(1).then(() => ctx.sleep('b', 1))),
    "step a can't be saved: the value is 293 KiB": (ctx) => ctx.step('a', () => 'x'.repeat(300_000)),
    'its time is soon': (ctx) => ctx.sleep('a', 'soon'),
    'its time is 366d': (ctx) => ctx.sleep('a', '366d'),
    'no spawn has that name': (ctx) => ctx.join('a', 'kids'),
    'expected a name': (ctx) => ctx.waitFor('a', 'b c'),
    'there is no queue none': (ctx) => ctx.spawn('a', [{ type: 't', queue: 'none' }]),
    'saved as a sleep, and is now a run': (ctx) => (names().length === 0 ? ctx.sleep('a', 0) : ctx.step('a', () => 1)),
  };
  for (const [error, handler] of Object.entries(misuses))
    it(`kill the task with "${error}"`, async () => {
      await run(handler);

      expect([task()?.state, task()?.attempt, ran]).to.deep.equal(['dead', 1, []]);
      expect(task()?.error).to.contain(error);
    });

  it('may have typed payloads and results, whose flaws are named by their paths', async () => {
    const order = defineTask({
      type: 'order',
      payload: z.object({ items: z.array(z.string().transform(Number)) }),
      result: z.number().max(9),
    });
    await run(() => Promise.resolve());
    worker.onTask(
      order,
      ({
        payload: {
          items: [first = 0],
        },
      }) => Promise.resolve(first + 1),
    );

    const refusal = await client.task(order).submit(JSON.parse('{"items":[1]}')).catch(String);
    await cluster.outcome(client.task(order).submit({ items: ['1'] }, { id: 'good' }));
    await cluster.outcome(client.task(order).submit({ items: ['9'] }, { id: 'large' }));
    await cluster.outcome(client.tasks.submit({ id: 'untyped', type: 'order', payload: {} }));
    await pass(1);

    expect(refusal).to.contain('payload.items.0: ');
    expect([task('good')?.payload, task('good')?.result]).to.deep.equal(['{"items":["1"]}', '2']);
    expect(['large', 'untyped'].map((id) => `${task(id)?.state} ${task(id)?.error?.split(':')[0]}`)).to.deep.equal([
      'dead result',
      'dead payload.items',
    ]);
  });
});
