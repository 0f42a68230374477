import { expect } from 'chai';
import { json, post, posting, served, until } from '../end-to-end/dev-cluster.ts';
import { AttackedCluster } from './attacked-cluster.ts';

describe('attacks: a client', function () {
  this.timeout(120_000);
  let cluster: AttackedCluster;
  let url: string;

  before(async () => {
    cluster = await AttackedCluster.up([1, 2, 3, 4], '--votes-auto-approve', 'decision');
    url = cluster.urls()[0] ?? '';
  });

  after(() => cluster.nodes.down());

  it('opens no vote on a change of the members that can never be made', async () => {
    const { members } = (await json(`${url}/v1/status`)) as { members: readonly { nodeId: string }[] };
    const payloads = ['', '\uFEFF{}', JSON.stringify({ members: members.slice(1).map(({ nodeId }) => nodeId) })];

    const answers = await Promise.all(
      payloads.map((payload) => served(`${url}/v1/votes`, posting({ subject: 'epoch:1', kind: 'membership', payload }))),
    );

    expect(answers.map((answer) => answer['code'])).to.deep.equal(payloads.map(() => 'invalid_argument'));
    await cluster.goOn();
  });

  it('fills no log with a decision that nobody can carry out', async () => {
    const payload = 'remember';
    const { id } = await until('a quorum to be reachable', async () => {
      const answer = await post(`${url}/v1/votes`, { subject: 'x', kind: 'decision', payload });
      return answer?.['id'] === undefined ? undefined : answer;
    });
    const vote = await until('the decision', async () => {
      const told = await json(`${url}/v1/votes/${String(id)}?wait=5s`);
      return told?.['state'] === 'decided' ? told : undefined;
    });
    const enact = () => post(`${url}/v1/decisions`, { payload, certificate: vote['certificate'] });
    const before = (await cluster.goOn())[0]?.['commitIndex'];

    const answers = await Promise.all(Array.from({ length: 50 }, enact));

    for (const answer of answers) expect(answer).to.include({ code: 'invalid_argument' });
    // One write of each node, and what the nodes themselves do meanwhile.
    expect((await cluster.goOn())[0]?.['commitIndex']).to.be.lessThan(Number(before) + 20);
  });

  it('speaks through no web page', async () => {
    const headers = { origin: 'https://elsewhere.example', 'content-type': 'text/plain' };

    const answer = await json(`${url}/v1/tasks`, { method: 'POST', headers, body: '{"type":"foreign"}' });

    expect(answer?.['status']).to.be.oneOf([403, 415]);
    await cluster.goOn();
  });
});
