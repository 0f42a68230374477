import { expect } from 'chai';
import { ScenarioError } from '../../../sim/plan/line-reader.ts';
import { formatAction, parsePlan } from '../../../sim/plan/plan-text.ts';

const read = (fault: string, header = ''): string[] =>
  parsePlan(`${header}\nat 1s for 1s ${fault}`).steps.map(({ action }) => formatAction(action));

describe('sim: nodes and clients in a scenario', () => {
  for (const [written, meant] of [
    ['split 1,2 | 3,4,5', 'split n1 n2 | n3 n4 n5'],
    ['split n1, n2|node-3', 'split n1 n2 | n3'],
    ['split 1,2/3', 'split n1 n2 | n3 | others'],
    ['split follower | follower', 'split follower | follower'],
    ['cut 1,2>2,3', 'cut n1 n2 > n2 n3'],
    ['slow 1,2 50ms', 'slow n1 n2 50ms'],
  ] as const)
    it(`reads \`${written}\` as \`${meant}\``, () => {
      expect(read(written)).to.deep.equal([meant]);
    });

  it('prefers a name of the scenario to that of a development cluster', () => {
    expect(read('crash node-1', 'names node-2 node-1')).to.deep.equal(['crash n2']);
  });

  for (const [written, why] of [
    ['split n1 n2 | n2 n3', 'line 2: n2 is on two sides'],
    ['split 1,2,3/3,4,5', 'the middle of a bridge'],
    ['split leader | leader n1', 'leader is on two sides'],
    ['bridge n1 | n2 | n1', 'n1 is on two sides'],
    ['split 1,2', 'split n1 n2 | others'],
    ['split 1>2', 'cut n1 > n2'],
  ] as const)
    it(`refuses \`${written}\``, () => {
      expect(() => read(written)).to.throw(ScenarioError, why);
    });

  it('takes the kinds of clients in any order, but each only once', () => {
    expect(parsePlan('clients quick readers 1 people 3 writers 2')).to.deep.equal(parsePlan('clients writers 2 readers 1 people 3 quick'));
    expect(() => parsePlan('clients writers 1 writers 2')).to.throw(ScenarioError, 'writers is named twice');
  });
});
