import { expect } from 'chai';
import type { HeldLock, LockOptions, QuorateClient } from '../../src/client/index.ts';
import { MemoryCluster } from '../support/api/memory-cluster.ts';

/** Holds the lock `deploy` until `end` is called. */
function holder(cluster: MemoryCluster, options: LockOptions = {}, client: QuorateClient = cluster.client()) {
  let resolve = (_result: string): void => {};
  const promise = new Promise<string>((given) => (resolve = given));
  const seen: { lock?: HeldLock; abortedMs?: number } = {};
  const outcome = client
    .lock('deploy', options, (lock) => {
      seen.lock = lock;
      lock.signal.addEventListener('abort', () => (seen.abortedMs = cluster.now()));
      return promise;
    })
    .catch((error: { code: string }) => error.code);
  return { seen, outcome, client, end: () => cluster.outcome((resolve('done'), outcome)) };
}

const ticketsOf = (cluster: MemoryCluster) => [...cluster.state.locks.tickets.values()];

describe('client: a lock', () => {
  it('runs one function at a time, returns its result, and is released also if the function throws', async () => {
    const cluster = new MemoryCluster();
    const first = holder(cluster);
    await cluster.run(100);
    const second = cluster.client().lock('deploy', {}, () => Promise.reject(new Error('broken')));
    const thrown = second.catch((error: Error) => error.message);
    await cluster.run(100_000);
    expect(ticketsOf(cluster)).to.have.length(2);

    expect([await first.end(), await cluster.outcome(thrown)]).to.deep.equal(['done', 'broken']);
    expect(ticketsOf(cluster)).to.deep.equal([]);
  });

  it('leaves the line when its wait ends or is aborted, and then never calls the function', async () => {
    const cluster = new MemoryCluster();
    const first = holder(cluster);
    const stop = new AbortController();
    await cluster.run(100);
    const others = [holder(cluster, { waitMs: 0 }), holder(cluster, { waitMs: 5000 }), holder(cluster, { signal: stop.signal })];
    await cluster.run(6000);

    stop.abort();
    await first.end();

    expect(await cluster.outcome(Promise.all(others.map(({ outcome }) => outcome)))).to.deep.equal(['lock_busy', 'lock_busy', 'aborted']);
    expect(others.map(({ seen }) => seen.lock)).to.deep.equal([undefined, undefined, undefined]);
    expect(ticketsOf(cluster)).to.deep.equal([]);
  });

  for (const ttlMs of [2000, 6000, 30_000])
    for (const fault of ['isDown', 'isFrozen', 'refusal'] as const)
      it(`outlasts an outage (${fault}) of half a time to live of ${ttlMs} ms that begins just before a renewal`, async () => {
        const cluster = new MemoryCluster();
        const { seen, end } = holder(cluster, { ttlMs });
        await cluster.run(ttlMs / 5 - 10);

        for (const node of cluster.nodes)
          if (fault === 'isDown') node.crash();
          else Object.assign(node, fault === 'isFrozen' ? { isFrozen: true } : { refusal: 'no_leader' });
        await cluster.run(ttlMs / 2);
        for (const node of cluster.nodes) Object.assign(node, { isDown: false, isFrozen: false, refusal: undefined });
        await cluster.run(2 * ttlMs);

        expect(seen.abortedMs).to.equal(undefined);
        expect(await end()).to.equal('done');
      });

  it('aborts the function before its time is over, and fails whatever the function returns', async () => {
    const cluster = new MemoryCluster();
    const { seen, end } = holder(cluster, { ttlMs: 8000 });
    await cluster.run(100);

    for (const node of cluster.nodes) node.isFrozen = true;
    await cluster.run(10_000);

    expect(seen.abortedMs).to.equal(7000);
    expect(await end()).to.equal('lock_lost');
  });

  it('shows the loss at the next look of a function that has blocked its process', async () => {
    const looks = [(signal: AbortSignal) => signal.aborted, (signal: AbortSignal) => signal.reason?.code];
    const cluster = new MemoryCluster();
    const holders = [holder(cluster, { ttlMs: 3000, slots: 3 }), ...looks.map(() => holder(cluster, { ttlMs: 3000, slots: 3 }))];
    await cluster.run(100);
    const [first, ...others] = holders.map(({ seen }) => seen.lock?.signal as AbortSignal);

    const afterMs = cluster.now() + 8000;
    cluster.now = () => afterMs;

    expect(() => first?.throwIfAborted()).to.throw('was lost');
    expect(looks.map((look, at) => look(others[at] as AbortSignal))).to.deep.equal([true, 'lock_lost']);
  });

  it('returns a lost ticket as soon as the cluster is back', async () => {
    const cluster = new MemoryCluster();
    const { end } = holder(cluster);
    await cluster.run(100);
    for (const node of cluster.nodes) node.crash();
    await cluster.run(28_000);
    expect(await end()).to.equal('lock_lost');
    await cluster.run(60_000);

    for (const node of cluster.nodes) node.isDown = false;
    await cluster.run(3000);

    expect(ticketsOf(cluster)).to.deep.equal([]);
  });

  it('counts its time from when a renewal was sent, however late the answer comes', async () => {
    const cluster = new MemoryCluster(1);
    const { seen } = holder(cluster, { ttlMs: 8000 });
    await cluster.run(790);
    cluster.travelMs = 500;
    await cluster.run(600);

    for (const node of cluster.nodes) node.isFrozen = true;
    await cluster.run(10_000);

    expect(seen.abortedMs).to.equal(800 + 7000);
  });

  it('aborts the function when the ticket has ended, or the client is closed', async () => {
    const cluster = new MemoryCluster();
    const holders = [holder(cluster, { slots: 2 }), holder(cluster, { slots: 2 })];
    await cluster.run(100);

    cluster.apply({ op: 'ExpireTickets', expired: [{ number: ticketsOf(cluster)[0]?.number ?? 0 }] });
    holders[1]?.client.close();
    await cluster.run(3100);

    for (const { seen, end } of holders) expect([seen.lock?.signal.reason?.code, await end()]).to.deep.equal(['lock_lost', 'lock_lost']);
  });

  it('aborts the function at once when its lock is broken, however far the next renewal is', async () => {
    const cluster = new MemoryCluster();
    const { seen, end } = holder(cluster, { ttlMs: 86_400_000 });
    await cluster.run(200_000);

    cluster.apply({ op: 'BreakLock', lock: 'deploy', upToFence: seen.lock?.fence ?? 0 });
    await cluster.run(100);

    expect(seen.lock?.signal.reason?.message).to.contain('an administrator has broken it');
    expect([await end(), ticketsOf(cluster)]).to.deep.equal(['lock_lost', []]);
  });

  it('passes on the abort of its caller, and is held until the function has ended', async () => {
    const cluster = new MemoryCluster();
    const stop = new AbortController();
    const { seen, end } = holder(cluster, { signal: stop.signal });
    await cluster.run(100);

    stop.abort('enough');
    await cluster.run(60_000);

    expect([seen.lock?.signal.reason, ticketsOf(cluster).length, await end()]).to.deep.equal(['enough', 1, 'done']);
  });

  it('joins the line again if its ticket expired while it waited', async () => {
    const cluster = new MemoryCluster();
    const first = holder(cluster);
    await cluster.run(100);
    const second = holder(cluster);
    await cluster.run(100);

    cluster.apply({ op: 'ExpireTickets', expired: [{ number: ticketsOf(cluster)[1]?.number ?? 0 }] });
    await cluster.run(100);
    expect(second.seen.lock).to.equal(undefined);
    await first.end();
    await cluster.run(100);

    expect(second.seen.lock?.fence).to.be.above(first.seen.lock?.fence ?? Infinity);
  });

  it('calls no function for a grant that it hears of while its renewals fail', async () => {
    const cluster = new MemoryCluster(1);
    const first = holder(cluster);
    await cluster.run(100);
    const second = holder(cluster, { ttlMs: 2000 });
    await cluster.run(100);
    for (const node of cluster.nodes) node.refusal = 'overloaded';
    await cluster.run(1500);

    cluster.apply({ op: 'ReturnTicket', lock: 'deploy', ticket: ticketsOf(cluster)[0]?.id ?? '' });
    await cluster.run(300);
    expect(second.seen.lock).to.equal(undefined);
    for (const node of cluster.nodes) node.refusal = undefined;
    await cluster.run(300);

    expect(second.seen.lock?.fence).to.be.above(first.seen.lock?.fence ?? Infinity);
  });

  it('refuses wrong arguments before it sends anything', async () => {
    const cluster = new MemoryCluster();
    const wrong = [{ ttl: 5 }, { slots: 0 }, { ttlMs: 10 }, { waitMs: '5s' }, { value: 7 }, () => {}];

    const codes = await Promise.all(wrong.map((options) => holder(cluster, options as LockOptions).outcome));

    expect(new Set(codes)).to.deep.equal(new Set(['invalid_argument']));
    expect(cluster.messages).to.equal(0);
  });
});
