import { expect } from 'chai';
import type { ProposalId } from '../../src/byzantine/proposal.ts';
import { CertificateQuota } from '../../src/voting/certificate-quota.ts';

const mebibyte = 1024 * 1024;
const named = (name: string | number) => String(name) as ProposalId;

describe('votes: a quota of certificates', () => {
  it('keeps 10,000 small ones, and then gives up the oldest', () => {
    const quota = new CertificateQuota();
    for (let number = 1; number <= 10_000; number++) quota.add(named(number), 0, 500);
    const whenFull = quota.takeExcess();

    quota.add(named(10_001), 0, 500);

    expect([whenFull, quota.takeExcess(), quota.takeExcess()]).to.deep.equal([undefined, '1', undefined]);
  });

  it('keeps 64 MiB, and takes from the member whose proposals fill the most', () => {
    const quota = new CertificateQuota();
    quota.add(named('first of 1'), 1, 20 * mebibyte);
    quota.add(named('first of 2'), 2, 30 * mebibyte);
    quota.add(named('second of 2'), 2, 14 * mebibyte);
    const whenFull = quota.takeExcess();

    quota.add(named('first of 3'), 3, 19 * mebibyte);
    const first = [quota.takeExcess(), quota.takeExcess()];
    quota.add(named('first of 0'), 0, 12 * mebibyte);

    expect([whenFull, ...first, quota.takeExcess()]).to.deep.equal([undefined, 'first of 2', undefined, 'first of 1']);
  });

  it("knows each member's newest certificate", () => {
    const quota = new CertificateQuota();
    for (const name of ['a', 'b', 'c']) quota.add(named(name), 1, 500);

    expect([quota.newestOf(1), quota.newestOf(2)]).to.deep.equal(['c', undefined]);
  });
});
