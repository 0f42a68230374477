import { chmodSync, existsSync, mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { createServer, type Server } from 'node:http';
import type { AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect } from 'chai';
import { bareContext } from '../../../daemon/cli/context.ts';
import { CliError } from '../../../daemon/cli/errors.ts';
import { freeRange } from '../../../daemon/node/addresses.ts';
import { mergedKeys } from '../../../daemon/node/config.ts';
import { createKey } from '../../../daemon/node/genesis.ts';
import { joinCluster } from '../../../daemon/node/join.ts';
import { writeRoster } from '../../../daemon/node/roster.ts';
import { peerIdOf } from '../../../src/byzantine/encoding/peer-id.ts';
import { joinBody } from '../../../src/contract/requests/members.ts';
import { signingKey } from '../../../src/crypto/node.ts';
import { type Genesis, nodeId } from '../../../src/index.ts';
import type { CurrentMember } from '../../../src/node/members/genesis.ts';
import { createJoinToken } from '../../../src/node/members/join-token.ts';
import { signRoster } from '../../../src/node/members/signed-roster.ts';
import { fakeNode } from '../commands/fake-node.ts';

function memberOf(number: number) {
  const { publicKey, sign } = signingKey(new Uint8Array(32).fill(number));
  const info = { nodeId: nodeId(peerIdOf(publicKey)), name: `node-${number}`, http: 'http://127.0.0.1:7401', peer: '127.0.0.1:7501' };
  return { info, answer: (nonce: string, members: CurrentMember[]) => signRoster(sign, info.nodeId, 'c', nonce, { index: 1, members }) };
}

describe('daemon: joining a cluster', () => {
  const founder = memberOf(1);
  const other = memberOf(2);
  const member = founder.info;
  const founding: Genesis = { version: 1, clusterId: 'c', members: [member] };
  const { token } = createJoinToken(founding, [member.nodeId]);
  let answer: (...args: Parameters<typeof founder.answer>) => object;
  /** Whether the founder says that the other member votes. */
  let isPromoted = false;
  let genesis = founding;
  let folder = '';
  let server: Server;
  let asked: unknown;
  let url = '';
  /** Codes with which the first requests are refused. */
  let refusals: string[] = [];

  beforeEach(async () => {
    folder = mkdtempSync(join(tmpdir(), 'quorate-join-'));
    asked = undefined;
    refusals = [];
    genesis = founding;
    answer = founder.answer;
    isPromoted = false;
    server = createServer((request, response) => {
      let text = '';
      request.on('data', (chunk: Buffer) => (text += chunk.toString()));
      request.on('end', () => {
        const nonce = new URL(request.url ?? '', url).searchParams.get('nonce');
        if (nonce !== null) return void response.end(JSON.stringify(founder.answer(nonce, [{ ...other.info, voter: isPromoted }])));
        // The node has its key before it asks the cluster to add it.
        asked = { ...joinBody.parse(JSON.parse(text)), hasKey: existsSync(join(folder, 'n4', 'key')) };
        const code = refusals.shift();
        if (code !== undefined) return void response.writeHead(503).end(JSON.stringify({ code }));
        const { tokenKey, nodeId: id } = JSON.parse(text);
        const newcomer = { ...member, nodeId: id, name: 'n4', voter: false };
        response.end(JSON.stringify({ genesis, ...answer(tokenKey, [{ ...member, http: url, voter: true }, newcomer]) }));
      });
    });
    await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
    url = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  });

  afterEach(() => {
    server.close();
    rmSync(folder, { recursive: true });
  });

  it('leaves the genesis of an earlier cluster, which the settings of a founder name', async () => {
    const dataDir = join(folder, 'n4');
    mkdirSync(dataDir);
    writeFileSync(join(dataDir, 'node.toml'), 'name = "n4"\ngenesis = "../genesis.json"\n');
    const ports = { 'http-port': String(await freeRange(1)), 'peer-port': String(await freeRange(1)) };
    const keys = mergedKeys({ env: {}, flags: { name: 'n4', genesis: '../genesis.json', ...ports } });

    await joinCluster(dataDir, { url, token }, keys, bareContext({ out: () => {}, err: () => {} }));

    expect(readFileSync(join(dataDir, 'node.toml'), 'utf8')).to.equal('name = "n4"\ngenesis = "genesis.json"\n');
  });

  it('says that an address is not of this machine, not that its port is in use', async () => {
    const keys = mergedKeys({ env: {}, flags: { name: 'n4', genesis: 'genesis.json', 'peer-host': '192.0.2.1' } });

    const refusal = await joinCluster(join(folder, 'n4'), { url, token }, keys, bareContext({ out: () => {}, err: () => {} })).catch(
      (error: unknown) => error,
    );

    expect(refusal).to.be.instanceOf(CliError).and.include({ message: 'listen EADDRNOTAVAIL: address not available 192.0.2.1:7501' });
    expect(asked).to.equal(undefined);
  });

  it('tells the cluster which addresses the node advertises, and keeps the settings of the first start', async () => {
    const ports = { 'http-port': String(await freeRange(1)), 'peer-port': String(await freeRange(1)) };
    const flags = { name: 'n4', genesis: 'genesis.json', 'http-host': '0.0.0.0', 'peer-host': '0.0.0.0', ...ports };
    const keys = mergedKeys({
      env: { QUORATE_ADVERTISE_HTTP: 'http://n4.example:80', QUORATE_ADVERTISE_PEER: 'n4.example:7501' },
      flags: { ...flags, 'election-timeout': '5s', region: 'eu', role: 'spare' },
    });
    const dataDir = join(folder, 'n4');

    await joinCluster(dataDir, { url, token }, keys, bareContext({ out: () => {}, err: () => {} }));

    const where = { name: 'n4', http: 'http://n4.example', peer: 'n4.example:7501', labels: { region: 'eu' }, role: 'spare' };
    expect(asked).to.deep.include({ ...where, hasKey: true });
    expect(JSON.stringify(asked)).to.not.include(token.split('.')[2]);
    const path = join(dataDir, 'node.toml');
    expect(mergedKeys({ file: { path, text: readFileSync(path, 'utf8') }, env: {}, flags: {} })).to.deep.equal(keys);
    expect(statSync(dataDir).mode & 0o777).to.equal(0o700);
  });

  it('is for a new node also if its store is an empty volume, and for one that has lost its store only with a token', async () => {
    const ports = { 'http-port': String(await freeRange(1)), 'peer-port': String(await freeRange(1)) };
    const keys = mergedKeys({ env: {}, flags: { name: 'n4', genesis: 'genesis.json', ...ports } });
    const context = bareContext({ out: () => {}, err: () => {} });
    const dataDir = join(folder, 'n4');
    const lost = join(folder, 'n3');
    mkdirSync(join(dataDir, 'store'), { recursive: true });
    mkdirSync(lost);
    writeFileSync(join(lost, 'started'), '1 1\n');

    expect(await joinCluster(lost, { url, token: undefined }, keys, context)).to.equal(false);
    expect(asked).to.equal(undefined);
    expect(await joinCluster(lost, { url, token }, keys, context)).to.equal(true);
    expect(await joinCluster(dataDir, { url, token }, keys, context)).to.equal(true);
  });

  it('is also for a founder without a store whose list has no other voter, as after it began its cluster again', async () => {
    const ports = { 'http-port': String(await freeRange(1)), 'peer-port': String(await freeRange(1)) };
    const keys = mergedKeys({ env: {}, flags: { name: 'n4', genesis: 'genesis.json', ...ports } });
    const dataDir = join(folder, 'n4');
    mkdirSync(dataDir);
    const own = { ...other.info, nodeId: await createKey(join(dataDir, 'key')), voter: true };
    const joinsWith = async (members: CurrentMember[], given: string | undefined): Promise<boolean> => {
      await writeRoster(join(dataDir, 'peers.json'), { index: 5, members });
      return joinCluster(dataDir, { url, token: given }, keys, bareContext({ out: () => {}, err: () => {} }));
    };

    expect(await joinsWith([own, { ...member, voter: true }], token)).to.equal(false);
    expect(await joinsWith([own], undefined)).to.equal(false);
    expect(await joinsWith([own], token)).to.equal(true);
    mkdirSync(join(dataDir, 'store.repaired'));
    expect(await joinsWith([own], token), 'its rebuilt store waits').to.equal(false);
  });

  it('closes an existing directory to other users', async () => {
    const ports = { 'http-port': String(await freeRange(1)), 'peer-port': String(await freeRange(1)) };
    const keys = mergedKeys({ env: {}, flags: { name: 'n4', genesis: 'genesis.json', ...ports } });
    chmodSync(folder, 0o755);

    await joinCluster(folder, { url, token }, keys, bareContext({ out: () => {}, err: () => {} }));

    expect(statSync(folder).mode & 0o777).to.equal(0o700);
  });

  it('names the file of a key that is cut short', async () => {
    const keys = mergedKeys({ env: {}, flags: { name: 'n4', 'peer-port': String(await freeRange(1)) } });
    writeFileSync(join(folder, 'key'), 'CAES');

    const refusal = await joinCluster(folder, { url, token }, keys, bareContext({ out: () => {}, err: () => {} })).catch(String);

    expect(refusal).to.contain(`${join(folder, 'key')} can't be read`);
  });

  it('does not ask with an address that the others cannot call', async () => {
    const keys = mergedKeys({ env: {}, flags: { name: 'n4', 'advertise-peer': '0.0.0.0:7501' } });

    const error: unknown = await joinCluster(join(folder, 'n4'), { url, token }, keys, bareContext({ out: () => {}, err: () => {} })).catch(
      (why: unknown) => why,
    );

    expect(error).to.have.property('message', "other nodes can't connect to 0.0.0.0:7501");
    expect(asked).to.equal(undefined);
  });

  it('says that the member which has its name can be removed first', async () => {
    const node = await fakeNode({ 'POST /v1/members/join': [409, { code: 'id_conflict', detail: 'the name n4 is already used' }] });
    const keys = mergedKeys({ env: {}, flags: { name: 'n4', 'peer-port': String(await freeRange(1)) } });
    const context = bareContext({ out: () => {}, err: () => {} });

    const error = await joinCluster(join(folder, 'n4'), { url: node.at[1] ?? '', token }, keys, context).catch((why: unknown) => why);
    node.stop();

    expect(error).to.have.property('next').that.contains('another --name').and.contains('quorate member remove');
  });

  it('asks again while members stall', async () => {
    refusals = ['no_quorum', 'timeout', 'would_lose_quorum'];
    const keys = mergedKeys({ env: {}, flags: { name: 'n4', 'peer-port': String(await freeRange(1)) } });

    expect(await joinCluster(join(folder, 'n4'), { url, token }, keys, bareContext({ out: () => {}, err: () => {} }))).to.equal(true);
  });

  async function outcome(): Promise<unknown> {
    const keys = mergedKeys({ env: {}, flags: { name: 'n4', 'peer-port': String(await freeRange(1)) } });
    return await joinCluster(join(folder, 'n4'), { url, token }, keys, bareContext({ out: () => {}, err: () => {} })).catch(String);
  }

  const lies: Readonly<Record<string, readonly [typeof answer, string]>> = {
    'a changed roster': [(nonce, members) => ({ ...founder.answer(nonce, members), roster: { index: 9, members } }), 'not signed'],
    'the answer to another token': [(_, members) => founder.answer('other', members), 'not signed'],
    'a roster from before the join': [(nonce, members) => founder.answer(nonce, members.slice(0, 1)), 'not signed'],
    'the roster of a learner': [other.answer, 'no voter that the token knows'],
    'invented cells': [(...args) => ({ ...founder.answer(...args), cells: [{ clusterId: 'x', voters: [] }] }), 'other cells'],
  };
  for (const [name, [lie, refusal]] of Object.entries(lies))
    it(`refuses ${name}, and keeps nothing of it`, async () => {
      answer = lie;

      expect(await outcome()).to.contain(refusal);
      expect(readdirSync(join(folder, 'n4'))).to.deep.equal(['key']);
    });

  it('believes a voter that is newer than the token, if an earlier one confirms it', async () => {
    answer = other.answer;
    isPromoted = true;

    expect(await outcome()).to.equal(true);
  });

  it('takes no other genesis than that of the token', async () => {
    const ports = { 'http-port': String(await freeRange(1)), 'peer-port': String(await freeRange(1)) };
    const keys = mergedKeys({ env: {}, flags: { name: 'n4', ...ports } });
    const dataDir = join(folder, 'n4');
    genesis = { ...founding, members: [{ ...member, nodeId: nodeId('n2') }] };

    const error: unknown = await joinCluster(dataDir, { url, token }, keys, bareContext({ out: () => {}, err: () => {} })).catch(
      (why: unknown) => why,
    );

    expect(error).to.have.property('message', `${url} answered for another cluster than that of the token`);
    expect(existsSync(join(dataDir, 'genesis.json'))).to.equal(false);
  });
});
