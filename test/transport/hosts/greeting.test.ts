import { once } from 'node:events';
import { connect } from 'node:net';
import { setTimeout } from 'node:timers/promises';
import { connect as connectTls } from 'node:tls';
import { generateCertificate } from '@libp2p/tls/utils';
import { expect } from 'chai';
import { Cluster, eventually, newIdentity } from '../../support/transport.ts';

describe('transport: the first bytes of a connection', () => {
  const cluster = new Cluster();
  afterEach(() => cluster.stop());

  async function answerTo(...pieces: string[]): Promise<string> {
    const [node] = await cluster.startLinked(1);
    const socket = connect(node?.transport.port ?? 0, '127.0.0.1').setNoDelay(true);
    let answer = '';
    socket.on('error', () => {}).on('data', (chunk) => (answer += String(chunk)));
    for (const piece of pieces) {
      socket.write(piece);
      await setTimeout(20);
    }
    await eventually(() => socket.closed || answer.includes('/tls/'), 'an answer or the end');
    socket.destroy();
    return answer;
  }

  it('answers a request for TLS that comes in pieces', async () => {
    expect(await answerTo('\x13', '/multistream/1.0.0\n', '\x0b/tls', '/1.0.0\n')).to.include('/tls/');
  });

  it('reads no identity from a handshake with far more bytes than a certificate needs', async () => {
    const [node] = await cluster.startLinked(1);
    const { cert, key } = await generateCertificate((await newIdentity()).privateKey);
    const identifiedAfter = async (copies: number): Promise<number | undefined> => {
      const socket = connect(node?.transport.port ?? 0, '127.0.0.1').on('error', () => {});
      socket.write('\x13/multistream/1.0.0\n\x0b/tls/1.0.0\n');
      for (let answer = ''; !answer.includes('/tls/');) answer += String(await once(socket, 'data'));
      const secured = connectTls({ socket, key, cert: `${cert}\n`.repeat(copies), rejectUnauthorized: false });
      secured.on('error', () => {}).resume();
      await eventually(() => secured.closed, 'the end');
      return node?.transport.stats.strangersRefused;
    };

    expect([await identifiedAfter(50), await identifiedAfter(1)]).to.deep.equal([0, 1]);
  });

  it('answers no other questions of a stranger', async () => {
    expect(await answerTo(`\x13/multistream/1.0.0\n${'\x03ls\n'.repeat(10)}`)).to.equal('');
  });
});
