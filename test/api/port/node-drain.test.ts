import { expect } from 'chai';
import { post } from '../../support/polling.ts';
import { localNode } from '../../support/api/local-node.ts';

describe('api: the drain of a node', () => {
  it('is for its operator, and says if an agent still holds a task when the time is up', async () => {
    const { node, base, stop } = await localNode({ operatorToken: 'qo_right' });
    const drain = async (token: string, body: object): Promise<unknown> => {
      const init = { method: 'POST', headers: { authorization: `Bearer ${token}` }, body: JSON.stringify(body) };
      return (await fetch(`${base}/v1/members/node-1/drain`, init)).json();
    };
    try {
      const registered = await fetch(`${base}/v1/agents/a`, { method: 'PUT', body: '{"capabilities":[]}' });
      const { generation } = (await registered.json()) as { generation: number };
      await post(`${base}/v1/tasks`, { id: 't', type: 't' });
      const before = node.service.hasWorkingAgents();
      const { items } = (await post(`${base}/v1/agents/a/claims`, { generation, waitMs: 5000 })) as { items: { fence: number }[] };

      expect(await drain('qo_wrong', { force: true })).to.include({ code: 'operator_refused' });
      expect(await drain('qo_right', {})).to.include({ code: 'would_lose_quorum' });
      expect(node.service.readiness().ok).to.equal(true);
      expect([before, node.service.hasWorkingAgents()]).to.deep.equal([false, true]);
      expect(await drain('qo_right', { force: true, withinMs: 0 })).to.deep.equal({ name: 'node-1', clientsGone: false });
      expect(await (await fetch(`${base}/v1/status`)).json()).to.include({ isDraining: true });
      expect(await post(`${base}/v1/agents/a/claims`, { generation })).to.include({ code: 'unavailable' });
      expect(await post(`${base}/v1/tasks/t/complete`, { fence: items[0]?.fence })).to.include({ state: 'succeeded' });
    } finally {
      await stop();
    }
  });
});
