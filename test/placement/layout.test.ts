import { expect } from 'chai';
import {
  deviationsOf,
  flawOfLayout,
  type Layout,
  layoutFor,
  lossesOf,
  rankOf,
  readByRegion,
  textOfByRegion,
} from '../../src/placement/layout.ts';
import { surveyOf } from '../../src/placement/survey.ts';

const counts = (text: string) => readByRegion(text) ?? expect.fail(`${text} is malformed`);
const member = (region: string, labels: Record<string, string> = {}) => ({ labels: { region, ...labels }, voter: true });
const six: Layout = { survive: 'region', voters: { a: 2, b: 2, c: 2 }, leaders: ['b', 'a'] };

describe('placement: layout', () => {
  for (const [voters, hasMajority, hasCertificateQuorum] of [
    ['a=2,b=1', false, false],
    ['a=2,b=2,c=1', true, false],
    ['a=2,b=2,c=2', true, true],
    ['a=3,b=3,c=2', true, false],
    ['a=3,b=3,c=3', true, true],
  ] as const)
    it(`says what ${voters} keeps without its largest region`, () => {
      expect(lossesOf(counts(voters))[0]).to.include({ region: 'a', hasMajority, hasCertificateQuorum });
    });

  for (const [nodes, isGuarded, voters] of [
    ['a=3,b=3,c=2', true, 'a=2,b=2,c=2'],
    ['a=2,b=2,c=1', false, 'a=2,b=2,c=1'],
    ['a=2,b=2,c=1', true, 'a=1,b=1,c=1'],
    ['a=5,b=5,c=1', false, 'a=2,b=2,c=1'],
    ['a=2,b=2,c=2,d=2', true, 'a=2,b=2,c=1,d=1'],
    ['a=4,b=2', true, 'a=3'],
  ] as const)
    it(`makes voters ${voters} of nodes ${nodes}, ${isGuarded ? 'with' : 'without'} certificates`, () => {
      const layout = layoutFor(counts(nodes), isGuarded);

      expect(textOfByRegion(layout.voters)).to.equal(voters);
      expect(flawOfLayout(layout, isGuarded)).to.equal(undefined);
    });

  it('refuses a layout that would not survive what it promises', () => {
    const five = { ...six, voters: counts('a=2,b=2,c=1') };

    expect(flawOfLayout(five, false)).to.equal(undefined);
    expect(flawOfLayout(five, true)).to.contain('without region a, 3 of 5 voters are left, and a certificate needs 4');
    expect(flawOfLayout(layoutFor(counts('a=3,b=3'), false, 'region'), false)).to.contain('a majority is 4');
    expect(flawOfLayout({ ...six, leaders: ['constructor'] }, true)).to.contain('has no voters');
  });

  it('reads only regions with numbers, each once', () => {
    expect(['', 'a', 'a=0', 'a=1,a=2', '1=1', 'a=1,', '__proto__=1', 'a=100'].filter((text) => readByRegion(text))).to.deep.equal([]);
  });

  it('ranks members by the leaders, and those that lead last after all others', () => {
    const ranks = [member('b'), member('a'), member('c'), member('b', { lead: 'last' })].map((one) => rankOf(six, one));

    expect(ranks).to.deep.equal([...new Set(ranks)].toSorted((a, b) => a - b));
  });

  it('names the regions that deviate, and the loss that would stop the cluster', () => {
    const voters = ['a', 'a', 'a', 'b', 'b', 'c'].map((region) => member(region));

    expect(deviationsOf(six, voters).map(({ region }) => region)).to.deep.equal(['a', 'c']);
    expect(surveyOf(six, voters, true).problems.at(-1)).to.equal('without region a, 3 of 6 voters are left, and a majority is 4');
  });

  it('notices two of three voters in one zone', () => {
    const voters = ['x', 'x', 'y'].map((zone) => member('a', { zone }));

    expect(surveyOf(layoutFor({ a: 3 }, false), voters, false).problems).to.have.length(1);
  });
});
