import { once } from 'node:events';
import { connect, createServer, type Server, type Socket } from 'node:net';
import { connect as connectTls, type TLSSocket } from 'node:tls';
import { expect } from 'chai';
import { DirectConnections } from '../../../src/transport/direct.ts';
import { maxLinkFrameBytes } from '../../../src/transport/framing.ts';
import type { Identity } from '../../../src/transport/identity.ts';
import { freePorts } from '../../support/processes/ports.ts';
import { allLinked, Cluster, eventually, newIdentity, newSeats, type TestNode } from '../../support/transport.ts';

const cluster = new Cluster();

const pair = async (): Promise<[TestNode, TestNode]> => {
  const [a, b] = await cluster.startLinked(2);
  if (a === undefined || b === undefined) throw new Error('two nodes');
  return [a, b];
};

const logged = (node: TestNode, message: string): number => node.log.lines.filter((line) => line.message === message).length;
const isDirect = (node: TestNode): boolean => logged(node, 'link uses a direct connection') > 0;

/** Sends numbered frames, a few in each turn of the event loop, so that a link may change its way in between. */
async function sendNumbered(from: TestNode, to: TestNode, first: number, count: number): Promise<void> {
  for (let i = first; i < first + count; i++) {
    const frame = Buffer.alloc(64);
    frame.writeUInt32LE(i);
    from.transport.send(to.id, frame);
    if (i % 10 === 9) await new Promise((resolve) => setImmediate(resolve));
  }
}

const numbers = (node: TestNode): number[] => node.recorder.frames.map(({ frame }) => Buffer.from(frame).readUInt32LE());
const upTo = (count: number): number[] => Array.from({ length: count }, (_, i) => i);

/** Sends until the link uses a direct connection, and returns the number of frames sent. */
async function makeDirect(from: TestNode, to: TestNode): Promise<number> {
  let sent = 0;
  while (!isDirect(from)) {
    await sendNumbered(from, to, sent, 100);
    sent += 100;
    await eventually(() => to.recorder.frames.length === sent, 'what was sent has arrived');
  }
  return sent;
}

describe('transport: direct connections between members', () => {
  afterEach(() => cluster.stop());

  it('take over busy links, and keep all frames in order', async () => {
    const [a, b] = await pair();

    const sent = await makeDirect(a, b);
    await sendNumbered(a, b, sent, 2000);
    await eventually(() => b.recorder.frames.length === sent + 2000, 'all frames have arrived');

    expect(numbers(b)).to.deep.equal(upTo(sent + 2000));
    expect([a.recorder.downs(b.id), b.recorder.downs(a.id)]).to.deep.equal([0, 0]);
    expect(isDirect(b)).to.equal(false);
  });

  it('carry frames of the largest size', async () => {
    const [a, b] = await pair();
    const sent = await makeDirect(a, b);

    a.transport.send(b.id, new Uint8Array(maxLinkFrameBytes).fill(7));
    await eventually(() => b.recorder.frames.length === sent + 1, 'the frame has arrived');

    expect(b.recorder.frames.at(-1)?.frame.every((byte) => byte === 7)).to.equal(true);
  });

  it('are dropped with their link, and the next link works', async () => {
    const [a, b] = await pair();
    await makeDirect(a, b);

    b.transport.dropLink(a.id);
    await eventually(() => a.recorder.downs(b.id) === 1 && allLinked([a, b]), 'a lost link and a new one');
    b.recorder.frames.length = 0;
    await sendNumbered(a, b, 0, 1000);
    await eventually(() => b.recorder.frames.length === 1000, 'all frames have arrived');

    expect(numbers(b)).to.deep.equal(upTo(1000));
  });

  it('go silent when their link is impaired', async () => {
    const [a, b] = await pair();
    const sent = await makeDirect(a, b);

    b.transport.impair({ deafTo: [a.id], muteTo: [] });
    const received = b.transport.stats.framesReceived;
    await sendNumbered(a, b, sent, 10);
    await eventually(() => b.transport.stats.framesReceived === received + 10, 'the frames have arrived and are lost');
    a.transport.impair({ deafTo: [], muteTo: [b.id] });
    await sendNumbered(a, b, sent, 10);
    a.transport.impair({ deafTo: [], muteTo: [] });
    b.transport.impair({ deafTo: [], muteTo: [] });
    await sendNumbered(a, b, sent, 10);
    await eventually(() => b.recorder.frames.length === sent + 10, 'the last frames have arrived');

    expect(numbers(b)).to.deep.equal(upTo(sent + 10));
    expect(a.recorder.downs(b.id)).to.equal(0);
  });

  it('end when a member leaves', async () => {
    const [a, b] = await pair();
    await makeDirect(a, b);

    b.transport.setMembers([b.member]);
    await eventually(() => !a.recorder.isUp(b.id) && !b.recorder.isUp(a.id), 'both have lost the link');
    a.transport.setMembers([a.member]);

    const sockets = (): string[] => process.getActiveResourcesInfo().filter((name) => name === 'TCPSocketWrap');
    await eventually(() => sockets().length === 0, 'no connection is left');
  });

  it('deliver the last frames before a node stops', async () => {
    const [a, b] = await pair();
    const sent = await makeDirect(a, b);

    for (let i = 0; i < 100; i++) a.transport.send(b.id, new Uint8Array(10_000));
    await a.transport.stop();
    await eventually(() => !b.recorder.isUp(a.id), 'the other has noticed');

    expect(b.recorder.frames.length).to.equal(sent + 100);
  });

  it('are no condition: frames stay on libp2p if the peer port can not be reached', async () => {
    const [first, second] = await newSeats(2);
    if (first === undefined || second === undefined) throw new Error('two seats');
    const a = await cluster.start(first, [first.member, { ...second.member, port: await freePorts(1) }]);
    const b = await cluster.start(second, [first.member, second.member]);
    await eventually(() => allLinked([a, b]), 'both links, over the connection that b dialled');

    await sendNumbered(a, b, 0, 1000);
    await eventually(() => logged(a, 'could not open a direct connection') > 0, 'an attempt has failed');
    await sendNumbered(a, b, 1000, 1000);
    await eventually(() => b.recorder.frames.length === 2000, 'all frames have arrived');

    expect(numbers(b)).to.deep.equal(upTo(2000));
    expect([isDirect(a), a.recorder.downs(b.id)]).to.deep.equal([false, 0]);
  });
});

describe('transport: what a direct connection takes', () => {
  const servers: Server[] = [];
  const sockets: Socket[] = [];
  const running: DirectConnections[] = [];
  afterEach(() => {
    for (const direct of running.splice(0)) direct.close();
    for (const socket of sockets.splice(0)) socket.destroy();
    for (const server of servers.splice(0)) server.close();
  });

  interface Side {
    readonly identity: Identity;
    readonly direct: DirectConnections;
    readonly address: { readonly host: string; readonly port: number };
    /** What was passed on to libp2p. */
    readonly passed: Socket[];
    refused: number;
  }

  async function start(limits: Parameters<typeof DirectConnections.create>[2] = {}): Promise<Side> {
    const identity = await newIdentity();
    const direct = await DirectConnections.create(identity.privateKey, () => side.refused++, limits);
    const passed: Socket[] = [];
    const server = createServer((socket) => direct.accept(socket, () => passed.push(socket))).listen(0, '127.0.0.1');
    await once(server, 'listening');
    const address = server.address();
    if (address === null || typeof address === 'string') throw new Error('no port');
    const side: Side = { identity, direct, address: { host: '127.0.0.1', port: address.port }, passed, refused: 0 };
    servers.push(server);
    running.push(direct);
    return side;
  }

  const dial = (side: Side): Socket => {
    const socket = connect(side.address);
    socket.on('error', () => {});
    sockets.push(socket);
    return socket;
  };

  const failure = (attempt: Promise<TLSSocket>): Promise<string> =>
    attempt.then(
      () => 'opened',
      (error: unknown) => (error instanceof Error ? error.name : 'no error'),
    );

  /** A refused attempt would wait for its timeout. This ends the attempts of `from` once `at` has refused as many. */
  async function refusals(from: Side, at: Side, ...secrets: Uint8Array[]): Promise<string[]> {
    const attempts = secrets.map((secret) => failure(from.direct.connect(at.identity.nodeId, at.address, secret)));
    await eventually(() => at.refused >= secrets.length, 'the refusals', 2000);
    from.direct.close();
    return await Promise.all(attempts);
  }

  it('connects the peer that got the offer, once', async () => {
    const here = await start();
    const there = await start();
    const taken: TLSSocket[] = [];
    const { secret } = here.direct.offer(there.identity.nodeId, (socket) => taken.push(socket));

    const opened = await there.direct.connect(here.identity.nodeId, here.address, secret);
    const [again] = await refusals(there, here, secret);
    opened.write('hello');
    const [heard] = await once(taken[0] ?? opened, 'data');

    expect(String(heard)).to.equal('hello');
    expect([again, taken.length, here.refused]).to.deep.equal(['AbortError', 1, 1]);
  });

  it('refuses a wrong secret, and one that was withdrawn', async () => {
    const here = await start();
    const there = await start();
    const withdrawn = here.direct.offer(there.identity.nodeId, () => {});
    withdrawn.withdraw();

    const outcomes = await refusals(there, here, new Uint8Array(32), withdrawn.secret);

    expect(outcomes).to.deep.equal(['AbortError', 'AbortError']);
    expect(here.refused).to.equal(2);
  });

  it('refuses another node with the right secret, and then still takes the right one', async () => {
    const here = await start();
    const there = await start();
    const thief = await start();
    const { secret } = here.direct.offer(there.identity.nodeId, () => {});

    const [stolen] = await refusals(thief, here, secret);
    const own = await failure(there.direct.connect(here.identity.nodeId, here.address, secret));

    expect([stolen, own]).to.deep.equal(['AbortError', 'opened']);
  });

  it('tells no secret to a node that is not the peer', async () => {
    const here = await start();
    const there = await start();
    let taken = 0;
    const { secret } = there.direct.offer(here.identity.nodeId, () => taken++);

    const outcome = await failure(here.direct.connect((await newIdentity()).nodeId, there.address, secret));

    expect([outcome, taken]).to.deep.equal(['UnexpectedPeerError', 0]);
  });

  it('closes strangers that say nothing, before and after the handshake', async () => {
    const here = await start({ openTimeoutMs: 1000 });
    const silent = dial(here);
    const secured = connectTls({ ...here.address, rejectUnauthorized: false });
    secured.on('error', () => {});
    sockets.push(secured);

    await Promise.all([once(silent, 'close'), once(secured, 'close')]);
    await eventually(() => here.refused === 1, 'the one that spoke TLS was counted');

    expect(here.passed).to.deep.equal([]);
  });

  it('closes what comes while too many connections are half-open', async () => {
    const here = await start({ maxHalfOpen: 2 });
    const waiting = [dial(here), dial(here)];
    await Promise.all(waiting.map((socket) => once(socket, 'connect')));

    const third = dial(here);
    await once(third, 'close');

    expect(waiting.map((socket) => socket.destroyed)).to.deep.equal([false, false]);
  });

  it('answers a limited number of handshakes per second', async () => {
    const here = await start({ maxHandshakesPerSecond: 0 });
    const stranger = connectTls({ ...here.address, rejectUnauthorized: false });
    sockets.push(stranger);

    const [error]: unknown[] = await once(stranger, 'error');

    expect(error).to.be.instanceOf(Error);
    await eventually(() => here.refused === 1, 'it was counted');
  });

  it('passes what begins like libp2p on to it, with all its bytes', async () => {
    const here = await start();
    dial(here).write('\x13/multistream/1.0.0\n\x0b/tls/1.0.0\n');
    await eventually(() => here.passed.length === 1, 'it was passed on');

    const [first] = await once(here.passed[0] ?? dial(here), 'data');

    expect(String(first)).to.equal('\x13/multistream/1.0.0\n\x0b/tls/1.0.0\n');
    expect(here.refused).to.equal(0);
  });
});
