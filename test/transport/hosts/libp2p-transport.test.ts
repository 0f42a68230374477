import { expect } from 'chai';
import { once } from 'node:events';
import { createServer } from 'node:net';
import { createIdentity, loadIdentity } from '../../../src/transport/identity.ts';
import { ListenError, startLibp2pTransport } from '../../../src/transport/libp2p-transport.ts';
import { libp2pSettings, toMultiaddr } from '../../../src/transport/libp2p-settings.ts';
import { transportConformance } from '../../support/conformance/transport.ts';
import { freePorts } from '../../support/processes/ports.ts';
import {
  Cluster,
  LogRecorder,
  Recorder,
  allLinked,
  clusterId,
  eventually,
  newIdentity,
  newSeats,
  patterned,
} from '../../support/transport.ts';
import type { Seat } from '../../support/transport.ts';

const cluster = new Cluster();

transportConformance('libp2p', {
  start: (count) => cluster.startLinked(count),
  unknown: async () => (await newIdentity()).nodeId,
  stop: () => cluster.stop(),
});

const seatsOf = async (count: number): Promise<[Seat, Seat, ...Seat[]]> => {
  const [first, second, ...others] = await newSeats(count);
  if (first === undefined || second === undefined) throw new Error('two seats');
  return [first, second, ...others];
};

describe('transport: identities', () => {
  it('come back from the bytes of a key file', async () => {
    const created = await createIdentity();

    const loaded = loadIdentity(created.privateKeyBytes);

    expect(loaded.nodeId).to.equal(created.nodeId);
    expect(loaded.nodeId).to.match(/^12D3KooW/);
  });

  it('are refused when a bit of the key has flipped', async () => {
    const { privateKeyBytes } = await createIdentity();
    // Four bytes of protobuf, then the private half, then the public one.
    for (const at of [4, 67]) {
      const damaged = privateKeyBytes.slice();
      damaged[at] = (damaged[at] ?? 0) ^ 4;

      expect(() => loadIdentity(damaged)).to.throw(RangeError, 'the two halves of the key do not match');
    }
  });

  it('are refused when the bytes are no Ed25519 key', () => {
    expect(() => loadIdentity(Uint8Array.of(1, 2, 3))).to.throw(RangeError, 'not an Ed25519 private key');
    expect(() => loadIdentity(new Uint8Array())).to.throw(RangeError, 'not an Ed25519 private key');
  });
});

describe('transport: links of libp2p', () => {
  afterEach(() => cluster.stop());

  // A star: the 132 handshakes of a whole mesh would share one thread here, and outlast the timeout of a dial.
  it('are not refused when eleven members dial a node from one address at once', async () => {
    const [centre, ...others] = await seatsOf(12);
    const hub = await cluster.start(centre, [centre.member, ...others.map(({ member }) => ({ ...member, port: 1 }))]);

    const nodes = await Promise.all(others.map((seat) => cluster.start(seat, [centre.member])));
    await eventually(() => nodes.every((node) => allLinked([hub, node])), 'every member has a link to the node');

    const failures = nodes.flatMap(({ log }) => log.lines).filter(({ message }) => message === 'could not open a link');
    expect(failures.filter(({ fields }) => !String(fields['reason']).includes('timeout'))).to.deep.equal([]);
    expect(hub.transport.stats.strangersRefused).to.equal(0);
  });

  it('hold with the settings that the substrate needs', async () => {
    const identity = await newIdentity();

    const settings = libp2pSettings(identity.privateKey, { host: '127.0.0.1', port: 0 }, {});

    expect(settings.connectionMonitor).to.deep.equal({ enabled: false });
    expect(settings.connectionManager).to.include({ reconnectRetries: 0 });
    expect(settings.connectionManager?.inboundConnectionThreshold).to.be.at.least(100);
    expect(settings.connectionManager?.maxIncomingPendingConnections).to.be.at.least(100);
  });

  it('tell that a large frame is on its way long before it is complete', async () => {
    const [from, to] = await cluster.startLinked(2);
    if (from === undefined || to === undefined) throw new Error('two nodes');
    const rests: number[] = [];
    to.recorder.onFrame = () => rests.push(to.recorder.rests);

    from.transport.send(to.id, new Uint8Array(4096));
    await eventually(() => rests.length === 1, 'the small frame');
    from.transport.send(to.id, new Uint8Array(8 * 1024 * 1024 - 64));
    await eventually(() => rests.length === 2, 'the large frame');

    expect(rests[0]).to.equal(0);
    expect(rests[1]).to.be.above(20);
  });

  it('drop a frame that is too large, and say so, because the requests of clients decide its size', async () => {
    const [from, to] = await cluster.startLinked(2);
    if (from === undefined || to === undefined) throw new Error('two nodes');

    from.transport.send(to.id, new Uint8Array(8 * 1024 * 1024 + 1));
    from.transport.send(to.id, Uint8Array.of(1));
    await eventually(() => to.recorder.frames.length === 1, 'the next frame');

    expect(from.transport.stats.framesDropped).to.equal(1);
    expect(from.log.lines.filter(({ level }) => level === 'error')).to.have.length(1);
  });

  it('are retried without end, and come up when the peer appears after many failures', async () => {
    const [first, second] = await seatsOf(2);
    const members = [first.member, second.member];
    const early = await cluster.start(first, members);
    const failures = (): number => early.log.lines.filter((line) => line.message === 'could not open a link').length;
    await eventually(() => failures() >= 7, 'seven failed dials');

    const late = await cluster.start(second, members);
    await eventually(() => allLinked([early, late]), 'both links', 2000);

    expect(early.recorder.links).to.deep.equal([{ peer: late.id, up: true }]);
  });

  it('come up again when a peer restarts on the same port', async () => {
    const [first, second] = await seatsOf(2);
    const members = [first.member, second.member];
    const stays = await cluster.start(first, members);
    const stops = await cluster.start(second, members);
    await eventually(() => allLinked([stays, stops]), 'both links');

    await stops.transport.stop();
    await eventually(() => !stays.recorder.isUp(stops.id), 'the link is lost');
    const restarted = await cluster.start(second, members);
    await eventually(() => allLinked([stays, restarted]), 'both links again', 3000);
    stays.transport.send(restarted.id, Uint8Array.of(1));
    restarted.transport.send(stays.id, Uint8Array.of(2));
    await eventually(() => stays.recorder.frames.length === 1 && restarted.recorder.frames.length === 1, 'frames flow both ways');

    expect(stays.recorder.links.map(({ up }) => up)).to.deep.equal([true, false, true]);
  });

  it('are dialled afresh after dropLink, and frames flow again both ways', async () => {
    const [a, b] = await cluster.startLinked(2);
    if (a === undefined || b === undefined) throw new Error('two nodes');

    a.transport.dropLink(b.id);
    const atOnce = a.transport.links().get(b.id);
    await eventually(() => a.recorder.downs(b.id) === 1 && b.recorder.downs(a.id) === 1, 'both have seen the loss');
    await eventually(() => allLinked([a, b]), 'both links again');
    a.transport.send(b.id, Uint8Array.of(1));
    b.transport.send(a.id, Uint8Array.of(2));
    await eventually(() => a.recorder.frames.length === 1 && b.recorder.frames.length === 1, 'frames flow both ways');

    expect(atOnce).to.equal(false);
  });

  it('keep a young connection, because a busy peer would never finish opening its stream on one', async () => {
    const [a, b, c] = await cluster.startLinked(3, { minLinkAgeMs: 3_600_000 });
    if (a === undefined || b === undefined || c === undefined) throw new Error('three nodes');

    a.transport.redial(b.id);
    // Takes longer than a replacement.
    for (let downs = 1; downs <= 3; downs++) {
      a.transport.dropLink(c.id);
      await eventually(() => a.recorder.downs(c.id) >= downs && allLinked([a, c]), 'the other link is back');
    }

    expect(a.recorder.downs(b.id)).to.equal(0);
  });

  it('use a fresh connection in place of a silent one, even if the wall clock was set back', async () => {
    const [a, b] = await cluster.startLinked(2, { minLinkAgeMs: 0 });
    if (a === undefined || b === undefined) throw new Error('two nodes');
    const { now } = Date;

    Date.now = () => now() - 1_800_000;
    try {
      a.transport.redial(b.id);
      await eventually(() => a.recorder.downs(b.id) === 1, 'the silent connection is closed');
      await eventually(() => allLinked([a, b]), 'both links again');
    } finally {
      Date.now = now;
    }
  });

  it('go silent when they are impaired, can not be reopened, and come back', async () => {
    const nodes = await cluster.startLinked(3);
    const [a, b, c] = nodes;
    if (a === undefined || b === undefined || c === undefined) throw new Error('three nodes');

    a.transport.impair({ deafTo: [b.id], muteTo: [b.id] });
    a.transport.send(b.id, Uint8Array.of(1));
    b.transport.send(a.id, Uint8Array.of(2));
    c.transport.send(a.id, Uint8Array.of(3));
    await eventually(() => a.recorder.frames.length === 1, 'the other links are well');
    const silent = [a.transport.links().get(b.id), a.recorder.frames[0]?.from, b.recorder.frames.length];
    b.transport.dropLink(a.id);
    const failures = (): number => b.log.lines.filter((line) => line.message === 'could not open a link').length;
    await eventually(() => failures() >= 3, 'the other side fails to dial');
    const refused = [b.transport.links().get(a.id), a.transport.stats.strangersRefused];
    a.transport.impair({ deafTo: [], muteTo: [] });
    await eventually(() => allLinked(nodes), 'all links again');

    expect(silent).to.deep.equal([true, c.id, 0]);
    expect(refused).to.deep.equal([false, 0]);
  });

  it('can be impaired in one direction', async () => {
    const [a, b] = await cluster.startLinked(2);
    if (a === undefined || b === undefined) throw new Error('two nodes');

    a.transport.impair({ deafTo: [b.id], muteTo: [] });
    b.transport.send(a.id, Uint8Array.of(1));
    a.transport.send(b.id, Uint8Array.of(2));
    await eventually(() => b.recorder.frames.length === 1, 'what a says is heard');

    expect(a.recorder.frames).to.deep.equal([]);
  });

  it('can be delayed, and arrive at once and in order when the delay ends', async () => {
    const [a, b] = await cluster.startLinked(2);
    if (a === undefined || b === undefined) throw new Error('two nodes');
    const received = a.transport.stats.framesReceived;

    a.transport.impair({ deafTo: [], muteTo: [], delayMs: new Map([[b.id, 600_000]]) });
    b.transport.send(a.id, Uint8Array.of(1));
    await eventually(() => a.transport.stats.framesReceived > received, 'the frame is held back');
    const early = a.recorder.frames.length;
    a.transport.impair({ deafTo: [], muteTo: [] });
    b.transport.send(a.id, Uint8Array.of(2));
    await eventually(() => a.recorder.frames.length === 2, 'both arrive');

    expect(early).to.equal(0);
    expect(a.recorder.frames.map(({ frame }) => frame[0])).to.deep.equal([1, 2]);
  });

  it('follow a change of the members', async () => {
    const [first, second, third] = await seatsOf(3);
    if (third === undefined) throw new Error('three seats');
    const two = [first.member, second.member];
    const a = await cluster.start(first, two);
    const b = await cluster.start(second, two);
    const c = await cluster.start(third, [...two, third.member]);
    await eventually(() => a.transport.stats.strangersRefused > 0, 'the newcomer is a stranger at first');

    for (const node of [a, b]) node.transport.setMembers([...two, third.member]);
    await eventually(() => allLinked([a, b, c]), 'all three are linked');
    for (const node of [a, b]) node.transport.setMembers(two);
    await eventually(
      () => !a.recorder.isUp(c.id) && !b.recorder.isUp(c.id) && !c.recorder.isUp(a.id),
      'the removed one has lost its links',
    );

    expect([...a.transport.links()]).to.deep.equal([[b.id, true]]);
    expect(a.recorder.downs(b.id)).to.equal(0);
  });

  it('come up with a node that is only dialled once it is dialled', async () => {
    const [first, second] = await seatsOf(2);
    const members = [first.member, second.member];
    const elsewhere = { ...second.member, port: await freePorts(1), dialOnly: true };
    const a = await cluster.start(first, [first.member, elsewhere]);
    const b = await cluster.start(second, members);

    await eventually(() => a.transport.stats.strangersRefused > 0, 'it is not let in');
    const before = a.recorder.isUp(b.id);
    a.transport.setMembers([first.member, { ...second.member, dialOnly: true }]);
    a.transport.redial(b.id);
    await eventually(() => allLinked([a, b]), 'it was dialled');

    expect(before).to.equal(false);
  });

  it('come up with a node that is only let in once it dials', async () => {
    const [first, second] = await seatsOf(2);
    const b = await cluster.start(second, [second.member]);
    const a = await cluster.start(first, [first.member, { ...second.member, listenOnly: true }]);
    await eventually(() => a.log.lines.some(({ message }) => message === 'could not open a link'), 'its first try is over');

    b.transport.setMembers([first.member, second.member]);
    await eventually(() => allLinked([a, b]), 'it was let in');

    expect(b.transport.stats.strangersRefused).to.equal(0);
  });

  it('are not made with a node of another cluster', async () => {
    const [first, second] = await seatsOf(2);
    const members = [first.member, second.member];
    const a = await cluster.start(first, members);
    const foreign = await startLibp2pTransport({
      privateKey: second.identity.privateKey,
      listen: second.member,
      members,
      handlers: new Recorder(),
      logger: new LogRecorder(),
      clusterId: `${clusterId}-2`,
    });
    const failures = (): number => a.log.lines.filter((line) => line.message === 'could not open a link').length;

    await eventually(() => failures() >= 4, 'some attempts have failed');
    await foreign.stop();

    expect(a.recorder.links).to.deep.equal([]);
  });

  it('may be given a host name', async () => {
    const [first, second] = await seatsOf(2);
    const byName = { ...first.member, host: 'localhost' };
    const a = await cluster.start({ ...first, member: { ...first.member, host: '127.0.0.1' } }, [byName, second.member]);
    const b = await cluster.start(second, [byName, second.member]);

    await eventually(() => allLinked([a, b]), 'both links');

    expect(b.transport.port).to.equal(second.member.port);
  });

  it('are dialled by address or by name, always with the id the peer must prove', async () => {
    const { nodeId } = await newIdentity();

    const dialled = ['10.0.0.1', '::1', 'a.example'].map((host) => toMultiaddr({ host, port: 7 }, nodeId).toString());

    expect(dialled).to.deep.equal([
      `/ip4/10.0.0.1/tcp/7/p2p/${nodeId}`,
      `/ip6/::1/tcp/7/p2p/${nodeId}`,
      `/dns/a.example/tcp/7/p2p/${nodeId}`,
    ]);
  });

  it('keep the newest frames when one turn sends more than the queue holds', async () => {
    const limits = { maxQueuedFrames: 16 };
    const [a, b] = await cluster.startLinked(2, limits);
    if (a === undefined || b === undefined) throw new Error('two nodes');

    for (let i = 0; i < 100; i++) a.transport.send(b.id, patterned(1000, i));
    await eventually(() => b.recorder.frames.length === 16, 'what the queue holds has arrived');

    expect(a.transport.stats.framesDropped).to.equal(84);
    expect(b.recorder.frames.map(({ frame }) => [...frame])).to.deep.equal(
      Array.from({ length: 16 }, (_, i) => [...patterned(1000, 84 + i)]),
    );
  });
});

const openSockets = (): string[] => process.getActiveResourcesInfo().filter((name) => name.startsWith('TCP'));

describe('transport: start and stop', () => {
  afterEach(() => cluster.stop());

  it('names the address whose port is in use', async () => {
    const server = createServer().listen(0, '127.0.0.1');
    await once(server, 'listening');
    const address = server.address();
    const port = address !== null && typeof address === 'object' ? address.port : 0;
    const identity = await newIdentity();

    const failure = await startLibp2pTransport({
      privateKey: identity.privateKey,
      listen: { host: '127.0.0.1', port },
      members: [],
      handlers: new Recorder(),
      logger: new LogRecorder(),
      clusterId,
    }).catch((error: unknown) => error);
    server.close();

    expect(failure).to.be.instanceOf(ListenError);
    expect(failure).to.include({ code: 'port_in_use', message: `cannot listen on 127.0.0.1:${port}: the port is already in use` });
  });

  it('names the address that is not one of this machine', async () => {
    const identity = await newIdentity();

    const failure = await startLibp2pTransport({
      privateKey: identity.privateKey,
      listen: { host: '192.0.2.1', port: 0 },
      members: [],
      handlers: new Recorder(),
      logger: new LogRecorder(),
      clusterId,
    }).catch((error: unknown) => error);

    expect(failure).to.include({ code: 'cannot_listen', message: 'cannot listen on 192.0.2.1:0: EADDRNOTAVAIL' });
  });

  it('lets the system choose a port and tells it', async () => {
    const [first] = await seatsOf(2);

    const node = await cluster.start({ ...first, member: { ...first.member, port: 0 } }, []);

    expect(node.transport.port).to.be.within(1024, 65_535);
  });

  it('leaves no socket behind', async () => {
    await eventually(() => openSockets().length === 0, 'nothing is left of earlier tests');
    const nodes = await cluster.startLinked(3);

    await Promise.all(nodes.map((node) => node.transport.stop()));
    await eventually(() => openSockets().length === 0, 'every socket is closed');

    expect(nodes.map((node) => node.transport.links().size)).to.deep.equal([0, 0, 0]);
  });

  it('frees the port, and works while peers are being dialled without success', async () => {
    const [first, second] = await seatsOf(2);
    const node = await cluster.start(first, [first.member, second.member]);

    await node.transport.stop();
    const again = await cluster.start(first, [first.member]);

    expect(again.transport.port).to.equal(first.member.port);
  });
});
