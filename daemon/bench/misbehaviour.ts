import { randomBytes } from 'node:crypto';
import { connect, type Socket } from 'node:net';
import { createClient } from '../../src/index.ts';
import { pause } from '../cli/http.ts';
import type { Loops } from './loops.ts';

/** Time limit of these clients' requests and connections. */
const patienceMs = 3000;
const json = { 'content-type': 'application/json' };

/** A misbehaviour of a client towards one node. Returns what the cluster did wrong, if anything. */
type Misdeed = (endpoint: string, round: number) => Promise<string | undefined>;

/**
 * Misbehaving clients: bytes that aren't HTTP, endless requests, pages of other origins, agents that claim work and
 * vanish or come back too late. They must not affect the cluster.
 */
const misdeeds: Readonly<Record<string, Misdeed>> = {
  'upgrade without a path': (endpoint) =>
    speak(endpoint, ['GET // HTTP/1.1\r\nHost: 127.0.0.1\r\nConnection: Upgrade\r\nUpgrade: websocket\r\n\r\n'], 'reset'),
  'upgrade refused and reset': (endpoint) =>
    speak(endpoint, ['GET /elsewhere HTTP/1.1\r\nHost: 127.0.0.1\r\nConnection: Upgrade\r\nUpgrade: websocket\r\n\r\n'], 'reset'),
  'random bytes': (endpoint) => speak(endpoint, [randomBytes(2000)], 'wait'),
  'half a request': (endpoint) =>
    speak(endpoint, ['POST /v1/tasks HTTP/1.1\r\nHost: 127.0.0.1\r\nContent-Length: 1000\r\n\r\n{"type"'], 'wait'),
  'a stream of random frames': (endpoint) =>
    speak(
      endpoint,
      [
        `GET /v1/stream HTTP/1.1\r\nHost: 127.0.0.1\r\nConnection: Upgrade\r\nUpgrade: websocket\r\nSec-WebSocket-Version: 13\r\nSec-WebSocket-Key: ${randomBytes(16).toString('base64')}\r\n\r\n`,
        randomBytes(500),
      ],
      'reset',
    ),
  'a page of another origin': async (endpoint) => {
    const headers = { 'content-type': 'text/plain', origin: 'https://elsewhere.example' };
    const status = await ask(endpoint, 'POST', '/v1/tasks', '{"type":"foreign"}', headers);
    return status !== undefined && status < 400 ? 'a page of another origin submitted a task' : undefined;
  },
  'a body that is too large': async (endpoint) => {
    const status = await ask(endpoint, 'PUT', '/v1/kv/large', JSON.stringify({ value: 'x'.repeat(3_000_000) }));
    return status !== undefined && status < 400 ? 'a value of 3 MB was taken' : undefined;
  },
  'text that is no JSON': async (endpoint) => {
    const status = await ask(endpoint, 'POST', '/v1/tasks', '{"type": "broken"');
    return status !== undefined && status < 400 ? 'half a task was taken' : undefined;
  },
  'watchers that leave': async (endpoint) => {
    const waits = Array.from({ length: 50 }, (_, i) => ask(endpoint, 'GET', `/v1/kv/nobody-${i}?index=1&wait=30s`, undefined, {}, 200));
    await Promise.all([...waits, ask(endpoint, 'GET', '/v1/events', undefined, {}, 200)]);
    return undefined;
  },
  'an agent that claims and vanishes': async (endpoint, round) => {
    const agent = `/v1/agents/greedy-${round % 5}`;
    const registered = await read(endpoint, 'PUT', agent, { capabilities: ['chaos'], concurrency: 4, ttlMs: 1000 });
    const generation = registered?.['generation'];
    if (generation !== undefined) await read(endpoint, 'POST', `${agent}/claims`, { generation, max: 4, waitMs: 1000 });
    return undefined;
  },
  'an agent that works longer than its lease': async (endpoint, round) => {
    const id = `late-${round}`;
    const agent = `/v1/agents/late-${round}`;
    const generation = (await read(endpoint, 'PUT', agent, { capabilities: [id] }))?.['generation'];
    await read(endpoint, 'POST', '/v1/tasks', { id, type: 'late', requires: [id], leaseMs: 100, deadlineMs: 10_000 });
    const claim = async (): Promise<unknown> => {
      const items = (await read(endpoint, 'POST', `${agent}/claims`, { generation, waitMs: 1000 }))?.['items'];
      return Array.isArray(items) ? items[0]?.fence : undefined;
    };
    const fences = [await claim(), await claim()];
    const complete = (fence: unknown): Promise<number | undefined> =>
      ask(endpoint, 'POST', `/v1/tasks/${id}/complete`, JSON.stringify({ fence, result: fence }));
    const isTwice = (await Promise.all(fences.map(complete))).every((status) => status === 200);
    return isTwice ? 'a task was completed by two holders' : undefined;
  },
  'an agent that never registered': async (endpoint) => {
    const status = await ask(endpoint, 'POST', '/v1/agents/unregistered/claims', '{"generation":1,"waitMs":1000}');
    return status !== undefined && status < 400 ? 'an unknown agent claimed a task' : undefined;
  },
  'a request that is sent twice': async (endpoint, round) => {
    const headers = { ...json, 'idempotency-key': `twice-${round}` };
    const submit = (): Promise<unknown> =>
      read(endpoint, 'POST', '/v1/tasks', { type: 'twice', requires: ['miracles'], deadlineMs: 2000 }, headers).then(
        (task) => task?.['id'],
        () => undefined,
      );
    const [first, second] = await Promise.all([submit(), submit()]);
    return first !== undefined && second !== undefined && first !== second ? 'a repeated request made two tasks' : undefined;
  },
  'thousands of requests on one stream that is closed': async (endpoint) => {
    const client = createClient({ endpoints: [endpoint], learnVoters: false, timeoutMs: patienceMs });
    const reads = Promise.allSettled(Array.from({ length: 5000 }, (_, i) => client.kv.get(`nobody-${i}`)));
    await pause(50);
    client.close();
    await reads;
    return undefined;
  },
  'a hundred tasks at once that no agent can do': async (endpoint) => {
    const tasks = Array.from({ length: 100 }, () => ({ type: 'hopeless', requires: ['miracles'], deadlineMs: 2000 }));
    await ask(endpoint, 'POST', '/v1/tasks', JSON.stringify(tasks));
    return undefined;
  },
};

/**
 * Runs one such client against all nodes in turn until the loops stop. Calls `violate` if something succeeds that must
 * not.
 */
export function misbehave(loops: Loops, endpoints: readonly string[], everyMs: number, violate: (text: string) => void): void {
  const all = Object.values(misdeeds);
  let round = 0;
  loops.add(
    loops.repeat(everyMs, async () => {
      const misdeed = all[round % all.length];
      const endpoint = endpoints[Math.floor(round / all.length) % endpoints.length];
      round++;
      const wrong = endpoint && (await misdeed?.(endpoint, round).catch(() => undefined));
      if (wrong !== undefined && wrong !== '') violate(wrong);
    }),
  );
}

/** Sends bytes over a new connection, and then waits for an answer or resets the connection. */
function speak(endpoint: string, parts: readonly (string | Uint8Array)[], ending: 'reset' | 'wait'): Promise<undefined> {
  const { hostname, port } = new URL(endpoint);
  return new Promise((resolve) => {
    const socket: Socket = connect(Number(port), hostname);
    const end = (): void => void socket.destroy();
    socket.setTimeout(patienceMs, end);
    socket.on('error', () => {});
    socket.on('close', () => resolve(undefined));
    socket.resume();
    socket.on('connect', () => {
      for (const part of parts) socket.write(part);
      if (ending === 'reset') void pause(20).then(() => socket.resetAndDestroy());
    });
  });
}

async function ask(
  endpoint: string,
  method: string,
  path: string,
  body?: string,
  headers: Readonly<Record<string, string>> = json,
  withinMs = patienceMs,
): Promise<number | undefined> {
  try {
    const init = { method, headers, signal: AbortSignal.timeout(withinMs), ...(body === undefined ? {} : { body }) };
    const response = await fetch(`${endpoint}${path}`, init);
    await response.body?.cancel();
    return response.status;
  } catch {
    return undefined;
  }
}

async function read(
  endpoint: string,
  method: string,
  path: string,
  body: unknown,
  headers: Readonly<Record<string, string>> = json,
): Promise<Record<string, unknown> | undefined> {
  const response = await fetch(`${endpoint}${path}`, {
    method,
    headers,
    body: JSON.stringify(body),
    signal: AbortSignal.timeout(patienceMs),
  });
  const answer: unknown = await response.json();
  return typeof answer === 'object' && answer !== null ? Object.fromEntries(Object.entries(answer)) : undefined;
}
