import { expect } from 'chai';
import { statusSchema } from '../../../../daemon/cli/answers.ts';
import { healthChecks } from '../../../../daemon/commands/doctor/cluster-checks.ts';

const memberOf = (name: string, voter = true) => ({ nodeId: `id-${name}`, name, http: 'http://127.0.0.1:1', peer: '127.0.0.1:2', voter });

const statusOf = (members: readonly object[], reachable: readonly string[]) =>
  statusSchema.parse({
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
});
