import { expect } from 'chai';
import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { createClient, createWorker } from '../../../src/client/index.ts';
import { filesWith } from '../../support/processes/daemon-logs.ts';
import { json, post, posting, served, until, untilSlowly } from '../../support/polling.ts';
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
    expect((await quorate('waiting')).match(/^(task|vote on task:) ?d2/gm)).to.deep.equal(['vote on task:d2']);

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

  describe('in a script of `agent run`', () => {
    const workers: ChildProcess[] = [];
    afterEach(() => {
      for (const worker of workers.splice(0)) worker.kill('SIGKILL');
    });

    function startWorker(id: string, ...flags: string[]): ChildProcess {
      const files = `--genesis ${join(cluster.directory, 'genesis.json')} --cert ${join(cluster.directory, 'cert.json')}`;
      const script = `${process.execPath} ${executable} step vote 'roll back?' "$QUORATE_TASK_ID" --kind roll-back --payload cart ${files}; echo $?`;
      const args = ['agent', 'run', '--id', id, '--exec', script, '--types', 'plan', '--endpoints', cluster.endpoints.join(), ...flags];
      const worker = spawn(process.execPath, [executable, ...args], { cwd: cluster.directory, stdio: 'ignore' });
      workers.push(worker);
      return worker;
    }

    it('holds one vote, while its opener, the leader and then all nodes are killed', async () => {
      const opener = startWorker('first', '--allow-spawn');
      await quorate('task', 'submit', 'plan', '--id', 'p1');
      const id = await openVoteOn('p1');
      const leader = await cluster.leader();
      const [one = 1, two = 1, three = 1] = nodes.filter((node) => node !== leader);
      await cast(id, 'approve', [one]);
      await taskIn('p1', 'blocked');

      opener.kill('SIGKILL');
      await cluster.dev('kill', leader);
      await cast(id, 'approve', [two]);
      for (const node of [one, two, three]) await cluster.dev('kill', node);
      for (const node of [one, two, three]) await cluster.dev('restart', node);
      await until('the question', async () => (await quorate('waiting')).includes('asked by task p1: roll back?') || undefined);
      expect(await quorate('explain', 'task', 'p1')).to.contain(`quorate vote get ${id}`);
      await cast(id, 'approve', [three]);
      await taskIn('p1', 'pending');
      startWorker('second', '--allow-spawn');

      expect(JSON.stringify((await taskIn('p1', 'succeeded'))['result'])).to.contain(String.raw`approve\n0`);
      await restart(leader);
      expect((await votesOn('p1')).map((vote) => vote.id)).to.deep.equal([id]);
      const files = [join(cluster.directory, 'cert.json'), '--genesis', join(cluster.directory, 'genesis.json')];
      expect(await quorate('vote', 'verify', ...files, '--approves', 'roll-back', 'p1', '--payload', 'cart')).to.match(/^valid/);
    });

    it('exits with 7 after a rejection, and leaves `quorate waiting` with its task', async () => {
      startWorker('third', '--allow-spawn');
      for (const id of ['p2', 'p3']) await quorate('task', 'submit', 'plan', '--id', id);
      await cast(await openVoteOn('p2'), 'reject', [1, 2, 3]);
      await openVoteOn('p3');

      await quorate('task', 'cancel', 'p3');

      expect(JSON.stringify((await taskIn('p2', 'succeeded'))['result'])).to.contain(String.raw`reject\n7`);
      await until('nothing to wait', async () => (await quorate('waiting')).startsWith('nothing waits') || undefined);
    });
  });

  it('is a wait of a worker that uses HTTP', async () => {
    const call = (path: string, body: object) => served(`${at(1)}/v1/${path}`, posting(body));
    const { generation } = await served(`${at(1)}/v1/agents/plain`, {
      ...posting({ capabilities: ['quorate.steps', 'plain'] }),
      method: 'PUT',
    });
    await call('tasks', { id: 'h1', type: 'ask', requires: ['plain'] });
    const { items: tasks } = await call('agents/plain/claims', { generation, waitMs: 10_000, types: ['ask'] });
    const [{ fence } = { fence: 0 }] = tasks as { fence: number }[];
    const open = (vote: object) => post(`${at(1)}/v1/tasks/h1/waits`, { fence, waits: [{ name: 'v', vote }] });

    expect(await open({ subject: 'h1', kind: 'evict' })).to.include({ code: 'invalid_argument' });
    expect(await open({ subject: 'h1', payload: { a: 1 } })).to.include({ next: 'continue' });
    const id = await openVoteOn('h1');
    expect(await served(`${at(2)}/v1/votes/${id}`)).to.include({ task: 'h1', step: 'v', payload: '{"a":1}', timeoutMs: 86_400_000 });
    await cast(id, 'approve', [2, 3, 4]);

    const { items } = await served(`${at(1)}/v1/tasks/h1/steps?fence=${fence}&from=0&wait=10s`);
    expect(items).to.have.nested.property('[0].value.outcome', 'approve');
  });

  it('leaves its payload nowhere once its task is erased', async () => {
    const payload = '<the salary of an employee>';
    const nodesWithIt = async () => (await filesWith(cluster.directory, payload)).filter((path) => path.startsWith('node-'));
    await using client = createClient({ endpoints: cluster.endpoints });
    const worker = createWorker({ client, agent: { id: 'payroll', capabilities: [] } });
    await worker.onTask('raise', (_, ctx) => ctx.vote('raise?', { subject: 'e1', payload })).start();
    await client.tasks.submit({ id: 'e1', type: 'raise' });
    const id = await openVoteOn('e1');
    await restart(1);
    await until('the payload', async () => (await json(`${at(1)}/v1/votes/${id}`))?.['payload'] === payload || undefined);
    expect(await nodesWithIt()).not.to.deep.equal([]);
    await worker.drain();

    await client.tasks.cancel('e1');
    await quorate('history', 'erase', 'e1');

    await untilSlowly('the payload to leave all files', async () => (await nodesWithIt()).length === 0 || undefined);
    const shown = [await quorate('vote', 'get', id), await quorate('vote', 'list'), await quorate('log'), await quorate('audit', 'export')];
    expect(shown[0]).to.contain('expired');
    expect(shown.join()).not.to.contain(payload);
  });

  // Last, because it changes the voters.
  describe('in a new epoch', () => {
    it('renews a vote although its proposer is down, and the proposer does not renew it again', async () => {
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
});
