import { expect } from 'chai';
import { objectionToRestart } from '../../src/placement/restart.ts';

/** The voter `x` leaves. Each text is a report: its node, and then the nodes that it hears. */
function objection(voters: number, remaining: string, ...reports: string[]): string | undefined {
  const rows = reports.map((report) => ({ node: report.charAt(0), fresh: !report.includes('?'), hears: report.split('') }));
  return objectionToRestart({ leaving: 'x', voters, remaining: remaining.split(''), rows });
}

describe('placement: the restart of a voter', () => {
  it('is safe if the two others of three hear each other', () => {
    expect(objection(3, 'ab', 'abx', 'bax')).to.equal(undefined);
  });

  it('is unsafe if they hear only the voter that leaves, only in one direction, or by an old report', () => {
    const refusal = "without x, 1 of 3 voters would hear one leader; 2 required; a, b don't all hear each other";

    expect([objection(3, 'ab', 'ax', 'bx'), objection(3, 'ab', 'abx', 'bx'), objection(3, 'ab', 'abx', 'bax?')]).to.deep.equal([
      refusal,
      refusal,
      refusal,
    ]);
  });

  it('needs only one voter that hears a majority', () => {
    expect(objection(5, 'abcd', 'abc', 'ba', 'ca', 'd')).to.equal(undefined);
    expect(objection(5, 'abcd', 'ab', 'ba', 'cd', 'dc')).to.contain('2 of 5 voters would hear one leader');
  });

  it('counts no voter that is heard but not ready', () => {
    expect(objection(3, 'a', 'abx', 'bax')).to.equal('without x, 1 of 3 voters would be ready; 2 required');
  });
});
