import { expect } from 'chai';
import type { NodeService } from '../../src/node/service.ts';
import { until } from '../support/polling.ts';
import { localNode } from '../support/api/local-node.ts';

describe('api: downloads of snapshots', () => {
  it('are limited, because each that is not read holds memory', async () => {
    const file = async function* (): AsyncGenerator<Uint8Array> {
      for (;;) yield new Uint8Array(2 ** 20);
    };
    const snapshot = async () => ({ index: 1, term: 1, file: file() });
    const local = await localNode(
      {},
      (service) =>
        new Proxy(service, {
          get(_, name: keyof NodeService) {
            const value: unknown = name === 'snapshot' ? snapshot : service[name];
            return typeof value === 'function' ? value.bind(service) : value;
          },
        }),
    );
    const abort = new AbortController();
    const download = (): Promise<Response> => fetch(`${local.base}/v1/snapshot`, { signal: abort.signal });

    const first = await Promise.all(Array.from({ length: 32 }, download));
    const { status: refused } = await download();
    // Until here, `first` keeps the downloads open.
    const statuses = new Set(first.map(({ status }) => status));
    abort.abort();
    const again = await until('a download to be possible again', async () => {
      const { status: found, body } = await fetch(`${local.base}/v1/snapshot`);
      await body?.cancel();
      return found === 200 ? found : undefined;
    });

    await local.stop();
    expect([...statuses]).to.deep.equal([200]);
    expect([refused, again]).to.deep.equal([429, 200]);
  });
});
