import { expect } from 'chai';
import { defined } from '../../src/core/assert.ts';
import { deedsOf } from '../../src/node/disk/audited-log.ts';
import { createJoinToken, joinRequest, readJoinToken } from '../../src/node/members/join-token.ts';
import type { NodeService } from '../../src/node/service.ts';
import { createIdentity } from '../../src/transport/identity.ts';
import { localNode } from '../support/api/local-node.ts';
import { json, posting, until } from '../support/polling.ts';
import { inProcess } from '../support/processes/executable.ts';
import { ProcessCluster } from '../support/processes/process-cluster.ts';
import { newIdentity } from '../support/transport.ts';

describe('api: members', function () {
  this.timeout(60_000);
  let cluster: ProcessCluster;
  let base: string;

  before(async () => {
    // No test here needs an election, and a stall must not cause one: the tests ask only once.
    // A new leader lets a transfer that another node asks for wait for two election timeouts.
    cluster = await ProcessCluster.withKeys({ 'request-timeout': '10s' }, 3, '--heartbeat', '50ms', '--election-timeout', '2500ms');
    await cluster.leader();
    base = cluster.endpoints[0] ?? '';
  });

  after(() => cluster.down());

  const post = (path: string, body: unknown) =>
    json(base + path, { method: 'POST', headers: { 'content-type': 'application/json' }, body: JSON.stringify(body) });
  const newToken = () => until('a token', async () => readJoinToken(String((await post('/v1/members/tokens', {}))?.['token'])));
  const names = (answer: Record<string, unknown> | undefined) => ((answer?.['items'] ?? []) as { name: string }[]).map(({ name }) => name);

  it('a node that was added is a learner with its addresses, and is gone when removed', async () => {
    const { nodeId } = await createIdentity();
    const member = { nodeId, name: 'node-4', http: 'http://127.0.0.1:18001', peer: '127.0.0.1:18002' };

    const added = await post('/v1/members', member);
    const promoted = await post('/v1/members', { nodeId, role: 'voter' });
    const removed = await inProcess('--endpoints', base, 'member', 'remove', 'node-4', '-o', 'json');

    expect(((added?.['items'] ?? []) as unknown[])[3]).to.deep.equal({ ...member, voter: false });
    expect(promoted).to.include({ status: 409, code: 'not_caught_up' });
    expect(promoted?.['detail']).to.match(/^learner node-4 has not caught up/);
    expect(removed.code, removed.stderr).to.equal(0);
    expect(names(JSON.parse(removed.stdout))).to.deep.equal(['node-1', 'node-2', 'node-3']);
  });

  it('adds no member with a port that does not exist', async () => {
    const member = { nodeId: (await createIdentity()).nodeId, name: 'node-5', http: 'http://127.0.0.1:18001' };

    for (const peer of ['a:0', 'a:65536']) expect(await post('/v1/members', { ...member, peer })).to.include({ status: 400 });
  });

  it('every node tells how far a member is behind, and member list shows it', async () => {
    const { nodeId } = await createIdentity();
    await post('/v1/members', { nodeId, name: 'node-6', http: 'http://127.0.0.1:18011', peer: '127.0.0.1:18012' });

    const answers = await Promise.all(cluster.endpoints.map((url) => json(`${url}/v1/replication`)));
    const listed = await until('a silence of the learner', async () => {
      const outcome = await inProcess('--endpoints', base, 'member', 'list');
      return /node-6.*\W0 ms ago/.test(outcome.stdout) ? undefined : outcome;
    });
    await json(`${base}/v1/members/node-6`, { method: 'DELETE' });

    for (const answer of answers) {
      const members = (answer?.['members'] ?? []) as Record<string, unknown>[];
      expect(members.find(({ role }) => role === 'leader')).to.include({ nodeId: answer?.['leader'], lastContactMs: 0 });
      expect(members[3]).to.include({
        name: 'node-6',
        role: 'learner',
        state: 'probe',
        matchIndex: 0,
        lagEntries: answer?.['commitIndex'],
      });
      expect(members[3]?.['lagMs']).to.be.above(0);
    }
    expect(listed.stdout).to.match(/LAG\W+LAG MS\W+LAST CONTACT/);
    expect(listed.stdout).to.match(/node-6\W+learner\W+[1-9]\d*\W+[1-9]\d*\W+[1-9]\d* ms ago/);
  });

  it('a spare stays a learner, and is listed with its role, region and zone', async () => {
    const { nodeId } = await createIdentity();
    const where = ['--name', 'node-7', '--http', 'http://127.0.0.1:18005', '--peer', '127.0.0.1:18006'];

    const added = await inProcess('--endpoints', base, 'member', 'add', nodeId, ...where, '--spare', '--labels', 'region=eu,zone=a');
    const removed = await inProcess('--endpoints', base, 'member', 'remove', 'node-7');

    expect(added.code, added.stderr).to.equal(0);
    expect(added.stdout).to.match(/node-7\W+spare\W+eu\W+a\W/);
    expect(removed.code, removed.stderr).to.equal(0);
  });

  it('exchanges a voter for a learner, and says what the old one is for', async () => {
    const rolesOf = (answer: Record<string, unknown> | undefined) =>
      ((answer?.['items'] ?? []) as Record<string, unknown>[]).map(({ voter, spare }) => `${String(voter)} ${String(spare)}`);
    const third = (((await json(`${base}/v1/members`))?.['items'] ?? []) as { nodeId: string }[])[2]?.nodeId;
    await post('/v1/members', { nodeId: third, role: 'learner' });

    const first = await post('/v1/members/exchange', { old: 'node-2', new: 'node-3' });
    const voters = await post('/v1/members/exchange', { old: 'node-1', new: 'node-3' });
    const second = await post('/v1/members/exchange', { old: 'node-3', new: 'node-2', role: 'learner' });
    // A leader that has just taken over may not know yet how far the learner is.
    await until('three voters again', async () => (await post('/v1/members', { nodeId: third, role: 'voter' }))?.['items']);

    expect(rolesOf(first), JSON.stringify(first)).to.deep.equal(['true undefined', 'false true', 'true undefined']);
    expect(voters).to.include({ status: 409, detail: 'node node-3 is a voter already; name a spare or a learner' });
    expect(rolesOf(second)).to.deep.equal(['true undefined', 'true undefined', 'false undefined']);
  });

  it('replaces only a voter, and only by a learner, so that a slip removes no member', async () => {
    const { nodeId } = await createIdentity();
    await post('/v1/members', { nodeId, name: 'node-9', http: 'http://127.0.0.1:18011', peer: '127.0.0.1:18012', role: 'learner' });

    const same = await inProcess('--endpoints', base, 'member', 'replace', 'node-1', 'node-1');
    const swapped = await inProcess('--endpoints', base, 'member', 'replace', 'node-9', 'node-1');
    const asSpare = await post('/v1/members', { nodeId, role: 'spare', replaces: 'node-1' });
    const removed = await inProcess('--endpoints', base, 'member', 'remove', 'node-9');

    expect([same.code, swapped.code, removed.code]).to.deep.equal([5, 5, 0]);
    expect(same.stderr).to.contain('node-1 is a voter already');
    expect(swapped.stderr).to.contain('node-9 is not a voter');
    expect(asSpare).to.include({ status: 400 });
  });

  it('a member that moves keeps its role and its labels', async () => {
    const { nodeId } = await createIdentity();
    const where = { nodeId, name: 'node-8', http: 'http://127.0.0.1:18007', peer: '127.0.0.1:18008', labels: { region: 'eu' } };
    await post('/v1/members', { ...where, role: 'spare' });
    const { labels: _labels, ...moved } = { ...where, peer: '127.0.0.1:18009' };

    const answer = await post('/v1/members', moved);
    await json(`${base}/v1/members/node-8`, { method: 'DELETE' });

    expect(((answer?.['items'] ?? []) as unknown[])[3]).to.deep.equal({ ...where, peer: moved.peer, spare: true, voter: false });
  });

  it("a member that was renamed registers agents under its new name, so that others don't take its gossip for spoofed", async () => {
    const { nodeId, members } = defined(await json(`${base}/v1/status`), 'a status');
    const own = (members as Record<string, unknown>[]).find((member) => member['nodeId'] === nodeId);
    const rename = (name: string) => post('/v1/members', { nodeId, name, http: own?.['http'], peer: own?.['peer'] });

    await rename('renamed');
    await json(`${base}/v1/agents/a`, { method: 'PUT', body: JSON.stringify({ capabilities: ['x'] }) });
    const agent = await json(`${base}/v1/agents/a`);
    await json(`${base}/v1/agents/a`, { method: 'DELETE' });
    await rename('node-1');

    expect(agent).to.include({ node: 'renamed' });
  });

  it('refuses a name that is taken, an unknown member, half an address and an id that is of no key', async () => {
    const { nodeId } = await createIdentity();
    const taken = await post('/v1/members', { nodeId, name: 'node-1', http: 'http://127.0.0.1:18001', peer: '127.0.0.1:18002' });

    expect(taken).to.include({ status: 409, code: 'id_conflict' });
    expect(await post('/v1/members', { nodeId, role: 'voter' })).to.include({ status: 404 });
    expect(await post('/v1/members', { nodeId, name: 'x' })).to.include({ status: 400 });
    expect(await post('/v1/members', { nodeId: 'x', role: 'voter' })).to.include({ status: 400 });
    expect(await json(`${base}/v1/members/x`, { method: 'DELETE' })).to.include({ status: 404 });
    expect(await post('/v1/leader/transfer', { to: 'x' })).to.include({ status: 404 });
  });

  it('hands leadership to the member that is named', async () => {
    const before = await cluster.leader();
    const to = (before % 3) + 1;

    const moved = await inProcess('--endpoints', base, 'member', 'transfer-leader', `node-${to}`);

    expect(moved.code, moved.stderr).to.equal(0);
    expect(await cluster.leader()).to.equal(to);

    await json(`${cluster.endpoints[to - 1]}/v1/leader/transfer`, posting({ to: `node-${before}` }));

    expect(await cluster.leader()).to.equal(before);
  });

  it('takes a token for one node once, again from that node, and no other token', async () => {
    const where = { name: 'node-5', http: 'http://127.0.0.1:18003', peer: '127.0.0.1:18004', labels: {}, role: 'voter' };
    const identity = await newIdentity();
    const stranger = await newIdentity();
    const token = await newToken();
    const first = joinRequest(token, identity, where);
    // Without the empty labels, which the previous release doesn't know.
    const listed = { nodeId: identity.nodeId, name: where.name, http: where.http, peer: where.peer, voter: false };

    const unknown = await post('/v1/members/join', joinRequest({ ...token, seed: new Uint8Array(32) }, identity, where));
    const joined = await post('/v1/members/join', first);
    const again = await post('/v1/members/join', first);
    const used = await post('/v1/members/join', joinRequest(token, stranger, { ...where, name: 'node-6' }));
    const moved = await post('/v1/members/join', joinRequest(token, identity, { ...where, peer: '127.0.0.1:18005' }));

    expect(unknown).to.include({ status: 403, code: 'token_refused' });
    expect(joined).to.have.nested.property('genesis.members').with.length(3);
    expect(joined).to.have.nested.property('roster.members').that.deep.includes(listed);
    expect(again).to.have.nested.property('roster.members').that.deep.includes(listed);
    expect(used).to.include({ status: 403 });
    expect(moved).to.include({ status: 409, code: 'wrong_state' });
  });

  it('takes no token that was revoked', async () => {
    const where = { name: 'node-8', http: 'http://127.0.0.1:18013', peer: '127.0.0.1:18014', role: 'learner' };
    const request = joinRequest(await newToken(), await newIdentity(), where);

    const revoked = await inProcess('--endpoints', base, 'member', 'revoke-tokens');

    expect(revoked.code, revoked.stderr).to.equal(0);
    expect(await post('/v1/members/join', request)).to.include({ status: 403, code: 'token_refused' });
  });

  it("lets nobody take a member's place with a token", async () => {
    const { nodeId } = defined(await json(`${base}/v1/status`), 'a status');
    const request = joinRequest(await newToken(), await newIdentity(), {
      name: 'node-1',
      http: 'http://127.0.0.1:18007',
      peer: '127.0.0.1:18008',
      role: 'voter',
    });

    expect(await post('/v1/members/join', { ...request, nodeId })).to.include({ status: 403, code: 'token_refused' });
  });

  it('replaces a voter by a learner in one step', async () => {
    await inProcess('--endpoints', base, 'member', 'demote', 'node-3');

    const replaced = await inProcess('--endpoints', base, 'member', 'replace', 'node-2', 'node-3', '-o', 'json');

    expect(replaced.code, replaced.stderr).to.equal(0);
    const { items } = JSON.parse(replaced.stdout) as { items: { name: string; voter: boolean }[] };
    expect(items.filter(({ voter }) => voter).map(({ name }) => name)).to.deep.equal(['node-1', 'node-3']);
    expect(names({ items })).not.to.include('node-2');
  });
});

describe('api: joining with a token that never existed', () => {
  it('writes nothing to the log', async () => {
    const submitted: string[] = [];
    const local = await localNode(
      {},
      (service) =>
        new Proxy(service, {
          get(_, name: keyof NodeService) {
            if (name === 'submit') submitted.push(name);
            const value: unknown = service[name];
            return typeof value === 'function' ? value.bind(service) : value;
          },
        }),
    );
    const made = defined(
      readJoinToken(createJoinToken(local.node.service.genesis(), [local.node.service.status().nodeId]).token),
      'a token',
    );
    const where = { name: 'node-9', http: 'http://127.0.0.1:18009', peer: '127.0.0.1:18010', role: 'voter' };

    const body = JSON.stringify(joinRequest(made, await newIdentity(), where));
    const { status } = await fetch(`${local.base}/v1/members/join`, { method: 'POST', body });

    await local.stop();
    expect(status).to.equal(403);
    expect(submitted).to.deep.equal([]);
  });
});

describe('api: a member that repeats its join', () => {
  it('does not undo its removal', async () => {
    let afterSubmit = async (): Promise<unknown> => undefined;
    const local = await localNode(
      {},
      (service) =>
        new Proxy(service, {
          get(_, name: keyof NodeService) {
            // The repeat enters the log before the node's record is forgotten, and is answered after the removal.
            const submit: NodeService['submit'] = async (...given) => {
              const result = await service.submit(...given);
              await afterSubmit();
              return result;
            };
            const value: unknown = name === 'submit' ? submit : service[name];
            return typeof value === 'function' ? value.bind(service) : value;
          },
        }),
    );
    const { service } = local.node;
    const identity = await newIdentity();
    const token = defined(readJoinToken(String((await json(`${local.base}/v1/members/tokens`, posting({})))?.['token'])), 'a token');
    const where = { name: 'node-9', http: 'http://127.0.0.1:18009', peer: '127.0.0.1:18010', role: 'learner' };
    const join = () => json(`${local.base}/v1/members/join`, posting(joinRequest(token, identity, where)));
    await join();
    afterSubmit = () => service.changeMembers({ transition: 'auto', changes: [{ type: 'remove', node: identity.nodeId }], context: '' });

    const repeated = await join();

    const deeds = service.trail(0).entries.flatMap(deedsOf);
    await local.stop();
    expect(repeated).to.have.property('roster');
    expect(deeds.filter(({ about }) => about['type'] === 'add-learner')).to.have.length(1);
  });
});
