import { expect } from 'chai';
import { agentId, nodeId } from '../../../src/core/ids.ts';
import { agentPage } from '../../../src/node/work/agent-views.ts';
import { Liveness } from '../../../src/replica/work/liveness.ts';
import { ClusterState } from '../../../src/state/state.ts';

const self = nodeId('n1');

function clusterOf(agents: number) {
  const state = new ClusterState();
  const profile = { capabilities: [], swarms: [], concurrency: 1, weight: 1, labels: {}, ttlMs: 10_000, role: undefined, group: undefined };
  for (let i = 1; i <= agents; i++) {
    const command = { op: 'RegisterAgent', agent: agentId(`agent-${String(i).padStart(5, '0')}`), ...profile, node: self } as const;
    state.apply(i, 1, { session: 0, seq: 0, acked: 0, idempotencyKey: undefined, command }, []);
  }
  return {
    replica: { state, liveness: new Liveness(self, 0), requests: { logTs: 1 } },
    peers: { nameOf: String },
    values: { of: () => undefined },
  };
}

describe('node: pages of agents', () => {
  it('end after so many agents were looked at, and the next one goes on from there', () => {
    const parts = clusterOf(12_000);
    const query = { all: [], any: [], none: [], swarm: undefined, status: 'down' } as const;

    const first = agentPage(parts, { query, limit: 10, cursor: undefined }, 0);
    const second = agentPage(parts, { query, limit: 10, cursor: first.cursor }, 0);

    expect(first).to.deep.equal({ items: [], cursor: 'agent-10000' });
    expect(second).to.deep.equal({ items: [], cursor: undefined });
  });

  it('have a cursor only if another agent follows', () => {
    const parts = clusterOf(3);
    const query = { all: [], any: [], none: [], swarm: undefined, status: undefined };
    const page = (limit: number, cursor?: string) => agentPage(parts, { query, limit, cursor }, 0);

    expect(page(2).cursor).to.equal('agent-00002');
    expect(page(2, 'agent-00002').items.map(({ agent }) => agent.id)).to.deep.equal(['agent-00003']);
    expect(page(3).cursor).to.equal(undefined);
  });
});
