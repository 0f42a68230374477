import { expect } from 'chai';
import { agentRoutes } from '../../src/api/routes/agents.ts';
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
