import { expect } from 'chai';
import { empty } from '../../src/core/collections.ts';

describe('core: empty', () => {
  it('clears a collection only if it has something', () => {
    const cleared: number[] = [];

    for (const size of [0, 1, 2]) empty({ size, clear: () => cleared.push(size) });

    expect(cleared).to.deep.equal([1, 2]);
  });
});
