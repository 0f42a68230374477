import { fork } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempDisposable } from 'node:fs/promises';
import { connect, type Socket } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { HttpCalls } from '../../daemon/bench/http-calls.ts';
import { type Figures, measure, warmUp } from '../../daemon/bench/kv.ts';
import { type LoadName, loads, type Target } from '../../daemon/bench/loads.ts';
import { exitOf } from '../../daemon/bench/loops.ts';
import { callFrame, frameSender, kinds, readFrames } from './floor-frames.ts';

export interface FloorFlags {
  readonly load: readonly LoadName[];
  readonly outstanding?: readonly number[];
  readonly seconds: number;
  readonly valueBytes: number;
  readonly packages: boolean;
}

export interface FloorFigures extends Figures {
  readonly bench: 'floor';
  readonly load: LoadName;
  readonly outstanding: number;
}

interface Ports {
  readonly port: number;
  readonly httpPort: number;
}

/**
 * The loads of `quorate bench kv` on three bare Node processes, which replicate and sync without Raft, sessions,
 * limits and checks. This shows the most that a change of Quorate could still gain.
 */
export async function benchFloor(flags: FloorFlags, interrupt: AbortSignal, report: (figures: FloorFigures) => void): Promise<void> {
  await withBareNodes(interrupt, flags.packages, async (ports) => {
    const target = bareTarget(ports);
    try {
      for (const load of flags.load) {
        await warmUp(target, load, { ...flags, interrupt });
        for (const outstanding of flags.outstanding ?? loads[load].outstanding)
          report({ bench: 'floor', load, outstanding, ...(await measure(target, load, outstanding, { ...flags, interrupt })) });
      }
    } finally {
      target.close();
    }
  });
}

/** Calls `use` with the ports of the first of three bare processes. */
export async function withBareNodes(interrupt: AbortSignal, hasPackages: boolean, use: (ports: Ports) => Promise<void>): Promise<void> {
  await using temporary = await mkdtempDisposable(join(tmpdir(), 'quorate-floor-'));
  const directory = temporary.path;
  const script = fileURLToPath(new URL('floor-node.js', import.meta.url));
  const nodes: ReturnType<typeof fork>[] = [];
  const start = async (...followers: readonly Ports[]): Promise<Ports> => {
    const node = fork(script, [
      hasPackages ? 'packages' : 'node',
      join(directory, String(nodes.length)),
      ...followers.map(({ port }) => String(port)),
    ]);
    nodes.push(node);
    const [ports]: Ports[] = await once(node, 'message', { signal: interrupt });
    if (ports === undefined) throw new Error('a process of the floor did not start');
    return ports;
  };
  try {
    await use(await start(await start(), await start()));
  } finally {
    for (const node of nodes) node.kill();
    await Promise.all(nodes.map(exitOf));
  }
}

function bareTarget({ port, httpPort }: Ports): Target {
  const http = new HttpCalls(`http://127.0.0.1:${httpPort}`);
  const sockets: Socket[] = [];
  const open = (onAnswer: (kind: number) => void): ((content: Buffer) => void) => {
    const socket = connect({ port, host: '127.0.0.1', noDelay: true });
    sockets.push(socket);
    readFrames(socket, ([kind = 0]) => onAnswer(kind));
    return frameSender(socket);
  };
  /** Answers of one kind come in the order of the requests. */
  const waiting = new Map<number, ((isOk: boolean) => void)[]>(Object.values(kinds).map((kind) => [kind, []]));
  const send = open((kind) => waiting.get(kind)?.shift()?.(true));
  const request = (kind: number, key: string, done: (isOk: boolean) => void, value = ''): void => {
    waiting.get(kind)?.push(done);
    send(callFrame(kind, key, value));
  };
  return {
    put: (key, value, done) => request(kinds.write, key, done, value),
    get: (key, done) => request(kinds.read, key, done),
    putOverHttp: (key, value, done) => http.call('PUT', `/v1/kv/${key}`, { value }, done),
    register: () => Promise.resolve(),
    heartbeat: (i, done) => request(kinds.heartbeat, String(i), done),
    watch: (key, onChange) => open(onChange)(callFrame(kinds.watch, key)),
    unwatch: () => {
      for (const socket of sockets.splice(1)) socket.destroy();
    },
    close: () => {
      for (const socket of sockets) socket.destroy();
      http.close();
    },
  };
}
