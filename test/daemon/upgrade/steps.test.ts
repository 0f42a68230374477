import { expect } from 'chai';
import { permitKey, roundKey } from '../../../src/core/permit.ts';
import { floorVersion, newestVersion } from '../../../src/state/versions.ts';
import { soundStatus } from '../../support/api/sound-status.ts';
import { run } from '../../support/processes/run.ts';
import { type FakeNode, fakeNode } from '../commands/fake-node.ts';

type Answers = Record<string, [number, unknown]>;

const keyAnswer = (key: string, value: object): [number, unknown] => [200, { key, value: JSON.stringify(value), version: 1 }];

describe('upgrade: a learner that is not ready', () => {
  let node: FakeNode;
  afterEach(() => node.stop());

  /** The leader `a` at the floor, and a former voter `b` that doesn't answer. */
  async function cluster(knows: readonly [number, number], more: Readonly<Answers> = {}): Promise<Answers> {
    const answers: Answers = { ...more };
    node = await fakeNode(answers);
    const http = node.at[1];
    const members = [
      { nodeId: 'a', name: 'a', http, peer: '', voter: true, knows: knows[0], holds: false, hasVoted: true },
      { nodeId: 'b', name: 'b', http: 'http://127.0.0.1:1', peer: '', voter: false, knows: knows[1], holds: false, hasVoted: true },
    ];
    const own = {
      ...soundStatus,
      nodeId: 'a',
      name: 'a',
      clusterId: 'c',
      version: '',
      role: 'leader',
      term: 1,
      commitIndex: 9,
      appliedIndex: 9,
    };
    const partition = { state: 'healthy', reachable: [] };
    const audit = { index: 9, differing: [], silent: ['b'] };
    answers['GET /v1/status'] = [200, { ...own, leader: { nodeId: 'a', http }, members, partition, audit }];
    answers['GET /v1/upgrade'] = answers['POST /v1/upgrade'] = [200, { version: floorVersion, members }];
    answers['POST /v1/upgrade/audit'] = [200, { index: 9 }];
    answers['GET /readyz'] = answers['DELETE /v1/members/b'] = [200, {}];
    return answers;
  }

  it('fails the check as the canary, also when its permit has expired', async () => {
    const atMs = Date.now() - 11 * 60_000;
    const before = { seconds: 0, requests: 0, failed: 0, writes: 0, p99Ms: 0 };
    await cluster([floorVersion, 0], {
      [`GET /v1/kv/${permitKey}`]: keyAnswer(permitKey, { node: 'b', untilMs: atMs + 600_000, knows: floorVersion }),
      [`GET /v1/kv/${roundKey}`]: keyAnswer(roundKey, { version: floorVersion, node: 'b', atMs, isBack: false, upgraded: ['b'], before }),
    });

    const { code, err } = await run('upgrade', 'check', '--since', '15m', ...node.at);

    expect(code, err).to.equal(8);
    expect(err).to.contain('b is not ready');
  });

  it('leaves the only voter no restart without a pause, and next says what to do', async () => {
    await cluster([floorVersion, 0]);

    const { code, err } = await run('upgrade', 'next', '--wait', '1ms', ...node.at);

    expect(code, err).to.equal(8);
    expect(err).to.contain('restart each node yourself');
  });

  it('is not removed by finish before its state was compared', async () => {
    await cluster([newestVersion, floorVersion]);
    // Each request moves the clock. A short --timeout would also limit the requests, which a busy machine delays.
    const now = performance.now.bind(performance);
    performance.now = () => now() + 2000 * node.requests.length;

    const { err } = await run('upgrade', 'finish', ...node.at).finally(() => Reflect.deleteProperty(performance, 'now'));

    expect(node.requests).not.to.contain('DELETE /v1/members/b');
    expect(err).to.contain('b has not hashed its state');
  });

  it('is not removed by a finish that leaves out an unknown name', async () => {
    await cluster([newestVersion, floorVersion]);

    const { err } = await run('upgrade', 'finish', '--without', 'c', ...node.at);

    expect(node.requests).not.to.contain('DELETE /v1/members/b');
    expect(err).to.contain('there is no member c');
  });

  it('is not removed if it has become a voter during the audit', async () => {
    const answers = await cluster([newestVersion, floorVersion]);
    const earlier = answers['GET /v1/status'];
    const later: unknown = JSON.parse(JSON.stringify(earlier).replace('"voter":false', '"voter":true').replace('["b"]', '[]'));
    Object.defineProperty(answers, 'GET /v1/status', { get: () => (node.requests.includes('POST /v1/upgrade/audit') ? later : earlier) });

    const { err } = await run('upgrade', 'finish', ...node.at);

    expect(node.requests).not.to.contain('DELETE /v1/members/b');
    expect(err).to.contain('b votes again');
  });
});
