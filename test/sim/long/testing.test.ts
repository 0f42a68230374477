import { expect } from 'chai';
import { simulate } from '../../../sim/testing/index.ts';
import { failureOf } from '../testing/support.ts';

describe('quorate/testing with drawn faults', () => {
  it('lets a correct worker pass, and answers every call of the test', async () => {
    const summary = await simulate({ seeds: 4 }, async ({ client, worker, sleep, settle, now }) => {
      const done = new Set<string>();
      worker({ concurrency: 2 }).onTask('job', async ({ id }, { signal }) => void done.add(await sleep(300, signal).then(() => id)));

      while (now() < 3000) {
        const { id } = await client.tasks.submit({ type: 'job' });
        await client.kv.put(`jobs/${id}`, (await client.tasks.get(id)).state);
        await sleep(400);
      }
      await settle();

      for await (const { id, state } of client.tasks.list()) expect([state, done.has(id)]).to.deep.equal(['succeeded', true]);
    });

    expect(summary.faults).to.be.at.least(4);
  });

  it('finds a worker that marks its work as done too early, and the shrunk faults replay it', async () => {
    const test: Parameters<typeof simulate>[1] = async ({ client, worker, sleep, settle }) => {
      const sent: string[] = [];
      worker().onTask('mail', async ({ id }) => {
        if ((await client.kv.get(id)) !== undefined) return;
        await client.kv.put(id, 'sent');
        await sleep(50);
        sent.push(id);
      });
      await client.tasks.submitAll(['a', 'b', 'c'].map((id) => ({ id, type: 'mail' })));
      await settle();
      expect(sent).to.have.length(3);
    };

    const { seed, faults, cause } = await failureOf({ seed: undefined, seeds: 50, faults: 'random' }, test);

    expect(faults).to.have.length(1);
    expect(String((await failureOf({ seed, faults }, test)).cause)).to.equal(String(cause));
  });

  for (const page of [1, 2, 3, 4])
    it(`finds a worker that saves its checkpoint beside the upload of page ${page}`, async () => {
      const { faults } = await failureOf({ seed: undefined, faults: 'random' }, async ({ client, worker, sleep, settle }) => {
        const uploaded = new Set<number>();
        worker().onTask('export', async () => {
          for (let at = Number((await client.kv.get('done'))?.value ?? 0) + 1; at <= 4; at++) {
            const save = () => client.kv.put('done', `${at}`);
            const upload = () => sleep(80).then(() => uploaded.add(at));
            await (at === page ? Promise.all([save(), upload()]) : upload().then(save));
          }
        });
        await client.tasks.submit({ id: 'a', type: 'export' });
        await settle();
        expect(uploaded).to.have.length(4);
      });

      expect(faults.join()).to.match(/^during a wait \d+ after \d+ms for \S+ (kill|crash) worker$/);
    });

  it('finds a worker that marks its work as done right after it', async () => {
    const { faults } = await failureOf({ seed: undefined, seeds: 8, faults: 'random' }, async ({ client, worker, settle }) => {
      let sent = 0;
      worker().onTask('mail', async ({ id }) => {
        if ((await client.kv.get(id)) !== undefined) return;
        sent++;
        await client.kv.put(id, 'sent');
      });
      await client.tasks.submit({ id: 'a', type: 'mail' });
      await settle();
      expect(sent).to.equal(1);
    });

    expect(faults).to.have.length(1);
  });

  it('finds a worker that answers before it has written', async () => {
    const { faults } = await failureOf({ seed: undefined, faults: 'random' }, async ({ client, worker, settle, run }) => {
      let isWritten = false;
      worker().onTask('meter', async () => void setTimeout(() => (isWritten = true), 200));
      await client.tasks.submit({ id: 'a', type: 'meter' });
      await settle();
      await run('30 s');
      expect(isWritten).to.equal(true);
    });

    expect(faults.join()).to.match(/^after a after \d+ms for \S+ (kill|crash) worker$/);
  });

  it('sweeps the last handler of a pipeline too', async () => {
    const { seed, faults } = await failureOf(
      { seed: undefined, seeds: 16, faults: 'random' },
      async ({ client, worker, sleep, settle }) => {
        let isMarked = false;
        let isSent = false;
        const mail = async (): Promise<void> => {
          if (isMarked) return;
          await sleep(20);
          isMarked = true;
          await sleep(20);
          isSent = true;
        };
        worker().onTask('*', ({ type }) => (type === 'mail' ? mail() : sleep(20)));
        for (const type of ['reserve', 'charge', 'mail']) await client.tasks.submit({ id: type, type }).then(() => settle());
        expect(isSent).to.equal(true);
      },
    );

    expect(faults.join(), `seed ${seed}`).to.match(/^during mail wait 2/);
  });

  it('leaves the later waves out of the script of a test that hangs', async () => {
    const { faults } = await failureOf({ seed: undefined, faults: 'random' }, async ({ program, until, run }) => {
      let starts = 0;
      program('once', () => starts++);
      await run('25 s');
      await until(() => starts === 1, '5 min');
    });

    expect(faults.filter((line) => !/^at [12]?\d(\.\d+)?s /.test(line))).to.deep.equal([]);
  });

  it('finds a worker that acts on what it read before a pause', async () => {
    const { faults } = await failureOf({ seed: undefined, nodes: 3, seeds: 4, faults: 'random' }, async ({ client, worker, settle }) => {
      const reserve = async (): Promise<void> => {
        if ((await client.kv.get('done')) !== undefined) return;
        const taken = Number((await client.kv.get('taken'))?.value ?? 0);
        await client.kv.txn([
          { key: 'taken', value: `${taken + 1}` },
          { key: 'done', value: '' },
        ]);
      };
      for (const id of ['ada', 'bob']) worker({ id }).onTask('reserve', reserve);
      await client.tasks.submit({ id: 'a', type: 'reserve' });
      await settle();
      expect(await client.kv.get('taken')).to.include({ value: '1' });
    });

    expect(faults.join()).to.match(/^during a wait 1 after 1ms for \S+ pause worker$/);
  });

  it('finds a worker that overwrites the result of its successor', async () => {
    const { faults } = await failureOf({ seed: undefined, faults: 'random' }, async ({ client, worker, sleep, settle }) => {
      let stored = 0;
      for (const id of ['ada', 'bob']) worker({ id }).onTask('job', (_task, { fence }) => sleep('2 s').then(() => (stored = fence)));
      await client.tasks.submit({ id: 'a', type: 'job' });
      await settle();
      expect(stored).to.equal((await client.tasks.get('a')).result);
    });

    expect(faults.join()).to.match(/ for 1\d\S*s pause \w+$/);
  });

  it('serves the calls of the client that use HTTP', () =>
    simulate({ seeds: 1, faults: 'none' }, async ({ client, worker, until }) => {
      const drained = worker({ id: 'ada' }).onTask('job', async (_task, context) => context.output('hello'));
      const watch = client.kv.watch('a/b');
      await watch.next();

      await client.queues.set('mail', { maxRunning: 1 });
      await client.tasks.submit({ id: 'a', type: 'job', queue: 'mail', approval: 'person' });
      await client.tasks.approve('a');
      await client.kv.put('a/b', 'c');

      expect((await watch.next()).value).to.include({ value: 'c' });
      expect(await client.tasks.result('a')).to.include({ state: 'succeeded', queue: 'mail' });
      expect(await client.tasks.output('a')).to.include({ text: 'hello' });
      expect((await client.status()).members).to.have.length(3);
      await drained.drain();
      await until(async () => (await client.agents.list().next()).done);
    }));
});
