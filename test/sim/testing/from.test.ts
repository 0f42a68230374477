import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect } from 'chai';
import { simulate, type Simulation } from '../../../sim/testing/index.ts';
import { FatalTaskError, type TaskContext } from '../../../src/client/index.ts';
import { optionsWith, pickOptions } from '../../../src/tasks/task-options.ts';
import { optionSamples } from '../../support/state/option-samples.ts';
import { errorOf, small } from './support.ts';

const plain = { id: 'order-1', type: 'order', state: 'dead', payload: 'Grüße', steps: [{ name: 'charge', kind: 'run', value: 7 }] };
const linesOf = (...tasks: readonly object[]): string => tasks.map((task) => `${JSON.stringify(task)}\r\n`).join('');

/** Takes a step of every kind, and returns all that it has got. */
async function prepare(ctx: TaskContext): Promise<unknown> {
  const got: unknown[] = [await ctx.step('charge', () => Math.random()), await ctx.sleep('nap', 10)];
  got.push(await ctx.waitFor('parcel', 'packed'), await ctx.waitFor('late', 'never', { timeout: 10 }));
  got.push(await ctx.spawn('offers', [{ type: 'mail', payload: 1, delayMs: 100 }, { type: 'mail', payload: 2 }, { type: 'unknown' }]));
  got.push(await ctx.spawn('mails', [{ type: 'mail', payload: 3, delayMs: 200 }, { type: 'mail' }, { type: 'unknown', deadlineMs: 10 }]));
  got.push(await ctx.join('sent', 'mails'), await ctx.join('best', 'offers', { first: true }));
  got.push(await ctx.spawn('none', []), await ctx.join('nothing', 'none'));
  got.push(await Promise.all([ctx.call('receipt', 'mail', 4), ctx.call('bounce', 'mail', null).catch(String)]));
  if (ctx.saved === undefined) await ctx.save(Math.random());
  return [...got, ctx.saved];
}

describe('quorate/testing from an exported task', () => {
  let folder = '';
  before(() => void (folder = mkdtempSync(join(tmpdir(), 'quorate-from-'))));
  after(() => rmSync(folder, { recursive: true }));

  function fileWith(content: string | Buffer): string {
    const path = join(folder, 'order-1.json');
    writeFileSync(path, content);
    return path;
  }

  it("gives today's handler all that was saved, and kills it at each further step @slow", async () => {
    let exported: string = '';
    let lastNight: unknown = undefined;
    await simulate({ ...small, seed: 77 }, async ({ client, worker, settle }) => {
      worker()
        .onTask('mail', async ({ payload }) => payload ?? Promise.reject(new FatalTaskError('no address')))
        .onTask('order', async (_, ctx) => {
          lastNight = await prepare(ctx);
          await ctx.step('ship', () => Promise.reject(new FatalTaskError('a bug')));
        });
      await client.tasks.submit({ id: 'order-1', type: 'order' });
      for (const name of ['packed', 'unread']) await client.tasks.signal('order-1', name, name);
      await settle();
      for await (const task of client.history.export()) exported += linesOf(task);
    });

    await simulate({ from: fileWith(exported), seed: 1, pictures: false }, async ({ client, worker, settle }) => {
      const runs: string[] = [];
      worker().onTask('order', async (_, ctx) => {
        expect(await prepare(ctx)).to.deep.equal(lastNight);
        for (const name of ['ship', 'bill']) await ctx.step(name, () => runs.push(name));
        return (await ctx.waitFor('unread'))?.value;
      });
      await settle();
      expect(runs).to.deep.equal(['ship', 'ship', 'bill', 'bill']);
      expect(await client.tasks.get('order-1')).to.include({ result: 'unread' });
    });
  });

  it('gives the handler what the real handler saw, with every option that a replay keeps @slow', async () => {
    const options = pickOptions(optionSamples, optionsWith('replay', true));
    const seen: object[] = [];
    let exported = '';
    const work = async ({ client, worker, settle }: Simulation): Promise<void> => {
      worker().onTask('order', async (task, { traceparent, tracestate, attemptTimeoutMs }) => {
        seen.push({
          task: { ...task, usage: undefined, createdIndex: undefined },
          context: { traceparent, tracestate, hasTimeout: attemptTimeoutMs !== undefined },
        });
        throw new FatalTaskError('a bug');
      });
      await settle();
      expect(await client.tasks.get('order-1')).to.deep.include(options);
      for await (const task of client.history.export()) exported += linesOf(task);
    };
    await simulate(small, async (simulation) => {
      await simulation.client.tasks.submit({ id: 'cart', type: 'cart' });
      await simulation.client.tasks.cancel('cart');
      await simulation.client.tasks.submit({ id: 'order-1', type: 'order', payload: { n: 1 }, ...options, afterFailure: 'run' });
      await work(simulation);
    });

    await simulate({ ...small, from: fileWith(exported) }, work);

    expect(seen).to.have.length(2);
    expect(seen[1]).to.deep.equal(seen[0]);
    expect(seen[1]).to.deep.nested.include({ 'task.prompt': 'Rate 1', 'context.hasTimeout': true });
  });

  it('gives a row the prompt that its batch keeps, also in a list, and refuses a row that lacks it @slow', async () => {
    let exported = '';
    let listed = '';
    await simulate(small, async ({ client, worker, settle }) => {
      worker().onTask('rate', () => Promise.reject(new FatalTaskError('a bug')));
      await client.batches.submit('b', { type: 'rate', prompt: 'Rate {{n}}' }, [{ n: 1 }]);
      await settle();
      exported = linesOf(...(await client.history.get('b-1')).ends);
      for await (const end of client.history.list({ batch: 'b', full: true })) listed += linesOf(end);
    });

    const bare = linesOf({ ...JSON.parse(listed), prompt: undefined });
    expect(JSON.parse(listed)).to.deep.equal(JSON.parse(exported));
    expect(String(await errorOf(simulate({ ...small, from: fileWith(bare) }, () => {}))))
      .to.include('lacks the prompt of b-1')
      .and.include('quorate history export b-1');

    await simulate({ ...small, from: fileWith(exported) }, async ({ client, worker }) => {
      worker().onTask('rate', async ({ prompt }) => prompt);
      expect((await client.tasks.result('b-1')).result).to.equal('Rate 1');
    });
  });

  it("saves all steps, although that takes longer than the task's attempt timeout @slow", () => {
    const steps = Array.from({ length: 200 }, (_, at) => ({ name: `s${at}`, kind: 'run', value: at }));
    const from = fileWith(linesOf({ ...plain, steps, attemptTimeoutMs: 100 }));
    return simulate({ ...small, from }, async ({ client }) => {
      const task = await client.tasks.get('order-1');

      expect(task).to.include({ state: 'pending', attemptTimeoutMs: 100 });
      expect(task.error).to.equal(undefined);
    });
  });

  it('has its queue, time and predecessors, and spawns unfinished children again', () => {
    const spawned = { steps: [{ name: 'mails', kind: 'spawn', value: ['m'] }], children: [{ id: 'm', spawn: 'mails' }] };
    const task = { ...plain, ...spawned, queue: 'shop', after: ['cart'], endedAt: '2031-05-06T07:00:00.000Z' };
    const from = fileWith(linesOf(task, { id: 'cart', type: 'cart', state: 'succeeded', result: 3 }));
    return simulate({ ...small, from }, async ({ client, worker }) => {
      worker()
        .onTask('mail', async () => 'sent')
        .onTask('order', async ({ queue, after: [cart] }, ctx) => {
          await ctx.spawn('mails', [{ type: 'mail' }]);
          return [queue, new Date().getUTCFullYear(), cart?.result, (await ctx.join('sent', 'mails'))[0]?.result];
        });
      expect((await client.tasks.result('order-1')).result).to.deep.equal(['shop', 2031, 3, 'sent']);
    });
  });

  for (const [form, content] of Object.entries({
    'indented JSON with a byte-order mark': `\uFEFF${JSON.stringify(plain, undefined, 2)}`,
    'a list': JSON.stringify([plain]),
    'two ends in UTF-16': Buffer.from(`\uFEFF${linesOf({ ...plain, steps: [] }, plain)}`, 'utf16le'),
  }))
    it(`reads ${form}`, () =>
      simulate({ ...small, from: fileWith(content) }, async ({ client, worker }) => {
        worker().onTask('order', async ({ payload }, ctx) => [payload, await ctx.step('charge', () => 0)]);
        expect((await client.tasks.result('order-1')).result).to.deep.equal(['Grüße', 7]);
      }));

  for (const [content, words] of [
    [undefined, "can't be read"],
    ['', 'has no task'],
    [`${linesOf(plain)}{"id":`, 'is not JSON in line 2'],
    [linesOf({ ...plain, steps: [{ name: 'a', kind: 'walk' }] }), 'is no exported task: steps.0.kind'],
    [linesOf(plain, { ...plain, id: 'order-2' }), 'has 2 tasks'],
    [linesOf({ ...plain, after: ['cart'] }), 'lacks predecessors'],
    [linesOf({ ...plain, steps: undefined, requires: ['quorate.steps'] }), 'lacks the steps'],
    [linesOf({ ...plain, requires: ['quorate.prompts'] }), 'lacks the prompt'],
    [linesOf({ ...plain, requires: ['quorate.prompts', 'quorate.fields'], prompt: 'Rate it' }), 'lacks the answerSchema'],
    [linesOf({ ...plain, steps: [{ name: 'a', kind: 'join', value: 1 }] }), 'has no ends of its children'],
    [linesOf({ ...plain, steps: [{ name: '', kind: 'run', value: 1 }] }), 'has what a cluster refuses'],
  ])
    it(`refuses a file that ${words}`, async () => {
      const from = content === undefined ? join(folder, 'absent.json') : fileWith(content);

      const error = await errorOf(simulate({ ...small, from }, () => {}));

      expect(String(error)).to.include(`${from} ${words}`).and.include('quorate history export');
    });
});
