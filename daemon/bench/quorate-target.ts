import { Nodes } from '../../src/client/link/nodes.ts';
import { ClientStream } from '../../src/client/link/stream.ts';
import { realSurroundings } from '../../src/client/surroundings.ts';
import { createClient, type QuorateClient } from '../../src/index.ts';
import { HttpCalls } from './http-calls.ts';
import type { Target } from './loads.ts';
import { pollPrefix } from './prefix-poller.ts';

/** The client's default, whose timer each call pays for. */
const limits = { timeoutMs: 10_000 };

/** A cluster of Quorate. */
export async function quorateTarget(endpoints: readonly string[]): Promise<Target> {
  const stream = new ClientStream(new Nodes(endpoints, realSurroundings), realSurroundings);
  const client = createClient({ endpoints });
  const watchers: Pick<QuorateClient, 'close'>[] = [];
  const unwatch = (): void => {
    for (const watcher of watchers.splice(0)) watcher.close();
  };
  const status = await client.status();
  /** Index of the newest write. A watcher begins after it. */
  let from = status.appliedIndex;
  const url = status.leader?.http ?? endpoints[0] ?? '';
  const http = new HttpCalls(url);
  const generations: number[] = [];
  const lockers: QuorateClient[] = [];
  const request = async (kind: string, args: readonly unknown[], done: (isOk: boolean) => void): Promise<void> => {
    let isOk = true;
    try {
      await stream.request(kind, args, limits);
    } catch {
      isOk = false;
    }
    done(isOk);
  };
  return {
    put: (key, value, done) =>
      stream.write({ op: 'PutKey', key, value, ifVersion: undefined }, undefined, limits, (result) => {
        if (result.ok) from = result.index;
        done(result.ok);
      }),
    get: (key, done) => void request('get', [key, 'linearizable'], done),
    putOverHttp: (key, value, done) => http.call('PUT', `/v1/kv/${key}`, { value }, done),
    register: async (i) => {
      ({ generation: generations[i] } = await client.agents.register({ id: `bench-${i}`, capabilities: [], ttlMs: 300_000 }));
    },
    heartbeat: (i, done) => void request('beat', [`bench-${i}`, generations[i], {}], done),
    watch: (key, onChange) => {
      const watcher = createClient({ endpoints });
      watchers.push(watcher);
      void (async () => {
        for await (const event of watcher.events({ from, kinds: ['key'] })) if (event.kind === 'key' && event.key === key) onChange();
      })();
    },
    putAll: (keys, done) => http.call('POST', '/v1/txn', { changes: keys }, done),
    watchPrefix: (prefix, last, onLast) => void watchers.push({ close: pollPrefix(url, prefix, last, onLast) }),
    unwatch,
    locker: (i) => {
      const locker = (lockers[i] ??= createClient({ endpoints }));
      const handOver = (): Promise<boolean> => locker.lock('bench', {}, () => true).catch(() => false);
      return Promise.resolve((end) => void handOver().then(end));
    },
    close: () => {
      unwatch();
      for (const locker of lockers) locker.close();
      stream.close();
      client.close();
      http.close();
    },
  };
}
