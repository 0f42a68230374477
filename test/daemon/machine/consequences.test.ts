import { expect } from 'chai';
import type { ClusterSurvey } from '../../../daemon/machine/cluster-survey.ts';
import { after, type Departure, lostSecrets, promotionForVotes, toleranceIn, warningsOf } from '../../../daemon/machine/consequences.ts';
import { nodeId } from '../../../src/core/ids.ts';

/** A letter is a machine, in capitals for a voter, and with `?` if it is down. `a` leads, and has the administrator. */
function surveyOf(text: string, secrets: readonly string[] = []): ClusterSurvey {
  const members = text.split(' ').map((word) => {
    const name = word.charAt(0).toLowerCase();
    const condition = word.endsWith('?') ? 'silent' : name === 'a' ? 'leading' : 'current';
    return {
      nodeId: nodeId(name),
      name,
      machine: name,
      http: `https://${name}`,
      isVoter: /^[A-Z]/.test(word),
      isAuto: true,
      condition,
    } as const;
  });
  const machines = members.map(({ name, http, isVoter }): ClusterSurvey['machines'][number] => ({
    name,
    http,
    role: isVoter ? 'voter' : 'learner',
    scopes: name === 'a' ? ['admin'] : ['read'],
    agents: [],
  }));
  return { answeredBy: 'a', members, machines, secrets, isGuarded: false, isSteady: true };
}

describe('the consequences of a departure', () => {
  for (const [members, name, goes, warning, tolerance] of [
    ['A B C', 'c', 'machine', /^$/, 'no failure: it stops if machine a is lost'],
    ['A B C d', 'c', 'machine', /^$/, 'any one machine'],
    ['A b', 'a', 'machine', /only machine of an administrator.* on b\.$/, 'it stops if machine b is lost'],
    ['A B C? d', 'b', 'down', /^Without b the cluster stops/, 'stopped until 1 of these voters is up: b, c'],
    ['A B C D E', 'e', 'down', /^$/, 'any one machine. Voters that are down: e'],
    ['A B C D E', 'e', 'machine', /^Votes stop.*member promote/, 'any one machine'],
    ['A B C d?', 'd', 'machine', /^$/, 'any one machine'],
    ['A B C d? e', 'c', 'node', /^If d knows no node but c, run `quorate up --endpoints https:..a`/, 'any one machine'],
  ] as const)
    it(`${members} without ${name} (${goes})`, () => {
      const survey = surveyOf(members);
      const departure = { name, goes };

      expect(warningsOf(survey, departure).join('\n')).to.match(warning);
      expect(toleranceIn(after(survey, departure)).text).to.contain(tolerance);
    });

  it('loses the secrets only with the fourth voter', () => {
    const departure: Departure = { name: 'd', goes: 'machine' };

    expect(['A B C D E', 'A B C D e'].map((members) => lostSecrets(surveyOf(members, ['db']), departure))).to.deep.equal([
      undefined,
      undefined,
    ]);
    expect(lostSecrets(surveyOf('A B C D', ['db']), departure)).to.contain('(db): that takes 4 voters, and 3 would be left');
  });

  it('names the learner that would be the fourth voter', () => {
    const advice = ['A B C d', 'A b', 'A B C'].map((members) => promotionForVotes(surveyOf(members)));

    expect(advice).to.deep.equal(['quorate member promote d', undefined, undefined]);
  });
});
