import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect } from 'chai';
import { createClient } from '../../../src/client/index.ts';
import { json, post, posting, served, servedCall, until, untilSlowly } from '../../support/polling.ts';
import { inProcess, type Outcome, servedCommand } from '../../support/processes/executable.ts';
import { ProcessCluster } from '../../support/processes/process-cluster.ts';

interface Vote {
  readonly id: string;
  readonly kind: string;
  readonly state: string;
  readonly proposer: string;
}

interface Wanted {
  readonly kind: string;
  readonly subject: string;
  readonly payload: string;
}

/** `*` excludes the actions that the log applies. */
const policy = ['--votes-auto-approve', 'deployment-approve,secret-unlock,force,evict,membership'];

/** Each node approves the vote once it knows it as `present`, unless the vote is over by then. */
async function approveAt(endpoints: readonly string[], id: string, present = id): Promise<void> {
  for (const endpoint of endpoints)
    await until('the ballot', async () => {
      const cast = await post(`${endpoint}/v1/votes/${id}/ballots`, { choice: 'approve' });
      return cast?.['id'] === present || cast?.['code'] === 'wrong_state' ? true : undefined;
    });
}

// The tests follow one cluster through its epochs.
describe('end to end: nodes that join and leave a guarded cluster whose policies approve', function () {
  this.timeout(180_000);
  let cluster: ProcessCluster;
  let base: string;
  let newcomer: string;

  before(async () => {
    cluster = await ProcessCluster.up(4, ...policy);
    await cluster.leader();
    base = cluster.endpoints[0] ?? '';
  });

  after(() => cluster.down());

  const run = (...args: string[]): Promise<Outcome> => servedCommand('--endpoints', cluster.endpoints[1] ?? '', ...args);
  const inDirectory = (name: string): string => join(cluster.directory, name);

  /** Holds a vote of the members, and writes its certificate to a file. */
  async function approve(name: string, { kind, subject, payload }: Wanted): Promise<string> {
    const file = inDirectory(name);
    await untilSlowly(`a vote on ${subject}`, async () => {
      const vote = await run(
        'vote',
        'open',
        subject,
        '--kind',
        kind,
        '--payload',
        payload,
        '--wait',
        '--cert',
        file,
        '--expect',
        'approve',
      );
      return vote.code === 0 ? true : undefined;
    });
    return file;
  }

  it('a newcomer ends an epoch; a client that waits for a vote gets the outcome of the one in which it goes on', async () => {
    const others = cluster.endpoints.slice(1);
    const [genesis, cert, chain] = ['genesis.json', 'cert.json', 'chain.json'].map((name) => join(cluster.directory, name)) as [
      string,
      string,
      string,
    ];
    const first = await until('a vote to be open', async () => {
      const opened = await post(`${base}/v1/votes`, { subject: 'deploy:web', timeoutMs: 600_000 });
      return typeof opened?.['id'] === 'string' ? opened['id'] : undefined;
    });
    const waits = servedCommand('--endpoints', base, 'vote', 'get', first, '--wait', '-o', 'json');

    newcomer = await cluster.join('node-5', others[0] ?? '', ...policy);
    const second = await until('the vote to go on', async () => {
      const vote = await json(`${others[1]}/v1/votes/${first}`);
      return vote?.['n'] === 5 ? String(vote['id']) : undefined;
    });
    await approveAt([base, ...others], first, second);
    const waited = await waits;
    await servedCommand('--endpoints', newcomer, 'vote', 'epoch', chain);
    await servedCommand('--endpoints', base, 'vote', 'cert', first, cert);
    const verified = await inProcess('vote', 'verify', cert, '--genesis', genesis, '--chain', chain, '--option', 'approve');

    expect(second).to.not.equal(first);
    expect(waited.code, waited.stderr).to.equal(0);
    expect(JSON.parse(waited.stdout)).to.include({ id: second, outcome: 'approve' });
    expect(verified.code, verified.stdout).to.equal(0);
  });

  it('it has become a voter by itself, and the members of the next epoch are proven by the chain', async () => {
    await cluster.votes('node-5', newcomer);
    const chain = join(cluster.directory, 'first-chain.json');
    const epoch = await servedCommand('--endpoints', newcomer, 'vote', 'epoch', chain);
    const certificates = (JSON.parse(readFileSync(chain, 'utf8')) as { links: { certificate: string | null }[] }).links;

    expect(epoch.stdout).to.match(/^epoch 1, 5 members/);
    expect(certificates.map(({ certificate }) => typeof certificate)).to.deep.equal(['string']);

    const trusted = ['--genesis', join(cluster.directory, 'genesis.json'), '--chain', chain];
    const { nodeId } = (await json(`${newcomer}/v1/status`)) ?? {};
    await untilSlowly("an audit that counts the newcomer's signature", async () => {
      const log = `${chain}.${performance.now()}`;
      await servedCommand('--endpoints', base, 'audit', 'export', log);
      return (await inProcess('audit', 'verify', log, ...trusted)).stdout.includes(String(nodeId)) || undefined;
    });
  });

  it('a voter goes only by a certificate; the others vote on, and their certificates are verified offline by the chain', async () => {
    const last = String((await json(`${newcomer}/v1/status`))?.['nodeId']);
    const refused = await run('member', 'remove', 'node-5');
    const wanted = await served(`${base}/v1/members/${last}`, { method: 'DELETE' });
    const evict = await approve('evict.json', wanted as unknown as Wanted);

    const removed = await run('member', 'remove', 'node-5', '--cert', evict);
    const chain = inDirectory('longer-chain.json');
    const shown = await run('vote', 'epoch', chain);
    cluster.killJoined();
    const later = await approve('later.json', { kind: 'deployment-approve', subject: 'deploy:web', payload: 'v2' });
    const enacted = await run('vote', 'enact', later, '--payload', 'v2');
    const genesis = inDirectory('genesis.json');

    expect(refused).to.include({ code: 7 });
    expect(wanted).to.include({ status: 409, code: 'certificate_required', kind: 'evict' });
    expect(removed.code, removed.stderr).to.equal(0);
    expect(shown.stdout).to.match(/^epoch 2, 4 members/);
    expect(enacted.code, enacted.stderr).to.equal(0);
    expect((await inProcess('vote', 'verify', later, '--genesis', genesis)).stdout).to.match(/wrong_epoch/);
    expect(await inProcess('vote', 'verify', later, '--genesis', genesis, '--chain', chain)).to.include({ code: 0 });
    expect((await run('vote', 'cert', (JSON.parse(readFileSync(evict, 'utf8')) as { id: string }).id)).code).to.equal(0);
  });

  it('rejects an invalid certificate, and says so', async () => {
    const decide = (body: unknown) => served(`${base}/v1/decisions`, posting(body));

    expect(await decide({ certificate: 'AAAA' })).to.include({ status: 400, code: 'bad_certificate' });
    expect(await decide({ certificate: '?' })).to.include({ status: 400, code: 'invalid_argument' });
    expect(await decide({})).to.include({ status: 400, code: 'invalid_argument' });
  });

  it('keeps secrets that the members of the new epoch unlock', async () => {
    const client = createClient({ endpoints: cluster.endpoints });
    await servedCall(() => client.secrets.put('db', 'hush'));

    const request = await servedCall(() => client.secrets.ask('db'));
    const read = await servedCall(() => client.secrets.read(request, { waitMs: 30_000 }));
    client.close();

    expect(read).to.equal('hush');
  });

  it('another is approved and lost together with a voter; the others make the approval void, and can evict that voter', async () => {
    const leader = await cluster.leader();
    const lost = (leader % 4) + 1;
    const leading = cluster.endpoints[leader - 1] ?? '';
    const left = cluster.endpoints.filter((_, node) => node !== lost - 1);
    const learner = await cluster.join('node-6', leading, '--role', 'learner');
    const nodeId = await until('the learner', async () => (await json(`${learner}/v1/status`))?.['nodeId']);
    const promote = (certificate?: unknown) => post(`${leading}/v1/members`, { nodeId, role: 'voter', certificate });
    const certificateFor = async (epoch: number, ask: () => ReturnType<typeof json>): Promise<unknown> => {
      const { kind, subject, payload } = await until('what to vote on', async () => {
        const answer = await ask();
        return String(answer?.['payload']).includes(`"epoch":${epoch}`) ? answer : undefined;
      });
      const vote = await until('a quorum in this epoch', async () => {
        const answer = await post(`${leading}/v1/votes`, { kind, subject, payload, wait: 30_000 });
        return answer?.['status'] === 503 ? undefined : answer;
      });
      expect(vote, JSON.stringify(vote)).to.include({ outcome: 'approve' });
      return vote['certificate'];
    };
    const certificate = await certificateFor(3, promote);
    cluster.killJoined();
    await cluster.dev('kill', lost);
    for (const endpoint of left)
      await until('both to be missed', async () => {
        const { partition } = ((await json(`${endpoint}/v1/status`)) ?? {}) as { partition?: { reachable: readonly string[] } };
        return partition?.reachable.every((name) => name !== 'node-6' && name !== `node-${lost}`) || undefined;
      });

    const stuck = await served(`${leading}/v1/members`, posting({ nodeId, role: 'voter', certificate }));
    const kept = await served(`${leading}/v1/members/node-6`, { method: 'DELETE' });
    expect(stuck['detail']).to.include('void the approval');
    expect(kept).to.include({ code: 'change_pending' });
    const { id } = await until('the vote on a renewal', async () => {
      const { items = [] } = ((await json(`${leading}/v1/votes`)) ?? {}) as { items?: Vote[] };
      return items.find(({ state }) => state === 'open');
    });
    await approveAt(left, id);
    await until('the removal', async () => (await json(`${leading}/v1/members/node-6`, { method: 'DELETE' }))?.['items']);
    const eviction = await certificateFor(4, () => json(`${leading}/v1/members/node-${lost}`, { method: 'DELETE' }));
    const body = JSON.stringify({ certificate: eviction });
    const evicted = await served(`${leading}/v1/members/node-${lost}`, { method: 'DELETE', body });

    expect(evicted['items']).to.have.length(3);
    const { stdout } = await inProcess('audit', 'tail', '--endpoints', leading);
    expect(stdout.match(/(?<=configuration {2}type=)(add-voter|renewal)/g)).to.deep.equal(['add-voter', 'renewal']);
  });
});

describe('end to end: a node that joins a guarded cluster without policies', function () {
  this.timeout(180_000);
  let cluster: ProcessCluster | undefined;

  afterEach(() => cluster?.down());

  it("waits for people's ballots if no policy decides; the leader at that time makes the change", async () => {
    const up = await ProcessCluster.up(4);
    cluster = up;
    // A founder that starts late causes a renewal, which is a vote on the members too.
    for (const endpoint of up.endpoints)
      await until('a founder to vote', async () => (await json(`${endpoint}/v1/status`))?.['mayVote'] === true || undefined);
    const first = await up.leader();
    const others = up.endpoints.filter((_, node) => node !== first - 1);
    const newcomer = await up.join('node-5', others[0] ?? '');
    const open = await until('the vote to be open everywhere', async () => {
      const ids = new Set<string>();
      for (const endpoint of others) {
        const { items = [] } = ((await json(`${endpoint}/v1/votes`)) ?? {}) as { items?: Vote[] };
        const [vote, ...more] = items.filter(({ kind, state }) => kind === 'membership' && state === 'open');
        if (vote === undefined || more.length > 0) return undefined;
        ids.add(vote.id);
      }
      return ids.size === 1 ? [...ids][0] : undefined;
    });
    const before = (await served(`${newcomer}/v1/status`))['role'];

    await up.dev('kill', first);
    await approveAt(others, open);
    await up.votes('node-5', newcomer);

    expect(before).to.equal('learner');
    expect(await served(`${others[0]}/v1/votes/${open}?wait=5s`)).to.include({ state: 'decided', outcome: 'approve' });
  });
});
