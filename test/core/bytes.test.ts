import { expect } from 'chai';
import { transientBytes } from '../../src/core/bytes.ts';

describe('core: transient bytes', () => {
  it('are zeros that no others overlap, whatever their sizes', () => {
    const sizes = Array.from({ length: 100 }, (_, i) => (i * 997) % 5000);

    const all = sizes.map(transientBytes);

    expect(all.map(({ length }) => length)).to.deep.equal(sizes);
    for (const bytes of all) {
      expect(bytes.every((byte) => byte === 0)).to.equal(true);
      bytes.fill(1);
    }
  });
});
