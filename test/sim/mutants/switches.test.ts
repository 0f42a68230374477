import { runInNewContext } from 'node:vm';
import { expect } from 'chai';
import { switchesOf, switchName, withSwitches } from '../../../sim/mutants/switches.ts';

const clean = `const limit = 3;
const twice = (x) => 2 * x;
class Counter {
  #count = 0;
  add(x) {
    if (x > limit) {
      return;
    }
    this.#count += twice(x);
  }
  get count() {
    return this.#count;
  }
}
const sums = {
  of: (all) => {
    const counter = new Counter();
    for (const x of all) counter.add(x);
    return counter.count;
  }
};
`;

describe('planted bugs behind switches', () => {
  it('each has its effect while it is on, and none while it is off', () => {
    const bugs = {
      arrow: clean.replace('2 * x', '3 * x'),
      method: clean.replace('x > limit', 'x >= limit'),
      'same method': clean.replace('+= twice', '= twice'),
      'getter and member': clean.replace('return this.#count', 'return -this.#count').replace('of all', 'of all.slice(1)'),
    };
    const program = withSwitches(
      clean,
      Object.entries(bugs).flatMap(([bug, text]) => switchesOf(bug, clean, text) ?? []),
    );
    const sumOf = (text: string, on?: string): unknown =>
      runInNewContext(`${text}\nsums.of([1, 3, 4])`, { [switchName]: (bug: string) => bug === on });

    const sums = Object.keys(bugs).map((bug) => sumOf(program, bug));

    expect(sums).to.deep.equal([12, 2, 6, -6]);
    expect(sums).to.deep.equal(Object.values(bugs).map((text) => sumOf(text)));
    expect(sumOf(program)).to.equal(8);
  });

  for (const [what, before, after] of [
    ['a constant', 'limit = 3', 'limit = 4'],
    ['a field', '#count = 0', '#count = 1'],
    ['the parameters of a method', 'add(x) {', 'add(x = 1) {'],
    ['the number of statements outside of functions', 'const limit', 'let more;\nconst limit'],
  ] as const)
    it(`a bug that changes ${what} gets none`, () => {
      expect(switchesOf('bug', clean, clean.replace(before, after))).to.equal(undefined);
    });
});
