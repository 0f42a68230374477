import { createHook } from 'node:async_hooks';
import { randomUUID } from 'node:crypto';
import { readFile } from 'node:fs/promises';
import timers from 'node:timers';
import { setTimeout as pause } from 'node:timers/promises';
import { expect } from 'chai';
import { type SimulatedTest, type SimulateOptions, type Simulation, simulate, type SimulationFailure } from '../../../sim/testing/index.ts';
import { settingsOf } from '../../../sim/testing/options.ts';
import { search } from '../../../sim/testing/simulate.ts';
import { hold } from '../../../sim/violation.ts';
import { createWorker, FatalTaskError, type TaskHandler } from '../../../src/client/index.ts';
import { errorOf, failureOf, small } from './support.ts';

/** A test that gives one task to a worker with this handler. */
const oneTask =
  (handlerOf: (simulation: Simulation) => TaskHandler): SimulatedTest =>
  async (simulation) => {
    simulation.worker({ ttlMs: 1000 }).onTask('job', handlerOf(simulation));
    await simulation.client.tasks.submit({ id: 'job-1', type: 'job', leaseMs: 1000, backoff: { baseMs: 10, factor: 1, maxMs: 10 } });
    await simulation.settle();
  };

const realSetTimeout = setTimeout;

describe('quorate/testing', () => {
  it('keeps the output and the files of a handler', async () => {
    const found: unknown[] = [];
    const work = oneTask(() => async (_task, context) => {
      context.output('done');
      await context.attach('a.txt', 'x'.repeat(300_000));
    });

    await simulate({ ...small, faults: 'none' }, async (simulation) => {
      await work(simulation);
      found.push((await simulation.client.tasks.output('job-1')).text, (await simulation.client.tasks.file('job-1', 'a.txt')).length);
    });

    expect(found).to.deep.equal(['done', 300_000]);
  });

  describe('faults of workers', () => {
    const stepsWith = async (fault: string): Promise<string> => {
      const steps: string[] = [];
      const test = oneTask(({ sleep, client }) => async (_task, { signal }) => {
        steps.push('begin');
        await sleep(200);
        steps.push(signal.aborted ? 'aborted' : 'effect');
        await client.kv.put('done', 'yes');
        steps.push('end');
      });
      await simulate({ ...small, faults: fault }, test);
      return steps.join(' ');
    };

    for (const [fault, steps] of [
      ['none', 'begin effect end'],
      ['during job for 0.1s kill worker', 'begin begin effect end'],
      ['during job-1 wait 2 for 0.1s crash worker', 'begin effect begin effect end'],
      ['after job-1 for 0.1s kill worker', 'begin effect end begin effect end'],
      ['after job-1 for 2s disconnect worker', 'begin effect end begin effect end'],
      // The handler goes on while its worker asks the cluster.
      ['during job-1 for 2s pause worker', 'begin effect end begin effect end'],
      ['at 100ms for 0.1s kill worker-1', 'begin begin effect end'],
      ['after job after 500 ms for 0.1 s kill worker', 'begin effect end'],
      ['during job after 199ms for 0.1s kill worker', 'begin begin effect end'],
      ['during job after 201ms for 0.1s kill worker', 'begin effect begin effect end'],
      ['during job after 1s for 0.1s kill worker', 'begin effect end begin effect end'],
    ] as const)
      it(`${fault}: ${steps}`, async () => expect(await stepsWith(fault)).to.equal(steps));

    it('aborts the signal of a paused handler once the cluster has said that its task is gone', async () => {
      const aborted: boolean[] = [];
      const test = oneTask(({ sleep }) => async (_task, { signal }) => {
        await sleep(200);
        await sleep(100);
        aborted.push(signal.aborted);
      });

      await simulate({ ...small, faults: 'during job-1 for 2s pause worker' }, test);

      expect(aborted).to.deep.equal([true, false]);
    });

    it('stops a killed handler that uses a part of the client which the test took', async () => {
      let ends = 0;
      const test = oneTask(({ client: { kv } }) => async () => {
        await kv.put('a', 'b');
        ends++;
      });

      await simulate({ ...small, faults: 'during job for 0.1s kill worker' }, test);

      expect(ends).to.equal(1);
    });

    it('begins no second handler in a process that the first one got killed', () =>
      simulate({ ...small, faults: 'during a for 0.1s kill worker' }, async ({ client, worker, sleep, settle }) => {
        const begun: string[] = [];
        await client.tasks.submitAll(['a', 'b'].map((id) => ({ id, type: 'job' })));

        worker({ concurrency: 2 }).onTask('job', ({ id }) => sleep(begun.push(id)));
        await settle('1 s');

        expect(begun).to.deep.equal(['a', 'a', 'b']);
      }));

    it('drains a worker after it has refused wrong options for that', () =>
      simulate(small, async ({ worker }) => {
        const one = worker();

        expect(await errorOf(one.drain({ deadlineMs: Number.NaN }))).to.include({ code: 'invalid_argument' });
        await one.drain();
      }));

    it('lets the calls of the test wait until the cluster can serve', () =>
      simulate({ ...small, nodes: 3, faults: 'for 1s shatter' }, async ({ client, run, now }) => {
        await run(600);

        await Promise.all([client.kv.put('a', 'b'), client.tasks.list().next()]);

        expect(now()).to.be.above(1000);
      }));

    it('crashes a node of a script also if no majority is left', () =>
      simulate({ ...small, faults: 'for 1s crash leader' }, async ({ client, run, now }) => {
        await run(10);

        await client.kv.put('a', 'b');

        expect(now()).to.be.above(1000);
      }));

    for (const kind of ['crash', 'pause'])
      it(`counts a ${kind} that makes another last longer`, async () => {
        const faults = [`for 0.1s ${kind} n1`, `at 0.05s for 0.2s ${kind} n1`];

        expect(await simulate({ ...small, seeds: 1, faults }, ({ run }) => run(100))).to.include({ faults: 2 });
      });

    it('refuses a fault of a process that is down, except in the replay of another test', async () => {
      const options = { ...small, faults: ['for 1s kill worker-1', 'at 0.5s for 1s pause worker-1'] };
      const test: SimulatedTest = ({ worker, run }) => {
        worker();
        return run('2 s');
      };

      expect(String(await errorOf(simulate(options, test)))).to.include("pause worker-1' never happened");
      expect(await search(settingsOf(options, { QUORATE_SEED: '2' }), test)).to.include({ faults: 1 });
    });

    it('lets a script with a seed have faults after the end of the test, if one has struck', async () => {
      const early = 'for 0.1s pause n1';
      const late = 'at 4s for 1s crash n1';

      expect(await simulate({ ...small, faults: [early, late] }, ({ run }) => run(200))).to.include({ faults: 1 });
      for (const options of [{ faults: [late] }, { faults: [early, late], seed: undefined, seeds: 1 }])
        expect(String(await errorOf(simulate({ ...small, ...options }, ({ run }) => run(200))))).to.include('never happened');
    });

    it('lets such a script name a call that the mended worker no longer needs, but no unknown task', async () => {
      const first = 'during job for 0.1s pause worker';
      const test = oneTask(
        ({ sleep }) =>
          () =>
            sleep(10),
      );

      await simulate({ ...small, faults: [first, 'after job call 2 for 1s kill worker'] }, test);

      expect(String(await errorOf(simulate({ ...small, faults: [first, 'after jbo for 1s kill worker'] }, test)))).to.include(
        'never happened',
      );
    });

    it('refuses in such a script a fault that has missed its call', async () => {
      const first = 'during job for 0.1s kill worker';
      const test = oneTask(
        ({ sleep }) =>
          () =>
            sleep(10),
      );
      const late: SimulatedTest = async (simulation) => {
        await test(simulation);
        simulation.fault('after job for 1s kill worker');
      };

      const errors = [
        await errorOf(simulate({ ...small, faults: [first, 'after job for 1s kill worker'] }, test)),
        await errorOf(simulate({ ...small, faults: first }, late)),
      ];

      for (const error of errors) expect(String(error)).to.include("'after job for 1s kill worker' never happened");
    });

    it('prints the size of the cluster with the faults, if it is not the default', async () => {
      const { message } = await failureOf({ faults: 'for 0.1s pause n1' }, ({ run }) => run(10).then(() => expect.fail()));

      expect(message).to.include("{ seed: 1, faults: ['for 0.1s pause n1'], nodes: 1 }");
    });

    it('refuses a setting that comes too late to have an effect', async () => {
      const { message } = await failureOf({}, async ({ fault }) => fault('network delay 5..40ms'));

      expect(message).to.include("'network delay 5..40ms' holds for the whole test");
    });

    it('starts a killed program again, without its memory', async () => {
      const seen: number[] = [];

      await simulate(small, async ({ program, client, fault, settle }) => {
        program('counter', (own) => {
          let calls = 0;
          return createWorker({ client: own, agent: { id: 'counter', capabilities: [] } })
            .onTask('job', async () => seen.push(++calls))
            .start();
        });
        fault('after job call 2 for 0.1s kill worker');
        for (const id of ['a', 'b']) await client.tasks.submit({ id, type: 'job' }).then(() => settle());
      });

      expect(seen).to.deep.equal([1, 2, 1]);
    });
  });

  describe('handlers', () => {
    it('fail their attempt by throwing, as in production', () =>
      simulate(small, async (simulation) => {
        await oneTask(() => async (_task, { attempt }) => {
          throw attempt === 1 ? new Error('once more') : new FatalTaskError('no use');
        })(simulation);

        expect(await simulation.client.tasks.get('job-1')).to.include({ state: 'dead', attempt: 2, error: 'no use' });
      }));

    for (const [words, handler] of [
      ['a failed assertion in the handler of job-1', async () => expect(1).to.equal(2)],
      ['an unhandled rejection in the handler of job-1: lost', async () => void Promise.reject(new Error('lost'))],
      ['an uncaught exception in worker-1', async () => void setTimeout(() => JSON.parse('{'), 1)],
      ['an uncaught exception in the handler of job-1', async () => process.nextTick(() => JSON.parse('{'))],
      ['the handler of job-1 waits for a file', () => readFile(import.meta.filename)],
      ['the handler of job-1 waits for a real timer', () => new Promise((resolve) => realSetTimeout(resolve, 1))],
      ['the handler of job-1 has waited for something outside', () => crypto.subtle.digest('SHA-256', new Uint8Array(1)).then(() => 1)],
    ] as const)
      it(`fail the test with: ${words}`, async () => {
        const { message, blame } = await failureOf(
          {},
          oneTask(() => handler),
        );

        expect(message).to.include(`seed 1 fails: ${words}`);
        expect(blame).to.equal('test');
      });

    it('leave a real immediate after an uncaught exception, without which Node runs the other ticks only at its next event', async () => {
      const seen: string[] = [];
      const hook = createHook({ init: (_id, type) => void seen.push(type) }).enable();
      const handler = async (): Promise<void> =>
        process.nextTick(() => {
          seen.length = 0;
          process.nextTick(() => seen.push('next tick'));
          throw new Error('uncaught');
        });

      await failureOf(
        {},
        oneTask(() => handler),
      ).finally(() => hook.disable());

      expect(seen.slice(0, seen.indexOf('next tick'))).to.include('Immediate');
    });

    it('do real I/O in real(), while simulated time stands still', () =>
      simulate(small, async ({ real, now }) => {
        expect(await real(() => readFile(import.meta.filename, 'utf8'))).to.include('stands still');
        expect(await errorOf(real(() => readFile('/no/such/file')))).to.include({ code: 'ENOENT' });
        expect(now()).to.equal(2);
      }));
  });

  describe('time and chance', () => {
    it('are simulated in the globals', () =>
      simulate(small, async ({ now, run }) => {
        const dateMs = Date.now();
        const monotonicMs = performance.now();
        const signal = AbortSignal.timeout(700);
        let ticks = 0;
        const interval = setInterval(() => ++ticks === 3 && clearInterval(interval), 100);

        await new Promise((resolve) => setTimeout(resolve, 500));
        expect(await errorOf(pause(3_600_000, undefined, { signal }))).to.include({ name: 'AbortError' });
        await run('0.3 s');

        expect([now(), new Date().getTime() - dateMs, Math.round(performance.now() - monotonicMs), ticks]).to.deep.equal([
          1000, 1000, 1000, 3,
        ]);
      }));

    it('leave dates recognisable by their constructor', () =>
      simulate(small, () => expect([new Date().constructor === Date, Date()]).to.deep.equal([true, String(new Date())])));

    it('follow from the seed, also in tests that run at the same time', async () => {
      const valuesOf = async (seed: number): Promise<unknown[]> => {
        const values: unknown[] = [];
        await simulate(
          { ...small, seed },
          oneTask(() => async () => values.push(Math.random(), randomUUID(), crypto.randomUUID(), Date.now())),
        );
        return values;
      };

      const [first, other, again] = await Promise.all([1, 2, 1].map(valuesOf));

      expect(first).to.deep.equal(again).and.not.deep.equal(other);
    });

    it('stay real for other code, and no global stays changed', async () => {
      const owners = [globalThis, process, timers, Date, Date.prototype, Math, performance, console, crypto, AbortSignal];
      const look = () => [
        pause,
        randomUUID,
        ...owners.flatMap((owner) =>
          Object.values(Object.getOwnPropertyDescriptors(owner))
            .map(({ value }: PropertyDescriptor): unknown => value)
            .filter((value) => typeof value === 'function'),
        ),
      ];
      const before = look();
      const beganMs = Date.now();
      let inside = (): void => {};
      const outside = new Promise<void>((resolve) => (inside = resolve)).then(() => Date.now());

      await failureOf({}, () => {
        inside();
        throw new Error('fails');
      });

      expect(await outside).to.be.at.least(beganMs);
      expect(look()).to.have.ordered.members(before);
    });

    it('fail a test that forgets to await them, but not the loser of a race', async () => {
      expect((await failureOf({}, ({ run }) => void run('30 s'))).message).to.include('write await run(');
      await simulate(small, ({ run, settle }) => Promise.race([settle(), run('30 s')]));
    });

    it('end a test that waits without end', async () => {
      expect((await failureOf({ limit: '1 s' }, () => new Promise(() => {}))).message).to.include('has not ended after 1 s');
      const { message } = await failureOf({}, ({ client, settle }) => client.tasks.submit({ id: 'a', type: 'b' }).then(() => settle(100)));
      expect(message).to.include('the work did not end within 0.1 s').and.include('a is pending');
    });
  });

  describe('failures', () => {
    it('are shrunk to the faults that they need', async () => {
      const faults = ['at 0s for 0.1s slow n1 5ms', 'after job for 0.1s kill worker', 'at 0.05s clock n1 10ms'];

      const failure = await failureOf({ seed: undefined, faults }, async (simulation) => {
        let calls = 0;
        await oneTask(() => async () => calls++)(simulation);
        expect(calls).to.equal(1);
      });

      expect(failure.faults).to.deep.equal([faults[1]]);
      expect(failure.cause).to.include({ actual: 2 });
      expect(failure.message)
        .to.match(/returns from job-1\n.*worker-1 +is killed[^]*QUORATE_SEED=1 /)
        .and.not.include('not repeatable');
    });

    it('show the further lines of a message', async () => {
      const { message } = await failureOf({}, () => Promise.reject(new Error('not equal:\n+ 2\n- 1\n')));

      expect(message).to.include('seed 1 fails: not equal:\n+ 2\n- 1\n\n');
    });

    it('are called not repeatable if the test keeps state', async () => {
      let runs = 0;

      expect((await failureOf({ seed: undefined }, () => expect(++runs).to.equal(1))).message).to.include('not repeatable');
      runs = 0;
      expect((await failureOf({ seed: undefined }, () => expect(++runs > 1).to.equal(false))).message).to.include('not repeatable');
    });

    it('blame Quorate if one of its invariants breaks', async () => {
      const broken = { name: 'planted', onCommand: () => hold(false, 'planted', () => 'no command may be applied') };

      const failure = await errorOf(
        search(
          settingsOf(small, {}),
          ({ client }) => client.kv.put('a', 'b').catch(() => {}),
          () => [broken],
        ),
      );

      expect(failure).to.include({ blame: 'quorate' });
      expect((failure as SimulationFailure).message).to.include('seed 1 found a bug in Quorate, not in your code: planted');
    });
  });

  describe('options', () => {
    it('yield to the environment', () => {
      expect(settingsOf({ seed: 1, seeds: 2 }, { QUORATE_SEED: '17', QUORATE_SEEDS: '500' })).to.include({ seed: 17, seeds: 500 });
      expect(() => settingsOf({}, { QUORATE_SEED: 'x' })).to.throw("QUORATE_SEED is 'x'");
    });

    for (const [options, words] of [
      [{ node: 3 }, 'simulate has no option node'],
      [{ nodes: 0 }, 'from 1 to 15'],
      [{ limit: '3 weeks' }, 'is not a duration'],
      [{ faults: true }, "write 'random', 'none', or lines"],
      [{ faults: 'randum' }, "'randum' is not a fault"],
      [{ faults: 'after job kill worker' }, "write 'after TASK for 1s kill worker'"],
      [{ faults: 'at 1s for 1s crash n2' }, 'there is no n2'],
      [{ faults: 'at 1s for 1s corrupt n1' }, 'corrupt is not for tests of workers'],
      [{ faults: 'at 0s for 1s kill wroker' }, 'names no worker or program'],
      [{ faults: 'after jbo for 1s kill worker' }, 'never happened'],
      [{ faults: 'at 2s for 1s crash leader' }, "'at 2s for 1s crash leader' never happened"],
      [{ faults: 'at 2s for 1s kill worker-1' }, "'at 2s for 1s kill worker-1' never happened"],
      [{ faults: 'for 1s lose leader' }, "'at 0s for 1s lose leader' never happened"],
    ] as const)
      it(`are refused: ${words}`, async () => {
        expect(String(await errorOf(simulate({ ...small, ...options } as SimulateOptions, ({ run }) => run(1))))).to.include(words);
      });
  });
});
