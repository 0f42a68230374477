import { ClientStream } from '../../../src/client/stream.ts';
import { realSurroundings } from '../../../src/client/surroundings.ts';
import { createClient } from '../../../src/index.ts';
import { HttpCalls } from './http-calls.ts';
import type { Target } from './loads.ts';

/** The client's default, whose timer each call pays for. */
const limits = { timeoutMs: 10_000 };

/** A cluster of Quorate. */
export async function quorateTarget(endpoints: readonly string[]): Promise<Target> {
  const stream = new ClientStream(endpoints, realSurroundings);
  const client = createClient({ endpoints });
  const clients = [client];
  const { leader, appliedIndex } = await client.status();
  const http = new HttpCalls(leader?.http ?? endpoints[0] ?? '');
  const generations: number[] = [];
  const request = async (kind: string, args: readonly unknown[], done: (isOk: boolean) => void): Promise<void> => {
    const answer = stream.request(kind, args, limits);
    const isOk = await answer.then(
      () => true,
      () => false,
    );
    done(isOk);
  };
  return {
    put: (key, value, done) => stream.write({ op: 'PutKey', key, value, ifVersion: undefined }, undefined, limits, ({ ok }) => done(ok)),
    get: (key, done) => void request('get', [key, 'linearizable'], done),
    putOverHttp: (key, value, done) => http.call('PUT', `/v1/kv/${key}`, { value }, done),
    register: async (i) => {
      ({ generation: generations[i] } = await client.agents.register({ id: `bench-${i}`, capabilities: [], ttlMs: 300_000 }));
    },
    heartbeat: (i, done) => void request('beat', [`bench-${i}`, generations[i], {}], done),
    watch: (key, onChange) => {
      const watcher = createClient({ endpoints });
      clients.push(watcher);
      void (async () => {
        for await (const event of watcher.events({ from: appliedIndex, kinds: ['key'] }))
          if (event.kind === 'key' && event.key === key) onChange();
      })();
    },
    close: () => {
      stream.close();
      for (const each of clients) each.close();
      http.close();
    },
  };
}
