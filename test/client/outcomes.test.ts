import { expect } from 'chai';
import type { QuorateClient } from '../../src/client/client.ts';
import { FatalTaskError, type TaskHandler, WorkerUnavailableError } from '../../src/client/worker/handler.ts';
import { outcomeOfThrown } from '../../src/client/worker/outcome.ts';
import { realSurroundings } from '../../src/client/surroundings.ts';
import { createWorker } from '../../src/client/worker/worker.ts';
import { MemoryCluster } from '../support/api/memory-cluster.ts';

describe('client: the end of a handler', () => {
  let cluster: MemoryCluster;
  let client: QuorateClient;

  beforeEach(() => {
    cluster = new MemoryCluster();
    client = cluster.client();
  });
  afterEach(() => client.close());

  async function run(count: number, fields: object, handler: TaskHandler) {
    await cluster.outcome(client.tasks.submitAll(Array.from({ length: count }, () => ({ type: 't', ...fields }))));
    await cluster.outcome(
      createWorker({ client, agent: { id: 'w', capabilities: [] } })
        .onTask('t', handler)
        .start(),
    );
  }

  async function pass(seconds: number) {
    for (let second = 0; second < seconds; second++) {
      await cluster.run(1000);
      cluster.apply({ op: 'Tick' });
    }
  }

  it('at a usage limit costs no task an attempt, and no handler begins until the reset @slow', async () => {
    let calls = 0;
    await run(50, { maxAttempts: 1 }, async () => {
      if (++calls === 10) throw new WorkerUnavailableError('usage limit', { retryAfterMs: 20_000 });
    });

    await cluster.run(19_000);
    const resting = calls;
    await cluster.run(5000);

    expect([resting, cluster.state.tasks.counts().succeeded]).to.deep.equal([10, 50]);
  });

  it('at a usage limit frees no slot for the next task before the cluster knows of the limit', async () => {
    let calls = 0;
    await run(5, {}, async (_task, context) => {
      calls++;
      await new Promise<void>((resolve) => void cluster.after(500, resolve));
      // The report waits until this is sent.
      context.output('You have met your limit.');
      throw new WorkerUnavailableError('usage limit', { retryAfterMs: 20_000 });
    });

    await cluster.run(2000);

    expect(calls).to.equal(1);
  });

  it('is not called overdue while its step waits for a cluster that is down', async () => {
    const errors: unknown[] = [];
    const worker = createWorker({ client, agent: { id: 'w', capabilities: [] }, onError: (error) => void errors.push(error) });
    worker.onTask('t', (_task, context) =>
      context.step('charge', () => {
        for (const node of cluster.nodes) node.crash();
      }),
    );
    await cluster.outcome(client.tasks.submit({ type: 't', leaseMs: 60_000 }));
    await cluster.outcome(worker.start());

    await cluster.run(30_000);

    expect(errors).to.not.be.empty;
    expect(errors.join()).to.not.contain('still runs');
  });

  it('comes at the timeout of an attempt that hangs, and all eight tasks succeed', async () => {
    const reasons: string[] = [];
    let calls = 0;
    await run(
      8,
      { attemptTimeoutMs: 3000 },
      (_task, { signal }) =>
        new Promise((resolve) => {
          if (++calls !== 2) cluster.after(2000, () => resolve('done'));
          signal.addEventListener('abort', () => resolve(reasons.push(String(signal.reason))));
        }),
    );

    await pass(22);

    expect([reasons, cluster.state.tasks.counts().succeeded]).to.deep.equal([['Error: the attempt timed out'], 8]);
  });

  it('is not waited for if it ignores its timeout', async () => {
    let calls = 0;
    await run(3, { attemptTimeoutMs: 1000 }, async () => (++calls === 1 ? await new Promise(() => {}) : 'done'));

    await pass(10);

    expect(cluster.state.tasks.counts().succeeded).to.equal(3);
  });

  it('by the error of Promise.any is final if each of its errors is', () => {
    const outcomeOf = (...errors: Error[]) => outcomeOfThrown(new AggregateError(errors), realSurroundings);

    expect(outcomeOf(new FatalTaskError('a'), new FatalTaskError('b'))).to.include({ isRetryable: false });
    expect(outcomeOf(new FatalTaskError('a'), new Error('b'))).to.include({ isRetryable: true });
  });

  it('by an error keeps its stack and all its causes, but none of their fields', () => {
    const refused = Object.assign(new Error('connect ECONNREFUSED'), { authorization: 'secret' });
    const thrown = new TypeError('fetch failed', { cause: new AggregateError([refused]) });
    refused.cause = thrown;

    const outcome = outcomeOfThrown(thrown, realSurroundings);

    expect(outcome.error).to.equal('fetch failed');
    expect(outcome)
      .to.have.property('stack')
      .that.matches(/^TypeError: fetch failed\n +at .*outcomes\.test[^]*Caused by: Error: connect ECONNREFUSED/);
    expect(JSON.stringify(outcome)).to.not.contain('secret');
  });

  it('by a long error keeps both its ends, and says what is missing', () => {
    const { error } = outcomeOfThrown(new Error(`first${'x'.repeat(9991)}last`), {});

    expect(error)
      .to.match(/^firstx+ \[… cut from 10000 characters …\] x+last$/)
      .and.have.length(4096);
  });
});
