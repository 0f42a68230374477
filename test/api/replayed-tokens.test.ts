import { mock } from 'node:test';
import { expect } from 'chai';
import * as z from 'zod';
import { Access } from '../../src/api/callers.ts';
import type { Need } from '../../src/api/needs.ts';
import { failureOf } from '../../src/api/stream/requests.ts';
import { failure, QuorateError } from '../../src/core/errors.ts';
import type { NodeService, NodeStatus } from '../../src/node/service.ts';
import { ClusterState } from '../../src/state/state.ts';
import { type LocalNode, localNode } from '../support/api/local-node.ts';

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
    const node = { state: () => state, status: () => ({ ...caughtUp, ...status }), readiness: () => service.readiness(), readPoint };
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

describe('api: the routes of a node that cannot finish the replay of its log', () => {
  let local: LocalNode;
  let token = 'qo_right';
  const send = (method: string, path: string, body: string | null = null) =>
    fetch(`${local.base}${path}`, { method, headers: { authorization: `Bearer ${token}` }, body });
  before(async () => {
    local = await localNode({ asksTokens: true, operatorToken: token });
    token = z.object({ token: z.string() }).parse(await (await send('POST', '/v1/tokens', '{"scopes":["admin"]}')).json()).token;
  });
  after(() => local.stop());

  /** The requests that wait for the replay. The others are served, or refused for their empty bodies. */
  async function waiting(changes: Partial<NodeStatus>): Promise<string[]> {
    const { service } = local.node;
    const status = { ...service.status(), isCatchingUp: true, ...changes };
    mock.method(service, 'status', () => status);
    mock.method(service, 'readPoint', () => Promise.reject(new QuorateError(failure('timeout', 'still replaying'))));
    const found: string[] = [];
    for (const [method, path] of [
      ['GET', '/v1/debug'],
      ['POST', '/v1/chaos'],
      ['DELETE', '/v1/chaos'],
      ['POST', '/v1/upgrade/back'],
      ['POST', '/v1/agents/a/heartbeat'],
      ['POST', '/v1/tasks/t/heartbeat'],
    ] as const)
      if ((await (await send(method, path)).text()).includes('still replaying')) found.push(`${method} ${path}`);
    mock.reset();
    return found;
  }

  it('begin no fault, but give the diagnostics that tell why', async () => {
    expect(await waiting({})).to.deep.equal(['POST /v1/chaos']);
  });

  it('serve an administrator without a working disk, a leader or a majority', async () => {
    expect(await waiting({ disk: { ...local.node.service.status().disk, isHung: true } })).to.deep.equal([]);
    expect(await waiting({ leader: null, lost: 'store' })).to.deep.equal([]);
    mock.method(local.node.service, 'readiness', () => ({ ok: false, checks: [{ name: 'quorum', ok: false, detail: '' }] }));
    expect(await waiting({})).to.deep.equal([]);
  });

  it('begin no fault while the node reports a minority only for held links', async () => {
    expect(await waiting({ partition: { state: 'minority', reachable: [] } })).to.deep.equal(['POST /v1/chaos']);
  });
});
