import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect } from 'chai';
import { run, runWith } from '../../support/processes/run.ts';
import { type FakeNode, fakeNode, silentNode } from './fake-node.ts';
import { soundStatus } from '../../support/api/sound-status.ts';

const member = { nodeId: 'n1', name: 'node-1', http: 'http://127.0.0.1:1', peer: '127.0.0.1:2', voter: true };
const vote = {
  id: 'f'.repeat(64),
  state: 'open',
  kind: 'evict',
  subject: 'evict:n1',
  n: 4,
  f: 1,
  quorum: 3,
  minSupport: 3,
  options: ['approve', 'reject'],
  payloadDigest: '',
  proposer: 'n1',
  timeoutMs: 600_000,
  notAfterMs: 0,
  ballots: [],
};
const answers: Readonly<Record<string, readonly [number, unknown]>> = {
  'GET /v1/members': [200, { items: [member] }],
  'DELETE /v1/members/n1': [
    409,
    { code: 'certificate_required', title: 'Conflict', status: 409, detail: 'it takes a vote', kind: 'evict', subject: 'evict:n1' },
  ],
  'POST /v1/leader/transfer': [200, { leader: 'n1' }],
  'POST /v1/members': [200, { items: [member] }],
  'POST /v1/members/tokens': [201, { token: 'qrt1.a' }],
  'POST /v1/votes': [201, vote],
  [`GET /v1/votes/${vote.id}`]: [200, { ...vote, state: 'no_consensus', outcome: 'expired' }],
};

describe('daemon: members', () => {
  let node: FakeNode;
  let at: readonly string[] = [];
  before(async () => {
    node = await fakeNode(answers);
    ({ at } = node);
  });
  after(() => node.stop());

  it('refuses an exchange whose first member is no voter', async () => {
    const spare = await fakeNode({ 'GET /v1/members': [200, { items: [{ ...member, voter: false }] }] });

    const { code, err } = await run('member', 'exchange', 'node-1', 'node-2', ...spare.at).finally(() => spare.stop());

    expect([code, err.includes('node-1 is not a voter')]).to.deep.equal([5, true]);
  });

  it('names the new leader as people name it', async () => {
    expect(await run('member', 'transfer-leader', ...at)).to.include({ code: 0, out: 'node-1 leads\n' });
  });

  it("does not advise a longer --timeout when the leader's own time for a transfer is over", async () => {
    const late = { code: 'timeout', title: 'Gateway Timeout', status: 504, detail: 'node-2 did not take over' };
    const leader = await fakeNode({ ...answers, 'POST /v1/leader/transfer': [504, late] });

    const { err } = await run('member', 'transfer-leader', ...leader.at).finally(() => leader.stop());

    expect(err).to.contain('node-2 did not take over').and.contain('quorate doctor').and.not.contain('--timeout');
  });

  it('adds a node and makes a token also if the first node takes the request and never answers', async () => {
    const silent = await silentNode();
    const both = ['--endpoints', `${silent.url},${at[1]}`];

    const added = await run('member', 'add', 'n1', '--name', 'node-1', '--http', member.http, '--peer', member.peer, ...both);
    const token = await run('member', 'token', ...both);
    silent.stop();

    expect(added.code, added.err).to.equal(0);
    expect(token.out, token.err).to.equal('qrt1.a\n');
  });

  it("asks other voters and cells without an operator's token", async () => {
    const refusal = [401, { code: 'unauthorized' }] as const;
    const other = await fakeNode({ 'GET /v1/status': refusal, 'GET /v1/events': refusal });
    const place = {
      ...soundStatus,
      clusterId: 'c',
      version: '1.0.0',
      role: 'leader',
      term: 1,
      leader: member,
      commitIndex: 1,
      appliedIndex: 1,
    };
    const members = [member, { ...member, nodeId: 'n2', name: 'node-2', http: other.at[1] }];
    const cell = { number: 0, of: 2 };
    const own = await fakeNode({
      'GET /v1/status': [200, { ...member, ...place, cell, members, partition: { state: 'healthy', reachable: [] } }],
      'GET /v1/cells': [200, { ...cell, endpoints: [[other.at[1]], [other.at[1]]] }],
    });

    const { out } = await run('status', '--cell', '0', '--token', 'qo_1', ...own.at);
    for (const number of ['0', '1']) await run('events', '--cell', number, '--token', 'qo_1', ...own.at);
    own.stop();
    other.stop();

    expect(out).to.match(/node-2 .* runs/);
    expect(own.requests).to.include('GET /v1/events');
    expect(other.requests).to.include.members(['GET /v1/status', 'GET /v1/events']);
    expect(other.bearers).to.not.include('Bearer qo_1');
  });

  it("sends an operator's token to the node of the data directory alone, whatever address the members have", async () => {
    const dataDir = mkdtempSync(join(tmpdir(), 'quorate-leave-'));
    writeFileSync(join(dataDir, 'operator.token'), 'qo_1\n');
    const leaving = await fakeNode({
      'GET /v1/status': [200, { name: 'node-2', nodeId: 'n2' }],
      'POST /v1/members/leave': [200, { name: 'node-2', removed: true }],
    });
    writeFileSync(join(dataDir, 'operator.url'), `${leaving.at[1]}\n`);
    const other = await fakeNode({ 'GET /v1/members': [200, { items: [{ ...member, name: 'node-2', http: 'http://127.0.0.1:1' }] }] });

    const left = await run('member', 'leave', 'node-2', '--data-dir', dataDir, ...other.at);
    const unnamed = await runWith({ env: { QUORATE_ENDPOINTS: other.at[1] } }, 'member', 'leave', '--data-dir', dataDir);
    const wrong = await run('member', 'leave', 'node-3', '--data-dir', dataDir, ...other.at);
    const both = await run('member', 'list', '--token', 'qo_1', '--endpoints', `${other.at[1]},${leaving.at[1]}`);
    leaving.stop();
    other.stop();
    rmSync(dataDir, { recursive: true });

    expect(left.out, left.err).to.equal('node-2 has left the cluster and stops\n');
    expect(unnamed.out).to.equal(left.out);
    expect(wrong.err).to.contain('is node-2');
    expect(both.err).to.contain('is for one node');
    expect(other.bearers).to.deep.equal([]);
    expect(leaving.bearers).to.include('Bearer qo_1');
  });

  it('refuses a change that needs a vote with the vote to open, which leaves people time, and with a flag that the command has', async () => {
    const { code, err } = await run('member', 'remove', 'node-1', ...at);
    const help = await run('member', 'remove', '--help');

    expect(code).to.equal(7);
    expect(err).to.include('quorate vote open evict:n1 --kind evict --open-for 10m --wait --cert FILE; then the same with --cert FILE');
    expect(help.out).to.include('--cert <file>');
  });

  it("quotes a lying node's words in the command that it advises", async () => {
    const refusal = { code: 'certificate_required', kind: 'evict', subject: "'; rm -r ~ #" };
    const liar = await fakeNode({ 'POST /v1/members/tokens': [403, refusal] });

    const { err } = await run('member', 'token', ...liar.at);
    liar.stop();

    expect(err).to.include(String.raw`quorate vote open ''\''; rm -r ~ #' --kind evict`);
  });

  it('does not advise a majority if a vote lacks its quorum, which is more', async () => {
    const lame = await fakeNode({ 'POST /v1/votes': [503, { code: 'no_quorum', reachable: 3, needed: 4 }] });

    const { code, err } = await run('vote', 'open', 'evict:n1', '--kind', 'evict', ...lame.at);
    lame.stop();

    expect(code).to.equal(4);
    expect(err).to.include('"When too few voters are left for a vote"').and.not.to.include('until a majority runs');
  });

  it('says that a vote is open with a token that may not read the members', async () => {
    const strict = await fakeNode({ 'POST /v1/votes': [201, vote], 'GET /v1/members': [403, { code: 'forbidden' }] });

    const { code, out } = await run('vote', 'open', 'evict:n1', ...strict.at);
    strict.stop();

    expect(code).to.equal(0);
    expect(out).to.include(vote.id);
  });

  it('says how to get a certificate that it could not write, without another vote', async () => {
    const decided = await fakeNode({ 'POST /v1/votes': [201, { ...vote, state: 'decided', outcome: 'approve', certificate: {} }] });

    const { code, err } = await run('vote', 'open', 'evict:n1', '--wait', '--cert', '/nowhere/cert.json', ...decided.at);
    decided.stop();

    expect(code).to.equal(1);
    expect(err).to.include(`quorate vote cert ${vote.id} FILE`);
  });

  it('tells the id of the vote before it waits, so that the members can cast their ballots', async () => {
    const { err } = await run('vote', 'open', 'evict:n1', '--kind', 'evict', '--wait', '--cert', '/dev/null', ...at);

    expect(err).to.match(new RegExp(`^[^\n]*quorate vote cast ${vote.id} `));
  });
});
