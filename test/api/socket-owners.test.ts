import { once } from 'node:events';
import { type AddressInfo, connect, createServer, type Server, type Socket } from 'node:net';
import { networkInterfaces } from 'node:os';
import { expect } from 'chai';
import { canTellOwners, SocketOwners } from '../../src/api/port/socket-owners.ts';

describe('api: the owner of a connection', () => {
  const hasIPv6 = Object.values(networkInterfaces()).some((all) => all?.some(({ address }) => address === '::1'));
  let server: Server;
  let sockets: Socket[];

  async function connectTo(host: string): Promise<{ readonly client: Socket; readonly accepted: Socket }> {
    const client = connect((server.address() as AddressInfo).port, host);
    const [accepted] = (await once(server, 'connection')) as [Socket];
    sockets.push(client, accepted);
    return { client, accepted };
  }
  const listen = (host: string) => once(server.listen(0, host), 'listening');

  before(function () {
    if (!canTellOwners()) this.skip();
  });
  beforeEach(() => {
    server = createServer({ allowHalfOpen: true });
    sockets = [];
  });
  afterEach(() => {
    for (const socket of sockets) socket.destroy();
    server.close();
  });

  for (const [listening, dialled] of [
    ['127.0.0.1', '127.0.0.1'],
    ['::1', '::1'],
    ['127.0.0.1', '::ffff:127.0.0.1'],
    ['::ffff:127.0.0.1', '127.0.0.1'],
  ] as const)
    it(`is this user for its connection to ${dialled}, at a server on ${listening}`, async function () {
      if (!hasIPv6 && `${listening}${dialled}`.includes(':')) this.skip();
      await listen(listening);
      const { accepted } = await connectTo(dialled);
      const owners = new SocketOwners();

      expect(await owners.isOwn(accepted)).to.equal(true);
      expect(owners.isOwn(accepted), 'the second answer is no promise').to.equal(true);
    });

  it("is unknown once the client has closed its socket, although Linux then lists it as root's", async () => {
    await listen('127.0.0.1');
    const { client, accepted } = await connectTo('127.0.0.1');

    client.destroy();
    await once(accepted.resume(), 'end');

    expect(await new SocketOwners().isOwn(accepted)).to.equal(false);
  });

  it('is not that of a connection with the same ports from another address', async () => {
    await listen('127.0.0.1');
    const { localAddress = '', localPort = 0, remotePort } = (await connectTo('127.0.0.1')).accepted;

    expect(await new SocketOwners().isOwn({ localAddress, localPort, remoteAddress: '127.0.0.2', remotePort })).to.equal(false);
  });

  it('is found for each of more connections than one piece of the table holds', async () => {
    await listen('127.0.0.1');
    const all: Socket[] = [];
    while (all.length < 200) all.push((await connectTo('127.0.0.1')).accepted);
    const owners = new SocketOwners();

    const verdicts = await Promise.all(all.map(async (socket) => await owners.isOwn(socket)));

    expect(new Set(verdicts)).to.deep.equal(new Set([true]));
  });
});
