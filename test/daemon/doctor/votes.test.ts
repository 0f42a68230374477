import { expect } from 'chai';
import { statusSchema } from '../../../daemon/cli/answers/status.ts';
import { healthChecks } from '../../../daemon/doctor/cluster-checks.ts';
import { run } from '../../support/processes/run.ts';
import { fakeNode } from '../commands/fake-node.ts';
import { soundStatus } from '../../support/api/sound-status.ts';

const memberOf = (name: string, voter = true) => ({ nodeId: `id-${name}`, name, http: 'http://127.0.0.1:1', peer: '127.0.0.1:2', voter });

const statusOf = (members: readonly object[], reachable: readonly string[]) =>
  statusSchema.parse({
    ...soundStatus,
    ...memberOf('a'),
    clusterId: 'c',
    version: '1.0.0',
    role: 'leader',
    term: 3,
    leader: memberOf('a'),
    commitIndex: 1,
    appliedIndex: 1,
    members,
    partition: { state: 'healthy', reachable },
  });

describe('daemon: doctor and votes on the members', () => {
  it('advises to remove voters only while enough are left for the vote on that', () => {
    const members = ['a', 'b', 'c', 'd', 'e'].map((name) => memberOf(name));
    const next = (...up: readonly string[]): string | undefined => {
      const status = statusOf(members, up);
      const views = members.map((member) => ({ ...member, status: up.includes(member.name) ? status : undefined }));
      return healthChecks(status, views).find(({ name }) => name === 'members')?.next;
    };

    expect(next('a', 'b', 'c', 'd')).to.contain('quorate member remove');
    expect(next('a', 'b', 'c'))
      .to.contain('too few voters')
      .and.not.to.contain('quorate member remove');
  });

  for (const [state, added, isNamed] of [
    ['open', 'id-b', true],
    ['decided', 'id-b', false],
    ['open', 'id-other', false],
  ] as const)
    it(`${isNamed ? 'names' : 'does not name'} the learner b if a vote that adds ${added} is ${state}`, async () => {
      const vote = { id: 'f'.repeat(64), state, kind: 'membership', payload: JSON.stringify({ added: [added] }) };
      const status = statusOf([memberOf('a'), memberOf('b', false)], ['a', 'b']);
      const node = await fakeNode({ 'GET /v1/status': [200, status], 'GET /v1/votes': [200, { items: [vote] }] });

      const { out } = await run('doctor', ...node.at);
      node.stop();

      expect(/^no +ballots +a vote that would promote b waits .*vote get f{64}/m.test(out)).to.equal(isNamed);
    });
});
