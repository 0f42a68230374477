import { expect } from 'chai';
import { createLibp2p, type Libp2p } from 'libp2p';
import { createIdentity, loadIdentity } from '../../../src/transport/identity.ts';
import { libp2pSettings } from '../../../src/transport/libp2p-settings.ts';
import { eventually } from '../../support/transport.ts';

const protocol = '/test/1';

describe('transport: yamux', () => {
  const running: Libp2p[] = [];
  afterEach(async () => {
    await Promise.all(running.splice(0).map(async (host) => await host.stop()));
  });

  async function start(): Promise<Libp2p> {
    const { privateKey } = loadIdentity((await createIdentity()).privateKeyBytes);
    const host = await createLibp2p(libp2pSettings(privateKey, { host: '127.0.0.1', port: 0 }, {}));
    await host.start();
    await host.handle(protocol, () => {});
    running.push(host);
    return host;
  }

  it('leaves no uncaught error when a connection is aborted in the turn in which a stream was requested', async () => {
    const here = await start();
    const there = await start();
    const connection = await here.dial(there.getMultiaddrs());
    // The answer comes after that to yamux's own ping. From then on yamux may widen a stream's window at once.
    await connection.newStream(protocol);

    const asked = connection.newStream(protocol).then(
      () => 'opened',
      (error: unknown) => String(error),
    );
    connection.abort(new Error('gone'));

    expect(await asked).to.not.equal('opened');
  });

  it('ends a stream on which the peer proposes protocol after protocol', async () => {
    const here = await start();
    const there = await start();
    const connection = await here.dial(there.getMultiaddrs());
    const opensAfter = (count: number): Promise<boolean> =>
      connection.newStream([...Array.from({ length: count }, (_, i) => `/other/${i}`), protocol]).then(
        () => true,
        () => false,
      );

    expect([await opensAfter(100), await opensAfter(8)]).to.deep.equal([false, true]);
  });

  it('rests after a flood of frames, and then goes on', async () => {
    const here = await start();
    const there = await start();
    const connection = await here.dial(there.getMultiaddrs());
    await connection.newStream(protocol);
    const far = Reflect.get(there.getConnections()[0] ?? {}, 'muxer') as { maConn: { readStatus: string } };
    const muxer = Reflect.get(connection, 'muxer') as { send(bytes: Uint8Array): void };

    muxer.send(Buffer.from('00010000000003e700000000'.repeat(12_000), 'hex'));

    await eventually(() => far.maConn.readStatus === 'paused', 'the connection rests');
    expect((await connection.newStream(protocol)).status).to.equal('open');
  }).timeout(10_000);

  const abuses = {
    'announces a frame of 4 GiB': '0000000000000001ffffffff',
    'floods it with pings': '000200010000000000000001'.repeat(100),
    'opens and resets stream after stream': '000100090000006500000000'.repeat(100),
  };
  for (const [abuse, hex] of Object.entries(abuses))
    it(`ends the connection of a peer that ${abuse}`, async () => {
      const here = await start();
      const there = await start();
      const connection = await here.dial(there.getMultiaddrs());
      await connection.newStream(protocol);
      const muxer = Reflect.get(connection, 'muxer') as { onData(): void; send(bytes: Uint8Array): void };
      muxer.onData = () => {};

      muxer.send(Buffer.from(hex, 'hex'));

      await eventually(() => there.getConnections().length === 0, 'the connection ends', 2000);
    });
});
