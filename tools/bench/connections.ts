import { connect, type Socket } from 'node:net';
import type { Command } from 'commander';
import { lanes, Latencies, withOwnCluster } from '../../daemon/bench/measuring.ts';
import { announce, BenchProgress } from '../../daemon/bench/progress.ts';
import { someOf, wholeNumber } from '../../daemon/cli/arguments.ts';
import type { Context } from '../../daemon/cli/context.ts';
import { CliError, exitCodes } from '../../daemon/cli/errors.ts';
import { pause } from '../../daemon/cli/http.ts';
import { createClient } from '../../src/client/client.ts';
import { messageOf } from '../../src/core/errors.ts';
import { encodeStreamMessage } from '../../src/wire/stream.ts';
import { useOf } from './footprint.ts';

const key = 'bench';
const value = 'v'.repeat(256);
/** Linux has all of 127.0.0.0/8 on loopback. */
const addresses = Array.from({ length: 8 }, (_, i) => `127.0.0.${i + 2}`);
const opensInFlight = 64;
const writeEveryMs = 5;
const warmUpMs = 10_000;

/** Resolves when the socket has received this text. */
const receipt = (socket: Socket, wanted: string): Promise<void> =>
  new Promise((resolve, reject) => {
    let received = '';
    const onClose = (): void => reject(new Error(`a connection has ended after ${JSON.stringify(received.split('\r')[0])}`));
    const onData = (chunk: Buffer): void => {
      received += chunk.toString('latin1');
      if (!received.includes(wanted)) return;
      socket.off('data', onData).off('close', onClose);
      resolve();
    };
    socket.on('data', onData).on('close', onClose);
  });

/** Reads the key once, and leaves the connection idle. */
type Begin = (socket: Socket, host: string) => Promise<void>;

const beginHttp: Begin = async (socket, host) => {
  socket.write(`GET /v1/kv/${key} HTTP/1.1\r\nhost: ${host}\r\nuser-agent: bench\r\naccept: application/json\r\n\r\n`);
  await receipt(socket, value);
};

/** A client's frame of up to 125 bytes, with a mask of zeros (RFC 6455 §5.2). */
const frameOf = (opcode: number, payload: Uint8Array = new Uint8Array()): Buffer =>
  Buffer.concat([Uint8Array.of(0x80 | opcode, 0x80 | payload.length, 0, 0, 0, 0), payload]);
const binary = 0x2;
const pong = 0xa;

const beginStream: Begin = async (socket, host) => {
  const offer = `connection: upgrade\r\nupgrade: websocket\r\nsec-websocket-version: 13\r\nsec-websocket-key: ${'A'.repeat(22)}==`;
  socket.write(`GET /v1/stream HTTP/1.1\r\nhost: ${host}\r\n${offer}\r\n\r\n`);
  await receipt(socket, 'hello');
  socket.write(frameOf(binary, encodeStreamMessage([[1, 'get', key, 'linearizable']])));
  await receipt(socket, value);
  // From now on, only pings arrive.
  socket.on('data', () => socket.write(frameOf(pong)));
};

const kinds = { http: beginHttp, stream: beginStream };
type Kind = keyof typeof kinds;

interface ConnectionsFlags {
  readonly kinds: readonly Kind[];
  readonly connections: number;
  readonly seconds: number;
}

export function addConnectionsBench(bench: Command, outer: Context, isJson: () => boolean): void {
  const progress = new BenchProgress(outer);
  const { context } = progress;
  const run = async (flags: ConnectionsFlags): Promise<void> => {
    for (const kind of flags.kinds) {
      const figures = await withOwnCluster(context.executable, 3, ([url = '']) => measure(kind, url, flags, context.interrupt));
      const { connections, kilobytesEach, beforeMB, heldMB, writes, p99Ms } = figures;
      const text = `${connections} connections of the kind ${kind}: ${kilobytesEach} kB each, ${beforeMB} -> ${heldMB} MB; ${writes} writes meanwhile, p99 ${p99Ms} ms`;
      context.out(`${isJson() ? JSON.stringify({ bench: 'connections', kind, ...figures }) : text}\n`);
    }
  };
  bench
    .command('connections')
    .description('resident memory of one node of three for each idle connection, while it serves writes; needs Linux')
    .option('--kinds <list>', 'comma-separated: http for keep-alive, stream for WebSockets', someOf(['http', 'stream']), ['http', 'stream'])
    .option('--connections <n>', 'connections, from eight addresses; `ulimit -n` must be higher', wholeNumber(1, 200_000), 15_000)
    // A node closes an idle HTTP connection after 72 s.
    .option('--seconds <n>', 'seconds for which all are held; the highest memory in this time counts', wholeNumber(1, 60), 20)
    .action(progress.of(run));
}

async function measure(kind: Kind, url: string, { connections, seconds }: ConnectionsFlags, interrupt: AbortSignal) {
  const client = createClient({ endpoints: [url], learnVoters: false });
  const open: Socket[] = [];
  /** Writes for so long. Returns the highest memory of the node, which it reads every second. */
  const serve = async (ms: number) => {
    const latencies = new Latencies();
    let bytes = 0;
    for (let second = 0; second < ms / 1000; second++) {
      for (const endMs = performance.now() + 1000; performance.now() < endMs; await pause(writeEveryMs)) {
        const beganMs = performance.now();
        await client.kv.put(key, value, { signal: interrupt });
        latencies.record(performance.now() - beganMs);
      }
      bytes = Math.max(bytes, (await useOf(url)).bytes);
    }
    return { bytes, latencies };
  };
  try {
    announce(`${kind}: writing without connections`);
    const before = await serve(warmUpMs);
    await openAll(kinds[kind], new URL(url), connections, open, interrupt);
    announce(`${kind}: writing beside ${connections} connections`);
    const held = await serve(1000 * seconds);
    const lost = open.filter(({ destroyed }) => destroyed).length;
    if (lost > 0) throw new CliError(exitCodes.unhealthy, `the node has closed ${lost} of ${connections} connections`);
    return {
      connections,
      kilobytesEach: Math.round((held.bytes - before.bytes) / connections / 100) / 10,
      beforeMB: Math.round(before.bytes / 1e6),
      heldMB: Math.round(held.bytes / 1e6),
      writes: held.latencies.count,
      p99Ms: held.latencies.figures.p99Ms,
    };
  } finally {
    client.close();
    for (const socket of open) socket.destroy();
  }
}

async function openAll(begin: Begin, node: URL, count: number, open: Socket[], interrupt: AbortSignal): Promise<void> {
  let begun = 0;
  let failure: string | undefined;
  const next = async (): Promise<boolean> => {
    if (begun === count || failure !== undefined) return false;
    announce(`opening connection ${++begun} of ${count}`);
    try {
      const socket = connect({ host: node.hostname, port: Number(node.port), localAddress: addresses[begun % addresses.length] ?? '' });
      await begin(
        socket.on('error', () => {}),
        node.host,
      );
      open.push(socket);
    } catch (error) {
      failure ??= messageOf(error);
    }
    return true;
  };
  await lanes(opensInFlight, next, interrupt);
  if (failure !== undefined)
    throw new CliError(exitCodes.error, `only ${open.length} of ${count} connections were opened: ${failure}`, 'raise `ulimit -n`');
}
