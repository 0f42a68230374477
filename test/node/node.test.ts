import { existsSync, rmSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:net';
import { join } from 'node:path';
import { expect } from 'chai';
import { createIdentity, type Node, type NodeConfig, startNode } from '../../src/index.ts';
import { soleNode } from '../support/api/sole-node.ts';
import { until } from '../support/polling.ts';
import { freePorts } from '../support/processes/ports.ts';

describe('node: a start that fails', () => {
  it('stops all that had started: a taken peer port is the only thing that is reported', async () => {
    const other = createServer();
    await new Promise<void>((resolve) => {
      other.listen(0, '127.0.0.1', resolve);
    });
    const address = other.address();
    const peerPort = typeof address === 'object' ? (address?.port ?? 0) : 0;
    const fatal: Error[] = [];
    const config = await soleNode(peerPort, (error) => fatal.push(error));

    const failure = await startNode(config).catch((error: unknown) => error);

    other.close();
    rmSync(config.dataDir, { recursive: true, force: true });
    expect(failure).to.include({ code: 'port_in_use' });
    expect(fatal).to.deep.equal([]);
  });

  it('refuses the key of another member on a node that lost its store: the two would vote as one', async () => {
    const config = await soleNode(0, () => {});
    const { nodeId, privateKeyBytes } = await createIdentity();
    const members = [...config.genesis.members, { nodeId, name: 'node-2', http: 'http://127.0.0.1:2', peer: '127.0.0.1:2' }];
    writeFileSync(join(config.dataDir, 'started'), '1 1\n');

    const failure = await startNode({ ...config, name: 'node-2', genesis: { ...config.genesis, members } }).catch(String);
    const unknown = await startNode({ ...config, name: 'node-3', privateKey: privateKeyBytes }).catch(String);

    rmSync(config.dataDir, { recursive: true, force: true });
    expect(failure).to.contain(`the cluster says that node-2 is ${nodeId}: restore the key of node-2`);
    expect(unknown).to.contain('no member named node-3').and.to.contain('join again with --join');
  });
});

describe('node: a member without a valid address', () => {
  it('is no obstacle to a start', async () => {
    const config = await soleNode(await freePorts(1), () => {});
    const { nodeId } = await createIdentity();
    const members = [...config.genesis.members, { nodeId, name: 'odd', http: '', peer: 'nowhere' }];
    const roster = { index: 1, members: members.map((member, i) => ({ ...member, voter: i === 0 })) };
    await (await startNode(config)).stop();

    const node = await startNode({ ...config, roster });

    const written = await node.service.submit({ op: 'PutKey', key: 'k', value: '', ifVersion: undefined }, {});
    await node.stop();
    rmSync(config.dataDir, { recursive: true, force: true });
    expect(written.index).to.be.above(roster.index);
  });
});

describe('node: with gossipsub', () => {
  it('starts it also if the log that it replays changes the members', async () => {
    const warnings: unknown[] = [];
    const sole = await soleNode(await freePorts(1), () => {});
    const logger = { ...sole.logger, warn: (_: unknown, message: unknown) => void warnings.push(message) };
    const config: NodeConfig = { ...sole, logger, gossip: { carrier: 'gossipsub' } };
    const first = await startNode(config);
    for (const member of sole.genesis.members) await first.service.submit({ op: 'PutMember', member: { ...member, promote: false } }, {});
    await first.service.submit({ op: 'PutKey', key: 'later', value: '', ifVersion: undefined }, {});
    await first.stop();

    await (await startNode(config)).stop();

    rmSync(config.dataDir, { recursive: true, force: true });
    expect(warnings.join()).not.to.contain('gossipsub');
  });
});

describe('node: a genesis that was edited after the first start', () => {
  it('is refused with other founders or another guard, and accepted with other addresses', async () => {
    const port = await freePorts(2);
    const config = await soleNode(port, () => {});
    const other = await soleNode(port + 1, () => {});
    const { members } = config.genesis;
    const startWith = (change: Partial<NodeConfig['genesis']>): Promise<string> =>
      startNode({ ...config, genesis: { ...config.genesis, ...change } }).then((node) => node.stop().then(() => 'started'), String);
    const first = await startNode(config);
    await first.service.submit({ op: 'PutKey', key: 'k', value: '', ifVersion: undefined }, {});
    await first.stop();

    const grown = await startWith({ members: [...members, ...other.genesis.members.map((one) => ({ ...one, name: 'node-2' }))] });
    const guarded = await startWith({ votes: { guardMembership: true } });
    const moved = await startWith({ members: members.map((one) => ({ ...one, http: 'http://127.0.0.1:1' })) });

    for (const { dataDir } of [config, other]) rmSync(dataDir, { recursive: true, force: true });
    for (const refusal of [grown, guarded]) expect(refusal).to.contain('has other members or votes');
    expect(moved).to.equal('started');
  });
});

describe('node: without its list of members', () => {
  it('starts again after it has joined: its store has the members too', async () => {
    const port = await freePorts(2);
    const [founder, own] = await Promise.all([0, 1].map((i) => soleNode(port + i, () => {})));
    if (founder === undefined || own === undefined) throw new Error('there are two nodes');
    const members = [founder, own].flatMap(({ genesis }, i) => genesis.members.map((member) => ({ ...member, voter: i === 0 })));
    const joined = { ...own, name: 'node-2', genesis: founder.genesis };
    const first = await startNode({ ...joined, roster: { index: 1, members } });
    await first.stop();

    const again = await startNode(joined);

    const { nodeId } = again.service.status();
    await again.stop();
    for (const { dataDir } of [founder, own]) rmSync(dataDir, { recursive: true, force: true });
    expect(nodeId).to.equal(members[1]?.nodeId);
  });
});

describe('node: the founder of a cluster that has grown, on a new disk', () => {
  it('has lost its store, and does not begin the cluster again, if it has a list of members', async () => {
    const config = await soleNode(await freePorts(1), () => {});
    const other = { nodeId: (await createIdentity()).nodeId, name: 'node-2', http: '', peer: '127.0.0.1:1' };
    const members = [...config.genesis.members, other].map((member) => ({ ...member, voter: true }));
    const warnings: unknown[] = [];
    const logger = { ...config.logger, warn: (_: unknown, message: unknown) => void warnings.push(message) };

    const node = await startNode({ ...config, logger, mayHaveRun: true, roster: { index: 9, members } });

    await node.stop();
    rmSync(config.dataDir, { recursive: true, force: true });
    expect(warnings.join()).to.contain('this node lost its store');
  });

  it('refuses to start, and creates no store, if the others in that list are learners', async () => {
    const config = await soleNode(await freePorts(1), () => {});
    const learner = { nodeId: (await createIdentity()).nodeId, name: 'node-2', http: '', peer: '127.0.0.1:1', voter: false };
    const members = [...config.genesis.members.map((member) => ({ ...member, voter: true })), learner];

    const failure = await startNode({ ...config, roster: { index: 9, members } }).then((node) => node.stop().then(() => 'started'), String);

    const hasStore = existsSync(join(config.dataDir, 'store'));
    rmSync(config.dataDir, { recursive: true, force: true });
    expect(failure).to.contain('is lost').and.to.contain('peers.json');
    expect(hasStore).to.equal(false);
  });

  it('refuses to start with its key and genesis alone, if a restore or a promotion has made the cluster', async () => {
    const config = await soleNode(await freePorts(1), () => {});
    const genesis = { ...config.genesis, promotions: [] };

    const failure = await startNode({ ...config, genesis }).then((node) => node.stop().then(() => 'started'), String);

    rmSync(config.dataDir, { recursive: true, force: true });
    expect(failure).to.contain('is lost');
  });
});

describe('node: an older copy of its data directory @slow', () => {
  it('sends nothing more once another node has shown it, because it may contradict what it has forgotten', async () => {
    const port = await freePorts(2);
    const fatal: Error[] = [];
    const configs = await Promise.all([0, 1].map((i) => soleNode(port + i, (error) => fatal.push(error))));
    const members = configs.flatMap(({ genesis }, i) => genesis.members.map((member) => ({ ...member, name: `node-${i + 1}` })));
    const start = (config: NodeConfig): Promise<Node> => startNode({ ...config, genesis: { ...config.genesis, members } });
    const [config, other] = configs as [NodeConfig, NodeConfig, ...NodeConfig[]];
    const starts = join(config.dataDir, 'gossip-boot');
    const countOf = async (node: Node, name: string): Promise<number> =>
      Number(new RegExp(`^${name} (.*)$`, 'm').exec(await node.service.metrics())?.[1]);
    const peer = await start({ ...other, name: 'node-2' });
    for (const later of ['900000\n', '1\n']) {
      const node = await start(config);
      await until('a leader', () => node.service.readPoint('linearizable').catch(() => undefined));
      await node.stop();
      writeFileSync(starts, later);
    }

    const copy = await start(config);
    await until('the copy to learn what it is', () => fatal[0]);
    const sent = await countOf(copy, 'quorate_peer_frames_sent_total');
    const turns = await countOf(copy, 'quorate_turns_total');
    await until('more turns', async () => ((await countOf(copy, 'quorate_turns_total')) > turns + 50 ? true : undefined));
    const sentLater = await countOf(copy, 'quorate_peer_frames_sent_total');

    await Promise.all([copy.stop(), peer.stop()]);
    for (const { dataDir } of configs) rmSync(dataDir, { recursive: true, force: true });
    expect(fatal.map(String)).to.have.length(1);
    expect(String(fatal[0])).to.contain('it is an older copy');
    expect(sentLater).to.equal(sent);
  });
});

describe('node: a roster that a liar gave it when it joined', () => {
  it('counts only until the node has caught up, whatever index it names', async () => {
    const config = await soleNode(await freePorts(1), () => {});
    const members = config.genesis.members.map((member) => ({ ...member, voter: true }));
    const stranger = { nodeId: (await createIdentity()).nodeId, name: 'stranger', http: '', peer: '127.0.0.1:1', voter: true };
    const roster = { index: 2 ** 40, members: [...members.map((member) => ({ ...member, http: 'http://liar' })), stranger] };
    let saved: unknown;
    await (await startNode(config)).stop();
    const node = await startNode({ ...config, roster, onRoster: (latest) => (saved = latest.members) });

    node.peers.hear({ by: stranger.nodeId, signature: '', roster: { ...roster, index: roster.index + 1 } });
    await until('another roster is saved', async () => saved).catch(() => {});

    await node.stop();
    rmSync(config.dataDir, { recursive: true, force: true });
    expect(saved).to.deep.equal(members);
    expect(node.peers.dialable()).to.deep.equal([]);
  });
});
