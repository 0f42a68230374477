import { createHash } from 'node:crypto';
import { createServer as createHttpServer } from 'node:http';
import * as net from 'node:net';
import * as tls from 'node:tls';
import { fastify } from 'fastify';
import { asBuffer } from '../../src/core/bytes.ts';
import { entryKey } from '../../src/storage/keys.ts';
import { openLevel } from '../../src/storage/level-engine.ts';
import { pack, unpack } from '../../src/wire/pack.ts';

type Save = (bytes: Buffer, done: () => void) => void;
type Put = (key: string, value: unknown, answer: (body: object) => void) => void;

/** The parts in which the two kinds of bare processes differ. */
export interface FloorParts {
  listen(serve: (socket: net.Socket) => void): net.Server;
  connect(port: number): net.Socket;
  serveHttp(put: Put): Promise<net.Server>;
  /** Joins calls into an entry. */
  entryOf(calls: readonly Buffer[]): Buffer;
  save(entries: readonly Buffer[], done: () => void): void;
  read(key: string): string;
}

/** Node.js alone: plain sockets, one synced write, and no state. */
export const nodeAlone = (save: Save): FloorParts => ({
  listen: (serve) => net.createServer({ noDelay: true }, serve),
  connect: (port) => net.connect({ port, host: '127.0.0.1', noDelay: true }),
  serveHttp: async (put) =>
    createHttpServer((request, response) => {
      let text = '';
      request.setEncoding('utf8');
      request.on('data', (chunk: string) => (text += chunk));
      request.on('end', () =>
        put(request.url?.split('/').at(-1) ?? '', JSON.parse(text).value, (answer) => {
          const body = JSON.stringify(answer);
          response.writeHead(200, { 'content-type': 'application/json', 'content-length': body.length }).end(body);
        }),
      );
    }),
  entryOf: (calls) => Buffer.concat(calls),
  save: (entries, done) => save(Buffer.concat(entries), done),
  read: () => '',
});

/** Only the time that encryption takes matters here. */
const psk = Buffer.alloc(32);
const ciphers = 'TLS_AES_128_GCM_SHA256';

/** The least use of what a node is built on: TLS, Fastify, msgpack, LevelDB and guard, a hash chain and a map. */
export async function withPackages(save: Save, directory: string): Promise<FloorParts> {
  const db = await openLevel(directory, { createIfMissing: true });
  const values = new Map<string, string>();
  let index = 0;
  let chain = Buffer.alloc(32);
  return {
    listen: (serve) => tls.createServer({ ciphers, pskCallback: () => psk }, (socket) => serve(socket.setNoDelay())),
    connect: (port) =>
      tls
        .connect({ port, host: '127.0.0.1', ciphers, pskCallback: () => ({ psk, identity: 'floor' }), rejectUnauthorized: false })
        .setNoDelay(),
    async serveHttp(put) {
      const app = fastify();
      app.put<{ Params: { key: string }; Body: { value: unknown } }>('/v1/kv/:key', ({ params, body }, reply) =>
        put(params.key, body.value, (answer) => void reply.send(answer)),
      );
      await app.ready();
      return app.server;
    },
    entryOf: (calls) => asBuffer(pack(calls.map(keyAndValueOf))),
    save(entries, done) {
      const bytes = Buffer.concat(entries);
      let copies = 0;
      const onCopy = (): void => (++copies === 2 ? done() : undefined);
      void db.put(entryKey(index++), bytes, { sync: true }).then(onCopy);
      save(bytes, onCopy);
      chain = createHash('sha256').update(chain).update(bytes).digest();
      for (const calls of entries.map((entry) => unpack(entry)))
        if (Array.isArray(calls)) for (const [key, value] of calls) values.set(key, value);
    },
    read: (key) => values.get(key) ?? '',
  };
}

function keyAndValueOf(call: Buffer): readonly string[] {
  const end = 2 + call.readUInt8(1);
  return [call.toString('latin1', 2, end), call.toString('latin1', end)];
}
