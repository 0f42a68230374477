import { mkdtemp, readFile, rm, stat } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect } from 'chai';
import { CliError } from '../../../daemon/cli/errors.ts';
import { nodeSettings } from '../../../daemon/node/config.ts';
import { initCluster, parseGenesis, readGenesis } from '../../../daemon/node/genesis.ts';
import { loadIdentity } from '../../../src/index.ts';
import { run, runWith } from '../../support/processes/run.ts';

describe('daemon: cluster init', () => {
  let parent: string;
  beforeEach(async () => {
    parent = await mkdtemp(join(tmpdir(), 'quorate-'));
  });
  afterEach(() => rm(parent, { recursive: true }));

  it('refuses hosts and flags that do not fit', async () => {
    const refusal = async (...flags: string[]) => (await run('cluster', 'init', '--nodes', '2', ...flags)).err;

    expect(await refusal()).to.contain('set --dir');
    expect(await refusal('--dir', parent, '--hosts', 'a')).to.contain('1 machines for 2 nodes');
    for (const hosts of ['a,A', 'a:7401,b', '0.0.0.0,b'])
      expect(await refusal('--dir', parent, '--hosts', hosts)).to.contain('Expected different');
    expect(await refusal('-o', 'k8s-secret', '--dir', parent)).to.contain('writes no directory');
    expect(await refusal('-o', 'k8s-secret', '--release', 'A.b')).to.contain("can't name a StatefulSet");
  });

  it('lets the node of a loopback address listen only there', async () => {
    await run('cluster', 'init', '--nodes', '2', '--dir', parent, '--hosts', '127.0.0.2,db.example');

    const settingsOf = (node: string) => readFile(join(parent, node, 'node.toml'), 'utf8');
    expect(await settingsOf('node-1')).to.match(/^http-host = "127.0.0.2"$[^]*^peer-host = "127.0.0.2"$/m);
    expect(await settingsOf('node-2')).to.match(/^http-host = "0.0.0.0"$[^]*^peer-host = "0.0.0.0"$/m);
  });

  it('reads no token, because QUORATE_TOKEN_FILE may name the one that it makes', async () => {
    const env = { QUORATE_TOKEN_FILE: join(parent, 'admin.token') };

    expect(await runWith({ env }, 'cluster', 'init', '--nodes', '1', '--dir', parent)).to.include({ code: 0 });
  });

  it('makes 2+2+2 voters and two spares of eight nodes in three regions', async () => {
    await run('cluster', 'init', '--regions', 'a=3,b=3,c=2', '--dir', parent);

    const { members, layout } = await readGenesis(join(parent, 'genesis.json'));
    expect(members.map(({ labels, voter }) => `${labels?.['region']}${voter === false ? '-spare' : ''}`).join(' ')).to.equal(
      'a a a-spare b b b-spare c c',
    );
    expect(layout).to.deep.equal({ survive: 'region', voters: { a: 2, b: 2, c: 2 }, leaders: ['a', 'b', 'c'] });
    expect((await run('cluster', 'init', '--regions', 'a=3,b=3', '--survive', 'region')).err).to.contain('takes three regions');
    expect((await run('cluster', 'init', '--regions', 'a=3', '--nodes', '2')).err).to.contain('leave out --nodes');
  });

  it('writes a genesis whose members have the keys of their data directories', async () => {
    const directory = join(parent, 'c');

    await initCluster({ nodes: 3, directory, httpPort: 7401, peerPort: 7501 });

    const { members } = await readGenesis(join(directory, 'genesis.json'));
    expect(members.map(({ http, peer }) => [http, peer])).to.deep.equal([
      ['http://127.0.0.1:7401', '127.0.0.1:7501'],
      ['http://127.0.0.1:7402', '127.0.0.1:7502'],
      ['http://127.0.0.1:7403', '127.0.0.1:7503'],
    ]);
    for (const { name, nodeId } of members) {
      const key = Buffer.from(await readFile(join(directory, name, 'key'), 'utf8'), 'base64');
      expect(loadIdentity(key).nodeId).to.equal(nodeId);
      expect((await stat(join(directory, name, 'key'))).mode & 0o777).to.equal(0o600);
      expect((await stat(join(directory, name))).mode & 0o777).to.equal(0o700);
    }
  });

  it('writes a genesis that is refused once its first state would differ from that of the other nodes', async () => {
    const genesis = await initCluster({ nodes: 3, directory: parent, httpPort: 7401, peerPort: 7501 });
    const reading = (change: object) => () => parseGenesis(JSON.stringify({ ...genesis, ...change }), 'genesis.json');

    for (const change of [{ stateVersion: 4 }, { stateVersion: undefined }, { token: '0'.repeat(64) }, { token: undefined }])
      expect(reading(change)).to.throw("clusterId doesn't fit stateVersion and token");
    expect(reading({ stateVersion: 4, clusterId: 'chosen-by-hand' })).to.not.throw();
  });

  it('says in the genesis whether voters are guarded only when it was asked to', async () => {
    const ports = { httpPort: 7401, peerPort: 7501 };

    const unsaid = await initCluster({ nodes: 1, directory: join(parent, 'a'), ...ports });
    const guarded = await initCluster({ nodes: 1, directory: join(parent, 'b'), ...ports, guardMembership: true });

    expect(unsaid).not.to.have.property('votes');
    expect((await readGenesis(join(parent, 'b', 'genesis.json'))).votes).to.deep.equal(guarded.votes);
    expect(guarded.votes).to.deep.equal({ guardMembership: true });
  });

  it('writes a node.toml that is valid as it stands', async () => {
    const directory = join(parent, 'c');
    await initCluster({ nodes: 2, directory, httpPort: 7401, peerPort: 7501 });
    const path = join(directory, 'node-2', 'node.toml');

    const settings = nodeSettings({ file: { text: await readFile(path, 'utf8'), path }, env: {}, flags: {} });

    expect(settings).to.include({ name: 'node-2', genesis: '../genesis.json', httpPort: 7402, peerPort: 7502 });
  });

  it('refuses a directory that is not empty', async () => {
    const plan = { nodes: 1, directory: parent, httpPort: 7401, peerPort: 7501 };
    await initCluster(plan);
    const before = await readFile(join(parent, 'genesis.json'), 'utf8');

    const error: unknown = await initCluster(plan).catch((why: unknown) => why);

    expect(error).to.have.property('message').that.contains('not empty');
    expect(await readFile(join(parent, 'genesis.json'), 'utf8')).to.equal(before);
  });

  it('refuses client and peer ports that overlap', async () => {
    const error: unknown = await initCluster({ nodes: 3, directory: parent, httpPort: 7401, peerPort: 7403 }).catch((why: unknown) => why);

    expect(error).to.have.property('exitCode', 2);
  });
});

describe('daemon: genesis', () => {
  const member = { nodeId: 'n1', name: 'node-1', http: 'http://127.0.0.1:7401', peer: '127.0.0.1:7501' };
  const genesis = { version: 1, clusterId: 'c', members: [member] };

  it('accepts a valid file', () => {
    expect(parseGenesis(JSON.stringify(genesis), 'g')).to.deep.equal(genesis);
  });

  const key = '12D3KooWDpJ7As7BWAwRMfu1VU2WCqNjvq387JEYKDBj4kx6nXTN';

  it('accepts fields that only later releases use, and founders that are spares', () => {
    const full = {
      ...genesis,
      members: [member, { ...member, nodeId: 'n2', name: 'node-2', voter: false, labels: { region: 'eu' } }],
      cell: { number: 3, of: 4 },
      recovery: { keys: [key], quorum: 1 },
      token: '0'.repeat(64),
    };

    expect(parseGenesis(JSON.stringify(full), 'g')).to.deep.equal(full);
  });

  const wrong: Record<string, unknown> = {
    'another version': { ...genesis, version: 2 },
    'no members': { ...genesis, members: [] },
    'two members of one name': { ...genesis, members: [member, { ...member, nodeId: 'n2' }] },
    'two members of one id': { ...genesis, members: [member, { ...member, name: 'node-2' }] },
    'a peer without a port': { ...genesis, members: [{ ...member, peer: '127.0.0.1' }] },
    'spares alone': { ...genesis, members: [{ ...member, voter: false }] },
    'a cell that does not exist': { ...genesis, cell: { number: 4, of: 4 } },
    'a number of cells that is no power of two': { ...genesis, cell: { number: 0, of: 3 } },
    'half of the recovery keys': { ...genesis, recovery: { keys: [key, key.replace('TN', 'TM')], quorum: 1 } },
    'a token that is no hash': { ...genesis, token: 'secret' },
    'an unknown field': { ...genesis, extra: true },
  };
  for (const [what, value] of Object.entries(wrong)) {
    it(`refuses ${what}, naming the file`, () => {
      expect(() => parseGenesis(JSON.stringify(value), 'g.json')).to.throw(/g\.json/);
    });
  }

  it('advises to make a cluster only if there is no file', async () => {
    const advice = async (path: string): Promise<unknown> => {
      const error = await readGenesis(path).catch((caught: unknown) => caught);
      return error instanceof CliError ? error.next : error;
    };

    expect(await advice(join(tmpdir(), 'quorate-nowhere', 'genesis.json'))).to.contain('quorate cluster init');
    expect(await advice(tmpdir())).to.equal('restore the file, or let this user read it');
  });

  it('rejects a file that is not JSON', () => {
    expect(() => parseGenesis('{', 'g.json')).to.throw(/not JSON/);
  });
});
