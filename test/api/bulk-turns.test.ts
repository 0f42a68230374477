import { expect } from 'chai';
import { anyone } from '../../src/api/callers.ts';
import { OwnRoutes } from '../../src/api/mcp/own-routes.ts';
import { agentRoutes } from '../../src/api/routes/agents.ts';
import { messageRoutes } from '../../src/api/routes/messages.ts';
import { taskRoutes } from '../../src/api/routes/tasks.ts';
import { ClusterState } from '../../src/state/state.ts';

describe('api: a request that makes thousands of commands', () => {
  const cases = [
    { routesOf: agentRoutes, method: 'POST', path: '/v1/swarms/:name/drain', params: { name: 's' }, query: {} },
    { routesOf: taskRoutes, method: 'DELETE', path: '/v1/tasks', params: {}, query: { state: 'dead' } },
  ];
  for (const { routesOf, method, path, params, query } of cases)
    it(`${method} ${path} waits for a turn after its read point, which many may get together`, async () => {
      const calls: string[] = [];
      const node = {
        readPoint: async () => ({ index: calls.push('point') }),
        state() {
          calls.push('state');
          return new ClusterState();
        },
      };
      const found = routesOf(node as never).find((each) => each.method === method && each.path === path);

      await found?.handle({ params, query, body: undefined }, { check: () => {}, turn: async () => calls.push('turn') } as never);

      expect(calls).to.deep.equal(['point', 'turn', 'state']);
    });
});

describe('api: writes that the log may answer together', () => {
  let calls: string[] = [];
  const submit = async () => ({ ok: true, index: calls.push('submit'), value: { kind: 'none' } });
  const turn = async () => calls.push('turn');
  const node = {
    submit,
    state() {
      calls.push('state');
      return new ClusterState();
    },
  } as never;

  beforeEach(() => {
    calls = [];
  });

  it('wait for a turn before they look for the recipients of a swarm', async () => {
    const found = messageRoutes(node).find(({ path }) => path === '/v1/swarms/:name/messages');

    await found?.handle({ params: { name: 's' }, query: {}, body: { text: 'hello' } }, { submit, turn } as never);

    expect(calls).to.deep.equal(['submit', 'turn', 'state']);
  });

  it('wait for a turn before their MCP call goes on', async () => {
    const routes = new OwnRoutes(node, messageRoutes(node), { admit: async () => anyone } as never);
    const cluster = routes.clusterFor({ header: () => undefined, turn } as never);

    await cluster.request('POST', '/v1/agents/a/messages/read', { body: { upTo: 1 }, signal: new AbortController().signal });

    expect(calls).to.deep.equal(['submit', 'turn']);
  });
});
