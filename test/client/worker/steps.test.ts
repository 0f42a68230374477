import { expect } from 'chai';
import * as z from 'zod';
import type { QuorateClient } from '../../../src/client/client.ts';
import { defineTask } from '../../../src/client/task-definition.ts';
import { FatalTaskError, type TaskContext } from '../../../src/client/worker/handler.ts';
import type { StepRun } from '../../../src/client/worker/step-context.ts';
import { createWorker, type Worker } from '../../../src/client/worker/worker.ts';
import { failure, QuorateError } from '../../../src/core/errors.ts';
import { taskId } from '../../../src/core/ids.ts';
import { logbookOf } from '../../../src/tasks/task.ts';
import { MemoryCluster } from '../../support/api/memory-cluster.ts';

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
  async function run(handler: (ctx: TaskContext) => Promise<unknown>, fields = {}) {
    cluster = new MemoryCluster(3);
    client = cluster.client();
    ran = [];
    worker = createWorker({ client, agent: { id: 'w', capabilities: ['person'] }, onError: (error) => ran.push(error) });
    // Unlike a function around it, a proxy keeps an async handler async.
    worker.onTask('t', new Proxy(handler, { apply: (_, __, [, ctx]) => handler(ctx) }) as never);
    for (const type of ['echo', 'question']) worker.onTask(type, ({ payload }) => Promise.resolve(payload));
    await cluster.outcome(worker.start());
    await cluster.outcome(client.tasks.submit({ id: 'p', type: 't', ...fields }));
    await pass(5);
  }

  /** Ends in a wait, because an ended task leaves its logbook to the history. */
  const many = (ctx: TaskContext, count: number) =>
    Promise.all(Array.from({ length: count }, async (_, n) => ran.push(await ctx.step(`s${n}`, () => `s${n}`)))).then(() =>
      ctx.waitFor('go'),
    );

  it('share a commit if they end together', async () => {
    await run((ctx) => many(ctx, 200));

    expect(ran).to.have.length(200).and.deep.equal(names());
    expect(new Set(logbookOf({ extras: task()?.extras }).steps.map(({ endedTs }) => endedTs)).size).to.equal(2);
  });

  for (const [trouble, order] of [
    ['is overtaken', ['s1', 's2', 's0']],
    ['is lost', ['s1', 's2', 's0']],
    ['loses its answer', ['s0', 's1', 's2']],
  ] as const)
    it(`settle in the order of the logbook if the first save of a group ${trouble}`, async () => {
      await run((ctx) => {
        const { save } = client.steps;
        client.steps.save = async (...write) => {
          client.steps.save = save;
          if (trouble === 'is overtaken') return await delay(10).then(() => save(...write));
          if (trouble === 'loses its answer') await save(...write);
          throw new QuorateError(failure('timeout', 'no answer'));
        };
        return many(ctx, 3);
      });

      expect([ran, names()]).to.deep.equal([order, order]);
    });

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

  it('fail the attempt at an error, whatever the handler catches, and run again with the same key', async () => {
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

    expect([task()?.state, ran]).to.deep.equal(['blocked', ['next', ['slow', 'next']]]);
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

  const decline = (name: string) => (): never => {
    ran.push(name);
    throw new FatalTaskError(name);
  };
  const busy = (): Promise<never> => Promise.reject(new Error('busy'));

  async function retry(from?: string) {
    await cluster.outcome(client.tasks.retry('p', { from }));
    await pass(2);
  }

  it('unwind after an error once the open steps are saved, and save nothing on the way', async () => {
    await run(
      async (ctx) => {
        try {
          await Promise.all([ctx.step('a', busy), ctx.step('b', () => delay(500)), ctx.sleep('nap', 1)]);
        } catch (error) {
          const late = await Promise.allSettled([ctx.step('c', () => ran.push('c')), ctx.save('skipped'), ctx.sleep('d', 1)]);
          await delay(500);
          ran.push(String(error), ctx.signal.aborted, names(), task()?.state, late.map(({ status }) => status).join());
        }
      },
      { maxAttempts: 1 },
    );

    expect(ran).to.deep.equal(['Error: busy', true, ['b'], 'running', 'rejected,rejected,rejected']);
    expect([task()?.error, task()?.extras?.logbook?.checkpoint]).to.deep.equal(['busy', undefined]);
  });

  const unwinding: Record<string, (ctx: TaskContext, note: () => void) => Promise<unknown>> = {
    'at the budget': (ctx, note) => ctx.step('a', ({ spend }) => spend({ usd: 1 })).then(() => ctx.step('b', busy).finally(note)),
    'if they lose a race, and outlast their task': (ctx, note) =>
      Promise.race([ctx.step('a', () => 1), ctx.step('b', () => delay(500)).finally(note)]),
    'if an open step awaits the failed one': (ctx, note) => {
      const first = ctx.step('a', busy);
      return ctx.step('b', () => first).finally(note);
    },
  };
  for (const [when, handler] of Object.entries(unwinding))
    it(`settle ${when}`, async () => {
      await run((ctx) => handler(ctx, () => ran.push('finally')), { budget: { usd: 1 }, maxAttempts: 1 });
      await pass(1);

      expect(ran).to.deep.equal(['finally']);
    });

  const stubborn: Record<string, (ctx: TaskContext) => Promise<unknown>> = {
    'ignores the rejection': (ctx) => new Promise((resolve) => void ctx.step('a', busy).then(resolve, () => {})),
    'gives up on a step that hangs': (ctx) => Promise.race([ctx.step('a', () => new Promise(() => {})), busy()]),
    'catches in an endless loop @slow': async (ctx) => {
      for (;;) await ctx.step('a', busy).catch(() => {});
    },
  };
  for (const [what, handler] of Object.entries(stubborn))
    it(`fail the attempt of a handler that ${what}`, async () => {
      await run(handler, { maxAttempts: 1 });
      await pass(6);

      expect([task()?.state, task()?.error]).to.deep.equal(['dead', 'busy']);
    });

  it('have attempts with pauses and a timeout, whose last error the handler catches in each run', async () => {
    const startsMs: number[] = [];
    const pay = ({ attempt, signal }: StepRun) => {
      startsMs.push(cluster.now());
      if (attempt > 1) throw Object.assign(new Error(`attempt ${attempt}`), { status: 503, request: { token: 'secret' } });
      return new Promise(() => signal.addEventListener('abort', () => ran.push(String(signal.reason))));
    };

    await run(
      async (ctx) => {
        await ctx
          .step('pay', pay, { attempts: 3, backoff: '200ms', timeout: 600 })
          .catch((error: Error) => ran.push(error.message + JSON.stringify(error)));
        await ctx.sleep('nap', 0);
      },
      { maxAttempts: 1 },
    );

    const caught = 'attempt 3{"name":"Error","status":503}';
    expect(ran).to.deep.equal(['TimeoutError: step pay timed out after 600 ms', caught, caught]);
    expect(startsMs.map((ms) => Math.floor(ms / 100))).to.deep.equal([0, 8, 12]);
  });

  it('begin no further attempt beyond the budget, and go on with the next one', async () => {
    await run((ctx) => ctx.step('a', ({ attempt, spend }) => (spend({ usd: 1 }), ran.push(attempt), busy()), { attempts: 3, backoff: 1 }), {
      budget: { usd: 2 },
    });
    ran.push(task()?.state);

    await cluster.outcome(client.tasks.setBudget('p', { usd: 9 }));
    await pass(1);
    await retry();

    expect(ran).to.deep.equal([1, 2, 'blocked', 3, 1, 2, 3]);
  });

  it('are saved beside a fatal error, and a retry runs all failed ones again', async () => {
    await run(({ step }) =>
      Promise.all([
        step('a', decline('a')),
        step('b', () => delay(50).then(decline('b'))),
        step('c', () => delay(6000).then(() => ran.push('c'))),
      ]),
    );
    await pass(2);

    await retry();

    expect(ran.join('')).to.equal('abcab');
  });

  it('run again after a retry if they failed beside a wait, or ahead of others in a line', async () => {
    await run(({ step, sleep }) => {
      const first = step('a', decline('a'));
      return Promise.all([first, first.catch(() => step('b', () => ran.push('b'))), sleep('nap', '1d')]);
    });

    await retry();

    expect([task()?.state, ran.join('')]).to.deep.equal(['dead', 'aa']);
  });

  it('keep a failure that the handler has answered with a step', async () => {
    await run(({ step }) => step('pay', decline('pay')).catch(() => step('unbook', decline('unbook'))));

    await retry();

    expect(ran).to.deep.equal(['pay', 'unbook', 'unbook']);
  });

  it('may have any line as their name, and still have a key that fits a header', async () => {
    await run(async (ctx) => [await ctx.step('Send → Zoë', ({ key }) => key.split('/')[3]), await ctx.waitFor('Say "yes"')]);
    await cluster.outcome(client.tasks.signal('p', 'Say "yes"'));
    await pass(1);

    expect(JSON.parse(task()?.result ?? '')).to.deep.equal(['Send%20%E2%86%92%20Zo%C3%AB', { name: 'Say "yes"', value: null }]);
  });

  it('save a clean-up task also if the cancel came during the step before', async () => {
    await run(async (ctx) => {
      const booking = await ctx.step('book', () => (cluster.apply({ op: 'CancelTask', task: taskId('p') }), 'B7'));
      await ctx.onCancel('unbook', { id: 'undo', type: 'echo', payload: booking });
      try {
        await ctx.sleep('nap', '1d');
      } finally {
        await ctx.onCancel('unbook', null);
      }
    });

    expect([task()?.state, task('undo')?.result]).to.deep.equal(['cancelled', '"B7"']);
  });

  const misuses: Record<string, (ctx: TaskContext) => Promise<unknown>> = {
    'step a occurs twice': (ctx) => ctx.step('a', () => 1).then(() => ctx.step('a', () => 1)),
    'the name of a step must be one line': (ctx) => ctx.step('a\nb', () => 1),
    'its attempts are 0': (ctx) => ctx.step('a', () => 1, { attempts: 0 }),
    'retries is not among its options': (ctx) => ctx.step('a', () => 1, JSON.parse('{"retries":3}')),
    'its backoff needs attempts': (ctx) => ctx.step('a', () => 1, { backoff: 1 }),
    'there is no clean-up task a': (ctx) => ctx.onCancel('a', null),
    'there is no queue gone': (ctx) => ctx.onCancel('a', { type: 't', queue: 'gone' }),
    'step b is inside step a': (ctx) => ctx.step('a', () => delay(1).then(() => ctx.sleep('b', 1))),
    "step a can't be saved: the value is 293 KiB": (ctx) => ctx.step('a', () => 'x'.repeat(300_000)),
    'its time is soon': (ctx) => ctx.sleep('a', 'soon'),
    'its time is 366d': (ctx) => ctx.sleep('a', '366d'),
    'no spawn has that name': (ctx) => ctx.join('a', 'kids'),
    'expected a name': (ctx) => ctx.waitFor('a', ''),
    'there is no queue none': (ctx) => ctx.spawn('a', [{ type: 't', queue: 'none' }]),
    'saved as a sleep, and is now a run': (ctx) => (names().length === 0 ? ctx.sleep('a', 0) : ctx.step('a', () => 1)),
  };
  for (const [error, handler] of Object.entries(misuses))
    it(`kill the task with "${error}"`, async () => {
      await run(handler);

      expect([task()?.state, task()?.attempt, ran]).to.deep.equal(['dead', 1, []]);
      expect(task()?.error).to.contain(error);
    });

  const slow = (ctx: TaskContext, name: string) => ctx.step(name, () => delay(500).then(() => ran.push(name)));
  const slips: Record<string, (ctx: TaskContext) => Promise<unknown>> = {
    'ask("ok")': async (ctx) => Boolean(ctx.ask('ok', 'Pay?')),
    'sleep("nap")': async (ctx) => void ctx.sleep('nap', '1d'),
    'waitFor("go")': async (ctx) => void ctx.waitFor('go').catch(() => {}),
    'spawn("kids")': async (ctx) => void ctx.spawn('kids', [{ type: 'echo' }]),
    'onCancel("undo")': async (ctx) => void ctx.onCancel('undo', { type: 'echo' }),
    'step("ended")': async (ctx) => (ctx.step('ended', () => 1), await delay(500)),
    'step("caught")': async (ctx) => (slow(ctx, 'caught').catch(() => {}), await delay(10)),
    'step("all")': async (ctx) => void Promise.all([slow(ctx, 'all'), delay(1)]),
    'step("each")': async (ctx) => (await ctx.step('list', () => ['each'])).forEach((name) => void (async () => await slow(ctx, name))()),
    'step("beside")': async (ctx) => (slow(ctx, 'beside'), await Promise.race([ctx.step('a', () => 1), slow(ctx, 'b')])),
  };
  for (const [call, handler] of Object.entries(slips))
    it(`kill the task if nothing awaits ${call}`, async () => {
      await run(handler);

      expect([task()?.state, task()?.attempt]).to.deep.equal(['dead', 1]);
      expect(task()?.error).to.contain(`without awaiting ctx.${call}`);
    });

  /** Runs the steps one after the other, as a limiter does. Its next step begins `ticks` microtasks after the last. */
  function inLine(ctx: TaskContext, ticks: number) {
    let line: Promise<unknown> = Promise.resolve();
    return ['a', 'b'].map((name) => {
      line = line.then(() => slow(ctx, name));
      const own = line;
      for (let tick = 0; tick < ticks; tick++) line = line.then((value) => value);
      return own;
    });
  }
  const honest: Record<string, (ctx: TaskContext) => Promise<unknown>> = {
    'is awaited later': async (ctx) => {
      const early = slow(ctx, 'a');
      const nap = ctx.sleep('nap', 1);
      return [await early, await nap];
    },
    'loses against a timer': async (ctx) => await Promise.race([slow(ctx, 'a'), delay(10)]),
    'loses against a value': async (ctx) => await Promise.race([slow(ctx, 'a'), Promise.resolve(1)]),
    'belongs to a loser that awaits it later': async (ctx) => {
      const both = async () => {
        const a = slow(ctx, 'a');
        const b = slow(ctx, 'b');
        return [await a, await b];
      };
      return await Promise.any([both(), ctx.step('quick', () => 1)]);
    },
    'is a checkpoint': async (ctx) => void ctx.save(1),
  };
  for (const ticks of [0, 1, 2, 3]) {
    honest[`is next in a line, ${ticks} ticks after the winner`] = async (ctx) => await Promise.any(inLine(ctx, ticks));
    honest[`is next in the line of a plain function, after ${ticks} ticks`] = (ctx) => Promise.any(inLine(ctx, ticks));
  }
  for (const [what, handler] of Object.entries(honest))
    it(`let the task succeed if a call ${what}`, async () => {
      await run(handler);

      expect([task()?.state, task()?.error]).to.deep.equal(['succeeded', undefined]);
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
