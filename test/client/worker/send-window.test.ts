import { expect } from 'chai';
import type { QuorateClient } from '../../../src/client/client.ts';
import { FatalTaskError, type TaskContext } from '../../../src/client/worker/handler.ts';
import { createWorker, type Worker } from '../../../src/client/worker/worker.ts';
import { SlowLink } from '../slow-uplink.ts';

describe('client: a worker whose handlers are quicker than its link @slow', () => {
  let link: SlowLink;
  let client: QuorateClient;
  /** Handlers that have begun. */
  let runs: number;

  beforeEach(() => {
    link = new SlowLink(Infinity);
    client = link.client();
    runs = 0;
  });

  afterEach(() => client.close());

  const wait = (ms: number): Promise<void> => new Promise((resolve) => link.after(ms, resolve));
  const submit = (length: number, type = 't') => link.outcome(client.tasks.submitAll(Array.from({ length }, () => ({ type }))));
  const succeeded = (): number => link.state.tasks.counts().succeeded;

  async function started(id: string, concurrency: number, end: (context: TaskContext) => unknown, type = 't'): Promise<Worker> {
    const worker = createWorker({ client, agent: { id, capabilities: [], concurrency }, onError: () => {} });
    worker.onTask(type, async (_, context) => (runs++, await end(context)));
    await link.outcome(worker.start());
    return worker;
  }

  const chatter = async (context: TaskContext): Promise<void> => {
    for (let i = 0; i < 6; i++) await wait(1000).then(() => context.output('x'.repeat(400)));
  };

  for (const [what, workers, concurrency, count, end] of [
    ['results of 900 bytes', 1, 4, 1000, () => 'x'.repeat(900)],
    ['results of 900 bytes from ten workers', 10, 4, 1000, () => 'x'.repeat(900)],
    ['failures with long texts', 1, 100, 200, () => Promise.reject(new FatalTaskError('x'.repeat(4000)))],
    ['short output of many tasks', 1, 250, 250, chatter],
  ] as const)
    it(`keeps the lease of a long task beside ${what}, at 25 KB a second`, async () => {
      let stops = 0;
      await submit(1, 'long');
      await submit(count);
      link.speed = 25;
      await started('long', 1, ({ signal }) => new Promise(() => signal.addEventListener('abort', () => stops++)), 'long');

      for (let i = 0; i < workers; i++) await started(`w${i}`, concurrency, end);
      await link.run(70_000);

      const { pending, assigned, running } = link.state.tasks.counts();
      expect({ stops, runs, left: pending + assigned + running }).to.deep.equal({ stops: 0, runs: count + 1, left: 1 });
      expect(link.longestMs, 'a third of the lease').to.be.below(3333);
    });

  for (const [speed, workers, concurrency, handlerMs, small] of [
    [125, 1, 4, 0, 100],
    [125, 1, 50, 20, 0],
    [125, 1, 50, 500, 0],
    [25, 10, 2, 0, 0],
  ] as const)
    it(`has all results confirmed when ${workers} × ${concurrency} handlers of ${handlerMs} ms drain at ${speed} KB a second`, async () => {
      await submit(300);
      link.speed = speed;
      const end = async (): Promise<string> => {
        if (handlerMs > 0) await wait(handlerMs);
        return runs <= small ? '' : 'x'.repeat(50_000);
      };
      const all: Worker[] = [];
      for (let i = 0; i < workers; i++) all.push(await started(`w${i}`, concurrency, end));
      // The first handlers begin before the size of a result is known.
      await link.run(1000 + (50_000 * workers * concurrency) / speed);
      await link.run(2000);

      await link.outcome(Promise.all(all.map((worker) => worker.drain())));

      expect(link.state.tasks.counts()).to.include({ succeeded: runs, pending: 300 - runs });
      expect(
        link.state.tasks.list({ state: 'pending', type: undefined, agent: undefined }, 0, 300).items.filter(({ attempt }) => attempt > 0),
      ).to.deep.equal([]);
    });

  it('lets the workers of one client take turns, and returns no task again and again', async () => {
    await submit(1, 'other');
    await submit(60);
    link.speed = 25;
    for (let i = 0; i < 10; i++) await started(`w${i}`, 1, () => 'x'.repeat(40_000));
    let otherMs = Infinity;

    await started('other', 1, () => (otherMs = link.now()), 'other');
    await link.run(120_000);

    expect([succeeded(), runs]).to.deep.equal([61, 61]);
    expect(otherMs, 'half of the time that the results take').to.be.below((60 * 40_000) / 25 / 2);
  });

  it('has over 1,000 small results in flight if the link is fast', async () => {
    link.travelMs = 50;
    await submit(3000);
    const { complete } = client.tasks;
    let inFlight = 0;
    let most = 0;
    client.tasks.complete = (...given) => ((most = Math.max(most, ++inFlight)), complete(...given).finally(() => inFlight--));
    const first = wait(2000);
    const second = wait(5000);

    await started('w', 1500, () => (runs <= 1500 ? first : second));
    await link.run(6000);

    expect(succeeded()).to.equal(3000);
    expect(most).to.be.above(1000);
  });

  it('fills its slots soon with long tasks after a large result, if the link is fast', async () => {
    await started('w', 100, () => (runs === 1 ? 'x'.repeat(250_000) : new Promise(() => {})));
    await submit(1);
    await link.run(1000);

    await submit(100);
    await link.run(500);

    expect(runs).to.equal(101);
  });

  it('begins a task with a longer lease amid a flood of results, once those before it have left', async () => {
    link.travelMs = 10;
    await submit(300);
    await link.outcome(client.tasks.submit({ id: 'long', type: 't', leaseMs: 60_000 }));
    await submit(900);
    const { complete } = client.tasks;
    let sent = 0;
    client.tasks.complete = (...given) => (sent++, complete(...given));
    let atBegin = { runs: Infinity, sent };
    const worker = createWorker({ client, agent: { id: 'w', capabilities: [], concurrency: 4 } });
    worker.onTask('t', async ({ id }) => {
      if (id === 'long') atBegin = { runs, sent };
      runs++;
      return 'x'.repeat(20_000);
    });

    await link.outcome(worker.start());
    await link.run(5000);

    expect(succeeded()).to.equal(1201);
    expect(atBegin.runs).to.be.below(400).and.equal(atBegin.sent);
  });

  it('sends the results of quick tasks before each of two tasks with a longer lease begins', async () => {
    let isTurnOver = true;
    const wereSent: boolean[] = [];
    const worker = createWorker({ client, agent: { id: 'w', capabilities: [], concurrency: 2 } });
    worker.onTask('long', async () => void wereSent.push(isTurnOver));
    worker.onTask('t', async () => {
      isTurnOver = false;
      link.defer(() => (isTurnOver = true));
    });
    await link.outcome(worker.start());
    await submit(20);
    await link.run(500);
    const quick = Array.from({ length: 4 }, () => ({ type: 't' }));
    const long = { type: 'long', leaseMs: 120_000 };

    await link.outcome(client.tasks.submitAll([...quick, long, long, ...quick]));
    await link.run(500);

    expect(wereSent).to.deep.equal([true, true]);
  });

  it('fills its slots soon with long tasks after a result has waited for an election, if the link is fast', async () => {
    await started('w', 100, () => wait(runs === 1 ? 500 : 120_000).then(() => 'x'.repeat(20_000)));
    await submit(1);
    await link.run(400);
    for (const node of link.nodes) node.refusal = 'no_leader';
    await link.run(1000);
    for (const node of link.nodes) node.refusal = undefined;
    await link.run(5000);

    await submit(100);
    await link.run(3000);

    expect(runs).to.equal(101);
  });
});
