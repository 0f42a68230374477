import { expect } from 'chai';
import { valueLimits } from '../../src/core/agent-values.ts';
import { createClient, createWorker, type QuorateClient, type QuorateError } from '../../src/index.ts';
import { run } from '../support/processes/run.ts';
import { until } from '../support/polling.ts';
import { type LocalNode, localNode } from '../support/api/local-node.ts';

const codeOf = (call: Promise<unknown>): Promise<unknown> =>
  call.then(
    () => 'accepted',
    (error: QuorateError) => error.code,
  );

describe('api: labels and published values of agents', () => {
  let node: LocalNode;
  let client: QuorateClient;

  before(async () => {
    node = await localNode();
    client = createClient({ endpoints: [node.base] });
  });

  after(async () => {
    client.close();
    await node.stop();
  });

  const cli = (line: string) => run('--endpoints', node.base, ...line.split(' '));
  const register = (id: string) => client.agents.register({ id, capabilities: [] });

  async function found(where: Readonly<Record<string, string>>): Promise<readonly string[]> {
    const ids = [];
    for await (const { id } of client.agents.list({ where })) ids.push(id);
    return ids;
  }

  it('a query finds agents by all its conditions, among labels and values', async () => {
    await cli('agent register a --labels zone=eu');
    await cli('agent register b --labels zone=us,gpu=free');

    expect((await cli('agent heartbeat a --set gpu=free --set note=x=1,y=2')).code).to.equal(0);
    expect(await found({ gpu: 'free' })).to.deep.equal(['a', 'b']);
    expect(await found({ gpu: 'busy' })).to.deep.equal([]);
    expect((await cli('agent query --where zone=eu --where note=x=1,y=2')).out).to.match(
      /LABELS +VALUES\na .*zone=eu +gpu=free,note=x=1,y=2\n$/,
    );
    await cli('agent heartbeat a --set gpu=');
    expect((await client.agents.get('a')).values).to.deep.equal({ note: 'x=1,y=2' });
    expect([(await cli('agent query --where gpu')).code, (await cli('agent heartbeat a --set gpu')).code]).to.deep.equal([2, 2]);
  });

  it('values end with their registration', async () => {
    const { generation } = await register('c');
    await client.agents.publish('c', { gpu: 'free' }, { generation });
    await register('c');

    expect(await client.agents.get('c')).not.to.have.property('values');
    expect(await codeOf(client.agents.publish('c', { gpu: 'free' }, { generation }))).to.equal('stale_generation');
    expect(await codeOf(client.agents.publish('stranger', { gpu: 'free' }))).to.equal('unknown_agent');
  });

  it('the largest values fit the gossip, and a change beyond a limit changes nothing', async () => {
    const id = 'd'.repeat(128);
    const nameOf = (at: number): string => String(at).padStart(valueLimits.nameLength, 'n');
    const all = Object.fromEntries(
      Array.from({ length: valueLimits.perAgent }, (_, at) => [nameOf(at), '€'.repeat(valueLimits.textLength)]),
    );
    await register(id);

    expect(await client.agents.publish(id, all)).to.deep.equal(all);
    expect(await codeOf(client.agents.publish(id, { [nameOf(0)]: 'changed', more: 'x' }))).to.equal('too_large');
    for (const values of [
      { [`${nameOf(0)}n`]: 'x' },
      { 'a/b': 'x' },
      { a: 'x'.repeat(129) },
      { a: 1 },
      { a: '\ud83d' },
      JSON.parse('{"__proto__":"x"}'),
    ]) {
      const { status } = await fetch(`${node.base}/v1/agents/${id}/values`, { method: 'POST', body: JSON.stringify({ values }) });
      expect(status, JSON.stringify(values)).to.equal(400);
    }
    expect((await client.agents.get(id)).values).to.deep.equal(all);
    expect(await client.agents.publish(id, { [nameOf(0)]: null, more: 'x' })).to.include({ more: 'x' });
  });

  it("a token publishes no values of another token's agent", async () => {
    const port = await node.serve({ asksTokens: true });
    const [own, other, reader] = await Promise.all(
      ['work', 'work', 'read'].map(async (scope) => {
        const { token } = JSON.parse((await cli(`token create --can ${scope} -o json`)).out) as { token: string };
        return createClient({ endpoints: [`http://127.0.0.1:${port.port}`], token });
      }),
    );
    await own?.agents.register({ id: 'e', capabilities: [] });

    const codes = await Promise.all([own, other, reader].flatMap((each) => (each ? [codeOf(each.agents.publish('e', { a: 'b' }))] : [])));

    for (const each of [own, other, reader]) each?.close();
    await port.stop();
    expect(codes).to.deep.equal(['accepted', 'forbidden', 'forbidden']);
  });

  it('a worker publishes its values again after the cluster has lost them @slow', async () => {
    const worker = createWorker({ client, agent: { id: 'w', capabilities: [], ttlMs: 1000 }, onError: () => {} });
    expect(await codeOf(worker.publish({ gpu: 'early' }))).to.equal('wrong_state');
    await worker.start();
    await Promise.all([worker.publish({ gpu: 'busy', disk: 'full' }), worker.publish({ gpu: 'free', disk: null })]);
    const { generation } = worker;

    await client.agents.deregister('w');

    const again = await until('the values', async () => {
      const agent = await client.agents.get('w').catch(() => undefined);
      return agent?.generation === generation ? undefined : agent?.values;
    });
    await worker.drain();
    expect(again).to.deep.equal({ gpu: 'free' });
  });

  it('a task with `to` keeps it in answers and copies, and explain says that its agent is away', async () => {
    await cli('task submit job --id t --to ghost');
    const explained = (await cli('explain task t')).out;
    await client.tasks.cancel('t');
    await client.tasks.rerun('t', { id: 'copy' });

    expect(explained).to.include('is for agent ghost alone, and waits while that agent is away').and.not.include('it needs an agent');
    expect(await client.tasks.get('copy')).to.include({ to: 'ghost' });
    expect(await codeOf(client.tasks.submit({ id: 'copy', type: 'job', to: 'other' }))).to.equal('id_conflict');
    expect(await codeOf(client.tasks.submit({ type: 'job', to: 'no name' }))).to.equal('invalid_argument');
  });
});
