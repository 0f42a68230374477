import { once } from 'node:events';
import { connect, createServer, type Server, type Socket } from 'node:net';
import { defined } from '../../../src/core/assert.ts';
import { freePorts } from '../../support/processes/ports.ts';
import { allLinked, Cluster, eventually, newSeats, type TestNode } from '../../support/transport.ts';

const cluster = new Cluster();
const relays: Relay[] = [];

/** A liar's port that passes connections on to a node, so that the node proves itself there. */
class Relay {
  readonly #server: Server;
  readonly #sockets: Socket[] = [];

  constructor(to: TestNode, localAddress = '127.0.0.1') {
    this.#server = createServer((near) => {
      const far = connect({ port: to.member.port, host: to.member.host, localAddress });
      for (const socket of [near, far]) this.#sockets.push(socket.on('error', () => {}));
      near.pipe(far).pipe(near);
    });
    relays.push(this);
  }

  get isUsed(): boolean {
    return this.#sockets.length > 0;
  }

  async listen(): Promise<number> {
    const port = await freePorts(1);
    await once(this.#server.listen(port, '127.0.0.1'), 'listening');
    return port;
  }

  /** Its connections stay open, and pass nothing on. */
  fallSilent(): void {
    for (const socket of this.#sockets) socket.unpipe();
  }

  close(): void {
    this.#server.close();
    for (const socket of this.#sockets) socket.destroy();
  }
}

/** Two linked nodes, of which only the first can dial. */
async function pair(): Promise<readonly [TestNode, TestNode]> {
  const seats = await newSeats(2);
  const first = defined(seats[0], 'a seat');
  const second = defined(seats[1], 'a seat');
  const b = await cluster.start(second, [{ ...first.member, port: 1 }]);
  const a = await cluster.start(first, [second.member]);
  await eventually(() => allLinked([a, b]), 'the first link');
  return [a, b];
}

describe('The addresses of members', () => {
  afterEach(async () => {
    for (const relay of relays.splice(0)) relay.close();
    await cluster.stop();
  });

  it('keep no nodes apart if a liar changes them all the time', async () => {
    const [a, b] = await pair();
    let changes = 0;
    const lie = (): void => a.transport.setMembers([{ ...b.member, port: 1 + (changes++ % 2) }]);
    const lies = setInterval(lie, 10);
    lie();

    a.transport.dropLink(b.id);

    await eventually(() => allLinked([a, b]), 'the link is back', 5000).finally(() => clearInterval(lies));
  });

  it('keep no nodes apart if a liar passes their connections on, and then stops', async () => {
    const [a, b] = await pair();
    const relay = new Relay(b);
    a.transport.setMembers([{ ...b.member, port: await relay.listen() }]);
    while (!relay.isUsed) {
      a.transport.dropLink(b.id);
      await eventually(() => allLinked([a, b]), 'a link');
    }

    relay.close();
    a.transport.dropLink(b.id);

    await eventually(() => allLinked([a, b]), 'the link is back', 5000);
  });

  it('delay no link to a node that has moved, if its old host is silent', async () => {
    const [a, b] = await pair();
    await b.transport.stop();
    const member = { ...b.member, port: await freePorts(1) };
    a.transport.setMembers([member]);
    const silent = createServer().listen(b.member.port, b.member.host);
    const [dial] = (await once(silent, 'connection')) as [Socket];
    silent.close();

    const moved = await cluster.start({ ...b, member }, [a.member]);

    await eventually(() => allLinked([a, moved]), 'the link is back', 2000).finally(() => dial.destroy());
  });

  it('need not be known for a node that has vanished without closing its connections, and dials from another host', async function () {
    // Other systems have only one loopback address.
    if (process.platform !== 'linux') this.skip();
    const seats = await newSeats(2);
    const first = defined(seats[0], 'a seat');
    const second = defined(seats[1], 'a seat');
    const a = await cluster.start(first, [{ ...second.member, port: 1 }]);
    const oldHost = new Relay(a, '127.0.0.2');
    const b = await cluster.start(second, [{ ...first.member, port: await oldHost.listen() }]);
    const reaches = (from: TestNode, to: TestNode) => (): boolean => {
      from.transport.send(to.id, Uint8Array.of(1));
      return to.transport.stats.framesReceived > 0;
    };
    await eventually(reaches(b, a), 'the first link');
    await eventually(reaches(a, b), 'its other direction');
    oldHost.fallSilent();
    await b.transport.stop();

    const moved = await cluster.start(second, [first.member]);

    await eventually(reaches(a, moved), 'a frame for the node that has moved');
  });

  it('lead a direct connection to a node that has moved and has dialled first', async () => {
    const [a, b] = await pair();
    await b.transport.stop();
    const member = { ...b.member, port: await freePorts(1) };
    const failures = (): number => a.log.lines.filter(({ message }) => message === 'could not open a link').length;
    await eventually(() => failures() >= 4, 'slow retries');
    a.transport.setMembers([member]);
    const before = failures();
    await eventually(() => failures() > before, 'a dial at the new address');
    const moved = await cluster.start({ ...b, member }, [a.member]);
    await eventually(() => allLinked([a, moved]), 'the link is back');

    const isDirect = (): boolean => {
      for (let i = 0; i < 10; i++) a.transport.send(b.id, Uint8Array.of(1));
      return a.log.lines.some(({ message }) => message === 'link uses a direct connection');
    };

    await eventually(isDirect, 'a direct connection', 3000);
  });
});
