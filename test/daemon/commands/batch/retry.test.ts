import { expect } from 'chai';
import { createClient, createWorker, FatalTaskError, type QuorateClient, type Worker } from '../../../../src/client/index.ts';
import { type LocalNode, localNode } from '../../../support/api/local-node.ts';
import { until } from '../../../support/polling.ts';
import { runWith } from '../../../support/processes/run.ts';

describe('the retry of a batch whose rows have steps @slow', () => {
  let local: LocalNode;
  let client: QuorateClient;
  let worker: Worker;
  let isMended: boolean;
  /** The idempotency key of each run of a step. */
  let keys: string[];
  /** Whether the row `running` has saved its step. Its state is `running` before that. */
  let isHeld: boolean;
  let released: Promise<void>;
  let release: () => void;

  beforeEach(() => {
    isMended = false;
    isHeld = false;
    keys = [];
    released = new Promise((resolve) => (release = resolve));
  });
  before(async () => {
    local = await localNode();
    client = createClient({ endpoints: [local.base] });
    worker = createWorker({ client, agent: { id: 'clerk', capabilities: [], concurrency: 20 } });
    worker.onTask('child', async (task) => {
      await released;
      task.usage({ usd: 2 });
      return 'grown';
    });
    worker.onTask('order', async ({ payload }, ctx) => {
      if (payload === 'early' && !isMended) throw new FatalTaskError('too early');
      const base = await ctx.step('base', ({ key, spend }) => {
        keys.push(key);
        spend({ usd: 1 });
        return isMended ? 'new' : 'old';
      });
      if (ctx.saved === undefined) await ctx.save(base);
      if (payload === 'sleeping' && base === 'old') await ctx.sleep('nap', '1h');
      if (payload === 'running') {
        isHeld = true;
        await released;
      }
      if (payload === 'parent') await ctx.spawn('kids', [{ type: 'child', payload: 0 }]);
      if (payload === 'large') for (const part of 'abcde') await ctx.step(part, () => part.repeat(250_000));
      await ctx.step('pay', ({ key }) => {
        keys.push(key);
        if (!isMended) throw new FatalTaskError('declined');
      });
      return payload === 'parent' ? (await ctx.join('joined', 'kids'))[0]?.result : ctx.saved;
    });
    await worker.start();
    await client.queues.set('kept', {});
    await client.queues.set('archived', { dead: { keep: 0 } });
  });
  after(async () => {
    await worker.drain();
    client.close();
    await local.stop();
  });

  const quorate = (line: string, stdin = '') =>
    runWith({ env: { QUORATE_ENDPOINTS: local.base }, readStdin: async () => stdin }, ...line.split(' '));

  async function outcomesOf(id: string): Promise<readonly string[]> {
    const outcomes: string[] = [];
    await client.batches.wait(id);
    for await (const { result, usage } of client.batches.results(id)) outcomes.push(`${String(result)} for ${usage?.['usd']}`);
    return outcomes;
  }

  for (const queue of ['kept', 'archived']) {
    it(`repeats only the failed step, with its key and within its budget, if the rows are ${queue}`, async () => {
      await quorate(`task submit order --from - --id ${queue} --queue ${queue} --budget usd=5 --wait`, 'plain');
      await quorate(`task retry --batch ${queue}`);
      await client.batches.wait(queue);

      isMended = true;
      await quorate(`task retry --batch ${queue}`);

      expect(await outcomesOf(queue)).to.deep.equal(['old for 1']);
      expect([keys.length, new Set(keys).size]).to.deep.equal([4, 2]);
      expect((await quorate(`task get ${queue}-1`)).out).to.contain('spent with its children: usd=1');
    });

    it(`has the failed and the waiting rows forget a step and their checkpoint, if the failed rows are ${queue}`, async () => {
      const id = `from-${queue}`;
      await quorate(`task submit order --from - --id ${id} --queue ${queue}`, 'plain\nearly\nsleeping\nrunning');
      await until('a row of each kind', async () => {
        const { dead, waiting, running } = (await client.batches.get(id)).counts;
        return (dead === 2 && waiting === 1 && running === 1 && isHeld) || undefined;
      });

      isMended = true;
      const { out } = await quorate(`task retry --batch ${id} --from base`);
      release();

      expect(out).to.equal('requeued 2 failed tasks; 1 of them and 1 waiting task forgot the step base; 1 running task kept it\n');
      expect(await outcomesOf(id)).to.deep.equal(['new for 2', 'new for 1', 'new for 2', 'old for 1']);
      expect(new Set(keys).size).to.equal(keys.length);
    });
  }

  for (const when of ['before', 'after'])
    it(`lets an archived row join a child that ends ${when} the retry`, async () => {
      await quorate(`task submit order --from - --id ${when} --queue archived --wait`, 'parent');
      if (when === 'before') {
        release();
        await until("the child's end", () => local.node.service.state().tasks.live === 0 || undefined);
      }

      isMended = true;
      await quorate(`task retry --batch ${when}`);
      release();

      expect((await outcomesOf(when))[0]).to.contain('grown');
    });

  it('refuses only the archived row whose steps fit into no command', async () => {
    await quorate('task submit order --from - --id large --queue archived --wait', 'plain\nlarge\nplain');

    const { out, err } = await quorate('task retry --batch large');

    expect(out).to.equal('requeued 2 failed tasks\n');
    expect(err).to.contain('exceed 1 MiB; quorate task rerun large-2');
  });
});
