import { expect } from 'chai';
import { createLibp2p } from 'libp2p';
import { once } from 'node:events';
import { createServer } from 'node:net';
import { DirectConnections } from '../../../src/transport/direct.ts';
import { libp2pSettings } from '../../../src/transport/libp2p-settings.ts';
import { collectGarbage } from '../../support/garbage.ts';
import { Cluster, eventually, newSeats } from '../../support/transport.ts';

describe('transport: a peer that falls silent while a link is opened', () => {
  const cluster = new Cluster();

  afterEach(() => cluster.stop());

  it('is dialled again, although garbage was collected meanwhile', async () => {
    const [seat, silent] = await newSeats(2);
    if (seat === undefined || silent === undefined) throw new Error('two seats');
    const host = await createLibp2p(libp2pSettings(silent.identity.privateKey, silent.member, {}));
    let connections = 0;
    // The handshake succeeds, and the choice of a protocol gets no answer.
    host.addEventListener('connection:open', ({ detail }) => {
      connections++;
      const muxer: unknown = Reflect.get(detail, 'muxer');
      Object.assign(Object(muxer), { onRemoteStream: collectGarbage });
    });
    await host.start();

    await cluster.start(seat, [seat.member, silent.member]);

    try {
      await eventually(() => connections > 1, 'a second connection');
    } finally {
      await host.stop();
    }
  });

  it('fails a direct connection in time, although garbage was collected meanwhile', async () => {
    const [seat, silent] = await newSeats(2);
    if (seat === undefined || silent === undefined) throw new Error('two seats');
    const server = createServer((socket) => socket.on('data', collectGarbage).on('error', () => {}));
    await once(server.listen(silent.member), 'listening');
    const direct = await DirectConnections.create(seat.identity.privateKey, () => {}, { openTimeoutMs: 500 });
    let failure: unknown;

    direct.connect(silent.member.nodeId, silent.member, new Uint8Array(32)).catch((error: unknown) => (failure = error));

    await eventually(() => failure !== undefined, 'a failure').finally(() => {
      direct.close();
      server.close();
    });
    expect(failure).to.have.nested.property('cause.name', 'TimeoutError');
  });
});
