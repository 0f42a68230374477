import { expect } from 'chai';
import { failure, QuorateError } from '../../src/core/errors.ts';
import { Asker } from '../../src/mcp/cluster.ts';
import { renew } from '../../src/mcp/standing.ts';
import { joinTool } from '../../src/mcp/tools/agents.ts';

const agent = { generation: 1, state: 'up', capabilities: [], swarms: [], index: 1, items: [] };

/** Asks a node whose client has no room left. */
function askerOf(answers: Readonly<Record<string, unknown>>, asked: unknown[] = []): Asker {
  const cluster = {
    async request(method: string, path: string, { body }: { readonly body?: unknown }): Promise<unknown> {
      if (method !== 'GET') asked.push([path, body]);
      return answers[path];
    },
    follow: async () => {},
    keep(_kind: object, value: unknown): void {
      if (JSON.stringify(value).length > 8192) throw new QuorateError(failure('overloaded', 'no room'));
    },
  };
  return new Asker(cluster, new AbortController().signal);
}

describe('api: an MCP call whose client has no room', () => {
  it('joins a large swarm', async () => {
    const colleague = { status: 'available', capabilities: [], load: 0, labels: {}, lastSeenMs: 0 };
    const ask = askerOf({
      '/v1/agents': { items: Array.from({ length: 1000 }, (_, at) => ({ id: `a${at}`, ...colleague })) },
      '/v1/agents/a0': agent,
      '/v1/agents/a0/tasks': agent,
      '/v1/kv/rules%2Fdefault': { key: 'rules/default', value: 'be kind', version: 1 },
    });
    const identity = { find: async () => undefined, onJoined: async () => 'handle' };

    const joined = await joinTool.run({ name: 'a0', capabilities: [] }, { ask, identity, renew: async () => agent } as never);

    expect(joined).to.nested.include({ 'data.me': 'handle', 'data.colleagues': 999 });
  });

  it('renews its lease although it is refused', async () => {
    const asked: unknown[] = [];
    const items = [{ taskId: 't', type: 'job', payload: 'x'.repeat(10_000), attempt: 1, fence: 7 }];
    const ask = askerOf({ '/v1/agents/a/tasks': { ...agent, items } }, asked);

    expect(await renew(ask, { name: 'a', generation: 1 }).catch((error: unknown) => error)).to.include({ code: 'overloaded' });
    expect(asked).to.deep.equal([['/v1/tasks/t/heartbeat', { fence: 7 }]]);
    await renew(ask, { name: 'a', generation: 0 }).catch(() => {});
    expect(asked).to.have.length(1);
  });
});
