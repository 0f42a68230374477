import { Readable } from 'node:stream';
import { expect } from 'chai';
import { parseEvents, type ServerEvent } from '../../../src/client/link/http-body.ts';

const bodyOf = (...texts: readonly string[]): Readable => Readable.from(texts.map((text) => Buffer.from(text)));

describe('client: server-sent events', () => {
  it('tell the position of a block without data, and skip comments', async () => {
    const body = bodyOf(': alive\n\nid: 4\n\nevent: row\ndata: 1\n\nid: 5\nevent: key\ndata: 2\n\nid: 6\n\n');

    expect(await Array.fromAsync(parseEvents(body))).to.deep.equal([
      { id: '4', event: 'message', data: undefined },
      { id: '', event: 'row', data: 1 },
      { id: '5', event: 'key', data: 2 },
      { id: '6', event: 'message', data: undefined },
    ]);
  });

  it('may be cut at any byte, and are dropped if the stream ends within one', async () => {
    const bytes = Buffer.from('id: 1\ndata: "€"\n\nid: 2\ndata: 3\n');
    const body = Readable.from(Array.from(bytes, (byte) => Uint8Array.of(byte)));

    expect(await Array.fromAsync(parseEvents(body))).to.deep.equal([{ id: '1', event: 'message', data: '€' }]);
  });

  it('end with an error at one that is too long, after those before it', async () => {
    const seen: ServerEvent[] = [];
    const read = async (): Promise<void> => {
      for await (const event of parseEvents(bodyOf(`data: 1\n\ndata: ${'7'.repeat(2 ** 21)}`, '\n\ndata: 2\n\n'))) seen.push(event);
    };

    expect(await read().catch(String)).to.contain('an event that is too long');
    expect(seen).to.deep.equal([{ id: '', event: 'message', data: 1 }]);
  });
});
