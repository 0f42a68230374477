import { EventEmitter } from 'node:events';
import { expect } from 'chai';
import { answerPings } from '../../src/api/stream/stream.ts';

class Client extends EventEmitter {
  readonly pongs: { readonly data: Buffer; readonly onSent: (error: Error) => void }[] = [];

  pong(data: Buffer, _mask: boolean, onSent: (error: Error) => void): void {
    this.pongs.push({ data, onSent });
  }
}

describe('api: pings on a stream', () => {
  it('are answered one at a time, without the chunk in which they came', () => {
    const client = new Client();
    answerPings(client);

    for (const byte of [1, 2, 255]) client.emit('ping', Buffer.alloc(65_536, byte).subarray(0, 2));
    expect(client.pongs).to.have.length(1);
    for (const { onSent } of client.pongs) onSent(new Error('ignored'));
    client.emit('ping', Buffer.alloc(0));

    expect(client.pongs.map(({ data }) => [...new Uint8Array(data.buffer)])).to.deep.equal([[1, 1], [255, 255], []]);
  });
});
