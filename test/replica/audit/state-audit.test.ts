import { expect } from 'chai';
import { type NodeId, nodeId } from '../../../src/core/ids.ts';
import { configurationOf } from '../../../src/raft/configuration.ts';
import { StateAudit } from '../../../src/replica/audit/state-audit.ts';
import { newestVersion } from '../../../src/state/versions.ts';
import { Log } from '../../support/state/log.ts';
import { contextOf } from '../support.ts';

const n1 = nodeId('n1');
const n2 = nodeId('n2');
const n3 = nodeId('n3');

/** A node with its own state. Its jobs run when the test says so. */
class Member {
  readonly log = new Log();
  readonly errors: string[] = [];
  readonly jobs: (() => void)[] = [];
  readonly audit: StateAudit;

  constructor(voters: readonly NodeId[] = [n1, n2]) {
    const context = contextOf({
      founding: configurationOf(voters, voters.includes(n3) ? [] : [n3]),
      defer: (job) => this.jobs.push(job),
      logger: { debug() {}, info() {}, warn() {}, error: (_fields, message) => this.errors.push(message) },
      auditEveryMs: 1000,
    });
    this.audit = new StateAudit(context);
  }

  put(key: string, value: string): void {
    this.log.must({ op: 'PutKey', key, value, ifVersion: undefined });
  }

  /** Returns the number of slices that it took. */
  finish(): number {
    let slices = 0;
    for (let job = this.jobs.shift(); job !== undefined; job = this.jobs.shift(), slices++) job();
    return slices;
  }
}

describe('replica: audits of the state', () => {
  it('hashes the state as it was at the command, in slices, while commands are applied @slow', () => {
    const member = new Member();
    for (let i = 0; i < 40; i++) member.put(`k${i}`, 'x'.repeat(100_000));
    const { index } = member.log.state;
    const hash = member.log.state.hash();

    member.audit.begin(member.log.state);
    member.put('k39', 'changed');
    const slices = member.finish();

    expect(member.audit.own).to.deep.equal({ index, hash, knows: newestVersion });
    expect(slices).to.equal(41);
  });

  it('compares hashes of the same audit only, and tells of a state that differs', () => {
    const member = new Member();
    member.put('k', 'v');
    const { index } = member.log.state;
    const hash = member.log.state.hash();
    member.audit.hear(n2, { index, hash, knows: newestVersion });
    member.audit.hear(n3, { index: index - 1, hash: 'other', knows: newestVersion });

    member.audit.begin(member.log.state);
    member.finish();
    const early = member.audit.result();
    member.audit.hear(n3, { index, hash: 'other', knows: newestVersion });

    expect(early).to.deep.include({ equal: [n2], differing: [], silent: [n3] });
    expect(member.audit.result()).to.deep.include({ equal: [n2], differing: [n3], silent: [] });
    expect(member.errors).to.deep.equal([`STATE_DIVERGENCE: at index ${index} this node's state differs from that of n3`]);
  });

  const n = (hash: string, knows = newestVersion) => ({ hash, knows });
  for (const [what, told, isOdd] of [
    ['a majority has another state', [n('x'), n('x')], true],
    ['one of them agrees with this node', [n('own'), n('x')], false],
    ['the others differ from each other too', [n('x'), n('y')], false],
    ['too few have told', [n('x')], false],
    ['a later release is known to one: the majority may be wrong', [n('x'), n('x', newestVersion + 1)], false],
  ] as const) {
    it(`${isOdd ? 'knows' : 'does not say'} that its state is the odd one when ${what}`, () => {
      const member = new Member([n1, n2, n3]);
      member.put('k', 'v');
      member.audit.begin(member.log.state);
      member.finish();

      const { index, hash: own } = member.audit.own ?? { index: 0, hash: '' };
      for (const [i, { hash, knows }] of told.entries())
        member.audit.hear([n2, n3][i] ?? n2, { index, hash: hash === 'own' ? own : hash, knows });

      expect(member.audit.isOdd).to.equal(isOdd);
    });
  }

  it('a newer audit takes the place of one that is under way', () => {
    const member = new Member();
    member.put('k', 'v');
    member.audit.begin(member.log.state);
    member.put('k', 'w');

    member.audit.begin(member.log.state);
    member.finish();

    expect(member.audit.own).to.deep.equal({ index: member.log.state.index, hash: member.log.state.hash(), knows: newestVersion });
  });

  it("is due once per interval of the log's time, whichever node leads", () => {
    const member = new Member();

    const due = [0, 999, 1000, 1001].map((ts) => member.audit.takeDue(ts));
    member.log.later(5000);
    member.put('k', 'v');
    member.audit.begin(member.log.state);

    expect(due).to.deep.equal([false, false, true, false]);
    expect([999, 1000].map((ms) => member.audit.takeDue(member.log.state.ts + ms))).to.deep.equal([false, true]);
  });
});
