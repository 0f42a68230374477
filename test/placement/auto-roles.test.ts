import { expect } from 'chai';
import { nodeId } from '../../src/core/ids.ts';
import { nextRoleChange, type RoleHolder } from '../../src/placement/auto-roles.ts';
import { machineOf, toleranceOf } from '../../src/placement/machines.ts';

/** The letter is the machine, in capitals for a voter. `?` is silent, and `!` has a fixed role. The first one leads. */
const holders = (text: string): RoleHolder[] =>
  text.split(' ').map((word, at) => ({
    nodeId: nodeId(word.replace(/\W/, '')),
    machine: word.charAt(0).toLowerCase(),
    isVoter: /^[A-Z]/.test(word),
    isAuto: !word.endsWith('!'),
    condition: at === 0 ? 'leading' : word.endsWith('?') ? 'silent' : 'current',
  }));

describe('placement: the role auto', () => {
  it('keeps four voters for the secrets, and finds a fourth', () => {
    const changes = ['A B C D', 'A B C d', 'A B C a2', 'A B C D e', 'A B'].map((members) => nextRoleChange(holders(members), true));

    expect(changes.map((change) => change?.nodes.join())).to.deep.equal([undefined, 'd', undefined, 'e', 'B']);
  });

  for (const [what, members, expected] of [
    ['leaves the second machine a learner', 'A b', undefined],
    ['promotes the second and the third together', 'A b c', 'add-voter b c'],
    ['waits while the second is down', 'A b? c', undefined],
    ['passes over a machine that is down', 'A b? c d', 'add-voter c d'],
    ['counts two nodes of one machine once', 'A a2 b b2', undefined],
    ['leaves the fourth a learner', 'A B C d', undefined],
    ['promotes the fourth with the fifth', 'A B C d e', 'add-voter d e'],
    ['stops at five', 'A B C D E f g', undefined],
    ['gives the vote of a removed machine to a learner', 'A B d', 'add-voter d'],
    ['goes from two voters to the leader alone', 'A B', 'add-learner B'],
    ['demotes the silent one of four', 'A B? C D', 'add-learner B'],
    ['keeps one voter on each machine', 'A A2 A3 B C', 'add-learner A2 A3'],
    ['keeps three voters of which one is down', 'A B C?', undefined],
    ['promotes no plain learner', 'A b c!', undefined],
    ['demotes nobody beside a fixed voter', 'A! B', undefined],
    ['adds no voters that one machine would outvote', 'A! A2! A3! b c', undefined],
  ] as const)
    it(what, () => {
      const change = nextRoleChange(holders(members));

      expect(change && [change.type, ...change.nodes].join(' ')).to.equal(expected);
    });
});

describe('placement: machines', () => {
  it('are named by a label, by the label of a neighbour, or by the address', () => {
    const labelled = { peer: '10.0.0.1:1', labels: { machine: 'desk' } };
    const members = [labelled, ...['10.0.0.1:2', '10.0.0.2:1', '127.0.0.2:1', '[::1]:1'].map((peer) => ({ peer }))];

    expect(members.map((member) => machineOf(member, members))).to.deep.equal(['desk', 'desk', '10.0.0.2', 'localhost', 'localhost']);
  });

  it('may be lost as long as a majority of the voters is left', () => {
    expect(toleranceOf(['a', 'b', 'c', 'd', 'e'])).to.deep.equal({ losses: 2, critical: [] });
    expect(toleranceOf(['a', 'a', 'b', 'c', 'd'])).to.deep.equal({ losses: 1, critical: [] });
    expect(toleranceOf(['a', 'a', 'a', 'b', 'c'])).to.deep.equal({ losses: 0, critical: ['a'] });
    expect(toleranceOf(['a', 'b'], 3)).to.deep.equal({ losses: 0, critical: ['a', 'b'] });
  });
});
