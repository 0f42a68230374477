import { expect } from 'chai';
import { createServer, type Http2Server, type IncomingHttpHeaders, type ServerHttp2Stream } from 'node:http2';
import { encodeMessage, GrpcClient } from '../../../daemon/bench/grpc.ts';

/** A message of so many bytes, as gRPC frames it. */
function framed(length: number): Buffer {
  const bytes = Buffer.alloc(5 + length);
  bytes.writeUInt32BE(length, 1);
  return bytes;
}

describe('bench: protobuf', () => {
  for (const [message, bytes] of [
    [{ 1: 'ab' }, '0a026162'],
    [{ 1: 0, 2: 127, 3: 300 }, '0800107f18ac02'],
    [{ 16: 2 ** 40 }, '8001808080808020'],
    [{ 1: { 1: 'a' }, 2: '' }, '0a030a01611200'],
    [{ 2: 'é'.repeat(100) }, `12c801${'c3a9'.repeat(100)}`],
  ] as const) {
    it(`encodes ${JSON.stringify(message).slice(0, 40)}`, () => {
      expect(encodeMessage(message).toString('hex')).to.equal(bytes);
    });
  }
});

describe('bench: the gRPC client, with an HTTP/2 server of Node @slow', () => {
  const requests: { headers: IncomingHttpHeaders; length: number }[] = [];
  let server: Http2Server;
  let client: GrpcClient;

  before(async () => {
    // Answers each piece of a request to `echo`, and others at the end. `refuse` has no answer but an error.
    server = createServer().on('stream', (stream: ServerHttp2Stream, headers) => {
      let length = 0;
      stream.respond({ 'content-type': 'application/grpc' }, { waitForTrailers: true });
      stream.on('wantTrailers', () => stream.sendTrailers({ 'grpc-status': headers[':path'] === '/refuse' ? '7' : '0' }));
      stream.on('data', (piece: Buffer) => {
        length += piece.length;
        if (headers[':path'] === '/echo') stream.write(framed(60_000));
      });
      stream.on('end', () => {
        requests.push({ headers, length });
        stream.end(headers[':path'] === '/refuse' ? undefined : framed(2));
      });
    });
    await new Promise<void>((resolve) => {
      server.listen(0, '127.0.0.1', resolve);
    });
    const address = server.address();
    client = new GrpcClient(`http://127.0.0.1:${typeof address === 'object' ? address?.port : ''}`);
  });

  after(() => {
    client.close();
    server.close();
  });

  const call = (method: string, length: number): Promise<boolean> =>
    new Promise((resolve) => client.call(method, { 1: 'v'.repeat(length) }, resolve));

  it('waits until the server accepts more than its first window', async () => {
    const answers = await Promise.all(Array.from({ length: 20 }, () => call('etcdserverpb.KV/Put', 100_000)));

    expect(answers).to.deep.equal(answers.map(() => true));
    expect(requests.map(({ length }) => length)).to.deep.equal(answers.map(() => 100_009));
    expect(requests[0]?.headers).to.include({ ':path': '/etcdserverpb.KV/Put', 'content-type': 'application/grpc', te: 'trailers' });
  });

  it('tells a call that has no answer', async () => {
    expect(await call('refuse', 1)).to.equal(false);
  });

  it('lets the server send more than its own first window', async () => {
    let received = 0;
    await new Promise<void>((resolve) => {
      const send = client.stream('echo', () => {
        if (++received * 60_000 > 2 ** 25) resolve();
        else send({ 1: 'v'.repeat(1000) });
      });
      send({ 1: 0 });
    });

    expect(received).to.equal(560);
  });
});
