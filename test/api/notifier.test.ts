import { createHmac } from 'node:crypto';
import { once } from 'node:events';
import { expect } from 'chai';
import { createClient, createWorker, type QuorateClient, type TaskContext } from '../../src/client/index.ts';
import { stallNote } from '../../src/core/stalls.ts';
import { forNewCluster, tellsSecret } from '../../src/state/snapshot/snapshot.ts';
import { ClusterState } from '../../src/state/state.ts';
import { type LocalNode, localNode } from '../support/api/local-node.ts';
import { post, until } from '../support/polling.ts';
import { runWith } from '../support/processes/run.ts';
import { WebReceiver } from '../support/processes/web-receiver.ts';

describe('api: summaries of batches @slow', function () {
  this.timeout(60_000);
  const hook = new WebReceiver();
  let local: LocalNode;
  let client: QuorateClient;
  let url = '';
  const cli = (...args: string[]) => runWith({}, ...args, '--endpoints', local.base);
  const told = (id: string) => until(`the summary of ${id}`, () => local.node.service.state().batches.get(id)?.notified);
  const endBatch = async (id: string): Promise<void> => {
    await client.batches.submit(id, { type: 'look' }, ['a', 'b']);
    await post(`${local.base}/v1/batches/${id}/cancel`, {});
  };

  before(async () => {
    local = await localNode();
    url = `${await hook.start()}/hush`;
    client = createClient({ endpoints: [local.base] });
  });

  after(async () => {
    client.close();
    await local.stop();
    await hook.stop();
  });

  it('signs the summary of a batch, and sends none for a batch from before the setup', async () => {
    await endBatch('old');
    const { secret } = JSON.parse((await cli('notify', 'set', 'webhook', url, '-o', 'json')).out) as { secret: string };

    await endBatch('new');
    await told('new');

    const [{ headers, body } = expect.fail(), ...others] = hook.accepted.splice(0);
    const mac = createHmac('sha256', Buffer.from(secret.slice('whsec_'.length), 'base64'));
    const signature = mac.update([headers['webhook-id'], headers['webhook-timestamp'], body].join('.')).digest('base64');
    expect(String(headers['webhook-signature']).split(' ')).to.include(`v1,${signature}`);
    expect(JSON.parse(body)).to.nested.include({ type: 'batch.ended', 'data.batch': 'new', 'data.counts.cancelled': 2 });
    expect(others).to.deep.equal([]);
  });

  it('keeps setup and deliveries in snapshots, and the URL out of answers, downloads and new clusters', async () => {
    const state = local.node.service.state();
    const records = [...state.snapshot()];

    const restored = ClusterState.restore(records);

    expect([restored.notifier, restored.batches.get('new')?.notified]).to.deep.equal([state.notifier, await told('new')]);
    const answers = await Promise.all(
      ['notifier', 'status', 'debug'].map(async (path) => (await fetch(`${local.base}/v1/${path}`)).text()),
    );
    expect(JSON.stringify([answers, records.filter((record) => !tellsSecret(record)), [...forNewCluster(records)]])).not.to.contain('hush');
  });

  it("gives Slack a user's markup as text, and calls no batch stalled that is paused or has yet to start", async () => {
    await client.batches.submit('later', { type: 'look', delayMs: 3_600_000 }, ['a']);
    await client.batches.submit('paused', { type: 'look' }, ['a']);
    await cli('batch', 'pause', 'paused');
    await client.queues.set('held', {});
    await cli('queue', 'pause', 'held', '--reason', '<!channel> & *all*');
    await client.batches.submit('stuck', { type: 'look', queue: 'held' }, ['a']);

    await cli('notify', 'set', 'slack', url, '--stalled-after', '1s');
    await told('stuck');

    const bodies = hook.accepted.map(({ body }) => JSON.parse(body) as { text: string; mrkdwn: boolean });
    expect(bodies.map(({ mrkdwn }) => mrkdwn)).to.deep.equal([false]);
    expect(bodies[0]?.text).to.match(/^Batch stuck has stalled.*&lt;!channel&gt; &amp; \*all\*.*Next: quorate queue resume held$/s);
  });

  it('names a stalled command once, and lists it as waiting until it goes on', async () => {
    const worker = createWorker({ client, agent: { id: 'night', capabilities: [] } });
    const context = await new Promise<TaskContext>((resolve) => {
      worker.onTask('hang', (_, ctx) => (resolve(ctx), once(ctx.signal, 'abort')));
      void worker.start().then(() => client.tasks.submit({ id: 'hung', type: 'hang' }));
    });
    await cli('notify', 'set', 'webhook', url);
    const stalls = () => hook.accepted.map(({ body }) => JSON.parse(body)).filter(({ type }) => type === 'task.stalled');

    context.progress(0, stallNote('its command is silent'));
    await until('the message', () => stalls()[0]);
    await endBatch('after');
    await until('the next summary', () => local.node.service.state().batches.get('after')?.notified);

    expect(stalls().map(({ data }) => data.tasks)).to.deep.equal([['hung']]);
    expect((await cli('waiting')).out).to.match(/task hung.*at agent night, but its command is silent.*quorate task output hung/s);
    context.progress(0);
    await until('the end of the stall', async () => ((await cli('waiting')).out.includes('hung') ? undefined : true));
    await worker.drain({ deadlineMs: 0 });
  });

  it('says why a test has failed, refuses a URL without a topic, and turns off', async () => {
    hook.answer = () => ({ status: 404 });

    const failed = await cli('notify', 'set', 'slack', url, '--test');

    expect([failed.code, (await cli('notify', 'status')).code]).to.deep.equal([1, 1]);
    expect(failed.err).to.contain('the receiver has answered 404');
    expect((await cli('notify', 'set', 'ntfy', new URL(url).origin)).err).to.contain('must end with a topic');
    expect(await cli('notify', 'off')).to.include({ code: 0, out: 'state  off\n' });
  });
});
