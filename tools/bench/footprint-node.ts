import { createServer } from 'node:http';
import { setTimeout as pause } from 'node:timers/promises';
import { generateKeyPairFromSeed } from '@libp2p/crypto/keys';
import { Level } from 'level';
import { createLibp2p } from 'libp2p';
import { libp2pSettings, type Stream, toMultiaddr } from '../../src/transport/libp2p-settings.ts';

/**
 * One of three processes with nothing but the packages that every node has, libp2p and LevelDB. The first sends the
 * others a heartbeat ten times a second, and its writes, which all keep in a map and on disk. Arguments: a directory,
 * the first of three HTTP ports and three peer ports, and this process's number from 0.
 */
const [directory = '', firstPort, number] = process.argv.slice(2);
const httpPort = Number(firstPort);
const peerPort = Number(firstPort) + 3;
const self = Number(number);
const host = '127.0.0.1';
const protocol = '/bare/1';

type Writes = readonly (readonly [key: string, value: string])[];

const keys = new Map<string, string>();
const log = new Level(directory);
let entries = 0;

async function save(line: string): Promise<void> {
  const writes: Writes = JSON.parse(line);
  if (writes.length > 0) await log.batch([{ type: 'put', key: String(entries++), value: line }], { sync: true });
  for (const [key, value] of writes) keys.set(key, value);
}

function readLines(stream: Stream, onLine: (line: string) => void): void {
  let rest = '';
  stream.addEventListener('message', ({ data }) => {
    const lines = `${rest}${Buffer.from(data.subarray()).toString('latin1')}`.split('\n');
    rest = lines.pop() ?? '';
    for (const line of lines) onLine(line);
  });
}

const key = await generateKeyPairFromSeed('Ed25519', new Uint8Array(32).fill(self));
const node = await createLibp2p(libp2pSettings(key, { host, port: peerPort + self }, {}));
await node.handle(protocol, (stream) => readLines(stream, (line) => void save(line).then(() => stream.send(Buffer.from('\n')))));
await Promise.all([node.start(), log.open()]);

/** Returns a function that sends the process a line and waits for its answer. */
async function link(other: number): Promise<(line: string) => Promise<void>> {
  const stream = await node.dialProtocol(toMultiaddr({ host, port: peerPort + other }), protocol).catch(() => undefined);
  if (stream === undefined) return await pause(20).then(() => link(other));
  const waiting: (() => void)[] = [];
  readLines(stream, () => waiting.shift()?.());
  return (line) =>
    new Promise((resolve) => {
      waiting.push(resolve);
      stream.send(Buffer.from(`${line}\n`));
    });
}

const links = self === 0 ? await Promise.all([1, 2].map(link)) : [];
const write = (line: string): Promise<unknown> => Promise.all([save(line), ...links.map((send) => send(line))]);
if (self === 0) setInterval(() => void write('[]'), 100);

createServer((request, response) => {
  const chunks: Buffer[] = [];
  request.on('data', (chunk: Buffer) => chunks.push(chunk));
  request.on('end', () => {
    const { user, system } = process.cpuUsage();
    const metrics = `process_cpu_seconds_total ${(user + system) / 1e6}\nprocess_resident_memory_bytes ${process.memoryUsage.rss()}\n`;
    if (request.method === 'GET') response.end(metrics);
    else void write(request.url === '/writes' ? Buffer.concat(chunks).toString() : '[["first",""]]').then(() => response.end());
  });
}).listen(httpPort + self, host);
