import { expect } from 'chai';
import * as z from 'zod';
import { Access } from '../../src/api/callers.ts';
import type { Need } from '../../src/api/needs.ts';
import { failureOf } from '../../src/api/stream-requests.ts';
import type { NodeService, NodeStatus } from '../../src/node/service.ts';
import { ClusterState } from '../../src/state/state.ts';
import { type LocalNode, localNode } from './local-node.ts';

describe('api: a token whose revocation the node has yet to apply', () => {
  let local: LocalNode;
  let token = '';
  before(async () => {
    local = await localNode({ asksTokens: true, operatorToken: 'qo_right' });
    const headers = { 'content-type': 'application/json', authorization: 'Bearer qo_right' };
    const response = await fetch(`${local.base}/v1/tokens`, { method: 'POST', headers, body: '{"scopes":["admin"]}' });
    token = z.object({ token: z.string() }).parse(await response.json()).token;
  });
  after(() => local.stop());

  /** The answer of a node that has the token until it asks the leader. */
  function answerTo(need: Need, status: Partial<NodeStatus>): Promise<string> {
    const { service } = local.node;
    let state = service.state();
    const readPoint: NodeService['readPoint'] = (consistency) => {
      state = new ClusterState();
      return service.readPoint(consistency);
    };
    const { isCatchingUp: _, ...caughtUp } = service.status();
    const node = { state: () => state, status: () => ({ ...caughtUp, ...status }), readPoint };
    return new Access(node, { asksTokens: true, operatorToken: undefined }).admit(need, token).then(
      () => 'ok',
      (error: unknown) => failureOf(error).code,
    );
  }

  it('sends no broadcast and opens no vote while the node replays the log', async () => {
    expect(await answerTo('work', { isCatchingUp: true })).to.equal('unauthorized');
    expect(await answerTo('submit', { isCatchingUp: true })).to.equal('unauthorized');
    expect(await answerTo('submit', { isCatchingUp: true, leader: null, appliedIndex: 0 })).to.equal('unauthorized');
    expect(await answerTo('submit', { isCatchingUp: true, leader: null, lost: 'store' })).to.equal('unauthorized');
  });

  it('needs no majority for reads, nor at a node that has caught up or is cut off with its own state', async () => {
    expect(await answerTo('read', { isCatchingUp: true })).to.equal('ok');
    expect(await answerTo('submit', {})).to.equal('ok');
    expect(await answerTo('submit', { isCatchingUp: true, leader: null })).to.equal('ok');
  });
});
