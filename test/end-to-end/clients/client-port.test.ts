import { type ChildProcess, spawn } from 'node:child_process';
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { connect } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect } from 'chai';
import { SeededRandom } from '../../../src/core/random.ts';
import { encodeStreamMessage } from '../../../src/wire/stream.ts';
import { json, until } from '../../support/polling.ts';
import { executable, inProcess } from '../../support/processes/executable.ts';
import { freePorts } from '../../support/processes/ports.ts';
import { ProcessCluster } from '../../support/processes/process-cluster.ts';
import { firstSeed } from '../../support/seeds.ts';

const requests = 100_000;
const connections = 96;
// An incomplete request gets no answer, and event streams don't end.
const silenceMs = 300;
const patienceMs = 60_000;

const words = [
  'a',
  'b',
  'x-1',
  '.',
  '..',
  '%2e%2e',
  '%zz',
  '%00',
  '%2F',
  '%ff',
  '"',
  '{}',
  '0',
  '-1',
  '1e999',
  'null',
  'é',
  '\u{1f4a5}',
  ' ',
  '',
];
const values = [...words.map((word) => JSON.stringify(word)), '0', '1', '5', '-1', '1e999', 'null', 'true', '[]', '{}', '"\\ud800"'];
const fields =
  'id type payload requires priority delayMs value ifVersion capabilities ttlMs generation max waitMs fence result error choice subject options certificate nodeId name http peer role token __proto__'.split(
    ' ',
  );
/** Without `wait`, a read with `index` would block for 30 s. */
const parameters = ['consistency', 'limit', 'cursor', 'wait', 'wait=1s&index', 'all', 'x'];
const headers = [
  'Host: localhost\r\n',
  'Host: localhost\r\nContent-Type: text/plain\r\n',
  'Host: localhost\r\nIdempotency-Key: k\r\n',
  'Host: localhost\r\nExpect: 100-continue\r\n',
  'Host: localhost\r\nUpgrade: h2c\r\n',
  'Host: localhost\r\nContent-Length: 7\r\n',
  'Host: localhost\r\nTransfer-Encoding: chunked\r\n',
  'Host: evil.example\r\n',
  '',
];
const upgrade =
  'GET /v1/stream HTTP/1.1\r\nHost: localhost\r\nConnection: Upgrade\r\nUpgrade: websocket\r\nSec-WebSocket-Version: 13\r\nSec-WebSocket-Key: dGhlIHNhbXBsZSBub25jZQ==\r\n\r\n';

/** Makes nearly valid requests, which get far into the node. */
class Garbage {
  readonly #random: SeededRandom;
  readonly #operations: readonly string[];

  constructor(seed: number, operations: readonly string[]) {
    this.#random = new SeededRandom(seed);
    this.#operations = operations;
  }

  below(bound: number): number {
    return this.#random.below(bound);
  }

  #pick(items: readonly string[]): string {
    return items[this.below(items.length)] ?? '';
  }

  #object(depth: number): string {
    const field = (): string =>
      `${JSON.stringify(this.#pick(fields))}:${depth > 0 && this.below(4) === 0 ? this.#object(depth - 1) : this.#pick(values)}`;
    const object = `{${Array.from({ length: this.below(5) }, field).join(',')}}`;
    return this.below(8) === 0 ? `[${object},${object}]` : object;
  }

  #request(): string {
    const [method = 'GET', path = '/'] = this.#pick(this.#operations).split(' ');
    const target = path.replaceAll(/\{\w+\}/g, () => this.#pick(words).replaceAll(/[^!-~]/gu, encodeURIComponent));
    const query = this.below(3) === 0 ? `?${this.#pick(parameters)}=${this.below(9)}` : '';
    const body = method === 'GET' ? '' : this.#object(2);
    const length = body === '' ? '' : `Content-Length: ${Buffer.byteLength(body)}\r\n`;
    const chunked = `Host: localhost\r\nTransfer-Encoding: chunked\r\n\r\n${Buffer.byteLength(body).toString(16)}\r\n${body}\r\n0\r\n\r\n`;
    return `${method} ${target}${query} HTTP/1.1\r\n${this.below(5) === 0 && body !== '' ? chunked : `Host: localhost\r\n${length}\r\n${body}`}`;
  }

  /** Several requests in a row that are valid HTTP. */
  pipeline(count: number): Buffer {
    const right = Array.from({ length: count - 1 }, () => this.#request());
    return Buffer.from(`${right.join('')}${this.#request().replace('Host', 'Connection: close\r\nHost')}`);
  }

  /** The same, but the last one is damaged somewhere. */
  broken(count: number): Buffer {
    const right = Array.from({ length: count - 1 }, () => this.#request());
    const last = this.#request().replace('Host: localhost\r\n', this.#pick(headers));
    return Buffer.concat([Buffer.from(right.join('')), this.#spoil(Buffer.from(last))]);
  }

  /** Opens a stream and then sends nonsense, in frames that are valid or nearly so. */
  stream(count: number): Buffer {
    const request = (): Buffer => {
      const kind = this.#pick(['w', 'open', 'get', 'beat', 'tbeat', 'claim', 'sub', 'status', 'none']);
      const message = encodeStreamMessage([[this.below(9), kind, this.#pick(words), this.below(9), this.below(9)]] as never);
      const payload = this.below(3) === 0 ? this.#spoil(Buffer.from(message)) : Buffer.from(message);
      // The mask is zero, so the payload stays the same.
      return Buffer.concat([Buffer.from([0x82, 0x80 | Math.min(payload.length, 125), 0, 0, 0, 0]), payload.subarray(0, 125)]);
    };
    return Buffer.concat([Buffer.from(upgrade), ...Array.from({ length: count }, request)]);
  }

  #spoil(bytes: Buffer): Buffer {
    const at = this.below(bytes.length);
    const some = Buffer.from(Array.from({ length: 1 + this.below(8) }, () => this.below(256)));
    switch (this.below(6)) {
      case 0:
        return bytes.subarray(0, at);
      case 1:
        return Buffer.concat([bytes.subarray(0, at), some, bytes.subarray(at)]);
      case 2:
        return Buffer.concat([bytes.subarray(0, at), bytes.subarray(at + some.length)]);
      case 3:
        return Buffer.concat([bytes.subarray(0, at), Buffer.alloc(20_000, 0x61), bytes.subarray(at)]);
      case 4:
        return Buffer.concat([bytes, bytes.subarray(at)]);
      default:
        return bytes;
    }
  }
}

interface Manners {
  /** Time that the client waits for an answer. */
  readonly silenceMs: number;
  /** The client resets the connection while it is in use. */
  readonly isRude: boolean;
}

/**
 * Sends the bytes. Resolves with the statuses of the answers when the node closes the connection or the client stops
 * waiting.
 */
function send(port: number, bytes: Buffer, { silenceMs: timeout, isRude }: Manners): Promise<readonly string[]> {
  return new Promise((resolve) => {
    const statuses: string[] = [];
    const socket = connect({ port, host: '127.0.0.1', timeout }, () => {
      socket.write(bytes);
      if (isRude) socket.resetAndDestroy();
    });
    socket.on('timeout', () => socket.destroy());
    socket.on('error', () => {});
    socket.on('close', () => resolve(statuses));
    socket.on('data', (data) => statuses.push(...(data.toString('latin1').match(/(?<=HTTP\/1\.1 )\d{3}/g) ?? [])));
  });
}

describe('end to end: the client port', function () {
  this.timeout(300_000);
  let cluster: ProcessCluster;

  before(async () => {
    cluster = await ProcessCluster.up(1);
  });

  after(() => cluster.down());

  it(`survives ${requests} requests that go wrong @soak`, async () => {
    const [base = ''] = cluster.endpoints;
    const pid = cluster.pid(1);
    const { paths } = (await json(`${base}/openapi.json`)) as { paths: Record<string, object> };
    const operations = Object.entries(paths)
      .flatMap(([path, methods]) => Object.keys(methods).map((method) => `${method.toUpperCase()} ${path}`))
      // These are as expensive as a thousand others, or don't end.
      .filter((operation) => !/snapshot|metrics|openapi|events/.test(operation));
    const garbage = new Garbage(firstSeed, operations);

    const port = Number(new URL(base).port);
    const statuses = new Map<string, number>();
    let sent = 0;
    const client = async (): Promise<void> => {
      while (sent < requests) {
        // The node closes a connection on which more wait.
        const count = 1 + garbage.below(33);
        sent += count;
        const kind = garbage.below(8);
        const answers =
          kind < 3
            ? await send(port, garbage.pipeline(count), { silenceMs: patienceMs, isRude: false })
            : await send(port, kind === 3 ? garbage.stream(count) : garbage.broken(count), { silenceMs, isRude: kind === 4 });
        for (const status of answers) statuses.set(status, (statuses.get(status) ?? 0) + 1);
      }
    };
    await Promise.all(Array.from({ length: connections }, client));

    // Thousands of requests got an answer.
    expect([...statuses.values()].reduce((sum, count) => sum + count, 0)).to.be.greaterThan(requests / 20);
    expect(cluster.pid(1)).to.equal(pid);
    expect(() => process.kill(pid, 0), cluster.logEnd(1)).not.to.throw();
    await until('the node to serve', async () => (await json(`${base}/v1/kv?limit=1`))?.['items']);
    const log = readFileSync(join(cluster.directory, 'node-1', 'log'), 'utf8');
    expect(
      log
        .split('\n')
        .filter((line) => line.includes('request failed'))
        .slice(0, 3),
    ).to.deep.equal([]);
  });
});

describe('end to end: more connections than files', function () {
  this.timeout(120_000);
  const directory = mkdtempSync(join(tmpdir(), 'quorate-files-'));
  let node: ChildProcess | undefined;

  after(() => {
    node?.kill('SIGKILL');
    rmSync(directory, { recursive: true });
  });

  it('leaves the store the files that it needs', async () => {
    const port = await freePorts(2);
    const cluster = join(directory, 'cluster');
    await inProcess('cluster', 'init', '--dir', cluster, '--nodes', '1', '--http-port', String(port), '--peer-port', String(port + 1));
    const start = `ulimit -n 300; exec "${process.execPath}" "${executable}" start --data-dir "${join(cluster, 'node-1')}"`;
    node = spawn('bash', ['-c', start], { stdio: 'ignore' });
    const base = `http://127.0.0.1:${port}`;
    await until('a leader', async () => ((await json(`${base}/readyz`))?.['status'] === 'ok' ? true : undefined));
    // Opened first, like the connections of busy clients.
    const writer = connect(port, '127.0.0.1');
    let answers = '';
    writer.on('data', (data) => (answers += data.toString('latin1')));

    const idle = Array.from({ length: 700 }, () => connect(port, '127.0.0.1').on('error', () => {}));
    await until('connections', () => (idle.every(({ connecting }) => !connecting) ? true : undefined));
    const body = JSON.stringify({ value: 'x'.repeat(900_000) });
    for (let i = 0; i < 20; i++)
      writer.write(`PUT /v1/kv/${i} HTTP/1.1\r\nHost: localhost\r\nContent-Length: ${body.length}\r\n\r\n${body}`);
    await until('answers', () => (writer.destroyed || answers.split('HTTP/1.1 200').length > 20 ? true : undefined));

    expect(answers.split('HTTP/1.1 200')).to.have.length(21);
    expect(node.exitCode).to.equal(null);
    for (const socket of [writer, ...idle]) socket.destroy();
  });
});
