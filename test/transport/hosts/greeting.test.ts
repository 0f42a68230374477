import { connect } from 'node:net';
import { setTimeout } from 'node:timers/promises';
import { expect } from 'chai';
import { Cluster, eventually } from '../support.ts';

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

  it('answers no other questions of a stranger', async () => {
    expect(await answerTo(`\x13/multistream/1.0.0\n${'\x03ls\n'.repeat(10)}`)).to.equal('');
  });
});
