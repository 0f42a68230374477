import { randomUUID } from 'node:crypto';
import { expect } from 'chai';
import * as z from 'zod';
import { type SimulatedTest, type Simulation, simulate } from '../../../sim/testing/index.ts';
import { defineTask, type TaskHandler } from '../../../src/client/index.ts';
import { errorOf, failureOf, small } from './support.ts';

const dayMs = 86_400_000;

async function begin({ worker, client }: Simulation, handler: TaskHandler): Promise<void> {
  worker().onTask('order', handler);
  await client.tasks.submit({ id: 'order-1', type: 'order' });
}

async function resultOf({ settle, client }: Simulation): Promise<unknown> {
  await settle();
  const { result, state } = await client.tasks.get('order-1');
  expect(state).to.equal('succeeded');
  return result;
}

const chargedOnce =
  (keyOf: (key: string) => string): SimulatedTest =>
  async ({ client, worker, settle, sleep }) => {
    const charges = new Set();
    worker().onTask('order', (_, ctx) =>
      ctx.step('charge', async ({ key }) => {
        await sleep(20);
        charges.add(keyOf(key));
      }),
    );
    await client.tasks.submit({ type: 'order' });
    await settle();
    expect(charges.size).to.equal(1);
  };

describe('quorate/testing: a forgotten await', () => {
  it('kills the task as it does at a real worker', async () => {
    await simulate(small, async (simulation) => {
      await begin(simulation, async (_, ctx) => void ctx.ask('ok', 'Pay?'));
      await simulation.until(async () => (await simulation.client.tasks.get('order-1')).state === 'dead');

      expect((await simulation.client.tasks.get('order-1')).error).to.contain('without awaiting ctx.ask("ok")');
    });
  });
});

describe('quorate/testing with steps', () => {
  it('runs a race to one result, whatever fails @slow', () =>
    simulate({ seeds: 8 }, async (simulation) => {
      const { client, worker, sleep } = simulation;
      const race = ['claude', 'codex'];
      for (const tool of race) worker({ capabilities: [tool] }).onTask('order', () => sleep(500).then(() => `order-1.${tool}`));

      await client.tasks.submit({ id: 'order-1', type: 'order', race, maxAttempts: 20 });

      expect(await resultOf(simulation)).to.equal((await client.tasks.get('order-1')).winner);
    }));

  for (const [moment, course] of [
    ['before', 'top top begin effect next'],
    ['during', 'top begin top begin effect next'],
    ['after', 'top begin effect top begin effect next'],
    ['saved', 'top begin effect top next'],
  ])
    it(`kills a worker at the moment ${moment}`, () =>
      simulate({ ...small, faults: `${moment} step charge for 0.1s kill worker` }, async (simulation) => {
        const seen: string[] = [];
        await begin(simulation, async (_, { step }) => {
          seen.push('top');
          await step('charge', async () => {
            seen.push('begin');
            await simulation.sleep(20);
            seen.push('effect');
          });
          return [...seen, 'next'].join(' ');
        });
        expect(await resultOf(simulation)).to.equal(course);
      }));

  it('refuses a line whose step never comes', async () => {
    const error = await errorOf(simulate({ ...small, faults: 'after step chrage for 1s kill worker' }, chargedOnce(String)));

    expect(String(error)).to.include("'after step chrage for 1s kill worker' never happened");
  });

  it('shows that an order is charged once with its key, and twice without @slow', async () => {
    await simulate({ seeds: 6, pictures: false }, chargedOnce(String));

    const failure = await failureOf(
      { seed: undefined, faults: 'random' },
      chargedOnce(() => randomUUID()),
    );

    expect(failure).to.deep.include({ seed: 1, faults: ['after step charge for 0.1s kill worker'] });
  });

  it('kills at every step with one seed, and pauses at one with a later seed @slow', async () => {
    const faultsOf = async (seed: number): Promise<readonly string[]> => {
      const { faults } = await failureOf({ seed, faults: 'random' }, async (simulation) => {
        await begin(simulation, async (_, { step }) => {
          for (let at = 0; at < 8; at++) await step(`s${at}`, () => at);
        });
        expect(await resultOf(simulation)).to.equal('a failure, which lists the faults');
      });
      return faults.filter((line) => line.includes(' step '));
    };

    for (const [at, moment] of ['after', 'saved', 'before', 'during'].entries())
      expect(await faultsOf(at + 1)).to.deep.equal(Array.from({ length: 8 }, (_, step) => `${moment} step s${step} for 0.1s kill worker`));
    expect(await faultsOf(9)).to.deep.equal(['after step s1 for 15s pause worker']);
  });

  it('fails for an assertion within a step', async () => {
    const { message } = await failureOf({}, async (simulation) => {
      await begin(simulation, (_, { step }) => step('check', () => expect(1).to.equal(2)));
      await simulation.settle();
    });

    expect(message).to.include('a failed assertion in the handler of order-1');
  });

  it('settles a task that sleeps for longer than one node follows its clock', () =>
    simulate(small, async (simulation) => {
      const fromMs = Date.now();
      await begin(simulation, (_, ctx) => ctx.sleep('nap', '90d').then(() => Math.floor((Date.now() - fromMs) / dayMs)));
      expect(await resultOf(simulation)).to.equal(90);
      expect(simulation.now()).to.be.below(5000);
    }));

  it('lets an attempt time out during a skip @slow', () =>
    simulate(small, async ({ worker, client, skip }) => {
      worker().onTask('order', (_, { signal }) => new Promise((resolve) => signal.addEventListener('abort', () => resolve(null))));
      await client.tasks.submit({ id: 'order-1', type: 'order', maxAttempts: 1, attemptTimeoutMs: 3_600_000 });

      await skip('2 h');

      expect(await client.tasks.get('order-1')).to.include({ state: 'dead' });
    }));

  it('runs calls and a race, and skips the sleep that wins it', () =>
    simulate(small, async (simulation) => {
      simulation.worker().onTask('price', ({ payload }) => 2 * Number(payload));
      await begin(simulation, async (_, ctx) => {
        const prices = await Promise.all([1, 2].map((item) => ctx.call(`price ${item}`, 'price', item)));
        return await Promise.race([ctx.waitFor('paid'), ctx.sleep('patience', '1d').then(() => prices)]);
      });
      expect(await resultOf(simulation)).to.deep.equal([2, 4]);
    }));

  it('skips one wait after the other, and no further than it is told', () =>
    simulate(small, async (simulation) => {
      const { skip, client } = simulation;
      await begin(simulation, async (_, ctx) => {
        await ctx.sleep('nap', '1d');
        return (await ctx.waitFor('parcel', 'packed', { timeout: '3d' })) ?? 'late';
      });
      await skip('3 d');
      expect((await client.tasks.steps('order-1')).wait?.name).to.equal('parcel');
      await skip('1 d');
      expect(await client.tasks.get('order-1')).to.include({ result: 'late' });
    }));

  for (const [what, handler, advice] of [
    ['signal', (_, ctx) => ctx.waitFor('parcel', 'packed'), "waits for the signal packed; call client.tasks.signal('order-1', 'packed')"],
    ['person', (_, ctx) => ctx.ask('help', 'Where?'), "worker({ capabilities: ['person'] }).onTask('question'"],
  ] satisfies [string, TaskHandler, string][])
    it(`explains a task that waits for a ${what}`, async () => {
      const { message } = await failureOf({}, (simulation) => begin(simulation, handler).then(() => simulation.settle('1 s')));

      expect(message).to.include(advice).and.not.include('still works on');
    });

  it('runs a typed handler with every kind of step under drawn faults @slow', () =>
    simulate({ seeds: 5, pictures: false }, async (simulation) => {
      const { client, worker, skip } = simulation;
      const order = defineTask({ type: 'order', payload: z.object({ cents: z.int() }), result: z.string() });
      worker({ capabilities: ['person'] }).onTask('question', async () => 'yes');
      worker()
        .onTask('mail', async () => 'sent')
        .onTask(order, async ({ payload }, ctx) => {
          await ctx.save(await ctx.step('charge', () => payload.cents));
          await ctx.sleep('cool-off', '1h');
          const signal = await ctx.waitFor('parcel', 'packed', { timeout: '3d' });
          const answer = await ctx.ask('help', 'Send it?');
          await ctx.spawn('mails', [{ type: 'mail' }]);
          const [mail] = await ctx.join('sent', 'mails');
          return [ctx.saved, signal?.value, answer, mail?.result].map(String).join(' ');
        });
      await client.task(order).submit({ cents: 500 }, { id: 'order-1' });
      await skip('2 d');
      await client.tasks.signal('order-1', 'packed', 'X1');
      expect(await resultOf(simulation)).to.equal('500 X1 yes sent');
      expect((await client.tasks.steps('order-1')).items).to.have.length(7);
    }));
});
