import { createServer, type Server } from 'node:http';
import { expect } from 'chai';
import { entryOf, falseRanges, falseSnapshots, heartbeat, lastTerms, laterAnswer, proposalOf } from '../../sim/attacks/lies.ts';
import { nodeId } from '../../src/core/ids.ts';
import { signRoster } from '../../src/node/members/signed-roster.ts';
import type { MemberInfo } from '../../src/state/members.ts';
import { json, post, posting, served, until } from '../support/polling.ts';
import { AttackedCluster } from '../support/attacks/attacked-cluster.ts';
import { Attacker } from '../support/attacks/attacker.ts';

describe('attacks: a voter that lies', function () {
  this.timeout(120_000);
  let cluster: AttackedCluster;
  let voter: Attacker;

  before(async () => {
    cluster = await AttackedCluster.up([1, 2, 3], '--votes-auto-approve', 'deploy');
    voter = await Attacker.corrupt(cluster.nodes, 4);
  });

  after(async () => {
    await voter.stop();
    await cluster.nodes.down();
  });

  it('ends no elections by a term that nobody can follow', async () => {
    voter.tell(lastTerms);

    for (const status of await cluster.goOn()) expect(status['term']).to.be.lessThan(1000);
  });

  it('does not lead without the votes of others, so its entries get into no log', async () => {
    const term = Math.max(...(await cluster.goOn()).map((status) => Number(status['term'])));

    voter.raft(heartbeat(term + 1), entryOf(voter, term + 1));

    // A stall may give the next term to an honest node. Had the liar got it, writes would have needed one more.
    for (const status of await cluster.goOn()) expect(status['term']).to.be.within(term, term + 1);
  });

  it('gives nobody a snapshot without the epochs, or with one that never ends', async () => {
    const { index } = voter.end;

    voter.tell(falseSnapshots);

    for (const status of await cluster.goOn()) expect(status['appliedIndex']).to.be.lessThan(index + 1000);
  });

  it('silences no other node in gossip', async () => {
    const [url = '', other = ''] = cluster.urls();
    voter.tell(falseRanges);
    await cluster.goOn();

    const { generation } = await served(`${url}/v1/agents/heard`, {
      method: 'PUT',
      body: JSON.stringify({ capabilities: ['x'], ttlMs: 60_000 }),
    });
    await served(`${url}/v1/agents/heard/heartbeat`, posting({ generation, status: 'busy' }));

    const agent = await until('the other node to hear of it', async () => {
      const told = await json(`${other}/v1/agents/heard?consistency=local`);
      return told?.['status'] === 'busy' ? told : undefined;
    });
    expect(agent).to.include({ heardBy: 'node-1' });
  });

  it('leaves room for the votes of others, whatever it proposes', async () => {
    const [url = ''] = cluster.urls();
    const payloads = [1, 2, 3, 4].map((byte) => new Uint8Array(65_536).fill(byte));
    for (let i = 0; i < 256; i++) voter.vote(proposalOf(voter, i + 1, payloads));
    voter.vote(...payloads.map((bytes) => ({ type: 'blob' as const, bytes })));
    await cluster.goOn();

    const proposal = { subject: 'web', kind: 'deploy', payload: 'x'.repeat(60_000), timeoutMs: 60_000 };
    const { id } = await served(`${url}/v1/votes`, posting(proposal));

    const outcome = await until('its outcome', async () => (await json(`${url}/v1/votes/${String(id)}?wait=5s`))?.['outcome'] ?? undefined);
    expect(outcome).to.equal('approve');
  });

  it('removes no node by a false roster while there is no leader', async () => {
    const status = await json(`${cluster.urls()[0]}/v1/status`);
    const members = status?.['members'] as Parameters<typeof signRoster>[4]['members'];
    const { nodeId: self } = voter.identity;
    const port = Number(new URL(members.find((member) => member.nodeId === self)?.http ?? '').port);
    let asked = 0;
    const server: Server = createServer((request, response) => {
      asked++;
      const nonce = new URL(request.url ?? '', 'http://x').searchParams.get('nonce') ?? '';
      const roster = { index: 2 ** 50, members: members.filter((member) => member.nodeId === self) };
      const answer = signRoster(voter.keys.sign, nodeId(self), voter.voters.cluster, nonce, roster);
      response.writeHead(200, { 'content-type': 'application/json', server: 'fake' }).end(JSON.stringify(answer));
    }).listen(port, '127.0.0.1');

    await cluster.nodes.dev('kill', 3);
    await until('both others to ask for the members', () => (asked >= 4 ? true : undefined));
    await cluster.nodes.dev('restart', 3);

    expect(await cluster.goOn()).to.have.length(3);
    server.close();
  });

  it('leads no node to a term to which the others cannot follow @soak', async () => {
    const messages = [1, 2, 3, 4].map((i) => laterAnswer(i * 2 ** 20));

    // Only a leader stands again for one voter, and only after a pause.
    await until('a later term', async () => {
      voter.raft(...messages);
      const statuses = await Promise.all(cluster.urls().map((url) => json(`${url}/v1/status`)));
      return statuses.some((status) => Number(status?.['term']) >= 2 ** 22) ? true : undefined;
    });

    for (const status of await cluster.goOn()) expect(status['term']).to.be.greaterThan(2 ** 22 - 1);
  });

  it('stops no node by all lies and floods together', () => cluster.endureAll(voter));

  it('keeps no nodes apart by false addresses in the log, also after they all restart', async () => {
    const [url = ''] = cluster.urls();
    const [{ members } = {}] = await cluster.goOn();
    // The same command as a voter can forward.
    for (const { nodeId: id, name, http } of members as readonly MemberInfo[])
      await until(
        'the false address',
        async () => (await post(`${url}/v1/members`, { nodeId: id, name, http, peer: '127.0.0.1:1' }))?.['items'],
      );
    await cluster.goOn();

    for (const command of ['kill', 'restart']) await Promise.all([1, 2, 3].map((node) => cluster.nodes.dev(command, node)));

    expect(await cluster.goOn()).to.have.length(3);
  });
});
