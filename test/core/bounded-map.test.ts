import { expect } from 'chai';
import { BoundedMap } from '../../src/core/bounded-map.ts';

const full = () => new BoundedMap<string, number>(2).set('a', 1).set('b', 2);

describe('core: a bounded map', () => {
  it('drops its oldest entry for a new one, even if that was set again', () => {
    expect([...full().set('a', 3).set('c', 4).keys()]).to.deep.equal(['b', 'c']);
  });

  it('says what it dropped, and drops nothing for a key that it has', () => {
    const map = full();

    expect([map.push('b', 3), map.push('c', 4), map.push('d', 5)]).to.deep.equal([undefined, 1, 3]);
  });

  it('keeps an entry that was touched for longer', () => {
    const map = full();

    map.touch('a', 3);
    map.touch('c', 4);

    expect(Object.fromEntries(map)).to.deep.equal({ a: 3, c: 4 });
  });

  it('has room again after a deletion', () => {
    const map = full();

    map.delete('b');

    expect([...map.set('c', 3).keys()]).to.deep.equal(['a', 'c']);
  });
});
