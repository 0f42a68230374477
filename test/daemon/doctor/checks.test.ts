import { chmodSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect } from 'chai';
import { type Status, statusSchema } from '../../../daemon/cli/answers/status.ts';
import { CliError } from '../../../daemon/cli/errors.ts';
import { CliHttp } from '../../../daemon/cli/http.ts';
import { type Check, failOn, healthChecks, setupChecks } from '../../../daemon/doctor/cluster-checks.ts';
import { nodeChecks } from '../../../daemon/doctor/machine-checks.ts';
import { lostStores, type MemberView, viewsOf } from '../../../daemon/doctor/member-view.ts';
import { runtimeCheck } from '../../../daemon/doctor/runtime-check.ts';
import { openPorts, securityChecks } from '../../../daemon/doctor/security-checks.ts';
import { freeRange } from '../../../daemon/node/addresses.ts';
import { initCluster } from '../../../daemon/node/genesis.ts';
import { soundStatus } from '../../support/api/sound-status.ts';
import { run } from '../../support/processes/run.ts';
import { fakeNode } from '../commands/fake-node.ts';

const names = ['node-1', 'node-2', 'node-3'];
const members = names.map((name) => ({ nodeId: name, name, http: `http://${name}:7401`, peer: `${name}:7501`, voter: true }));

const statusOf = (name: string, change: Partial<Status> = {}): Status => ({
  ...statusSchema.parse({
    ...soundStatus,
    nodeId: name,
    name,
    clusterId: 'c',
    version: '1.0.0',
    role: name === 'node-1' ? 'leader' : 'follower',
    term: 3,
    leader: { nodeId: 'node-1', http: 'http://node-1:7401' },
    commitIndex: 1,
    appliedIndex: 1,
    members,
    partition: { state: 'healthy', reachable: names },
  }),
  ...change,
});

const views = (change: Readonly<Record<string, Partial<Status> | undefined>> = {}): MemberView[] =>
  members.map((member) => ({
    ...member,
    status: member.name in change && change[member.name] === undefined ? undefined : statusOf(member.name, change[member.name]),
  }));

const failed = (checks: readonly Check[]): string[] => checks.filter(({ ok }) => !ok).map(({ name }) => name);

function exitCodeOf(checks: readonly Check[]): number {
  try {
    failOn(checks);
    return 0;
  } catch (error) {
    return error instanceof CliError ? error.exitCode : -1;
  }
}

describe('daemon: a member that is short of disk space', () => {
  it('is not shown as healthy, and the check says how much it has and needs', async () => {
    const disk = { isShort: true, freeBytes: 25 * 2 ** 20, neededBytes: 64 * 2 ** 20 };
    const node = await fakeNode({ 'GET /v1/status': [200, { ...statusOf('node-1'), members: members.slice(0, 1), disk }] });

    const { out, err } = await run('status', '--check', ...node.at);
    node.stop();

    expect(out).to.match(/^node-1 .* low disk space$/m);
    expect(err).to.contain('low disk space on node-1 (25 MB free, 64 MB needed)');
  });
});

describe('daemon: security of a cluster', () => {
  const encrypted = (change: Parameters<typeof views>[0]): MemberView[] =>
    views(change).map((view) => ({ ...view, http: view.http.replace('http', 'https') }));

  it('is good if clients use TLS, strangers get no answer, and each voter has a machine and a vote', () => {
    expect(failed(securityChecks(encrypted({ 'node-1': { mayVote: true } }), []))).to.deep.equal([]);
  });

  it('says how a learner becomes a voter once the guard has lapsed', () => {
    const voters = encrypted({ 'node-1': { hasGuardLapsed: true } });
    const withLearner = voters.map((view) => ({ ...view, voter: view.name !== 'node-3' }));

    expect(failed(securityChecks(voters, []))).to.deep.equal([]);
    expect(securityChecks(withLearner, []).find(({ ok }) => !ok)?.next).to.contain('quorate member promote');
  });

  it('names tokens that never expire, but for the first one', async () => {
    const items = [{ id: 'admin' }, { id: 'ci', creator: 'admin' }, { id: 'guest', creator: 'admin', expires: '2030-01-01T00:00:00.000Z' }];
    const node = await fakeNode({ 'GET /v1/status': [200, statusOf('node-1', { members: [] })], 'GET /v1/tokens': [200, { items }] });

    const { out } = await run('doctor', ...node.at, '-o', 'json');
    node.stop();

    const { checks } = JSON.parse(out) as { checks: Check[] };
    expect(checks.find(({ name }) => name === 'tokens')).to.deep.include({ ok: false, detail: 'these never expire: ci' });
  });

  it('does not say of voters on loopback that each has a machine', () => {
    const local = views().map((view) => ({ ...view, http: 'http://127.0.0.1:7401', peer: '127.0.0.1:7501' }));

    expect(securityChecks(local, []).find(({ name }) => name === 'machines')?.detail).to.contain('3 voters are on loopback');
  });

  it('names the members that clients reach without TLS, but for those on loopback', () => {
    const urls = ['http://127.0.0.1:7401', 'https://node-2:7401', 'http://node-3:7401'];
    const checks = securityChecks(
      views().map((view, i) => ({ ...view, http: urls[i] ?? '' })),
      [],
    );

    expect(checks[0]?.detail).to.contain('clients reach node-3 without TLS');
  });

  it('names a member that listens on all addresses, although the cluster knows it on loopback', async () => {
    const alone = [{ ...members[0], http: 'http://127.0.0.1:7401' }];
    const node = await fakeNode({ 'GET /v1/status': [200, { ...statusOf('node-1'), members: alone, httpHost: '0.0.0.0' }] });

    const { out } = await run('doctor', ...node.at, '-o', 'json');
    node.stop();

    const { checks } = JSON.parse(out) as { checks: Check[] };
    expect(failed(checks)).to.include('TLS');
  });

  it('is checked also if a dishonest member has an address that is none', () => {
    const odd = views().map((view) => (view.name === 'node-3' ? { ...view, http: 'nowhere' } : view));

    expect(securityChecks(odd, [])[0]?.detail).to.contain('clients reach node-1, node-2 without TLS');
  });

  it('names open ports, machines that count twice, and voters that lost their votes', () => {
    const twice = encrypted({ 'node-2': { mayVote: false } }).map((view) => ({
      ...view,
      http: view.http.replace('node-3', 'node-1'),
      peer: view.name === 'node-3' ? 'node-1:7502' : view.peer,
    }));

    const details = securityChecks(twice, ['node-2'])
      .slice(1)
      .map(({ detail }) => detail);

    expect(details).to.deep.equal([
      'all who reach node-2 may read and write',
      'node-1 and node-3 share node-1',
      'node-2 may not take part in votes, because of a lost store',
    ]);
  });

  for (const [how, status, advice] of [
    ['are down', undefined, 'start the voters that are down; if they are gone for good'],
    ['lost their stores', statusOf('other', { mayVote: false }), 'see docs/operations.md, "When too few voters are left for a vote"'],
  ] as const)
    it(`says that no vote can be decided if two of five voters ${how}`, () => {
      const others = ['node-4', 'node-5'].map((name) => ({
        nodeId: name,
        name,
        http: `http://${name}:7401`,
        peer: 'node-4:7501',
        voter: true,
        status,
      }));

      const votes = securityChecks([...views(), ...others], []).at(-1);

      expect(votes?.ok).to.equal(false);
      expect(votes?.detail).to.contain('node-4 and node-5').and.to.contain('3 voters are left, and it takes 4');
      expect(votes?.next).to.contain(advice).and.not.to.contain('approve');
    });

  for (const lost of [['node-4'], ['node-4', 'node-5']])
    it(`says how to get back the votes of ${lost.join(' and ')} among five voters that are not guarded`, () => {
      const others = ['node-4', 'node-5'].map((name) => {
        return {
          nodeId: name,
          name,
          http: '',
          peer: 'node-4:7501',
          voter: true,
          status: statusOf(name, { mayVote: !lost.includes(name) }),
        };
      });

      expect(securityChecks([...views(), ...others], [], true).at(-1)?.next).to.contain('member demote node-4');
    });

  it('counts voters that tell no status if the others hear them', () => {
    const partition = { ...statusOf('node-1').partition, reachable: ['node-4', 'node-5'] };
    const others = partition.reachable.map((name) => ({
      nodeId: `id-${name}`,
      name,
      http: '',
      peer: 'node-4:7501',
      voter: true,
      status: undefined,
    }));

    expect(securityChecks([...views({ 'node-1': { partition } }), ...others], []).at(-1)).to.include({ name: 'votes', ok: true });
  });

  it('says how a voter gets its vote back in a small cluster, whose leader does not renew the members', () => {
    const next = securityChecks(views({ 'node-2': { mayVote: false } }), []).at(-1)?.next;

    expect(next).to.contain('member demote node-2').and.to.contain('member promote node-2');
  });
});

describe('daemon: health of a cluster', () => {
  it('is good when all members answer and hear each other', () => {
    const checks = [...healthChecks(statusOf('node-1'), views()), ...setupChecks(views())];

    expect(failed(checks)).to.deep.equal([]);
    expect(exitCodeOf(checks)).to.equal(0);
  });

  it('advises to start a silent member only if the cluster does not hear it either', () => {
    const next = (reachable: readonly string[]): string | undefined =>
      healthChecks(statusOf('node-1', { partition: { state: 'healthy', reachable: [...reachable] } }), views({ 'node-3': undefined })).find(
        ({ name }) => name === 'members',
      )?.next;

    expect(next(['node-1', 'node-2'])).to.contain('start them');
    expect(next(names)).to.contain('the cluster hears node-3: check http-host and http-port there');
  });

  it('waits for members that read their stores, and does not advise to start or remove them', async () => {
    const detail = 'the node is starting and reading its store; retry in a moment';
    const node = await fakeNode({ 'GET /v1/status': [503, { code: 'unavailable', status: 503, detail }] });
    const [, http = ''] = node.at;
    const asked = statusOf('node-1', { members: members.map((member) => (member.name === 'node-1' ? member : { ...member, http })) });
    const at = (url: string) => new CliHttp({ endpoints: [url], timeoutMs: 10_000, signal: new AbortController().signal });
    const session = { at, atLearner: at };

    const checks = healthChecks(asked, await viewsOf(asked, session));
    const { out } = await run('doctor', ...node.at, '-o', 'json');
    node.stop();

    expect(failed(checks)).to.deep.equal(['members']);
    expect(checks.find(({ ok }) => !ok)?.next).to.contain('wait for node-2, node-3');
    const { checks: ofDoctor } = JSON.parse(out) as { checks: Check[] };
    expect(ofDoctor.find(({ name }) => name === 'endpoints')?.next).to.contain('wait');
  });

  it('does not advise to wait for a node whose cluster a promotion has ended', async () => {
    const ended = { code: 'unavailable', status: 503, detail: 'cluster old has ended', supersededBy: 'new' };
    const node = await fakeNode({ 'GET /v1/status': [503, ended] });

    const { out } = await run('doctor', ...node.at, '-o', 'json');
    node.stop();

    const { checks } = JSON.parse(out) as { checks: Check[] };
    expect(checks.find(({ name }) => name === 'endpoints')?.next).to.contain('nodes of the new cluster');
  });

  it('takes no node of another cluster for a member, and finds a member at a new address', async () => {
    const node = await fakeNode({ 'GET /v1/status': [200, statusOf('node-3', { clusterId: 'copy' })] });
    const [, http = ''] = node.at;
    const asked = statusOf('node-1', { members: members.map((member) => ({ ...member, http })) });
    const at = (url: string) => new CliHttp({ endpoints: [url], timeoutMs: 10_000, signal: new AbortController().signal });
    const session = { at, atLearner: at };

    const seen = await viewsOf(asked, session, [{ url: 'http://new', status: statusOf('node-2') }]);
    node.stop();

    const checks = healthChecks(asked, seen);
    expect(failed(checks)).to.deep.equal(['addresses']);
    expect(checks.find(({ name }) => name === 'addresses')?.detail.split('; ')).to.deep.equal([
      `at the address of node-1 (${http}) answers node-3 of cluster copy`,
      `node-2 answers at http://new, but the cluster looks for it at ${http}`,
      `at the address of node-3 (${http}) answers node-3 of cluster copy`,
    ]);
    expect(setupChecks(seen).at(-1)?.ok).to.equal(false);
    expect(seen[0]?.status).to.equal(asked);
  });

  it('notices a member that started from scratch on an empty disk and leads alone', async () => {
    const alone = members.filter(({ name }) => name === 'node-1');
    const node = await fakeNode({ 'GET /v1/status': [200, statusOf('node-1', { members: alone, commitIndex: 3 })] });
    const [, http = ''] = node.at;
    const asked = statusOf('node-2', { members: members.slice(0, 2).map((member) => ({ ...member, http })), commitIndex: 70 });
    const at = (url: string) => new CliHttp({ endpoints: [url], timeoutMs: 10_000, signal: new AbortController().signal });
    const session = { at, atLearner: at };

    const checks = healthChecks(asked, await viewsOf(asked, session));
    node.stop();

    expect(failed(checks)).to.deep.equal(['addresses']);
    expect(checks.find(({ ok }) => !ok)?.detail).to.contain('node-1 leads a cluster of its own, without node-2');
  });

  it('does not advise to remove members, which needs a majority, when there is none', () => {
    const asked = statusOf('node-1', { leader: null, partition: { state: 'minority', reachable: ['node-1'] } });
    const checks = healthChecks(asked, views({ 'node-1': asked, 'node-2': undefined, 'node-3': undefined }));

    expect(checks.find(({ name }) => name === 'members')?.next).to.equal('start them');
    expect(checks.find(({ name }) => name === 'quorum')?.next).to.contain('When a majority is lost');
  });

  it('advises no change of the members when those that answer can elect no leader', () => {
    const asked = statusOf('node-2', { leader: null });
    const seen = views({ 'node-1': undefined, 'node-2': asked, 'node-3': { leader: null, lost: 'store', mayVote: false } });

    const checks = [...healthChecks(asked, seen), ...securityChecks(seen, [])];

    expect(failed(checks)).to.include.members(['members', 'votes']);
    expect(checks.map(({ next }) => next).join('\n')).not.to.match(/member (remove|demote|promote)/);
  });

  it('ends with the lost majority, not with an endpoint that does not answer', async () => {
    const gone = 'http://127.0.0.1:1';
    const alone = { leader: null, partition: { state: 'minority', reachable: ['node-2'] } };
    const status = statusOf('node-2', { ...alone, members: members.map((member) => ({ ...member, http: gone })) });
    const node = await fakeNode({ 'GET /v1/status': [200, status] });

    const { code, err } = await run('doctor', '--endpoints', `${gone},${node.at[1]}`);
    node.stop();

    expect(code).to.equal(8);
    expect(err).to.contain('node-2 reaches no majority of the voters').and.to.contain('When a majority is lost');
  });

  it('says of a node that a split cut off who leads the others, not that a majority is lost', () => {
    const asked = statusOf('node-3', { leader: null, partition: { state: 'minority', reachable: ['node-3'] } });
    const checks = healthChecks(asked, views({ 'node-3': asked }));

    for (const check of checks.filter(({ name }) => name === 'quorum' || name === 'leader'))
      expect(check.next).to.contain('node-1 leads the others: restore the links of node-3');
  });

  it('says of a node that has missed its removal that it is no member', () => {
    const asked = statusOf('node-3', { leader: null, partition: { state: 'minority', reachable: ['node-3'] } });
    const follower = { appliedIndex: 9, members: asked.members.slice(0, 2) };

    const checks = healthChecks(asked, views({ 'node-1': undefined, 'node-2': follower, 'node-3': asked }));

    expect(checks.map(({ ok, detail }) => [ok, detail])).to.deep.equal([[false, 'node-3 was removed from the cluster, says node-2']]);
  });

  it('fails with 8 while a member catches up, so that a script stops no other one', () => {
    const checks = healthChecks(statusOf('node-1'), views({ 'node-3': { isCatchingUp: true } }));

    expect([failed(checks), exitCodeOf(checks)]).to.deep.equal([['ready'], 8]);
  });

  it('says how to introduce a new node to a voter that missed its joining, not that a majority is lost', () => {
    const alone = { leader: null, partition: { state: 'minority', reachable: [] } };
    const asked = statusOf('node-3', { ...alone, appliedIndex: 5 });
    const advice = (appliedIndex: number): string | undefined => {
      const seen = views({ 'node-1': undefined, 'node-2': { ...alone, appliedIndex, members: members.slice(0, 2) }, 'node-3': asked });
      return healthChecks(asked, seen).find(({ name }) => name === 'quorum')?.next;
    };

    expect(advice(4)).to.equal('node-2 has missed that node-3 joined: restart node-2 with `--join http://node-3:7401`, without a token');
    expect(advice(6), 'it has seen a removal').not.to.contain('--join');
  });

  it('is unavailable without a leader, though a member is missing too', () => {
    const asked = statusOf('node-2', { leader: null });
    const checks = healthChecks(asked, views({ 'node-1': undefined, 'node-2': asked }));

    expect(failed(checks)).to.deep.equal(['leader', 'members']);
    expect(exitCodeOf(checks)).to.equal(4);
  });

  it('is bad when a member is missing, heals or has no room', () => {
    const healing = { partition: { state: 'healing', reachable: names } };

    expect(exitCodeOf(healthChecks(statusOf('node-1'), views({ 'node-3': undefined })))).to.equal(8);
    expect(failed(healthChecks(statusOf('node-1'), views({ 'node-3': healing })))).to.deep.equal(['links']);
    expect(failed(healthChecks(statusOf('node-1'), views({ 'node-3': { disk: { isShort: true } } })))).to.deep.equal(['disks']);
    expect(failed(healthChecks(statusOf('node-1'), views({ 'node-3': { disk: { isShort: false, isHung: true } } })))).to.deep.equal([
      'disks',
    ]);
  });

  it('reports that no leader can be elected when a majority has lost its stores', () => {
    const asked = statusOf('node-3', { leader: null });
    const gone = { leader: null, lost: 'store' } as const;
    const lost = views({ 'node-1': gone, 'node-2': gone, 'node-3': asked });

    const checks = healthChecks(asked, lost);

    expect(failed(checks)).to.deep.equal(['stores', 'leader']);
    expect(exitCodeOf(checks)).to.equal(4);
    for (const { detail, next } of checks.filter(({ name }) => name === 'stores')) {
      expect(detail).to.equal('node-1 and node-2 lost their stores and have no vote; a majority of whole nodes is missing');
      expect(next).to.contain('quorate dr promote');
    }
    expect(checks.find(({ name }) => name === 'leader')?.next).not.to.contain('wait');
    expect(setupChecks(lost).at(-1)?.detail).to.equal('3 voters, 2 to be repaired, tolerate 0 failures');
  });

  it('says whether a whole node has a log as up to date as the lost ones', () => {
    const asked = statusOf('node-3', { leader: null, logEnd: { index: 8, term: 3 } });
    const found = (index: number): string | undefined => {
      const without = { leader: null, lost: 'log', logEnd: { index, term: 3 } } as const;
      return lostStores(asked, views({ 'node-1': without, 'node-2': without, 'node-3': asked }))?.detail;
    };

    expect(found(8)).to.equal("node-1 and node-2 lost their logs and can't lead");
    expect(found(9)).to.equal("node-1 and node-2 lost their logs and can't lead; no whole node has a log as up to date as the lost ones");
  });

  it('waits while the others repair one node', () => {
    const checks = healthChecks(statusOf('node-1'), views({ 'node-3': { lost: 'store' } }));

    expect(failed(checks)).to.deep.equal(['stores']);
    expect(exitCodeOf(checks)).to.equal(8);
    expect(checks.find(({ ok }) => !ok)?.next).to.equal('wait until the others have repaired them');
  });

  it('finds nothing lost on a learner that has yet to receive the log', () => {
    const joining = views({ 'node-3': { lost: 'store' } }).map((view) => ({ ...view, voter: view.name !== 'node-3' }));

    expect(failed(healthChecks(statusOf('node-1'), joining))).to.deep.equal([]);
  });

  it('says of a removed member that it was removed, not that it has no quorum and no leader', () => {
    const asked = statusOf('node-2', { leader: null, removed: true, partition: { state: 'minority', reachable: [] } });

    const checks = healthChecks(asked, views({}));

    expect(failed(checks)).to.deep.equal(['member']);
    expect(() => failOn(checks)).to.throw(CliError, 'node-2 was removed from the cluster');
  });

  it('tells of different versions, and of two voters', () => {
    const checks = setupChecks(views({ 'node-2': { version: '1.1.0' } }).slice(0, 2));

    expect(checks.flatMap(({ ok, detail }) => (ok ? [] : detail))).to.deep.equal([
      'members run 1.0.0 and 1.1.0',
      '2 voters tolerate 0 failures; the loss of machine node-1 or node-2 stops the cluster',
    ]);
  });

  it('counts machines, and names the one that has a majority of the voters', () => {
    const crowded = views().map((view, at) => ({ ...view, peer: at < 2 ? `laptop:${at}` : view.peer }));

    expect(setupChecks(crowded).at(-1)).to.include({
      ok: false,
      detail: '3 voters on 2 machines tolerate 0 machine failures; the loss of machine laptop stops the cluster',
    });
  });

  it('counts silent voters as failed, so that no one stops another node', () => {
    const [tolerance] = setupChecks(views({ 'node-3': undefined })).slice(-1);

    expect(tolerance).to.include({
      ok: false,
      detail: '3 voters, 1 without an answer, tolerate 0 failures; the loss of machine node-1 or node-2 stops the cluster',
    });
    expect(tolerance?.next).to.equal('stop no other node before they are back');
  });

  it('does not count voters as silent that want another token', () => {
    const refusing = views({ 'node-2': undefined, 'node-3': undefined }).map((view) => ({ ...view, wantsToken: !view.status }));

    expect(setupChecks(refusing).at(-1)).to.include({
      ok: true,
      detail: '3 voters, 2 not checked with this token, tolerate at most 1 failure',
    });
  });

  it('tells of a damaged store, and of one that was replaced', () => {
    const checks = setupChecks(
      views({
        'node-2': { disk: { isShort: false, damage: 'chunk 0 is corrupt', damagedStores: 0 } },
        'node-3': { disk: { isShort: false, damage: null, damagedStores: 1 } },
      }),
    );

    expect(checks.find(({ ok }) => !ok)?.detail).to.equal(
      'the store of node-2 is damaged: chunk 0 is corrupt; node-3 has replaced a damaged store',
    );
  });
});

describe('daemon: health of a node of this machine', () => {
  let folder = '';
  before(async () => {
    folder = mkdtempSync(join(tmpdir(), 'quorate-doctor-'));
    await initCluster({ nodes: 1, directory: join(folder, 'c'), httpPort: await freeRange(1), peerPort: await freeRange(1) });
  });
  after(() => rmSync(folder, { recursive: true, force: true }));
  const check = (directory: string, env = {}): Promise<readonly Check[]> =>
    nodeChecks(directory, env, {
      at: (url) => new CliHttp({ endpoints: [url], timeoutMs: 10_000, signal: new AbortController().signal }),
    });

  it('does not advise to stop a node that runs and asks for a token', async () => {
    const detail = 'the token is unknown, revoked or expired';
    const node = await fakeNode({ 'GET /v1/status': [401, { code: 'unauthorized', status: 401, detail }] });
    const [, url = ''] = node.at;

    const local = await check(join(folder, 'c', 'node-1'), { QUORATE_HTTP_PORT: new URL(url).port });
    const { out } = await run('doctor', '--endpoints', `${url},http://127.0.0.1:1`, '-o', 'json');
    node.stop();

    expect(failed(local)).to.deep.equal([]);
    const { checks } = JSON.parse(out) as { checks: Check[] };
    expect(checks.find(({ name }) => name === 'endpoints')).to.deep.include({
      ok: false,
      detail: `no answer from http://127.0.0.1:1; access is denied at ${url}: ${detail}`,
    });
    expect(checks.find(({ name }) => name === 'endpoints')?.next).to.contain('token create --can admin --ttl 30d --data-dir DIR');
  });

  it('is good as the node was made', async () => {
    expect(failed(await check(join(folder, 'c', 'node-1')))).to.deep.equal([]);
  });

  it('names a list of members with which the node would not start', async () => {
    const roster = join(folder, 'c', 'node-1', 'peers.json');
    writeFileSync(roster, '');

    const checks = await check(join(folder, 'c', 'node-1'));
    rmSync(roster);

    expect(checks.find(({ ok }) => !ok)?.detail).to.match(/peers\.json is not valid: .*JSON/);
  });

  it('names settings that are not valid, and files that others can read', async () => {
    chmodSync(join(folder, 'c', 'node-1', 'key'), 0o644);

    const checks = await check(join(folder, 'c', 'node-1'), { QUORATE_HTPP_PORT: '1' });

    expect(failed(checks)).to.deep.equal(['configuration', 'modes']);
    expect(checks.find(({ name }) => name === 'modes')?.next).to.match(/^chmod go= .*key$/);
  });

  it('says how to restore a lost key without a second vote', async () => {
    rmSync(join(folder, 'c', 'node-1', 'key'));

    const checks = await check(join(folder, 'c', 'node-1'));

    expect(checks.find(({ name }) => name === 'key')?.next).to.contain('restore the key from a copy');
  });

  it('says that there is no such directory, and nothing else', async () => {
    expect(failed(await check(join(folder, 'nowhere')))).to.deep.equal(['data directory']);
  });

  it('asks for a version of Node.js that can run it', () => {
    const versions = ['20.19.0', '24.16.0', '25.9.0', '26.0.0', '27.1.0'];

    expect(versions.filter((version) => runtimeCheck(version).ok)).to.deep.equal(['26.0.0', '27.1.0']);
  });
});

describe('daemon: doctor, about ports on loopback', () => {
  it('names one that asks for no token only if another asks for one', async () => {
    const answers = [
      [200, statusOf('node-1')],
      [401, { code: 'unauthorized', detail: 'this needs a token' }],
    ] as const;
    const nodes = await Promise.all(answers.map((answer) => fakeNode({ 'GET /v1/status': answer })));
    const both = nodes.map(({ at: [, http] }, i): MemberView => Object({ ...members[i], http, status: statusOf('node-1') }));
    const session = Object({ settings: {}, context: { interrupt: new AbortController().signal } });

    const named = [await openPorts(both, session), await openPorts(both.slice(0, 1), session)];

    for (const node of nodes) node.stop();
    expect(named).to.deep.equal([['node-1'], []]);
  });
});
