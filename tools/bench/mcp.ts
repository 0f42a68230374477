import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempDisposable } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import * as z from 'zod';
import type { Context } from '../../daemon/cli/context.ts';
import { pause } from '../../daemon/cli/http.ts';
import { exitOf } from '../../daemon/bench/loops.ts';
import { median } from '../../daemon/cli/median.ts';
import { clusterOf } from '../../daemon/commands/mcp/mcp.ts';
import { freeRange } from '../../daemon/node/addresses.ts';
import { initCluster } from '../../daemon/node/genesis.ts';
import { Bridge } from '../../src/mcp/bridge.ts';
import { modernRevision } from '../../src/mcp/mcp.ts';
import { toolsNamed } from '../../src/mcp/tools.ts';
import { useOf } from './footprint.ts';

export interface McpBenchFlags {
  readonly sessions: number;
  readonly seconds: number;
}

const nodes = 3;
const pollMs = 5000;
const meta = {
  'io.modelcontextprotocol/protocolVersion': modernRevision,
  'io.modelcontextprotocol/clientCapabilities': { extensions: { 'io.modelcontextprotocol/tasks': {} } },
};
const lineOf = (method: string, params: object): string =>
  `${JSON.stringify({ jsonrpc: '2.0', id: 1, method, params: { ...params, _meta: meta } })}\n`;
const answerSchema = z.object({ result: z.object({ taskId: z.string().optional(), isError: z.undefined().optional() }) });

/** Time from the start of a bridge to its first answer: the median of nine. */
async function firstAnswerMs({ executable }: Context): Promise<number> {
  const times = [];
  while (times.length < 9) {
    const startMs = performance.now();
    const child = spawn(process.execPath, [executable, 'mcp']);
    child.stdin.end(lineOf('tools/list', {}));
    await once(child.stdout, 'data');
    times.push(performance.now() - startMs);
    await exitOf(child);
  }
  return Math.round(median(times));
}

/** The bridge's code with connections of its own, but in this process: a hundred processes would take gigabytes. */
export function sessionAt(endpoints: readonly string[]) {
  let onAnswer = (_text: string): void => {};
  const bridge = new Bridge({
    cluster: clusterOf({ endpoints, token: undefined, timeoutMs: 10_000 }),
    tools: toolsNamed(),
    version: '',
    names: { nameFor: () => Promise.resolve(''), onName: () => {} },
    write: (text) => setImmediate(() => onAnswer(text)),
    warn: () => {},
  });
  const ask = async (method: string, params: object) => {
    const text = await new Promise<string>((resolve) => {
      onAnswer = resolve;
      bridge.onText(lineOf(method, params));
    });
    return answerSchema.parse(JSON.parse(text)).result;
  };
  return { bridge, ask };
}

/** Measures the share of a core of each of three nodes: alone, with idle sessions, and while all wait for work. */
export async function benchMcp({ sessions: count, seconds }: McpBenchFlags, context: Context) {
  const { executable, interrupt } = context;
  const startMs = await firstAnswerMs(context);
  await using temporary = await mkdtempDisposable(join(tmpdir(), 'quorate-bench-'));
  const directory = temporary.path;
  const port = await freeRange(2 * nodes);
  const { members } = await initCluster({ nodes, directory, httpPort: port, peerPort: port + nodes, isToy: true });
  const endpoints = members.map(({ http }) => http);
  const daemons = members.map(({ name }) =>
    spawn(process.execPath, [executable, 'start', '--data-dir', join(directory, name)], { stdio: 'ignore' }),
  );
  const percents = async (): Promise<readonly number[]> => {
    // Code is still being compiled at first.
    await pause(15_000, interrupt);
    const before = await Promise.all(endpoints.map(useOf));
    await pause(1000 * seconds, interrupt);
    return (await Promise.all(endpoints.map(useOf))).map(({ cpuMs }, at) => Math.round((cpuMs - (before[at]?.cpuMs ?? 0)) / seconds) / 10);
  };
  // All use the first node, as they do with one list of endpoints.
  const sessions = Array.from({ length: count }, () => sessionAt(endpoints));
  const done = new AbortController();
  try {
    const alone = await percents();
    for (const [at, { ask }] of sessions.entries()) {
      await ask('tools/call', { name: 'join', arguments: { name: `idle-${at}`, capabilities: [] } });
      await pause(10_000 / count, interrupt);
    }
    const idle = await percents();
    const polls = sessions.map(async ({ ask }, at) => {
      await pause((at * pollMs) / count, interrupt);
      const { taskId } = await ask('tools/call', { name: 'take_work' });
      for (await pause(pollMs, done.signal); !done.signal.aborted; await pause(pollMs, done.signal)) await ask('tasks/get', { taskId });
    });
    const [waiting] = await Promise.all([percents().finally(() => done.abort()), ...polls]);
    return { startMs, sessions: count, alone, idle, waiting };
  } finally {
    await Promise.all(sessions.map(({ bridge }) => bridge.end(0)));
    for (const daemon of daemons) daemon.kill('SIGKILL');
    await Promise.all(daemons.map(exitOf));
  }
}
