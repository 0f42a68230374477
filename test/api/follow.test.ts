import { expect } from 'chai';
import { createClient, createWorker, type QuorateClient } from '../../src/client/index.ts';
import { parseEvents, type ServerEvent } from '../../src/client/link/http-body.ts';
import { type LocalNode, localNode } from '../support/api/local-node.ts';
import { until } from '../support/polling.ts';
import { run } from '../support/processes/run.ts';

describe('api: following a family', () => {
  let local: LocalNode;
  let client: QuorateClient;
  const follow = (lastId: string, id = 'plan-1'): Promise<Response> =>
    fetch(`${local.base}/v1/tasks/${id}/follow`, { headers: { 'last-event-id': lastId } });
  const printed = async (...words: string[]): Promise<string> => (await run(...words, '--endpoints', local.base)).out;

  async function eventsAfter(lastId: string): Promise<readonly ServerEvent[]> {
    const { body } = await follow(lastId);
    return body === null ? [] : await Array.fromAsync(parseEvents(body));
  }

  before(async () => {
    local = await localNode();
    client = createClient({ endpoints: [local.base] });
    const worker = createWorker({ client, agent: { id: 'ann' } });
    worker.onTask('plan', async (_, ctx) => {
      await ctx.spawn('logs of cart', [{ id: 'child-1', type: 'read' }]);
      await ctx.join('all', 'logs of cart');
    });
    worker.onTask('read', (_, ctx) => Promise.resolve(ctx.output(`${'long '.repeat(30_000)}\nsecond \u001b line\nrest`)));
    await worker.start();
    await client.tasks.result((await client.tasks.submit({ id: 'plan-1', type: 'plan' })).id);
    await worker.drain();
  });
  after(async () => {
    client.close();
    await local.stop();
  });

  it('goes on after the id of any event with exactly the rest', async () => {
    const all = await eventsAfter('');

    expect(all.length).to.be.above(10);
    for (const [at, { id }] of all.entries()) expect(await eventsAfter(id), id).to.deep.equal(all.slice(at + 1));
  });

  it('is a stream of events, which a browser does not open again after its end', async () => {
    const answers = await Promise.all([follow(''), follow('end'), follow('what?'), follow('', 'missing')]);
    await Promise.all(answers.map((answer) => answer.text()));

    expect(answers.map(({ status }) => status)).to.deep.equal([200, 204, 400, 404]);
    expect(answers[0]?.headers.get('content-type')).to.equal('text/event-stream');
  });

  it('is what `task watch` prints, and `task tree` names the children', async () => {
    const lines = (await printed('task', 'watch', 'plan-1')).trimEnd().split('\n');

    expect(lines).to.include.members(['logs of cart (child-1)  | second \\u001b line', 'logs of cart (child-1)  | rest']);
    expect(lines.at(-1)).to.equal('plan  succeeded at ann');
    expect(await printed('task', 'tree', 'plan-1')).to.contain('└─ logs of cart  child-1  read  succeeded at ann');
  });

  it('`agent messages` prints a line break as such', async () => {
    await client.agents.register({ id: 'bob', capabilities: [] });
    await client.messages.send({ to: { agent: 'bob' }, text: 'first\nsecond' });

    expect(await printed('agent', 'messages', 'bob')).to.match(/ first\n +second\n$/);
  });

  it('a closed client returns its place in a line, its lock and its tasks, but only once their functions have ended', async () => {
    const closing = createClient({ endpoints: [local.base] });
    const work = Promise.withResolvers<void>();
    const holding = closing.lock('deploy', { ttlMs: 600_000 }, () => work.promise);
    const waiting = closing.lock('deploy', { ttlMs: 600_000 }, () => {});
    const ends = Promise.allSettled([holding, waiting]);
    await createWorker({ client: closing, agent: { id: 'cid', ttlMs: 300_000 } })
      .onTask('long', () => work.promise)
      .start();
    await client.tasks.submit({ id: 'long-1', type: 'long', leaseMs: 600_000 });
    const places = async (): Promise<string> => {
      const { holders, waiters } = await client.locks.get('deploy');
      return `${holders.length} holds, ${waiters.length} waits, ${(await client.tasks.get('long-1')).state}`;
    };
    const reach = (wanted: string) => until(wanted, async () => (await places()) === wanted || undefined);
    await reach('1 holds, 1 waits, running');

    closing.close();
    await reach('1 holds, 0 waits, running');
    work.resolve();

    await reach('0 holds, 0 waits, pending');
    expect((await ends).map(({ status }) => status)).to.deep.equal(['rejected', 'rejected']);
  });
});
