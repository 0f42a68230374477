import { expect } from 'chai';
import { type Simulation, simulate } from '../../../sim/testing/index.ts';
import { createWorker, type QuorateClient, type TaskUpdate } from '../../../src/client/index.ts';
import { errorOf, small } from './support.ts';

async function updatesOf({ tasks }: QuorateClient, id: string): Promise<readonly TaskUpdate[]> {
  const updates: TaskUpdate[] = [];
  for await (const update of tasks.follow(id)) updates.push(update);
  return updates;
}

const textOf = (updates: readonly TaskUpdate[]): string =>
  updates.map((update) => (update.kind === 'output' ? update.text : update.kind === 'gap' ? `<gap ${update.bytes}>` : '')).join('');

/** A planner that asks one child after the other. Each child asks a child of its own. */
function plan(worker: ReturnType<Simulation['worker']>, rounds: number): void {
  worker.onTask('plan', async (_, ctx) => {
    for (let round = 0; round < rounds; round++) {
      await ctx.step(`say ${round}`, () => ctx.output(`asks ${round}; `));
      await ctx.spawn(`child ${round}`, [{ type: 'part', payload: round }]);
      await ctx.join(`join ${round}`, `child ${round}`);
    }
  });
  worker.onTask('part', async ({ payload }, ctx) => {
    await ctx.spawn('leaf', [{ type: 'leaf', payload }]);
    await ctx.join('join', 'leaf');
  });
  worker.onTask('leaf', ({ payload }, ctx) => Promise.resolve(ctx.output(`answers ${JSON.stringify(payload)}; `)));
}

const dialogue = (rounds: number): string => Array.from({ length: rounds }, (_, round) => `asks ${round}; answers ${round}; `).join('');

describe('tasks.follow', () => {
  it('tells an early and a late follower the same about a whole family, and ends with the task', () =>
    simulate(small, async ({ client, worker }) => {
      plan(worker(), 2);
      await client.tasks.submit({ id: 'plan-1', type: 'plan' });

      const early = await updatesOf(client, 'plan-1');
      const late = await updatesOf(client, 'plan-1');

      expect(textOf(early)).to.equal(dialogue(2));
      expect(late).to.deep.equal(early);
      expect([...new Set(late.map(({ name }) => name))]).to.deep.equal([undefined, 'child 0', 'leaf', 'child 1']);
      expect(late.at(-1)).to.include({ task: 'plan-1', type: 'plan', kind: 'state', state: 'succeeded', last: true });
    }));

  it('has the output of runs whose changes the task no longer lists, also from the history @slow', () =>
    simulate(small, async ({ client, worker, run }) => {
      await client.queues.set('default', { keepMs: 0 });
      plan(worker(), 20);
      await client.tasks.submit({ id: 'plan-1', type: 'plan' });

      const early = await updatesOf(client, 'plan-1');
      await run('70 s');

      expect((await client.tasks.get('plan-1')).archived).to.equal(true);
      expect([textOf(early), textOf(await updatesOf(client, 'plan-1'))]).to.deep.equal([dialogue(20), dialogue(20)]);
    }));

  it('tells progress and output while the task runs, and a gap where its worker was lost', () =>
    simulate({ ...small, faults: ['at 3s for 1s kill worker-1'] }, async ({ client, worker, sleep }) => {
      worker().onTask('long', async (_, ctx) => {
        ctx.output(`attempt ${ctx.attempt}; `);
        ctx.progress(0.5, 'half');
        await sleep('5 s');
      });
      await client.tasks.submit({ id: 'long-1', type: 'long' });

      const updates = await updatesOf(client, 'long-1');

      expect(textOf(updates)).to.equal('attempt 1; <gap undefined>attempt 2; ');
      expect(updates.flatMap((update) => (update.kind === 'progress' ? update.note : []))).to.deep.equal(['half', 'half']);
    }));

  it('tells a gap for the output that has died with a node, although the handler writes no more @slow', () =>
    simulate({ ...small, faults: ['at 3s for 0.5s crash all'] }, async ({ client, worker, sleep, settle }) => {
      worker().onTask('long', async (_, ctx) => {
        ctx.output('first');
        await sleep('1 s');
        ctx.output('x'.repeat(1000));
        await sleep('4 s');
      });
      await client.tasks.submit({ id: 'long-1', type: 'long' });
      await settle();

      expect(textOf(await updatesOf(client, 'long-1'))).to.equal(`first<gap 744>${'x'.repeat(256)}`);
    }));

  it('tells more runs than it follows at once @slow', () =>
    simulate(small, async ({ client, worker, sleep }) => {
      const tasks = Array.from({ length: 150 }, () => ({ type: 'leaf' }));
      worker({ concurrency: 300 })
        .onTask('plan', async (_, ctx) => {
          await ctx.spawn('a', tasks);
          await ctx.spawn('b', tasks);
          await ctx.join('all', ['a', 'b']);
        })
        .onTask('leaf', async (_, ctx) => {
          ctx.output('x');
          await sleep('1 s');
        });
      await client.tasks.submit({ id: 'plan-1', type: 'plan' });

      expect(textOf(await updatesOf(client, 'plan-1'))).to.equal('x'.repeat(300));
    }));

  it('refuses a task that does not exist, and ends when its signal aborts', () =>
    simulate(small, async ({ client }) => {
      await client.tasks.submit({ id: 'idle', type: 'none' });
      const stop = new AbortController();
      const kinds: string[] = [];

      for await (const { kind } of client.tasks.follow('idle', { signal: stop.signal })) stop.abort(kinds.push(kind));

      expect(kinds).to.deep.equal(['state']);
      expect(await errorOf(updatesOf(client, 'missing'))).to.include({ code: 'unknown_task' });
    }));
});

describe('the events of a task', () => {
  it('all have its queue and its correlation', () =>
    simulate(small, async ({ client, worker, sleep }) => {
      worker().onTask('order', async (_, ctx) => {
        ctx.progress(0.5);
        await ctx.step('wait', () => sleep('3 s'));
      });
      const seen = new Set<string>();
      await client.tasks.submit({ type: 'order', correlation: 'mine' });

      for await (const event of client.events({ kinds: ['task', 'step'] })) {
        expect(event).to.include({ queue: 'default', correlation: 'mine' });
        seen.add('progress' in event ? 'progress' : event.kind);
        if (event.kind === 'task' && event.state === 'succeeded') break;
      }

      expect([...seen]).to.have.members(['task', 'progress', 'step']);
    }));
});

describe('worker.onMessage', () => {
  it('gets the messages in order, and one whose handler has thrown again before the next', () =>
    simulate(small, async ({ client, program, run }) => {
      const handled: string[] = [];
      const errors: unknown[] = [];
      program('reader', async (own) => {
        const reader = createWorker({ client: own, agent: { id: 'reader' }, onError: (error) => errors.push(error) });
        await reader
          .onMessage(({ text }) => {
            if (handled.push(text) === 2) throw new Error('busy');
          })
          .start();
      });
      await run('1 s');

      for (const text of ['a', 'b', 'c']) await client.messages.send({ to: { agent: 'reader' }, text });
      await run('1 s');

      expect([handled, errors.length]).to.deep.equal([['a', 'b', 'b', 'c'], 1]);
      expect((await client.messages.list('reader')).unread).to.equal(0);
    }));
});

describe('ctx.output outside a step', () => {
  it('is written once, although the handler is replayed after each wait and each failure', () =>
    simulate(small, async ({ client, worker }) => {
      worker().onTask('order', async (_, ctx) => {
        ctx.output('begins; ');
        await ctx.step('charge', () => ctx.output('charges; '));
        if (ctx.attempt === 1) throw new Error('once');
        ctx.output('naps; ');
        await ctx.sleep('nap', '1s');
        const naps = ['3s', '1s', '2s', '2000ms'].map((time) => ctx.sleep(time, time).then(() => ctx.output(`${time}; `)));
        await Promise.all(naps);
        ctx.output('ends');
      });
      await client.tasks.submit({ id: 'order-1', type: 'order' });

      expect(textOf(await updatesOf(client, 'order-1'))).to.equal('begins; charges; naps; 1s; 2s; 2000ms; 3s; ends');
    }));

  it('is not lost if the handler skips its saved steps by a checkpoint', () =>
    simulate(small, async ({ client, worker }) => {
      worker().onTask('order', async (_, ctx) => {
        for (let page = Number(ctx.saved ?? 0); page < 3; page++) {
          ctx.output(`page ${page}; `);
          await ctx.step(`page ${page}`, () => page);
          await ctx.save(page + 1);
          if (ctx.attempt === page + 1) throw new Error('once');
        }
        ctx.output('ends');
      });
      await client.tasks.submit({ id: 'order-1', type: 'order' });

      expect(textOf(await updatesOf(client, 'order-1'))).to.equal('page 0; page 1; page 2; ends');
    }));
});
