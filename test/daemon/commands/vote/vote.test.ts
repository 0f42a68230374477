import { expect } from 'chai';
import type { Context } from '../../../../daemon/cli/context.ts';
import { type Ended, runWith } from '../../../support/processes/run.ts';
import { type FakeNode, fakeNode } from '../fake-node.ts';

const digest = 'ab'.repeat(32);
const vote = {
  id: 'f'.repeat(64),
  state: 'open',
  kind: 'deploy',
  subject: 'deploy:web',
  n: 4,
  f: 1,
  quorum: 3,
  minSupport: 3,
  options: ['approve', 'reject'],
  payload: 'version 7',
  payloadDigest: digest,
  proposer: 'n1',
  timeoutMs: 600_000,
  notAfterMs: 0,
  ballots: [],
};
const ballot = `POST /v1/votes/${vote.id}/ballots`;

describe('daemon: ballots', () => {
  let node: FakeNode;
  beforeEach(async () => {
    node = await fakeNode({
      'GET /v1/members': [200, { items: [] }],
      [`GET /v1/votes/${vote.id}`]: [200, vote],
      [ballot]: [200, vote],
    });
  });
  afterEach(() => node.stop());
  const cast = (parts: Partial<Context>, ...flags: string[]): Promise<Ended> =>
    runWith(parts, 'vote', 'cast', vote.id, 'approve', ...flags, ...node.at);

  it('are cast at a terminal only after a yes to the text shown', async () => {
    const no = await cast({ stdinIsTerminal: true, readLine: () => Promise.resolve('') });
    const castBefore = node.requests.includes(ballot);
    const yes = await cast({ stdinIsTerminal: true, readLine: () => Promise.resolve('y') });

    expect([no.code, castBefore]).to.deep.equal([7, false]);
    expect(no.err).to.contain('version 7').and.to.contain('Cast approve?');
    expect([yes.code, node.requests.includes(ballot)]).to.deep.equal([0, true]);
  });

  it('are cast without a question by scripts, and with --yes', async () => {
    expect((await cast({})).code).to.equal(0);
    expect((await cast({ stdinIsTerminal: true }, '--yes')).code).to.equal(0);
  });

  it('are not cast if the payload is another one', async () => {
    const other = await cast({}, '--payload-digest', 'cd'.repeat(32));
    const castBefore = node.requests.includes(ballot);

    expect([other.code, castBefore]).to.deep.equal([7, false]);
    expect(other.err).to.contain(digest);
    expect((await cast({}, '--payload-digest', digest.toUpperCase())).code).to.equal(0);
  });
});

describe('daemon: lists of votes', () => {
  it('say how they go on', async () => {
    const node = await fakeNode({
      'GET /v1/votes': [200, { items: [vote], cursor: vote.id }],
      'GET /v1/decisions': [
        200,
        { items: [{ proposal: vote.id, kind: 'deploy', subject: 'deploy:web', epoch: 0, index: 9, ts: 0 }], cursor: '9' },
      ],
    });

    const votes = await runWith({}, 'vote', 'list', ...node.at);
    const decisions = await runWith({}, 'vote', 'decisions', ...node.at);
    node.stop();

    expect(votes.err).to.contain(`--cursor ${vote.id}`);
    expect(decisions.err).to.contain('--cursor 9');
  });
});

describe('daemon: the wait for a vote', () => {
  for (const [options, outcome, code, expected] of [
    ['approve,reject', 'approve', 0],
    ['approve,reject', 'reject', 7],
    ['approve,reject', 'reject', 0, 'reject'],
    ['approve,reject', 'split', 7],
    ['approve,reject', 'expired', 0, 'expired'],
    ['approve,later', 'later', 7],
    ['yes,no', 'no', 7],
    ['ship,reject', 'reject', 7],
    ['blue,green', 'green', 0],
    ['blue,green', 'green', 7, 'blue'],
  ] as const)
    it(`exits with ${code} for ${outcome} among ${options}${expected === undefined ? '' : `, if ${expected} is expected`}`, async () => {
      const state = options.includes(outcome) ? 'decided' : 'no_consensus';
      const ended = { ...vote, state, options: options.split(','), outcome, certificate: {} };
      const node = await fakeNode({ 'POST /v1/votes': [201, ended], [`GET /v1/votes/${vote.id}`]: [200, ended] });
      const codeOf = async (...args: string[]): Promise<number> => (await runWith({}, 'vote', ...args, '-o', 'json', ...node.at)).code;

      const opened = await codeOf(
        'open',
        'web',
        '--wait',
        '--cert',
        '/dev/null',
        ...(expected === undefined ? [] : ['--expect', expected]),
      );
      const awaited = expected === undefined ? await codeOf('get', vote.id, '--wait') : code;
      const shown = await codeOf('get', vote.id);
      node.stop();

      expect([opened, awaited, shown]).to.deep.equal([code, code, 0]);
    });
});
