import { expect } from 'chai';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { createClient } from '../../../src/client/index.ts';
import { json, post, posting, served, until } from '../../support/polling.ts';
import { executable, inProcess, servedCommand } from '../../support/processes/executable.ts';
import { ProcessCluster, steady } from '../../support/processes/process-cluster.ts';

interface Listed {
  readonly id: string;
  readonly subject: string;
  readonly state: string;
}

describe('end to end: one vote for one question', function () {
  this.timeout(120_000);
  let cluster: ProcessCluster;
  let genesis: string;
  const nodes = [1, 2, 3, 4];

  before(async () => {
    cluster = await ProcessCluster.up(4, '--votes-auto-approve', 'warm-up,membership', ...steady);
    genesis = readFileSync(join(cluster.directory, 'genesis.json'), 'utf8');
    for (const node of nodes) await isVoting(node);
  });
  after(() => cluster.down());

  const at = (node: number): string => cluster.endpoints[node - 1] ?? '';
  const quorate = async (...args: string[]): Promise<string> =>
    (await servedCommand('--endpoints', cluster.endpoints.join(), ...args)).stdout;

  /** A node opens votes only after it has heard from a quorum. */
  const isVoting = (node: number) =>
    until('a vote', async () => (await post(`${at(node)}/v1/votes`, { subject: 'w', kind: 'warm-up', wait: 5000 }))?.['outcome']);

  async function votesOn(subject: string, among = nodes): Promise<readonly Listed[]> {
    const pages = await Promise.all(among.map((node) => served(`${at(node)}/v1/votes?limit=1000`)));
    const all = pages.flatMap((page) => page['items'] as Listed[]).filter((vote) => vote.subject === subject);
    return [...new Map(all.map((vote) => [vote.id, vote])).values()];
  }

  const openVoteOn = (subject: string): Promise<string> =>
    until(`a vote on ${subject}`, async () => (await votesOn(subject)).find(({ state }) => state === 'open')?.id);

  async function cast(id: string, choice: string, voters: readonly number[]): Promise<void> {
    for (const node of voters)
      await until(`the ballot of node ${node}`, async () => (await post(`${at(node)}/v1/votes/${id}/ballots`, { choice }))?.['id']);
  }

  const taskIn = (id: string, state: string) =>
    until(`${id} to be ${state}`, async () => {
      const task = await json(`${at(await cluster.leader())}/v1/tasks/${id}`);
      return task?.['state'] === state ? task : undefined;
    });

  async function restart(node: number): Promise<void> {
    await cluster.dev('restart', node);
    await isVoting(node);
  }

  it('approves a task after `quorate approve` and its node were killed, and a second `approve` joins the vote', async () => {
    await quorate('task', 'submit', 'deploy', '--id', 'd1', '--approval', 'vote');
    const leader = await cluster.leader();
    const others = nodes.filter((node) => node !== leader);
    for (const node of [leader, others[0] ?? 1]) {
      const approve = spawn(process.execPath, [executable, 'approve', 'd1', '--endpoints', at(node)]);
      expect(String(await once(approve.stderr, 'data'))).to.contain('The vote is open');
      approve.kill('SIGKILL');
    }
    const id = await openVoteOn('task:d1');

    await cluster.dev('kill', leader);
    await cast(id, 'approve', others);

    await taskIn('d1', 'pending');
    await restart(leader);
    expect(await votesOn('task:d1')).to.have.length(1);
    expect(await quorate('task', 'get', 'd1')).to.contain(`approved (vote ${id})`);
  });

  it('ends the vote on a task that was cancelled, so that it waits for no one', async () => {
    await quorate('task', 'submit', 'deploy', '--id', 'd2', '--approval', 'vote');
    const approving = inProcess('approve', 'd2', '--endpoints', at(1));
    await openVoteOn('task:d2');

    await quorate('task', 'cancel', 'd2');

    expect((await approving).code).to.equal(7);
    expect(await quorate('waiting')).not.to.contain('d2');
  });

  it('gives all calls with one idempotency key the same vote, at any node', async () => {
    const clients = nodes.map((node) => createClient({ endpoints: [at(node)] }));
    const vote = { kind: 'deploy', subject: 'keyed', payload: { version: 7 }, timeoutMs: 600_000 };
    try {
      const deciding = Promise.all(clients.map((client) => client.votes.decide(vote, { genesis, idempotencyKey: 'release 7' })));
      const id = await openVoteOn('keyed');
      await cast(id, 'reject', [1, 2, 3]);

      expect((await deciding).map((decision) => [decision.id, decision.outcome])).to.deep.equal(nodes.map(() => [id, 'reject']));
      expect(await votesOn('keyed')).to.have.length(1);
    } finally {
      for (const client of clients) client.close();
    }
  });

  // Last, because it changes the voters.
  it('renews a vote in the next epoch although its proposer is down, and the proposer does not renew it again', async () => {
    const request = posting({ subject: 'renewed', timeoutMs: 600_000 });
    const open = async (node: number) =>
      String(
        (await served(`${at(node)}/v1/votes`, { ...request, headers: { 'content-type': 'application/json', 'idempotency-key': 'r' } }))[
          'id'
        ],
      );
    const first = await open(4);
    await cluster.dev('kill', 4);

    const fifth = await cluster.join('node-5', at(1));
    await cluster.votes('node-5', at(1));
    const renewed = await until('the renewal', async () => {
      const vote = await json(`${at(2)}/v1/votes/${first}`);
      return vote?.['renews'] === first ? String(vote['id']) : undefined;
    });
    await restart(4);
    await cast(first, 'approve', [1, 2, 3, 4]);

    expect(await served(`${fifth}/v1/votes/${renewed}?wait=20s`)).to.include({ outcome: 'approve', n: 5 });
    expect([await open(4), (await votesOn('renewed')).map(({ id }) => id)]).to.deep.equal([renewed, [renewed]]);
  });
});
